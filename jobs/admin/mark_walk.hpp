#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "base/queue_mark.hpp"
#include "jobs/admin/stored_values.hpp"
#include "protocol/work_protocol.hpp"

namespace troupe::node {

/// Bytes as a text that needs no quotes in a shell or a URL.
[[nodiscard]] std::string cursor_text(base::ByteView bytes);
/// Empty for any other text.
[[nodiscard]] base::Bytes cursor_bytes(std::string text);
[[noreturn]] void refuse_cursor();
/// Throws Refusal unless the text is empty, or the cursor_text() of such a message.
template <class Cursor>
[[nodiscard]] Cursor cursor_in(const std::string& text) {
  auto cursor = text.empty() ? Cursor{} : base::from_wire<Cursor>(cursor_bytes(text));
  if (!cursor.ok()) {
    refuse_cursor();
  }
  return std::move(cursor).value();
}

/// For a failed mark, and the times of the filter.
[[nodiscard]] bool may_have_failed_within(const base::QueueMark& mark,
                                          const control::WorkFilter& filter);

/// Goes through the marks of one state, pool by pool. It jumps over all others.
///
/// Belongs to one coroutine. A later request goes on from its Position.
class MarkWalk {
 public:
  struct Found {
    base::MarkRow row;
    base::QueueMark mark;
    bool is_last = false;  ///< of its pool, as far as the read has shown

    /// Empty for another sender.
    [[nodiscard]] std::string batch() const;
  };
  struct Position {
    static constexpr std::size_t moving_max = 256;

    std::string key{};
    std::string sender{};
    /// The hashes of the last senders that were passed, and whose marks may move ahead.
    std::vector<std::uint64_t> moving{};
    TROUPE_MESSAGE(MarkPosition, key, sender, moving)

    /// Each failure moves the mark of its batch. With `may_move`, the walk does not meet it again.
    void pass(const Found& found, bool may_move = false);
    void pass_pool(const std::string& pool);
  };

  /// `store` outlives it. See control::WorkFilter::receiver. The pools of a pattern share their
  /// marks, so the walk may also find those of other receivers.
  MarkWalk(const StoredValues& store, std::string receiver, base::JobState state)
      : store_(store), receiver_(std::move(receiver)), state_(state) {}

  /// The next marks, all of one pool; none at the end. The caller passes them. The position, which
  /// outlives the coroutine, only moves over what is not wanted.
  [[nodiscard]] actors::Task<base::Result<std::vector<Found>>> read(Position& position,
                                                                    std::size_t count_max) const;
  /// The first ones of each pool, until it has `count_max`.
  struct Sample {
    std::size_t of_each_pool;
    std::size_t count_max;
  };
  [[nodiscard]] actors::Task<base::Result<std::vector<Found>>> sample(Sample bounds) const;

 private:
  [[nodiscard]] bool wants_pool(const std::string& pool) const;

  const StoredValues& store_;
  const std::string receiver_;
  const base::JobState state_;
};

}  // namespace troupe::node
