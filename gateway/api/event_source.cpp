#include "gateway/api/event_source.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "gateway/api/answer_json.hpp"
#include "gateway/api/event_text.hpp"
#include "gateway/api/message_body.hpp"
#include "protocol/stream_protocol.hpp"
#include "protocol/watch_protocol.hpp"

namespace troupe::node::gateway {

namespace {

constexpr std::uint32_t poll_wait_ms = 2'000;
constexpr base::Duration poll_timeout = std::chrono::seconds{10};

void add_event(EventBatch& batch, std::string_view type, base::ByteView body) {
  const auto text = reply_json(body);
  batch.text += text.ok() ? event_text(type, *text) : error_event(text.error());
  ++batch.count;
}

EventBatch events_in(const control::ListenReply& reply) {
  EventBatch batch{.missed = reply.missed};
  for (const control::HeardMessage& heard : reply.messages) {
    batch.text += "id: " + heard.id + "\n";
    add_event(batch, heard.message, heard.body);
  }
  return batch;
}

EventBatch events_in(const control::EventsReply& reply) {
  // In a crash loop, a group has always grown.
  EventBatch batch{.pause = std::chrono::milliseconds{250}};
  for (const control::EventRow& row : reply.events) {
    add_event(batch, "message", base::to_wire_by_name(row));
  }
  return batch;
}

/// Repeats a request to the control service, each time from where the last reply has ended.
template <class Poll>
class PolledSource final : public EventSource {
 public:
  PolledSource(Calls& calls, Poll request) : calls_(calls), request_(std::move(request)) {}

  void next(Got got) override {
    calls_.ask_control(request_, poll_timeout, [this, got = std::move(got)](const auto& reply) {
      if (reply.ok()) {
        request_.after = reply->next;
        request_.wait_ms = poll_wait_ms;
      }
      got(reply.ok() ? Checked<EventBatch>{events_in(*reply)} : reply.error());
    });
  }

 private:
  Calls& calls_;
  Poll request_;
};

class StreamSource final : public EventSource {
 public:
  StreamSource(Calls& calls, Converter& converter, base::Bytes stream)
      : calls_(calls), converter_(converter), request_{std::move(stream)} {}

  void next(Got got) override {
    calls_.ask_control(request_, poll_timeout, [this, got = std::move(got)](const auto& reply) {
      if (reply.ok()) {
        take(*reply, got);
      } else {
        Problem problem = reply.error();
        // The stream's handler has begun, whatever became of this request (G7).
        problem.outcome = problem.outcome == "not_run" ? "may_have_run" : problem.outcome;
        got(EventBatch{.text = error_event(problem), .is_last = true});
      }
    });
  }

  void close() override {
    request_.close = true;
    calls_.ask_control(request_, poll_timeout, [](const auto&) {});
  }

 private:
  void take(const control::StreamItems& reply, const Got& got) {
    request_ = {.reader = reply.reader};
    std::size_t bytes = 0;
    for (const base::Bytes& item : reply.items) {
      bytes += item.size();
    }
    auto convert = [reply] {
      EventBatch batch{.is_last = reply.is_over};
      for (const base::Bytes& item : reply.items) {
        add_event(batch, "message", item);
      }
      batch.text += reply.is_over ? event_text("end", "{}") : "";
      return batch;
    };
    converter_.run(bytes, nullptr, std::move(convert), got);
  }

  Calls& calls_;
  Converter& converter_;
  control::ReadStream request_;
};

// A cursor is the position of a result together with a mark of its batch. With it, a reader that
// comes back cannot take a later batch with the same id for its own.
//
// A client may read each id of an event as a number, and add 1 to get `from`. So a cursor is a
// number too, with the position in its low bits, and below 2^53 for JavaScript.
constexpr std::uint64_t cursor_positions = std::uint64_t{1} << 32U;
/// A prime, so that batches that are created at round times get different marks.
constexpr std::uint64_t cursor_marks = 2'097'143;

/// From 1 to `cursor_marks`. A plain position has the mark 0.
std::uint64_t cursor_mark_of(const control::BatchStatus& batch) {
  const auto created = batch.created.time_since_epoch() / std::chrono::milliseconds{1};
  return static_cast<std::uint64_t>(created) % cursor_marks + 1;
}

std::uint64_t cursor_of(const control::BatchStatus& batch, std::uint64_t position) {
  return cursor_mark_of(batch) * cursor_positions + position;
}

Problem replaced_batch() {
  return {404, "not_found", "the batch has expired, and another one has its id"};
}

/// Its pages grow while the reader takes them at once. So a slow reader holds little of the budget.
class BatchSource final : public EventSource {
 public:
  BatchSource(Calls& calls, BatchReads& reads, Converter& converter, control::BatchStatus batch,
              std::uint64_t from)
      : calls_(calls),
        reads_(reads),
        converter_(converter),
        batch_(std::move(batch)),
        request_{batch_.to, batch_.message, from} {}

