#include "actors/message/used_enums.hpp"

#include <array>
#include <atomic>
#include <string>

#include "base/mutex.hpp"

namespace troupe::actors {

namespace {

constinit std::atomic<const UsedType*> latest_used_type{nullptr};

/// A simulation starts thousands of nodes, so each type is looked at only once.
struct KnownUses {
  base::Mutex mutex;
  const UsedType* latest TROUPE_GUARDED_BY(mutex) = nullptr;
  std::array<base::EnumUses, 3> by_use TROUPE_GUARDED_BY(mutex);
};

}  // namespace

void add_enum_uses(base::EnumUses& uses, std::string_view message,
                   const detail::DraftMessage& types) {
  const std::string name{message};
  base::add_enum_uses(uses, name, types.message);
  base::add_enum_uses(uses, name + "::Reply", types.reply);
  base::add_enum_uses(uses, name + "::Reply::Item", types.item);
}

void add_enum_uses(base::EnumUses& uses, const ProtocolInfo& protocol) {
  for (const MessageInfo& message : protocol.messages) {
    add_enum_uses(uses, message.name, message.types);
  }
}

UsedType::UsedType(As as, std::string_view name, base::SchemaBuilder::Add add,
                   ProtocolInfo (*protocol)()) noexcept
    : as_(as), name_(name), add_(add), protocol_(protocol), next_(latest_used_type.load()) {
  while (!latest_used_type.compare_exchange_weak(next_, this)) {
  }
}

base::EnumUses UsedType::enums(As as) {
  static auto* const known = new KnownUses;  // never destroyed, as a static node may still start
  const base::MutexLock lock{known->mutex};
  const UsedType* const newest = latest_used_type.load();
  for (const UsedType* one = newest; one != known->latest; one = one->next_) {
    base::EnumUses& uses = known->by_use.at(static_cast<std::size_t>(one->as_));
    if (one->protocol_ != nullptr) {
      add_enum_uses(uses, one->protocol_());
    } else {
      const std::string prefix = one->as_ == As::checkpoint ? "checkpoint " : "";
      base::add_enum_uses(uses, prefix + std::string{one->name_}, one->add_);
    }
  }
  known->latest = newest;
  return known->by_use.at(static_cast<std::size_t>(as));
}

}  // namespace troupe::actors
