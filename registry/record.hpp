#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "base/wire/ids_wire.hpp"
#include "base/wire/message.hpp"

namespace troupe::registry {

/// Where a name stands. Also on the wire, by value; of two records with one epoch the higher
/// state is the newer.
enum class NameState : std::uint8_t {
  unplaced = 0,  ///< no member fits its placement now; started as soon as one does
  starting = 1,  ///< `holder` was told to start the actor
  bound = 2,     ///< `actor` runs at `holder`
  moving = 3,    ///< `holder` was told to stop it; it is started elsewhere after that
  released = 4,  ///< free; kept for a while so that an older record cannot come back
  noted = 5,     ///< no name of an actor: the record is the tree of some names; see tree.hpp
};
inline constexpr std::uint8_t name_state_count = 6;

/// The state's name as in the enumeration.
[[nodiscard]] std::string_view to_string(NameState state);

/// Whether a node holds the name: starting, bound or moving.
[[nodiscard]] inline bool is_held(NameState state) {
  return state == NameState::starting || state == NameState::bound || state == NameState::moving;
}

/// A request that is repeated until it is answered keeps its id, so that it is granted once.
struct ClaimId {
  base::NodeId requester;
  std::uint64_t number = 0;  ///< counts the claims of this requester; 0 is no claim
  auto operator<=>(const ClaimId&) const = default;
  TROUPE_MESSAGE(ClaimId, requester, number)
};

/// What the cluster knows of one name.
struct Record {
  std::string name;
  /// Each new holder of any name gets a higher one. Also after a restart of all nodes.
  std::uint64_t epoch = 0;
  base::NodeId holder;
  base::ActorId actor;  ///< 0 while it is being started
  NameState state = NameState::unplaced;
  std::string kind;       ///< registered kind to start it as; empty if only its node can
  base::Bytes args;       ///< opaque arguments for the kind
  base::Bytes options;    ///< opaque; how each holder spawns its actor
  bool respawn = false;   ///< started elsewhere when its node dies or leaves
  std::string placement;  ///< text of placement.hpp
  ClaimId claim;
  std::uint32_t failures = 0;  ///< starts in a row that failed
  bool ran = false;            ///< it was bound before
  std::string text;            ///< why it was released, or why its holder has got it
  std::uint64_t revision = 0;  ///< of its last change; each change in the store has a higher one
  bool is_started = false;     ///< by start(), so it always runs; a slot lists such names in `args`
  /// Until it is bound: the node that gave it away, and may still have messages for it.
  base::NodeId former{};
  /// Until it is bound: the names of a slot whose actors start at once, to go on after a drain.
  std::vector<std::string> resumed{};
  /// With was_moved_for_load(): it was moved because its starts failed, and this node should have it.
  base::NodeId avoids{};
  /// Until it is bound: the names of a slot that were stopped while no node held it.
  std::vector<std::string> stopped{};
  TROUPE_MESSAGE(Record, name, epoch, holder, actor, state, kind, args, options, respawn, placement,
                 claim, failures, ran, text, revision, is_started, former, resumed, avoids,
                 stopped)
};

/// What operators have set for the whole cluster. The registry gives keys and values no meaning.
using Settings = std::map<std::string, base::Bytes>;
/// The record that has them in its `args`. As a tree it has no names.
inline constexpr const char* settings_record = "system/**";
/// Those whose keys begin with `prefix`. `record` is that one, or null.
[[nodiscard]] Settings settings_in(const Record* record, std::string_view prefix = {});
[[nodiscard]] std::size_t count_settings(const Record* record);
/// What differs between two `args` of that record. In such a change, an empty value removes a key.
[[nodiscard]] Settings settings_change(base::ByteView before, base::ByteView after);
[[nodiscard]] base::Bytes changed_settings(base::ByteView before, const Settings& change);

/// Record::text of a name that was moved for its load, or for failed starts. It names the life, so
/// it no longer counts once any node has placed the name anew.
[[nodiscard]] inline std::string moved_for_load_text(const base::NodeId& to) {
  return "moved for its load to " + to.text();
}
[[nodiscard]] inline bool was_moved_for_load(const Record& record) {
  return !record.text.empty() && record.text == moved_for_load_text(record.holder);
}
/// Likewise until the first holder has bound the name. start() sets `ran` before that.
[[nodiscard]] inline std::string first_holder_text(const base::NodeId& holder) {
  return "first held by " + holder.text();
}
[[nodiscard]] inline bool had_earlier_holder(const Record& record) {
  return record.ran &&
         (!record.former.name.empty() || record.text != first_holder_text(record.holder));
}

}  // namespace troupe::registry
