#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/clock.hpp"
#include "base/ids.hpp"
#include "base/process_death.hpp"
#include "base/wire/ids_wire.hpp"
#include "base/wire/message.hpp"
#include "registry/options.hpp"
#include "registry/record.hpp"

/// What a node and the store of its cluster say to each other. The store decides who holds a name,
/// and whose life has ended. A life is one incarnation of a node.
namespace troupe::registry {

/// A store as the nodes of a cluster know it.
struct StoreId {
  /// Microseconds since 1970. When two clusters meet, the nodes with the younger store give way.
  std::uint64_t founded = 0;
  std::uint64_t number = 0;  ///< random
  std::string machine;       ///< of the node that founded it
  std::string folder;        ///< on that machine
  /// Nodes may reach one store by different paths and addresses.
  std::strong_ordering operator<=>(const StoreId& other) const {
    return founded != other.founded ? founded <=> other.founded : number <=> other.number;
  }
  bool operator==(const StoreId& other) const { return std::is_eq(*this <=> other); }
  TROUPE_MESSAGE(StoreId, founded, number, machine, folder)
};

inline constexpr const char* temporary_store_prefix = "troupe-store-";
/// Whether the last process that uses the store deletes it.
[[nodiscard]] inline bool is_temporary(const StoreId& store) {
  const std::string_view name = std::string_view{store.folder}.substr(store.folder.rfind('/') + 1);
  return name.substr(0, name.find_last_not_of("0123456789") + 1) == temporary_store_prefix;
}

/// What a node tells the store, so that other nodes find it. One without
/// ClusterOptions::discovers_by_store tells only `unreached`.
struct Presence {
  std::string address{};
  std::uint32_t members = 0;  ///< that it hears, with itself
  bool is_leaving = false;
  /// Of a waiting node that reaches nobody: its address on each network card.
  std::vector<std::string> callbacks{};
  /// Members that answer it only through others. A life without a list is of a refused release.
  std::optional<std::vector<base::NodeId>> unreached{};
  TROUPE_MESSAGE(Presence, address, members, is_leaving, callbacks, unreached)
};

/// Writes a name. Refused if the name has changed since the request's `seen`. A record with epoch 0
/// gets a new epoch. As long as the life that holds a name has not ended, others can change only
/// the record's state, not its holder.
struct Put {
  Record record;
  /// So many bytes from the end of the present `args` belong into the new ones, at `kept_at`.
  std::uint32_t kept = 0;
  std::uint32_t kept_at = 0;
  TROUPE_MESSAGE(Put, record, kept, kept_at)
};

/// Ends another life. An ended life writes nothing more, and its names may get new holders.
struct Ending {
  enum class How : std::uint8_t {
    if_dead = 0,       ///< only if its process is dead for certain; see StoreState
    if_unrenewed = 1,  ///< only if it was not renewed since `renewals`
  };
  base::NodeId life;
  How how = How::if_dead;
  std::uint64_t renewals = 0;
  TROUPE_MESSAGE(Ending, life, how, renewals)
};

/// One transaction. It also renews the lease of its sender. The sender repeats it, with the same
/// number, until it is answered. The store carries it out once.
struct StoreRequest {
  std::uint64_t number = 0;  ///< counts the requests of this life, from 1; 0: see is_look()
  std::uint64_t seen = 0;    ///< the revision that the sender knows
  std::uint64_t boot = 0;    ///< of the last answer; 0 in the first request
  std::vector<Put> puts;
  std::vector<Ending> endings;
  /// The lives that the sender does not hear, if it hears most. A life that most others do not hear
  /// is cut off: it cannot renew its lease any more.
  std::vector<base::NodeId> silent;
  std::vector<base::ProcessDeath> deaths{};  ///< to remember; one for each process
  std::vector<std::string> pardons{};        ///< actors or processes whose deaths are forgotten
  /// Not 0: a state has a higher epoch than its name. See StoreState::raise_epochs().
  std::uint64_t epoch_min = 0;
  base::Duration lease = lease_default;         ///< see Life
  base::Duration lease_wanted = lease_default;  ///< see Life
  /// It changes nothing and renews no lease, so the log does not get it.
  bool only_reads = false;
  /// Its sender keeps the marks of states up to date, as nodes do from 0.4.0 on.
  bool keeps_marks = false;
  Presence presence{};
  TROUPE_MESSAGE(StoreRequest, number, seen, boot, puts, endings, silent, deaths, pardons,
                 epoch_min, lease, lease_wanted, only_reads, keeps_marks, presence)

  /// A look asks who uses the store, and begins no life. It has `only_reads`.
  [[nodiscard]] bool is_look() const { return number == 0 && only_reads; }
  /// A look with an address reports that its sender waits outside. The log gets it.
  [[nodiscard]] bool reports_waiting() const { return is_look() && !presence.address.empty(); }
};

/// A life that has not ended.
struct Life {
  base::NodeId id;
  std::uint64_t renewals = 0;
  /// It acts for at most this time after it has sent its last renewal, whether that was answered or
  /// not.
  base::Duration lease = lease_default;
  base::Duration lease_wanted = lease_default;  ///< its setting
  Presence presence{};
  TROUPE_MESSAGE(Life, id, renewals, lease, lease_wanted, presence)
};

/// The last time that the database has lost commits while nodes ran.
struct LostCommits {
  base::WallTime after{};  ///< they lie between these two times; zero: not known
  base::WallTime before{};
  std::uint64_t losses = 0;  ///< with this one
  TROUPE_MESSAGE(LostCommits, after, before, losses)
};

/// Requests and answers get no more records once they are this large. A record is never larger.
inline constexpr std::size_t store_bytes_max = std::size_t{1} << 20U;

struct StoreAnswer {
  base::NodeId life;         ///< that sent the request
  std::uint64_t number = 0;  ///< of the request
  /// Not 0: the sender's life has ended, and nothing was written. Its next life needs an
  /// incarnation above this.
  std::uint64_t ended = 0;
  std::uint64_t boot = 0;       ///< changes when the store may have lost writes
  std::uint64_t revision = 0;   ///< `changed` is complete up to here
  bool more = false;            ///< there are later changes; the next answer has them
  std::vector<bool> written;    ///< for each put
  std::vector<Life> lives;      ///< all
  /// The names that changed since `seen`, the oldest change first. A look gets only the settings.
  std::vector<Record> changed;
  /// All, the oldest first. Only in the first answer, and if they have changed since `seen`.
  std::optional<std::vector<base::ProcessDeath>> deaths{};
  /// The last revision at which a life without StoreRequest::keeps_marks may have acted. 0: none
  /// ever has.
  std::optional<std::uint64_t> unmarked_at{};
  /// The last nodes that have reported that they wait. `renewals` changes with each report.
  std::vector<Life> waiting{};
  /// Only for a look: those of `lives` that will never renew, and whether the store has ever had one.
  std::vector<base::NodeId> gone{};
  bool was_used = false;
  std::optional<LostCommits> lost{};
  TROUPE_MESSAGE(StoreAnswer, life, number, ended, boot, revision, more, written, lives, changed,
                 deaths, unmarked_at, waiting, gone, was_used, lost)
};

}  // namespace troupe::registry