  void next(Got got) override {
    const bool was_quick = calls_.now() - given_at_ < quick_page_time;
    page_bytes_ = std::clamp(was_quick ? page_bytes_ * 2 : page_bytes_ / 4, page_bytes_min,
                             AnswerRoom::page_bytes_max);
    request_.limit =
        static_cast<std::uint32_t>(std::max<std::size_t>(page_bytes_ / result_bytes_, 1));
    reads_.read({.name = control::batch_prefix + batch_.id,
                 .deadline = calls_.now() + poll_timeout,
                 .may_repeat = true},
                request_, false, batch_.ended(), [this, got = std::move(got)](auto page) {
                  if (!page.ok()) {
                    got(fail(page.error()));
                  } else if (page->results.status.created != batch_.created) {
                    got(fail(replaced_batch()));
                  } else {
                    take(std::move(*page), got);
                  }
                });
  }

 private:
  static constexpr std::size_t page_bytes_min = 32'768;
  static constexpr base::Duration quick_page_time = std::chrono::milliseconds{200};

  void take(BatchReads::Page read, const Got& got) {
    control::BatchResults& page = read.results;
    batch_ = page.status;
    request_.from = page.next;
    request_.waits = true;
    // A small page says little about the pace of its reader.
    page_bytes_ = std::min(page_bytes_, std::max(read.bytes, page_bytes_min));
    if (!page.results.empty()) {
      result_bytes_ = read.bytes / page.results.size();
    }
    std::string last_event;
    // The first status follows the results that were there at the beginning.
    const bool is_cut =
        last_status_.empty() && page.results.size() == request_.limit && page.next < batch_.ended();
    if (std::string status = answer_json(batch_);
        page.is_over || (status != last_status_ && !is_cut)) {
      last_event = event_text(page.is_over ? "end" : "status", status);
      last_status_ = std::move(status);
    }
    auto convert = [page = std::move(page), last_event]() mutable {
      EventBatch batch{.is_last = page.is_over};
      for (const control::BatchResult& result : std::exchange(page.results, {})) {
        batch.text += fmt::format("id: {}\n{}", result.position,
                                  event_text("result", result_json(result, page.status.id)));
        // The event keeps its position as its id. An id without data is no event, but it is the
        // one that a reader sends when it connects again.
        batch.text += fmt::format("id: {}\n\n", cursor_of(page.status, result.position));
      }
      batch.text += last_event;
      return batch;
    };
    converter_.run(read.bytes, nullptr, std::move(convert),
                   [this, got, booking = std::move(read.booking)](EventBatch batch) mutable {
                     batch.booking = std::move(booking);
                     given_at_ = calls_.now();
                     got(std::move(batch));
                   });
  }

  /// The feed makes the first error its answer, and asks again after a later one.
  [[nodiscard]] Checked<EventBatch> fail(const Problem& problem) const {
    if (!request_.waits || problem.may_pass()) {
      return problem;
    }
    return EventBatch{.text = error_event(problem), .is_last = true};
  }

  Calls& calls_;
  BatchReads& reads_;
  Converter& converter_;
  control::BatchStatus batch_;
  control::ReadBatch request_;
  std::size_t page_bytes_ = page_bytes_min;
  std::size_t result_bytes_ = AnswerRoom::page_bytes_max;  ///< on average, in the last page
  base::TimePoint given_at_{};
  std::string last_status_;
};

}  // namespace

std::unique_ptr<EventSource> topic_source(Calls& calls, std::string topic) {
  if (topic.empty()) {
    return std::make_unique<PolledSource<control::Events>>(calls, control::Events{});
  }
  return std::make_unique<PolledSource<control::Listen>>(calls, control::Listen{std::move(topic)});
}

std::unique_ptr<EventSource> stream_source(Calls& calls, Converter& converter, base::Bytes stream) {
  return std::make_unique<StreamSource>(calls, converter, std::move(stream));
}

std::unique_ptr<EventSource> batch_source(Calls& calls, BatchReads& reads, Converter& converter,
                                          control::BatchStatus batch, std::uint64_t from) {
  return std::make_unique<BatchSource>(calls, reads, converter, std::move(batch), from);
}

Checked<std::uint64_t> position_in(const control::BatchStatus& batch, std::uint64_t cursor) {
  const std::uint64_t mark = cursor / cursor_positions;
  if (mark == 0 || mark > cursor_marks) {
    return cursor;  // the batch refuses a position that it does not have
  }
  if (mark != cursor_mark_of(batch)) {
    return replaced_batch();
  }
  return cursor % cursor_positions;
}

}  // namespace troupe::node::gateway
