#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "actors/durable/answer_index.hpp"
#include "actors/durable/entry_reader.hpp"
#include "actors/durable/stored_answer.hpp"

namespace troupe::actors {

/// The older answers to requests with `once`. They stay in the store until an id is repeated. See
/// docs/decisions/old-answers-stay-in-the-store.md.
///
/// Answers come in batches, and a batch lies in one or a few entries, its segments. 64 batches are
/// a run, which is forgotten as a whole. Belongs to the actor's turn, and needs a store that defers
/// entries.
class AnswerArchive {
 public:
  using Entries = base::StateStore::Entries;
  static constexpr std::string_view segment_prefix = "~answers/";
  static constexpr std::size_t batch_size = 256;
  static constexpr std::size_t run_size = 64 * batch_size;

  /// If it has to wait, ask again when is_reading() is over.
  struct Found {
    bool has_to_wait = false;
    std::optional<StoredAnswer> answer{};
  };

  explicit AnswerArchive(const WorkContext& context) : context_(context), reader_(context) {
    index_.note_all_buckets();
  }

  [[nodiscard]] static bool has_key(std::string_view key);
  [[nodiscard]] base::Result<void> load(std::string_view key, const base::Bytes& entry);
  [[nodiscard]] base::Result<void> check_loaded() const;

  /// Finds no answer that has expired.
  [[nodiscard]] Found find(const std::string& id);
  [[nodiscard]] bool is_reading() const { return is_reading_; }
  [[nodiscard]] std::size_t size() const;
  /// When the last answer expires. 0 if there is none.
  [[nodiscard]] std::int64_t expires_ms() const;

  // For a commit. The first two must wait while it reads.
  /// Takes batch_size answers.
  void add(std::vector<StoredAnswer> batch, base::StateStore::State& save);
  /// Forgets the runs that have expired, and the oldest ones as long as `count_min` answers stay.
  /// Returns whether one of these had not expired.
  bool trim(std::size_t count_min, base::StateStore::State& save);
  void clear(base::StateStore::State& save);

  void on_stored(std::uint64_t version);
  void stop() { reader_.cancel(); }

 private:
  struct Run {
    std::uint64_t first_segment = 0;  ///< also the number of the run
    std::uint32_t segments = 0;
    std::uint32_t size = 0;
    std::int64_t expires_ms = 0;
    TROUPE_MESSAGE(Run, first_segment, segments, size, expires_ms)
  };

  [[nodiscard]] bool has_open_run() const { return !runs_.empty() && runs_.back().size < run_size; }
  [[nodiscard]] std::int64_t now_ms() const { return context_.owner.wall_ms(); }
  void read(EntryReader::Read read);
  void read_bucket(std::uint64_t hash);
  void read_segments(std::vector<AnswerIndex::SegmentId> segment_ids);
  void drop(const Run& run, Entries& save);
  void note_change(base::StateStore::State& save);

  const WorkContext& context_;
  EntryReader reader_;
  AnswerIndex index_;
  std::vector<Run> runs_;  ///< the oldest first
  std::uint64_t changed_version_ = 0;
  std::uint64_t stored_version_ = 0;
  std::optional<EntryReader::Read> postponed_;
  bool is_reading_ = false;
  // The last look-up that had to read segments.
  std::string sought_;
  std::optional<StoredAnswer> found_;
};

}  // namespace troupe::actors
