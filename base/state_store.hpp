#pragma once

#include <bitset>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.hpp"
#include "base/clock.hpp"
#include "base/errors.hpp"
#include "base/histogram.hpp"

namespace troupe::base {

struct MarkPage;
struct MarkQuery;
struct MarkSums;

/// Where the state of actors outlives them. Each name has a holder with an epoch; a later holder
/// has a higher one. store/ has the implementations.
///
/// Thread-safe. Never blocks. Calls back on its own thread, once for each call and in their order
/// for each name. While the database does not answer, open() and save() try again and again, and
/// the others fail. A store that is destroyed first calls back with `closed` what it has not done.
class StateStore {
 public:
  /// Values that are stored together with the fields, each under a key of its own.
  using Entries = std::map<std::string, Bytes>;
  static constexpr WallTime due_at_once{};
  static constexpr WallTime never_due = WallTime::max();
  /// list_due() gives the names that were opened and never saved, if `after` has this time.
  static constexpr WallTime unsaved_due = never_due - Duration{1};
  /// An actor may have millions of entries with this prefix, and needs few of them at a time.
  static constexpr const char* sender_prefix = "from/";
  static constexpr const char* behind_senders = "from0";
  static constexpr std::size_t senders_opened_max = 1'000;
  /// The items of maps. open() gives the first ones, as far as both bounds allow.
  static constexpr const char* item_prefix = "map/";
  static constexpr const char* behind_items = "map0";
  static constexpr std::size_t items_opened_max = 256;
  static constexpr std::size_t item_bytes_opened_max = std::size_t{64} << 10U;
  /// Entries whose keys begin with this, or sort behind it, stay in the store until they are needed.
  static constexpr const char* deferred_prefix = "~";
  /// An entry with this prefix is written once, and has no meaning before the save that brings it.
  static constexpr const char* value_prefix = "~value/";

  /// What an actor remembers.
  struct State {
    std::uint64_t version = 0;  ///< grows with each save; 0: nothing was saved yet
    Bytes fields;
    /// open() gives all but the deferred ones. A save has only those that are new or changed; the
    /// others stay as they are. An empty value deletes its entry. read() leaves them out.
    Entries entries{};
    /// When the actor has work to do without a message. Each save sets it anew; see list_due().
    WallTime due = never_due;
    /// This save removes the state and all its entries. In the end the store has nothing of the
    /// name, and open() gives version 0. The holder saves no more until it has opened it again.
    bool is_gone = false;
    /// open() may have left out some with sender_prefix. read_entries() gives them.
    bool lacks_senders = false;
    /// Further entries, which hide those with the same keys; see PackedEntries. Each save replaces
    /// all of them, and only open() gives them back in this form. Empty unless keeps_packed().
    Bytes packed{};
    /// Nothing stands still until this save is done. So it may wait some milliseconds for others.
    bool can_wait = false;
    /// open() has left out all entries with item_prefix behind the last one that it gives.
    /// read_entries() gives them.
    bool lacks_items = false;
    /// `fields` are those of the holder's last save, or else of its open(). They are complete all
    /// the same, so a store may ignore this.
    bool has_same_fields = false;

    /// Makes this the state after a later save.
    void apply(State save);
  };
  /// One line of a list of what is stored.
  struct Row {
    std::string name;
    std::uint64_t epoch = 0;  ///< of the holder that saved it
    std::uint64_t version = 0;
    std::size_t bytes = 0;
    Bytes fields{};        ///< only if they were asked for
    std::string damage{};  ///< not empty: why this one state cannot be read
  };
  /// A page ends once it has so many bytes of fields or entries.
  static constexpr std::size_t page_bytes_max = std::size_t{2} << 20U;
  struct PageQuery {
    std::string prefix{};
    std::string after{};  ///< `next` of the page before
    std::size_t count_max = 1'000;
    bool with_fields = false;
  };
  struct Page {
    std::vector<Row> rows{};  ///< may be few, or none, although more pages follow
    std::string next{};       ///< empty: this is the last page
  };
  struct EntryQuery {
    std::string name{};
    std::string prefix{};  ///< of the keys
    std::string from{};    ///< the lowest key; `next` of the page before
    std::size_t count_max = 1'000;
    std::size_t bytes_max = page_bytes_max;  ///< above 0; the last entry may exceed it
    /// Unless it is 0, the read is `refused` whenever a save with this epoch would be. So pages
    /// with the version that the holder's open() has given belong to that very state.
    std::uint64_t epoch = 0;
  };
  struct EntryPage {
    State state{};       ///< with the entries of this page
    std::string next{};  ///< the first key that is left out; empty: none is
  };
  /// A state whose actor has work to do.
  struct Due {
    WallTime time = due_at_once;
    std::string name{};

