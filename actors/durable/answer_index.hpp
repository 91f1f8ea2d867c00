#pragma once

#include <bitset>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/errors.hpp"
#include "base/state_store.hpp"

namespace troupe::actors {

/// Says in which segment of an AnswerArchive an id may lie, with 8 bytes for each id.
///
/// The ids of the open run lie in a few pages that the actor loads when it wakes. A run that is
/// closed has one page for each bucket of hashes, which stays in the store. So the first look-up
/// needs one bucket, a 64th of the index, and later ones in that bucket need no read.
///
/// Not thread-safe. It does not call the store.
class AnswerIndex {
 public:
  using Entries = base::StateStore::Entries;
  /// Each item has the upper 48 bits of a hash, and the number of a segment within its run.
  using Page = std::vector<std::uint64_t>;
  struct SegmentId {
    std::uint64_t run = 0;
    std::uint16_t segment = 0;

    bool operator==(const SegmentId&) const = default;
  };
  static constexpr std::size_t buckets = 64;
  static constexpr std::string_view open_prefix = "ids/";

  /// Stores keep its results, so it never changes.
  [[nodiscard]] static std::uint64_t hash_of(std::string_view id);
  [[nodiscard]] static std::uint64_t item_of(std::uint64_t hash, std::uint16_t segment) {
    return (hash & ~segment_bits) | segment;
  }

  /// A page of the open run, or of a bucket.
  [[nodiscard]] base::Result<void> load(std::string_view key, const base::Bytes& entry);
  [[nodiscard]] std::size_t open_pages() const { return open_.size(); }

  [[nodiscard]] bool has_bucket(std::uint64_t hash) const { return loaded_[bucket_of(hash)]; }
  /// Of the keys of the pages that a look-up of this hash needs.
  [[nodiscard]] static std::string bucket_prefix(std::uint64_t hash);
  /// They are loaded. Returns how many there are.
  std::size_t note_bucket(std::uint64_t hash);
  /// No run is closed, so there is nothing to read.
  void note_all_buckets() { loaded_.set(); }
  /// The newest first. `open_run` is the number of the run that is open.
  [[nodiscard]] std::vector<SegmentId> find(std::uint64_t hash, std::uint64_t open_run) const;

  // Each adds the entries that it changes to `save`.
  void add_page(Page page, Entries& save);
  void close_run(std::uint64_t run, Entries& save);
  void drop_open_run(Entries& save);
  void drop_closed_run(std::uint64_t run, Entries& save);

 private:
  static constexpr std::uint64_t segment_bits = 0xFFFF;

  [[nodiscard]] static std::size_t bucket_of(std::uint64_t hash) { return (hash >> 16U) % buckets; }

  std::map<std::uint64_t, Page> open_;                           ///< by number
  std::map<std::size_t, std::map<std::uint64_t, Page>> closed_;  ///< by bucket and run
  std::bitset<buckets> loaded_;
};

}  // namespace troupe::actors
