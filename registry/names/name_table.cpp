#include "registry/names/name_table.hpp"

#include <algorithm>
#include <utility>

#include "base/wire/message.hpp"

namespace troupe::registry {

namespace {

std::uint64_t hash_of(const Record& record) {
  std::uint64_t z = (std::uint64_t{base::fnv1a(record.name)} << 32U) ^
                    base::fnv1a(record.holder.name) ^ (record.holder.incarnation << 20U);
  const std::uint64_t parts[] = {record.epoch, record.actor.value,
                                 static_cast<std::uint64_t>(record.state)};
  for (const std::uint64_t part : parts) {
    z = (z ^ part) * 0xBF58476D1CE4E5B9U;
    z ^= z >> 29U;
  }
  return z;
}

}  // namespace

const Record* NameTable::find(std::string_view name) const {
  const auto at = records_.find(name);
  return at == records_.end() ? nullptr : &at->second;
}

void NameTable::count(const Record& record, bool added) {
  digest_ ^= hash_of(record);
  if (!is_held(record.state)) {
    return;
  }
  if (added) {
    ++loads_[record.holder];
    last_holder_epoch_ = std::max(last_holder_epoch_, record.epoch);
  } else if (--loads_[record.holder] == 0) {
    loads_.erase(record.holder);
  }
}

void NameTable::put(Record record, Outbox& out) {
  if (record.name == settings_record) {
    out.event(SettingsChanged{});
  } else if (record.state == NameState::noted) {
    const Record* const before = find(record.name);
    out.event(trees_[record.name].read(before != nullptr ? before->args : base::ByteView{}, record));
  }
  const auto at = records_.lower_bound(record.name);
  const bool is_free = record.state == NameState::released;
  const bool was_free = at == records_.end() || at->first != record.name;
  const Record* const old = was_free ? nullptr : &at->second;
  const bool was_bound =
      old != nullptr && (old->state == NameState::bound || old->state == NameState::moving);
  const bool becomes_unplaced =
      old != nullptr && is_held(old->state) && record.state == NameState::unplaced;
  const bool same_holder = was_bound && old->epoch == record.epoch && old->holder == record.holder;
  const bool same_binding = same_holder && old->actor == record.actor && old->args == record.args;
  if (old != nullptr) {
    count(*old, false);
  }
  if (!is_free) {
    count(record, true);
    records_.insert_or_assign(at, record.name, record);
  } else if (!was_free) {
    records_.erase(at);
  }
  if (record.state == NameState::noted) {
    return;
  }
  if (record.state == NameState::bound && !same_binding) {
    out.event(NameBound{std::move(record)});
  } else if (becomes_unplaced ||
             (was_bound ? !(same_holder && is_held(record.state)) : was_free != is_free)) {
    out.event(NameReleased{std::move(record)});
  }
}

}  // namespace troupe::registry
