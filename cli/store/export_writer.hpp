#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <utility>

#include "cli/store/progress_bar.hpp"
#include "registry/names/log_entry.hpp"
#include "registry/names/store_state.hpp"
#include "store/copy/store_copy.hpp"
#include "store/log.hpp"

namespace troupe::cli {

inline constexpr std::uint64_t export_format = 1;

struct ExportCounts {
  std::uint64_t states = 0;
  std::uint64_t entries = 0;
  std::uint64_t records = 0;  ///< of names
};

/// The names of a store, as its log gives them. Not thread-safe.
class CopiedNames final : public store::StateMachine {
 public:
  void apply(base::ByteView entry) override {
    unreadable_entries_ += registry::apply_log_entry(state_, entry) ? 0 : 1;
  }
  [[nodiscard]] base::Bytes snapshot() const override { return state_.snapshot(); }
  [[nodiscard]] bool restore(base::ByteView snapshot) override { return state_.restore(snapshot); }
  void reboot() override { state_.reboot(0); }

  [[nodiscard]] const registry::StoreState& state() const { return state_; }
  [[nodiscard]] std::uint64_t unreadable_entries() const { return unreadable_entries_; }

 private:
  registry::StoreState state_;
  std::uint64_t unreadable_entries_ = 0;
};

/// Writes a store as the JSON lines that docs/store-format.md describes. Not thread-safe. What
/// `write` and `on_damage` throw ends the export.
class ExportWriter final : public store::StoreVisitor {
 public:
  struct Options {
    std::string cluster;
    base::WallTime time;
    std::function<void(const std::string& line)> write;  ///< empty: it counts and checks
    std::function<void(const std::string& damage)> on_damage;
  };

  ExportWriter(Options options, ProgressBar& progress)
      : options_(std::move(options)), progress_(progress) {}

  void on_begin(std::uint64_t states) override;
  void on_state(const store::CopiedState& copied) override;
  void on_entry(const std::string& key, base::ByteView value) override;
  void on_damage(const std::string& damage) override { options_.on_damage(damage); }
  /// Writes the last line, without which no import takes the others.
  ExportCounts finish();

  [[nodiscard]] CopiedNames& names() { return names_; }

 private:
  void check_batch(const store::CopiedState& copied);
  void write(const std::function<std::string()>& line) const;

  const Options options_;
  ProgressBar& progress_;
  CopiedNames names_;
  ExportCounts counts_;
  std::string name_;  ///< of the last state, as JSON
};

}  // namespace troupe::cli
