#include "node/hosting/kinds.hpp"

#include "registry/slots.hpp"

namespace troupe::node {

namespace {

/// Empty if the kind's options for processes fit.
std::string why_no_own_process(const Kind& kind) {
  const actors::SpawnOptions& options = kind.options;
  if (!options.own_process) {
    return options.process_bytes_max != 0 || options.process_jobs_max != 0
               ? "its limits for a process have no effect: add .own_process = true"
               : "";
  }
  if (options.workers == 0) {
    return "only the workers of a pool can have .own_process: add .workers = 1";
  }
  return kind.type->state != nullptr
             ? "a worker with .own_process cannot store anything: remove TROUPE_STATE"
             : "";
}

}  // namespace

namespace detail {

control::KindRow describe(std::string kind, const actors::ProtocolInfo& protocol) {
  control::KindRow row;
  row.kind = std::move(kind);
  for (const auto& message : protocol.messages) {
    row.messages.push_back({.name = message.name, .reply = message.reply});
  }
  row.structs = protocol.structs;
  return row;
}

}  // namespace detail

base::Result<void> Kinds::add(Kind kind) {
  const std::size_t star = kind.name.find('*');
  if (kind.name.empty() ||
      (star != std::string::npos && (star < 2 || kind.name.find("/*") != kind.name.size() - 2))) {
    return base::Error{base::Errc::invalid_argument,
                       "'" + kind.name + "' is neither a name nor a pattern such as account/*"};
  }
  if (const std::string why = why_no_own_process(kind); !why.empty()) {
    return base::Error{base::Errc::invalid_argument, "'" + kind.name + "' cannot be hosted: " + why};
  }
  if (std::exchange(kind.options.own_process, false)) {
    kind.options.own_thread = true;
    kind.has_own_processes = true;
    if (isolate_) {
      isolate_(kind);
    }
  }
  kind.counted_type = &actors::as_kind(*kind.type, kind.name);
  base::MutexLock lock{mutex_};
  const std::string name = kind.name;
  if (kinds_.contains(name) && giving_way_.erase(name) == 0) {
    return base::Error{base::Errc::already_exists, "'" + name + "' is already hosted"};
  }
  if (!name.starts_with("system/")) {
    names_.insert(name);
  }
  kinds_[name] = std::make_shared<const Kind>(std::move(kind));
  return {};
}

void Kinds::let_all_give_way() {
  base::MutexLock lock{mutex_};
  for (const auto& [name, kind] : kinds_) {
    giving_way_.insert(name);
  }
}

std::shared_ptr<const Kind> Kinds::find(const std::string& kind) const {
  base::MutexLock lock{mutex_};
  const auto found = kinds_.find(kind);
  return found == kinds_.end() ? nullptr : found->second;
}

std::shared_ptr<const Kind> Kinds::host_of(const std::string& name) const {
  base::MutexLock lock{mutex_};
  const auto found = kinds_.find(registry::host_of(name, names_));
  return found == kinds_.end() ? nullptr : found->second;
}

std::vector<std::shared_ptr<const Kind>> Kinds::all() const {
  base::MutexLock lock{mutex_};
  std::vector<std::shared_ptr<const Kind>> kinds;
  for (const auto& [name, kind] : kinds_) {
    if (!name.starts_with("system/")) {
      kinds.push_back(kind);
    }
  }
  return kinds;
}

std::vector<std::shared_ptr<const Kind>> Kinds::stored_of_system() const {
  const base::MutexLock lock{mutex_};
  std::vector<std::shared_ptr<const Kind>> kinds;
  for (auto at = kinds_.lower_bound("system/");
       at != kinds_.end() && at->first.starts_with("system/"); ++at) {
    if (at->second->type->state != nullptr) {
      kinds.push_back(at->second);
    }
  }
  return kinds;
}

}  // namespace troupe::node
