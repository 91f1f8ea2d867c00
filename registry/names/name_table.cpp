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
  if (is_held(record.state)) {
    std::uint64_t& load = loads_[record.holder];
    if (added) {
      ++load;
      last_holder_epoch_ = std::max(last_holder_epoch_, record.epoch);
    } else {
      --load;
    }
    if (load == 0) {
      loads_.erase(record.holder);
    }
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
  bool was_bound = false;
  bool becomes_unplaced = false;
  bool same_holder = false;
  bool same_actor = false;
  bool same_args = false;
  if (!was_free) {
    const Record& old = at->second;
    was_bound = old.state == NameState::bound || old.state == NameState::moving;
    becomes_unplaced = is_held(old.state) && record.state == NameState::unplaced;
    same_holder = old.epoch == record.epoch && old.holder == record.holder;
    same_actor = old.actor == record.actor;
    same_args = old.args == record.args;
    count(old, false);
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
  if (record.state == NameState::bound && !(was_bound && same_holder && same_actor && same_args)) {
    out.event(NameBound{std::move(record)});
  } else if (becomes_unplaced ||
             (was_bound ? !(same_holder && is_held(record.state)) : was_free != is_free)) {
    out.event(NameReleased{std::move(record)});
  }
}

}  // namespace troupe::registry
