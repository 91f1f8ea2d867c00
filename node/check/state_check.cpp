#include "node/check/state_check.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <iostream>
#include <map>
#include <utility>

#include "actors/state/map_entries.hpp"
#include "node/check/check_report.hpp"
#include "node/check/work_trial.hpp"
#include "node/hosting/enum_registry.hpp"
#include "node/names/store_identity.hpp"
#include "registry/names/log_entry.hpp"
#include "store/copy/store_copy.hpp"
#include "store/local_folder.hpp"

namespace troupe::node {

namespace {

constexpr base::Duration check_progress_interval = std::chrono::seconds{2};

/// The settings of the cluster lie among its names.
class CheckedNames final : public store::StateMachine {
 public:
  void apply(base::ByteView entry) override { (void)registry::apply_log_entry(state_, entry); }
  [[nodiscard]] base::Bytes snapshot() const override { return {}; }
  [[nodiscard]] bool restore(base::ByteView snapshot) override { return state_.restore(snapshot); }
  void reboot() override { state_.reboot(0); }

  /// Null if there are none.
  [[nodiscard]] const registry::Record* settings() const {
    const auto found = state_.records().find(registry::settings_record);
    return found == state_.records().end() ? nullptr : &found->second;
  }

 private:
  registry::StoreState state_;
};

/// Gives one state after the other to a StateTrial, and all their work to a WorkTrial.
class CheckingVisitor final : public store::StoreVisitor {
 public:
  CheckingVisitor(const Kinds& kinds, std::uint64_t sample) : kinds_(kinds), sample_(sample) {
    for (const auto& kind : kinds.all()) {
      if (has_stored_actors(kind.get())) {
        report_.add_pattern(kind->name);
      }
    }
  }

  void on_begin(std::uint64_t states) override {
    total_ = states;
    stride_ = std::max<std::uint64_t>(1, states / sample_);
    show_progress();
  }
  void on_state(const store::CopiedState& state) override {
    try_pending();
    if (clock_.now() >= next_progress_) {
      show_progress();
    }
    ++read_;
    work_.add_state(state.name, state.state.fields);
    if (state.name.starts_with("system/") || state.state.fields.empty()) {  // empty: erased
      return;
    }
    auto kind = kinds_.host_of(state.name);
    if (!has_stored_actors(kind.get())) {
      report_.add_unhosted(state.name);
    } else if (seen_[kind->name]++ % stride_ != 0) {  // so a sample has each pattern
      report_.add_skipped(kind->name);
    } else {
      pending_kind_ = std::move(kind);
      pending_ = state;
    }
  }
  void on_entry(const std::string& key, base::ByteView value) override {
    work_.add_entry(key, value);
    // An actor may have millions of other entries, such as jobs.
    if (pending_kind_ && !actors::MapEntries::field_of(key).empty()) {
      pending_.state.entries[key].assign(value.begin(), value.end());
    }
  }
  void on_damage(const std::string& damage) override { report_.add_damage(damage); }

  [[nodiscard]] const CheckReport& finish() {
    try_pending();
    work_.finish();
    return report_;
  }

 private:
  void try_pending() {
    if (const auto kind = std::exchange(pending_kind_, nullptr)) {
      report_.add(kind->name, pending_.name,
                  trial_.run(*kind, pending_.name, std::exchange(pending_.state, {})));
    }
  }
  void show_progress() {
    std::cerr << fmt::format("read {} of about {} states\n", read_, total_);
    next_progress_ = clock_.now() + check_progress_interval;
  }

  const Kinds& kinds_;
  const std::uint64_t sample_;
  StateTrial trial_{kinds_};
  CheckReport report_;
  store::CopiedState pending_;  ///< its entries follow
  std::shared_ptr<const Kind> pending_kind_;
  std::map<std::string, std::uint64_t> seen_;  ///< by pattern
  std::uint64_t stride_ = 1;
  std::uint64_t total_ = 0;
  std::uint64_t read_ = 0;
  base::SteadyClock clock_;
  WorkTrial work_{kinds_, trial_, report_, clock_.wall_now()};
  base::TimePoint next_progress_{};
};

/// The folder that a node with these settings would use.
base::Result<std::string> folder_to_check(const Config& config) {
  if (!config.store.empty()) {
    return (std::filesystem::path{config.store} / config.cluster).string();
  }
  const bool is_default = config.data.empty();
  const std::string data = is_default ? config.default_store + "/" + config.cluster : config.data;
  std::error_code ignored;
  if (is_default && (config.default_store.empty() || !std::filesystem::exists(data, ignored))) {
    return base::Error{base::Errc::not_found, "no store is given, and the check asks no node"};
  }
  const auto last = read_last_store(data);
  TROUPE_RETURN_IF_ERROR(last);
  const std::string folder =
      last->value_or(LastStore{.folder = is_default ? data : data + "/store"}).folder;
  if (folder.empty()) {
    return base::Error{base::Errc::not_found, "the store of this node is no folder of its machine"};
  }
  return folder;
}

base::Result<void> visit_store(const Config& config, CheckedNames& names,
                               store::StoreVisitor& visitor) {
  TROUPE_RETURN_IF_ERROR(store::check_store_text(config.store));
  if (store::is_database_url(config.store)) {
    const auto warn = [](const std::string& text) { std::cerr << "warning: " << text << '\n'; };
    return store::export_postgres({config.store, config.cluster}, names, visitor, warn);
  }
  const auto folder = folder_to_check(config);
  return folder ? store::export_folder(*folder, names, visitor) : folder.error();
}

}  // namespace

int check_stored_states(const Config& config, const Kinds& kinds) {
  constexpr int exit_unreadable = 69;
  CheckingVisitor visitor{kinds, config.check_states};
  CheckedNames names;
  if (const auto read = visit_store(config, names, visitor); !read) {
    const std::string& why = read.error().context;
    std::cerr << fmt::format(
        "{}: the stored states cannot be read\n  why: {}\n  try: give the same --store or --data, "
        "and --cluster, as the nodes, and a user that may read the store\n",
        program_invocation_short_name, why.substr(0, why.find("\n  why: ")));
    return exit_unreadable;
  }
  const CheckReport& report = visitor.finish();
  std::cout << report.text() << std::flush;
  if (const auto enums = EnumRegistry::check(kinds, config.forget_enums, names.settings());
      !enums) {
    std::cout << "a node would not start: " << enums.error().context << '\n' << std::flush;
    return 1;
  }
  return report.exit_code();
}

}  // namespace troupe::node
