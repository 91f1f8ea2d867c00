#include "node/control/state_control.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "actors/state/actor_state.hpp"
#include "actors/state/map_entries.hpp"
#include "actors/state/state_fields.hpp"
#include "actors/state/unknown_fields.hpp"
#include "actors/state/work_entries.hpp"
#include "base/wire/enum_names.hpp"
#include "node/check/state_trial.hpp"
#include "node/control/outbox_control.hpp"
#include "node/node_core.hpp"
#include "registry/messages.hpp"
#include "registry/placement.hpp"
#include "registry/slots.hpp"

namespace troupe::node {

using base::Errc;
using base::Error;
using base::Result;
using base::StateStore;

namespace {

constexpr base::WireLimits any_state = actors::detail::stored_limits;

Result<StateStore*> store_of(NodeCore& core) {
  auto store = core.states();
  if (store && *store != nullptr) {
    return store;
  }
  return Error{Errc::unavailable, store ? "this node stores nothing" : store.error().context};
}

Result<control::StatesReply> reply_of_page(Result<StateStore::Page> page) {
  TROUPE_RETURN_IF_ERROR(page);
  control::StatesReply reply{{}, std::move(page->next)};
  for (StateStore::Row& row : page->rows) {
    if (row.bytes > 0 || !row.damage.empty()) {
      reply.states.push_back({std::move(row.name), row.epoch, row.version, row.bytes,
                              std::move(row.fields), std::move(row.damage)});
    }
  }
  return reply;
}

/// Adds the highest state_version among the members that host each name.
void add_hosted_versions(control::StatesReply& reply,
                         const std::vector<registry::Member>& members) {
  std::set<std::string, std::less<>> kinds;
  std::map<std::string, int> versions;
  for (const registry::Member& member : members) {
    for (const std::string& kind : member.hosts) {
      if (!registry::is_dead(member)) {
        kinds.insert(kind);
        int& version = versions[kind];
        version = std::max(version, registry::state_version_of(member, kind).value_or(1));
      }
    }
  }
  for (control::StateRow& row : reply.states) {
    const int version = versions[registry::host_of(row.name, kinds)];
    row.hosted_version = version > 1 ? version : 0;
  }
}

/// Empty unless the fields are a map by name.
std::optional<std::multiset<std::string_view>> field_names(base::ByteView fields) {
  base::WireReader in{fields, nullptr, any_state};
  std::multiset<std::string_view> names;
  std::uint32_t count = 0;
  if (in.enter_map(count)) {
    for (std::string_view name; count > 0 && in.text(name) && in.skip(); --count) {
      names.insert(name);
    }
  }
  return in.at_end() && !in.failed() ? std::optional{std::move(names)} : std::nullopt;
}

constexpr std::string_view map_prefix = "map/";
constexpr std::size_t map_items_max = 1'000;
constexpr std::size_t all_maps_bytes_max = std::size_t{8} << 20U;  ///< a reply has a limit

/// The first items of a StoredMap.
struct MapStart {
  base::Bytes items;
  std::size_t count = 0;
  bool is_cut = false;
};

/// Puts the maps among the fields.
control::StateReply reply_with(const base::Bytes& fields, std::map<std::string, MapStart> maps,
                               const control::PendingWork& pending) {
  const auto names = field_names(fields);
  base::WireReader in{fields, nullptr, any_state};
  if (std::uint32_t count = 0; !names || !in.enter_map(count)) {
    return {.fields = fields, .pending = pending};
  }
  for (const std::string_view name : *names) {
    maps.erase(std::string{name});  // the actor takes the field in place of the entries
  }
  control::StateReply reply{.pending = pending};
  base::WireWriter out;
  out.map(names->size() + maps.size());
  out.raw(base::ByteView{fields}.last(in.remaining_bytes()));
  for (const auto& [field, map] : maps) {
    out.text(field);
    out.map(map.count);
    out.raw(map.items);
    if (map.is_cut) {
      reply.cut_fields.push_back(field);
    }
  }
  reply.fields = out.take();
  return reply;
}

}  // namespace

void list_stored_states(NodeCore& core, const control::States& request,
                        StateAnswer<control::StatesReply> done) {
  constexpr std::uint32_t count_max = 10'000;
  const auto store = store_of(core);
  if (!store) {
    done(store.error());
  } else if (request.count_max == 0) {
    (*store)->list(request.prefix, [done = std::move(done)](auto rows) {
      done(rows ? reply_of_page(StateStore::Page{std::move(rows).value()}) : rows.error());
    });
  } else {
    (*store)->list_page({request.prefix, request.after, std::min(request.count_max, count_max),
                         request.with_fields},
                        [done = std::move(done), with_fields = request.with_fields,
                         members = core.cluster().members()](auto page) {
                          auto reply = reply_of_page(std::move(page));
                          if (reply && with_fields) {
                            add_hosted_versions(reply.value(), members);
                          }
                          done(std::move(reply));
                        });
  }
}

Task<Result<control::StateReply>> read_stored_state(NodeCore& core, std::string name) {
  auto store = store_of(core);
  TROUPE_CO_RETURN_IF_ERROR(store);
  const auto pending = co_await core.tasks().ask<control::PendingWork>(read_pending, *store, name,
                                                                       core.clock().wall_now());
  TROUPE_CO_RETURN_IF_ERROR(pending);
  std::map<std::string, MapStart> maps;
  std::size_t bytes = 0;
  std::string next;
  for (store = store_of(core); store; store = store_of(core)) {
    const StateStore::EntryQuery query{name, std::string{map_prefix}, next, map_items_max + 1};
    const auto page =
        co_await core.tasks().ask<StateStore::EntryPage>(&StateStore::read_entries, *store, query);
    if (!page || page->state.fields.empty()) {
      co_return page ? Error{Errc::not_found, "no state of '" + name + "'"} : page.error();
    }
    next = page->next;
    for (const auto& [key, value] : page->state.entries) {
      const std::size_t end = key.find('/', map_prefix.size());
      if (end == std::string::npos) {
        continue;
      }
      MapStart& map = maps[key.substr(map_prefix.size(), end - map_prefix.size())];
      map.is_cut = map.count == map_items_max || bytes >= all_maps_bytes_max;
      if (map.is_cut) {
        next = std::max(next, key.substr(0, end) + '0');  // '0' follows '/'
        continue;
      }
      base::WireWriter item;
      item.text(actors::item_key_text(key.substr(end + 1)));
      item.raw(value);
      base::append(map.items, item.written());
      bytes += item.written().size();
      ++map.count;
    }
    if (page->next.empty()) {
      co_return reply_with(actors::without_stored_work(page->state.fields), std::move(maps),
                           *pending);
    }
  }
  co_return store.error();
}

Result<void> check_new_state(const control::SetState& request) {
  if (request.name.empty() || request.name.size() > registry::name_bytes_max) {
    return Error{Errc::invalid_argument, "a name has 1 to 255 bytes"};
  }
  if (request.fields.size() > actors::ActorState::bytes_max) {
    return Error{Errc::invalid_argument, "the fields of a state may take 1 MiB"};
  }
  if (!field_names(request.fields)) {
    return Error{Errc::invalid_argument, "a state is a map of fields by their names"};
  }
  return {};
}

std::string other_host(NodeCore& core, const std::string& name) {
  const std::string kind = core.hosting().host_of(name);
  if (kind.empty() || core.kinds().host_of(name) != nullptr) {
    return {};
  }
  for (const registry::Member& member : core.cluster().members()) {
    if (registry::is_live(member) && member.id.name != core.cluster().self().id.name &&
        registry::does_host(member, kind)) {
      return member.id.name;
    }
  }
  return {};
}

Result<base::Bytes> state_with_numbers(const Kinds& kinds, const control::SetState& request) {
  const auto kind = kinds.host_of(request.name);
  if (kind == nullptr || kind->type->state == nullptr) {
    return request.fields;
  }
  return base::with_enum_numbers(base::structs_of(kind->type->state->describe), "state",
                                 request.fields);
}

Result<void> try_new_state(const Kinds& kinds, const std::string& name, const base::Bytes& fields) {
  const auto kind = kinds.host_of(name);
  if (kind == nullptr) {
    return {};
  }
  if (!has_stored_actors(kind.get())) {
    return Error{Errc::malformed, "the state was not set, because '" + name + "' stores none"};
  }
  base::StateStore::State state;
  state.fields = fields;
  const StateTrial::Verdict verdict = StateTrial{kinds}.run(*kind, name, std::move(state));
  if (verdict.refusal) {
    return Error{Errc::malformed,
                 "the state was not set, because the actor would not start: " + *verdict.refusal};
  }
  // After a typo, the intended field would have its initial value.
  for (const actors::FieldChange& change : verdict.changes.all()) {
    using enum actors::FieldChange::Kind;
    if (change.kind == unknown || change.kind == unknown_inside) {
      return Error{Errc::malformed, "the state was not set, because the class of '" + name +
                                        "' has no field " + change.place};
    }
  }
  return {};
}

}  // namespace troupe::node
