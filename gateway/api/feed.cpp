#include "gateway/api/feed.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/check.hpp"
#include "gateway/api/event_text.hpp"

namespace troupe::node::gateway {

namespace {

constexpr base::Duration check_interval = std::chrono::milliseconds{250};
constexpr base::Duration room_poll = std::chrono::milliseconds{10};
/// Other requests get their turn after so many writes.
constexpr std::size_t readers_a_slice = 16;

bool has_room(const Feed::Reader& reader) {
  return reader.http->unsent_bytes() < Feed::unsent_bytes_max;
}

void add_missed(Feed::Reader& reader, std::int64_t count) {
  reader.missed = reader.missed < 0 || count < 0 ? -1 : reader.missed + count;
}

void tell_missed(Feed::Reader& reader) {
  if (reader.missed != 0 && has_room(reader)) {
    reader.http->write_events(std::make_shared<const std::string>(
        event_text("missed", fmt::format(R"({{"count":{}}})", std::exchange(reader.missed, 0)))));
  }
}

void begin_answer(const Feed::Reader& reader) {
  reader.answered(200);
  reader.http->begin_events(stream_opening(*reader.http));
}

}  // namespace

Feed::Feed(RunAfter run_after, AnswerRoom& room, std::unique_ptr<EventSource> source, Pace pace)
    : run_after_(std::move(run_after)), room_(room), source_(std::move(source)), pace_(pace) {}

void Feed::add(Reader reader) {
  TROUPE_CHECK(!is_over(), "a reader joins a feed that has ended");
  readers_.push_back(std::move(reader));
  if (state_ == State::open) {
    begin_answer(readers_.back());
  } else if (std::exchange(state_, State::opening) == State::fresh) {
    pull();
  }
}

void Feed::plan(base::Duration delay, void (Feed::*step)()) {
  run_after_(delay, [self = shared_from_this(), step] { (*self.*step)(); });
}

void Feed::pull() {
  if (state_ == State::open) {  // no page is read for a client that has gone
    std::erase_if(readers_, [](const Reader& reader) { return !reader.http->is_open(); });
  }
  if (readers_.empty()) {
    state_ = State::over;
    source_->close();
  } else if (pace_ == Pace::wait && !std::ranges::all_of(readers_, has_room)) {
    plan(room_poll, &Feed::pull);
  } else {
    source_->next([self = shared_from_this()](auto batch) { self->take(std::move(batch)); });
  }
}

void Feed::take(Checked<EventBatch> batch) {
  if (batch.ok()) {
    if (std::exchange(state_, State::open) == State::opening) {
      std::ranges::for_each(readers_, begin_answer);
      check_readers();
    }
    batch_ = std::move(*batch);
    text_ = std::make_shared<const std::string>(std::move(batch_.text));
    for (Reader& reader : readers_) {
      reader.awaits_batch = true;
    }
    write_slice();
  } else if (state_ == State::open) {
    plan(check_interval, &Feed::pull);
  } else {
    state_ = State::over;
    for (const Reader& reader : std::exchange(readers_, {})) {
      reader.answered(batch.error().status);
      reader.http->respond(response_for(*reader.http, batch.error()));
    }
  }
}

void Feed::write_slice() {
  std::size_t written = 0;
  for (Reader& reader : readers_) {
    if (written == readers_a_slice) {
      plan({}, &Feed::write_slice);
      return;
    }
    if (!std::exchange(reader.awaits_batch, false)) {
      continue;
    }
    add_missed(reader, batch_.missed);
    if (has_room(reader)) {
      tell_missed(reader);
      if (pace_ == Pace::wait) {  // otherwise all readers share one text
        room_.hold(reader.http, text_->size(), std::move(batch_.booking));
      }
      reader.http->write_events(text_);
      ++written;
    } else {
      add_missed(reader, batch_.count);
    }
    if (batch_.is_last) {
      reader.http->end_events();
    }
  }
  text_.reset();
  batch_.booking.reset();
  if (batch_.is_last) {
    state_ = State::over;
  } else {
    plan(batch_.pause, &Feed::pull);
  }
}

void Feed::check_readers() {
  if (state_ == State::over) {
    return;
  }
  std::erase_if(readers_, [](const Reader& reader) {
    const Checked<void> allowed = reader.check();
    if (!allowed.ok()) {
      reader.http->write_events(std::make_shared<const std::string>(error_event(allowed.error())));
      reader.http->end_events();
    }
    return !allowed.ok() || !reader.http->is_open();
  });
  std::ranges::for_each(readers_, tell_missed);
  plan(check_interval, &Feed::check_readers);
}

}  // namespace troupe::node::gateway
