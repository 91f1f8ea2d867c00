#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "actors/durable/work_table.hpp"

namespace troupe::actors {

/// Reads entries that StateStore::open() has left in the store, when a table needs them. So an
/// actor with very many entries wakes as fast as one with few.
///
/// It repeats a read while the store does not answer. If an entry cannot be read, or the state is
/// gone, the actor ends. A table that must not go on meanwhile holds the mailbox. Belongs to the
/// actor's turn, and needs a store.
class EntryReader {
 public:
  struct Read {
    std::string prefix;
    /// Gets each entry, in the order of the keys.
    std::function<base::Result<void>(const std::string& key, const base::Bytes& entry)> take;
    /// Follows the last one.
    std::function<base::Result<void>()> then;
    bool is_one_key = false;  ///< `prefix` is a whole key
    std::string from{};       ///< the lowest key
    std::size_t page_size = base::StateStore::EntryQuery{}.count_max;
    /// Whether to read no further page.
    std::function<bool()> is_enough{};
  };

  explicit EntryReader(const WorkContext& context) : context_(context) {}

  void read(Read read) {
    const auto shared = std::make_shared<const Read>(std::move(read));
    read_page(shared, shared->from);
  }
  /// Nothing is called any more for the reads so far.
  void cancel() { ++round_; }

 private:
  using Page = base::Result<base::StateStore::EntryPage>;

  void read_page(const std::shared_ptr<const Read>& read, const std::string& from);
  void on_page(const std::shared_ptr<const Read>& read, const std::string& from, const Page& page);

  const WorkContext& context_;
  std::uint64_t round_ = 0;
};

}  // namespace troupe::actors
