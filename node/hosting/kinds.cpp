#include "node/hosting/kinds.hpp"

#include "actors/host_rules.hpp"
#include "actors/message/used_enums.hpp"
#include "registry/slots.hpp"

namespace troupe::node {

namespace detail {

control::KindRow describe(std::string kind, const actors::ProtocolInfo& protocol) {
  control::KindRow row;
  row.kind = std::move(kind);
  for (const auto& message : protocol.messages) {
    row.messages.push_back({.name = message.name, .reply = message.reply});
  }
  row.structs = protocol.structs;
  actors::add_enum_uses(row.enums, protocol);
  return row;
}

void describe_repeating(control::KindRow& row, std::initializer_list<Repeating> messages) {
  auto described = row.messages.begin();
  for (const Repeating& message : messages) {
    described->is_idempotent = message.is_idempotent;
    described->once = message.once_field();
    ++described;
  }
}

}  // namespace detail

Kind Kinds::describe(const std::string& kind, Class of, bool is_pool) {
  actors::ProtocolInfo protocol = actors::public_part_of(of.type->protocol);
  if (is_pool) {
    actors::detail::add_message_info<actors::Resize>(protocol);
  }
  Kind entry;
  entry.name = kind;
  entry.type = of.type;
  entry.description = detail::describe(kind, protocol);
  of.describe_repeating(entry.description);
  if (of.type->state != nullptr) {
    base::add_enum_uses(entry.description.enums, {"state", "state"},
                        base::structs_of(of.type->state->describe));
  }
  return entry;
}

base::Result<void> Kinds::host_any(const std::string& names, Class of,
                                   actors::SpawnOptions&& options,
                                   const actors::ActorFactory& factory,
                                   actors::MakerPtr (*shared_maker)()) {
  Kind entry = describe(names, of, options.workers > 0);
  entry.options = std::move(options);
  entry.shared_maker = shared_maker;
  entry.prepare = [factory](base::ByteView) -> base::Result<actors::ActorFactory> {
    return factory;
  };
  return add(std::move(entry));
}

base::Result<void> Kinds::add(Kind kind) {
  if (auto checked = actors::check_host(kind.name, *kind.type, kind.options); !checked.ok()) {
    return checked;
  }
  if (auto checked = check_store_for(kind.name, *kind.type); !checked.ok()) {
    return checked;
  }
  if (auto checked = check_in_time(kind.name); !checked.ok()) {
    return checked;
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
    return actors::already_hosted(name);
  }
  if (!name.starts_with("system/")) {
    names_.insert(name);
  }
  kinds_[name] = std::make_shared<const Kind>(std::move(kind));
  return {};
}

void Kinds::note_no_store() {
  const base::MutexLock lock{mutex_};
  has_store_ = false;
}

base::Result<void> Kinds::check_store_for(const std::string& name,
                                          const actors::ActorType& type) const {
  const base::MutexLock lock{mutex_};
  // The node's own kinds refuse their work by themselves, until it joins a cluster with a store.
  if (has_store_ || type.state == nullptr || name.starts_with("system/")) {
    return {};
  }
  return base::Error{base::Errc::refused,
                     "'" + name +
                         "' has stored fields, but this node has no store"
                         "\n  why: it would confirm changes, and lose them when it stops"
                         "\n  try: set Config::store or --store to a folder or a PostgreSQL URL, "
                         "or in a test to temporary:"};
}

void Kinds::note_announced() {
  const base::MutexLock lock{mutex_};
  is_announced_ = true;
}

base::Result<void> Kinds::check_in_time(const std::string& kind) const {
  const base::MutexLock lock{mutex_};
  if (!is_announced_ || kinds_.contains(kind) || kind.starts_with("system/")) {
    return {};
  }
  return actors::hosted_too_late(kind);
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

bool Kinds::is_stored(const std::string& kind) const {
  const auto found = find(kind);
  return found != nullptr && found->type->state != nullptr;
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