    auto operator<=>(const Due&) const = default;
  };
  struct DueQuery {
    std::bitset<256> slots{};      ///< by number: the slot hash of a name, modulo 256
    WallTime until = due_at_once;  ///< included
    Due after{};                   ///< the last one of the page before
    std::size_t count_max = 1'000;
  };

  /// How a store is doing, for people.
  struct Health {
    std::size_t waiting = 0;               ///< requests that were not carried out yet
    std::string problem;                   ///< why the last attempt failed; empty: it did not
    TimePoint failing_since = time_never;  ///< of the first failure in a row
    TimePoint oldest_since = time_never;   ///< of the oldest request that waits or is under way
    std::size_t damaged = 0;  ///< states that could not be opened, and were not mended since
    std::string damage{};     ///< what is wrong with one of them
    Histogram commits{};
    /// Of the last commit, if it has just ended, and several in a row were slow. Else 0.
    Duration slow_commit{};
    /// Who has long kept the database from removing old versions of rows. Empty: nobody.
    std::string old_snapshot{};
  };
  /// What a save that begins now has to expect.
  struct Pace {
    Duration commit{};   ///< of a recent commit
    Duration backlog{};  ///< for the requests that wait. 0 unless the store is slow
  };
  template <class T>
  using Callback = std::function<void(Result<T>)>;

  virtual ~StateStore() = default;

  /// Takes the name over for the holder with this epoch, and gives its newest state. From now on
  /// nothing that an older holder saves counts. `refused`: a later holder has opened the name.
  virtual void open(std::string name, std::uint64_t epoch, Callback<State> done) = 0;

  /// Success: the state outlives this process, and a power cut. `refused`: another holder has taken
  /// the name over, or the state was erased; this holder has to end. Only for names that were
  /// opened. A later save may join one that has not begun; both are then called back together.
  virtual void save(std::string name, std::uint64_t epoch, State state, Callback<void> done) = 0;

  /// The newest state, without taking the name over. `not_found`: nothing was saved.
  virtual void read(std::string name, Callback<State> done) = 0;

  /// Forgets the state. If the holder still runs, its next save is refused. `refused`: a new holder
  /// was opening the name at this moment. `not_found`: nothing was saved.
  virtual void erase(std::string name, Callback<void> done) = 0;

  /// All names with this prefix that have a state, in order.
  virtual void list(std::string prefix, Callback<std::vector<Row>> done) = 0;

  /// One page of the states with fields, in the order of their names. This function, the next one
  /// and list() hold up no save: they may call back on a second thread, and after later calls.
  virtual void list_page(PageQuery query, Callback<Page> done) {
    (void)query;
    done(Error{Errc::unavailable, "this store cannot list fields"});
  }

  /// As read(), with one page of the entries. A store without this function shows none.
  virtual void read_entries(EntryQuery query, Callback<EntryPage> done);

  /// Replaces the fields, also damaged ones, or makes a state. Entries and due time stay. If the
  /// holder still runs, its next save is refused. `refused`: as for erase().
  virtual void set_fields(std::string name, Bytes fields, Callback<void> done) {
    (void)fields;
    done(Error{Errc::unavailable, "this store cannot set the state of '" + name + "'"});
  }

  /// One page of the states that are due, the oldest first. A page with fewer than `count_max` is
  /// the last one. A store without this function wakes no actor.
  virtual void list_due(DueQuery query, Callback<std::vector<Due>> done) {
    (void)query;
    done(std::vector<Due>{});
  }

  /// Leaves out the names that have no state, or one that is neither due at once nor on a
  /// WaitingList: their outboxes are empty. The others keep their order.
  /// It yields to all other calls, and may miss saves that
  /// have no answer yet. A store without this function leaves out none.
  virtual void keep_due_at_once(std::vector<std::string> names,
                                Callback<std::vector<std::string>> done) {
    done(std::move(names));
  }

  /// Adds up the marks of all states; see queue_mark.hpp. It reads in parts, and holds up no other
  /// call. So a mark that changes meanwhile may count twice, or not at all.
  virtual void sum_marks(const Callback<MarkSums>& done);
  /// One page of the marks, in order. It holds up no save, and sees those that have their answers.
  virtual void list_marks(const MarkQuery& query, const Callback<MarkPage>& done);
  /// Without this, the two functions above find nothing.
  [[nodiscard]] virtual bool reads_marks() const { return false; }

  /// Whether a save may have State::packed.
  [[nodiscard]] virtual bool keeps_packed() const { return false; }
  /// Whether open() leaves out the entries with deferred_prefix, and read_entries() gives them.
  [[nodiscard]] virtual bool defers_entries() const { return false; }

  [[nodiscard]] virtual Health health() const = 0;
  /// Cheap enough for each message. A store without this function never pushes back.
  [[nodiscard]] virtual Pace pace_of_commits() const { return {}; }
  /// Whether State::has_same_fields makes a save cheaper.
  [[nodiscard]] virtual bool skips_same_fields() const { return false; }
};

}  // namespace troupe::base
