#include "node/gateway/event_source.hpp"

#include <fmt/format.h>

#include <utility>

#include "node/gateway/batch_json.hpp"
#include "node/gateway/event_text.hpp"
#include "node/gateway/message_body.hpp"
#include "node/stream_protocol.hpp"
#include "node/watch_protocol.hpp"

namespace troupe::node::gateway {

namespace {

constexpr std::uint32_t poll_wait_ms = 2'000;
constexpr base::Duration poll_timeout = std::chrono::seconds{10};

void add_event(EventBatch& batch, std::string_view type, base::ByteView body) {
  const auto text = reply_json(body);
  batch.text += text.ok() ? event_text(type, *text) : error_event(text.error());
  ++batch.count;
}

class TopicSource final : public EventSource {
 public:
  TopicSource(Calls& calls, std::string topic) : calls_(calls), request_{std::move(topic)} {}

  void next(Got got) override {
    calls_.ask_control(request_, poll_timeout, [this, got = std::move(got)](const auto& reply) {
      got(reply.ok() ? Checked<EventBatch>{take(*reply)} : reply.error());
    });
  }

 private:
  EventBatch take(const control::ListenReply& reply) {
    request_.after = reply.next;
    request_.wait_ms = poll_wait_ms;
    EventBatch batch{.missed = reply.missed};
    for (const control::HeardMessage& heard : reply.messages) {
      batch.text += "id: " + heard.id + "\n";
      add_event(batch, heard.message, heard.body);
    }
    return batch;
  }

  Calls& calls_;
  control::Listen request_;
};

class ProblemSource final : public EventSource {
 public:
  explicit ProblemSource(Calls& calls) : calls_(calls) {}

  void next(Got got) override {
    calls_.ask_control(request_, poll_timeout, [this, got = std::move(got)](const auto& reply) {
      got(reply.ok() ? Checked<EventBatch>{take(*reply)} : reply.error());
    });
  }

 private:
  EventBatch take(const control::EventsReply& reply) {
    request_.after = reply.next;
    request_.wait_ms = poll_wait_ms;
    // In a crash loop, a group has always grown.
    EventBatch batch{.pause = std::chrono::milliseconds{250}};
    for (const control::EventRow& row : reply.events) {
      add_event(batch, "message", base::to_wire_by_name(row));
    }
    return batch;
  }

  Calls& calls_;
  control::Events request_;
};

class StreamSource final : public EventSource {
 public:
  StreamSource(Calls& calls, base::Bytes stream) : calls_(calls), request_{std::move(stream)} {}

  void next(Got got) override {
    calls_.ask_control(request_, poll_timeout, [this, got = std::move(got)](const auto& reply) {
      got(reply.ok() ? take(*reply)
                     : EventBatch{.text = error_event(reply.error()), .is_last = true});
    });
  }

  void close() override {
    request_.close = true;
    calls_.ask_control(request_, poll_timeout, [](const auto&) {});
  }

 private:
  EventBatch take(const control::StreamItems& reply) {
    request_ = {.reader = reply.reader};
    EventBatch batch{.is_last = reply.is_over};
    for (const base::Bytes& item : reply.items) {
      add_event(batch, "message", item);
    }
    batch.text += reply.is_over ? event_text("end", "{}") : "";
    return batch;
  }

  Calls& calls_;
  control::ReadStream request_;
};

class BatchSource final : public EventSource {
 public:
  BatchSource(Calls& calls, control::BatchStatus batch, std::uint64_t from)
      : calls_(calls), batch_(std::move(batch)), request_{batch_.to, batch_.message, from} {}

  void next(Got got) override {
    calls_.ask({.name = control::batch_prefix + batch_.id,
                .deadline = calls_.now() + poll_timeout,
                .may_repeat = true},
               request_, [this, got = std::move(got)](const auto& reply) {
                 got(reply.ok() ? take(*reply) : fail(reply.error()));
               });
  }

 private:
  Checked<EventBatch> take(const control::BatchResults& page) {
    if (page.status.created != batch_.created) {
      return fail({404, "not_found", "the batch has expired, and another one has its id"});
    }
    request_.from = page.next;
    request_.waits = true;
    EventBatch batch{.is_last = page.is_over};
    for (const control::BatchResult& result : page.results) {
      batch.text +=
          fmt::format("id: {}\n{}", result.position, event_text("result", batch_json(result)));
    }
    if (std::string status = batch_json(page.status); page.is_over || status != last_status_) {
      batch.text += event_text(page.is_over ? "end" : "status", status);
      last_status_ = std::move(status);
    }
    return batch;
  }

  /// The feed makes the first error its answer, and asks again after a later one.
  [[nodiscard]] Checked<EventBatch> fail(const Problem& problem) const {
    if (!request_.waits || problem.may_pass()) {
      return problem;
    }
    return EventBatch{.text = error_event(problem), .is_last = true};
  }

  Calls& calls_;
  control::BatchStatus batch_;
  control::ReadBatch request_;
  std::string last_status_;
};

}  // namespace

std::unique_ptr<EventSource> topic_source(Calls& calls, std::string topic) {
  return std::make_unique<TopicSource>(calls, std::move(topic));
}

std::unique_ptr<EventSource> problem_source(Calls& calls) {
  return std::make_unique<ProblemSource>(calls);
}

std::unique_ptr<EventSource> stream_source(Calls& calls, base::Bytes stream) {
  return std::make_unique<StreamSource>(calls, std::move(stream));
}

std::unique_ptr<EventSource> batch_source(Calls& calls, control::BatchStatus batch,
                                          std::uint64_t from) {
  return std::make_unique<BatchSource>(calls, std::move(batch), from);
}

}  // namespace troupe::node::gateway
