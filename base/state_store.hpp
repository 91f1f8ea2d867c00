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

namespace troupe::base {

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

  /// What an actor remembers.
  struct State {
    std::uint64_t version = 0;  ///< grows with each save; 0: nothing was saved yet
    Bytes fields;
    /// open() gives all of them. A save has only those that are new or changed; the others stay as
    /// they are. An empty value deletes its entry. read() leaves them out.
    Entries entries{};
    /// When the actor has work to do without a message. Each save sets it anew; see list_due().
    WallTime due = never_due;
    /// This save removes the state and all its entries. In the end the store has nothing of the
    /// name, and open() gives version 0. The holder saves no more until it has opened it again.
    bool is_gone = false;

    /// Makes this the state after a later save.
    void apply(State save) {
      version = save.version;
      fields = std::move(save.fields);
      due = save.due;
      is_gone = save.is_gone;
      for (auto& [key, value] : save.entries) {
        entries.insert_or_assign(key, std::move(value));
      }
    }
  };
  /// One line of a list of what is stored.
  struct Row {
    std::string name;
    std::uint64_t epoch = 0;  ///< of the holder that saved it
    std::uint64_t version = 0;
    std::size_t bytes = 0;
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

  /// One page of the states that are due, the oldest first. A page with fewer than `count_max` is
  /// the last one. A store without this function wakes no actor.
  virtual void list_due(DueQuery query, Callback<std::vector<Due>> done) {
    (void)query;
    done(std::vector<Due>{});
  }

  [[nodiscard]] virtual Health health() const = 0;
};

}  // namespace troupe::base
