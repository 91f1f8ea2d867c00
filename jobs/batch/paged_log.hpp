#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "actors/durable/deferred_values.hpp"
#include "base/wire/message.hpp"
#include "jobs/batch/sparse_codec.hpp"

namespace troupe::node {

/// A list of records that grows at its end and shrinks at its beginning, as a field of an actor's
/// state. Only its last records lie in that field. The others are pages among the actor's
/// DeferredValues, so its length costs no memory.
///
/// Belongs to the actor's turn. Each record is one MessagePack value.
struct PagedLog {
  /// Records that are stored together.
  struct Page {
    std::uint64_t end = 0;  ///< the position behind its last record
    base::Bytes bytes{};

    /// Views of `bytes`.
    [[nodiscard]] std::vector<base::ByteView> records() const;
    /// Throws if the page lacks this position.
    [[nodiscard]] std::vector<base::ByteView> records_from(std::uint64_t position) const;
  };
  using Take = std::function<void(std::vector<Page>)>;

  std::string name{};
  std::size_t page_bytes = 0;
  std::uint64_t begin = 0;
  std::uint64_t paged = 0;  ///< the records before this position lie in pages
  std::uint64_t end = 0;
  base::Bytes tail{};
  std::size_t largest = 0;  ///< of its pages; 0 if release 0.2.0 has written them
  TROUPE_MESSAGE(PagedLog, name, page_bytes, begin, paged, end, tail, largest)

  static constexpr std::uint64_t page_records_max = 256;

  void append(actors::DeferredValues& values, base::ByteView record);
  /// Makes a page of the last records.
  void flush(actors::DeferredValues& values);
  /// Gives about `count` pages, beginning with the one that has the position `from`. That is below
  /// `paged`. `take` runs like a handler, unless `lifetime` has ended, as by a restart. If the
  /// store has no such page, that handler throws instead.
  void read(actors::DeferredValues& values, std::uint64_t from, std::size_t count,
            std::weak_ptr<void> lifetime, Take take, int priority = 0) const;
  /// The two halves of read().
  [[nodiscard]] actors::DeferredValues::Query query(std::uint64_t from, std::size_t count) const;
  [[nodiscard]] static std::vector<Page> pages_in(std::vector<actors::DeferredValues::Value> found);
  [[noreturn]] static void throw_missing_page();
  /// Removes the first page. Until then, `begin` may lie within it.
  void pop(actors::DeferredValues& values, const Page& page);

 private:
  [[nodiscard]] std::string key_of(std::uint64_t page_end) const;
};

}  // namespace troupe::node

template <>
struct troupe::base::WireCodec<troupe::node::PagedLog> : node::SparseCodec<node::PagedLog> {};
