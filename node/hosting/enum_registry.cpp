#include "node/hosting/enum_registry.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <ranges>
#include <set>
#include <utility>

#include "actors/message/used_enums.hpp"
#include "actors/state/state_fields.hpp"
#include "base/wire/enum_names.hpp"

namespace troupe::node {

namespace {

using actors::UsedType;

/// The rest of the key is a hash of the value. So a node replaces only what it has read, and two
/// that write at once lose nothing.
constexpr std::string_view enums_setting = "enums/";

constexpr std::string_view topics_of = "the topics of program ";

/// A program may host one class under many names.
struct StoredEnum {
  base::EnumUse use;
  std::vector<std::string> owners;
  TROUPE_MESSAGE(StoredEnum, use, owners)
};

base::Bytes encode_enums(const base::EnumRecord& record) {
  std::map<base::Bytes, StoredEnum> by_bytes;
  for (const auto& [owner, uses] : record) {
    for (const base::EnumUse& use : uses) {
      by_bytes.try_emplace(base::to_wire(use), StoredEnum{use, {}})
          .first->second.owners.push_back(owner);
    }
  }
  return base::to_wire(std::ranges::to<std::vector>(std::views::values(by_bytes)));
}

base::EnumUses enums_of_class(const actors::ActorType& type) {
  base::EnumUses uses;
  if (type.state != nullptr) {
    base::add_enum_uses(uses, {"state", "state"}, base::structs_of(type.state->describe));
  }
  if (type.protocol != nullptr) {
    actors::add_enum_uses(uses, type.protocol());
  }
  if (type.takes_job_context) {
    // Only a handler knows the type of its checkpoints, so each such class gets all.
    const base::EnumUses checkpoints = UsedType::enums(UsedType::As::checkpoint);
    uses.insert(uses.end(), checkpoints.begin(), checkpoints.end());
  }
  return uses;
}

/// "order… as Cart" owns the spawned names of that class that begin with "order".
constexpr std::string_view spawned_as = "… as ";

std::string pattern_of(const std::string& owner) {
  const std::size_t end = owner.find(spawned_as);
  return end == owner.npos ? owner : owner.substr(0, end) + '*';
}

/// The names of a new owner may have had another one, such as "shop/main" before "shop/*".
base::EnumRecord former_owners(const base::EnumRecord& record, const std::string& owner,
                               const base::EnumRecord& own) {
  base::EnumRecord former;
  for (const auto& [other, uses] : record) {
    if (!own.contains(other) && (base::covers_name(pattern_of(owner), other) ||
                                 base::covers_name(pattern_of(other), owner))) {
      former.emplace(other, uses);
    }
  }
  return former;
}

base::Error refusal_for(const base::EnumConflicts& conflicts) {
  std::set<std::string> types;
  std::set<std::string> ids;
  std::set<std::string> cures;
  std::vector<std::string> whys;
  for (const base::EnumConflict& conflict : conflicts) {
    types.insert(conflict.own.type);
    cures.insert(conflict.cure());
    if (ids.insert(conflict.id()).second) {
      whys.push_back(conflict.why());
    }
  }
  return {base::Errc::refused,
          fmt::format("stored and sent values of the enum {} would change their meaning"
                      "\n  why: {}"
                      "\n  try: {}. If no value has the old numbers any more, start once with "
                      "--troupe-forget-enums={}",
                      fmt::join(types, ", "), fmt::join(whys, "; "), fmt::join(cures, "; "),
                      fmt::join(ids, ","))};
}

const registry::Record* settings_among(const std::vector<registry::Record>& records) {
  const auto found = std::ranges::find(records, registry::settings_record, &registry::Record::name);
  return found == records.end() ? nullptr : &*found;
}

}  // namespace

base::Result<void> EnumRegistry::check(const Kinds& kinds, std::string forgotten,
                                       const registry::Record* settings) {
  EnumRegistry book{std::move(forgotten), nullptr};
  book.begin(kinds);
  const auto change = book.change_for(book.own_, stored_in(settings));
  return change.ok() ? base::Result<void>{} : change.error();
}

void EnumRegistry::begin(const Kinds& kinds) {
  std::string hosted;
  for (const auto& kind : kinds.all()) {
    hosted += kind->name + " ";
    base::EnumUses uses = enums_of_class(*kind->type);
    base::add_enum_uses(uses, {"arguments", kind->description.args}, kind->description.structs);
    if (!uses.empty()) {
      own_.kept.emplace(kind->name, std::move(uses));
    }
  }
  own_.sent = UsedType::enums(UsedType::As::sent);
  own_.published = UsedType::enums(UsedType::As::published);
  own_.sent.insert(own_.sent.end(), own_.published.begin(), own_.published.end());
  // Nothing else tells the programs of one cluster apart.
  own_.publisher = fmt::format("{}{:08x}", topics_of, base::fnv1a(hosted));
  has_enums_ = !own_.kept.empty() || !own_.sent.empty();
  is_recorded_ = !has_enums_;
}

base::Result<void> EnumRegistry::on_answer(const registry::StoreAnswer& answer) {
  const registry::Record* const settings = settings_among(answer.changed);
  if (answer.number == 0) {
    const auto change = change_for(own_, stored_in(settings));
    return change.ok() ? base::Result<void>{} : change.error();
  }
  // A new incarnation may have another store, or one that went back.
  if (std::exchange(incarnation_, answer.life) != answer.life) {
    stored_ = {};
    is_judged_ = false;
    is_recorded_ = !has_enums_;
  }
  if (settings != nullptr && settings->revision > stored_.revision) {
    stored_ = stored_in(settings);
    is_judged_ = false;
  }
  if (answer.more || answer.ended != 0 || std::exchange(is_judged_, true)) {
    return {};
  }
  // A running node does not look again. It would undo what an operator has told another to forget.
  if (!is_recorded_) {
    const base::Result<bool> kept = keep(own_);
    TROUPE_RETURN_IF_ERROR(kept);
    is_recorded_ = *kept;
  }
  for (Spawned& spawned : std::exchange(spawned_, {})) {
    keep_spawned(std::move(spawned));
  }
  return {};
}

void EnumRegistry::add_spawned(const std::string& name, const actors::ActorType& type, Done done) {
  Spawned spawned{{}, std::move(done)};
  if (base::EnumUses uses = enums_of_class(type); !uses.empty()) {
    // Names with keys have no end. So those of one class share an owner.
    const std::size_t key = name.find_first_of("0123456789/-_.:@");
    const std::string_view of_class = base::short_name(type.name);
    spawned.wanted.kept.emplace(
        key == name.npos ? name : fmt::format("{}{}{}", name.substr(0, key), spawned_as, of_class),
        std::move(uses));
  }
  if (is_judged_ || spawned.wanted.kept.empty()) {
    keep_spawned(std::move(spawned));
  } else {
    spawned_.push_back(std::move(spawned));
  }
}

void EnumRegistry::keep_spawned(Spawned spawned) {
  const base::Result<bool> kept = keep(spawned.wanted);
  if (!kept.ok()) {
    spawned.done(kept.error());
  } else if (*kept) {
    spawned.done({});
  } else {
    spawned_.push_back(std::move(spawned));
  }
}

base::Result<bool> EnumRegistry::keep(const Wanted& wanted) {
  base::Result<registry::Settings> change = change_for(wanted, stored_);
  TROUPE_RETURN_IF_ERROR(change);
  if (change->empty()) {
    return true;
  }
  write_(std::move(*change));
  return false;
}

EnumRegistry::Stored EnumRegistry::stored_in(const registry::Record* settings) {
  Stored stored{.revision = settings != nullptr ? settings->revision : 0};
  for (const auto& [key, value] : registry::settings_in(settings, enums_setting)) {
    if (const auto all = base::from_wire<std::vector<StoredEnum>>(value); all.ok()) {
      stored.keys.push_back(key);
      for (const StoredEnum& one : *all) {
        for (const std::string& owner : one.owners) {
          base::merge_enum_uses(stored.record[owner], {one.use});
        }
      }
    }
  }
  return stored;
}

base::Result<registry::Settings> EnumRegistry::change_for(const Wanted& wanted,
                                                          const Stored& stored) const {
  if (wanted.kept.empty() && wanted.sent.empty()) {
    return registry::Settings{};
  }
  base::EnumRecord next = stored.record;
  base::EnumConflicts open;
  const auto judge = [&](const base::EnumConflicts& conflicts) {
    for (const base::EnumConflict& conflict : conflicts) {
      if (forgotten_.find(conflict.id()) != forgotten_.npos) {
        std::erase(next[conflict.owner], conflict.recorded);
      } else {
        open.push_back(conflict);
      }
    }
  };
  base::EnumRecord publishers = stored.record;
  std::erase_if(publishers, [](const auto& one) { return !one.first.starts_with(topics_of); });
  for (const auto& [owner, uses] : wanted.kept) {
    judge(base::conflicts_with_any(publishers, uses));  // it may subscribe to them
    judge(stored.record.contains(owner)
              ? base::conflicts_with_owner(next, owner, uses)
              : base::conflicts_with_former(former_owners(next, owner, wanted.kept), uses));
    base::merge_enum_uses(next[owner], uses);
  }
  judge(base::conflicts_with_any(next, wanted.sent));
  if (!wanted.published.empty()) {
    judge(base::conflicts_with_owner(next, wanted.publisher, wanted.published));
    base::merge_enum_uses(next[wanted.publisher], wanted.published);
  }
  if (!open.empty()) {
    return refusal_for(open);
  }
  registry::Settings change;
  if (next != stored.record) {
    for (const std::string& key : stored.keys) {
      change[key] = {};
    }
    base::Bytes value = encode_enums(next);
    if (value.size() > bytes_max) {
      return base::Error{
          base::Errc::limit_exceeded,
          fmt::format(
              "the names of the enums cannot be recorded\n  why: they take {} bytes, and the "
              "store has room for {}\n  try: give the largest enums a WireCodec",
              value.size(), bytes_max)};
    }
    const std::string key =
        fmt::format("{}{:08x}", enums_setting, base::fnv1a(base::as_text(value)));
    change[key] = std::move(value);
  }
  return change;
}

}  // namespace troupe::node
