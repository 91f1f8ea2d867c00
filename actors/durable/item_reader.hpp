#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string_view>

#include "actors/durable/page_request.hpp"
#include "actors/durable/work_owner.hpp"
#include "base/state_store.hpp"

namespace troupe::actors {

/// About what an actor takes in memory with this state: encoded, decoded, and for a save.
[[nodiscard]] std::uint64_t memory_of_state(const base::StateStore::State& state);

/// Reads the items of maps that StateStore::open() has left out, a page at a time, whenever the
/// node's gate allows it. All pages belong to the state that was opened.
///
/// Belongs to the actor's turn. It repeats a page while the store does not answer. Destroy it only
/// in `end`, or with its actor. The other arguments must outlive it.
class ItemReader {
 public:
  using State = base::StateStore::State;
  using Gate = std::function<void(PageRequest)>;
  struct Calls {
    /// Gets each item, also those of the open, in the order of the keys.
    std::function<void(std::string_view key, const base::Bytes& value)> take;
    /// Gets the opened state without its items. `refused`: the state has changed meanwhile, so the
    /// items so far are void. `malformed`: one is damaged.
    std::function<void(base::Result<State>&)> end;
  };
  static constexpr std::size_t page_items_max = 4'096;
  static constexpr std::size_t page_bytes_max = std::size_t{1} << 20U;

  /// The gate may be empty.
  ItemReader(WorkOwner& owner, base::StateStore& store, const Gate& gate, Calls calls);
  ~ItemReader();
  ItemReader(const ItemReader&) = delete;
  ItemReader& operator=(const ItemReader&) = delete;

  void begin(State&& opened);

  /// As memory_of_state(), for the items so far.
  [[nodiscard]] std::uint64_t memory() const;

 private:
  using Page = base::Result<base::StateStore::EntryPage>;
  using Items = base::StateStore::Entries;

  void take(Items::const_iterator first, Items::const_iterator end);
  void ask_for_page();
  void read_page();
  void on_page(const Page& page);
  void after_pause(std::function<void()> function);
  void finish(base::Result<State> result) const;
  void tell_gate(PageRequest::Step step, std::uint64_t bytes = 0) const;

  WorkOwner& owner_;
  base::StateStore& store_;
  const Gate& gate_;
  const base::ActorId actor_;
  const Calls calls_;
  State opened_;
  base::StateStore::EntryQuery query_;  ///< of the next page
  std::uint64_t items_ = 0;
  std::uint64_t bytes_ = 0;
  std::uint32_t failures_ = 0;  ///< in a row
};

}  // namespace troupe::actors
