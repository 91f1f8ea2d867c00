#include "transport/client_session.hpp"

#include <algorithm>
#include <utility>

#include "base/random.hpp"
#include "base/version.hpp"
#include "transport/hello_rules.hpp"

namespace troupe::transport {

ClientSession::ClientSession(const ClientOptions& options, const base::Clock& clock)
    : clock_(clock) {
  base::Random random{options.seed};
  hello_ = {.cluster = options.cluster,
            .node = options.name,
            .incarnation = random.next() >> 1U,
            .role = "client",
            .lane = lane_both,
            .session = random.next() | 1U,
            .types = {exact_values_type},
            .labels = {{hello_release_label, base::version}}};
  id_ = {hello_.node, hello_.incarnation};
}

bool ClientSession::has_room() const {
  return sessions_[static_cast<std::size_t>(Lane::data)].unwritten() == nullptr;
}

void ClientSession::begin_attempt() {
  is_welcomed_ = false;
  heartbeat_at_ = base::time_never;
  failure_.reset();
}

bool ClientSession::say_hello() {
  return write(hello_frame(FrameKind::hello, hello_));
}

base::Result<void> ClientSession::check_size(base::ByteView records) {
  if (records.size() > records_bytes_max) {
    return base::Error{base::Errc::limit_exceeded,
                       "a message has at most " + std::to_string(body_bytes_max) +
                           " bytes, this one " + std::to_string(records.size())};
  }
  return {};
}

void ClientSession::queue(base::ByteView records) {
  if (records.size() > frame_records_bytes_max) {
    split_records(records, [&](base::Bytes frame) { queue_frame(std::move(frame)); });
  } else {
    base::Bytes frame(batch_header_bytes);
    base::append(frame, records);
    queue_frame(std::move(frame));
  }
  write_queued();
}

void ClientSession::write_queued() {
  Session& session = sessions_[static_cast<std::size_t>(Lane::data)];
  while (session.unwritten() != nullptr && write(*session.unwritten())) {
    (void)session.mark_written(clock_.now());
  }
}

base::Result<base::Bytes> ClientSession::take_news() {
  if (received_.empty()) {
    return failure_.value_or(base::Error{base::Errc::timed_out, "no record from " + node_.address});
  }
  base::Bytes record = std::move(received_.front());
  received_.pop_front();
  return record;
}

base::TimePoint ClientSession::next_duty() const {
  base::TimePoint next = heartbeat_at_;
  for (const Session& session : sessions_) {
    next = std::min(next, session.acknowledgement_due());
  }
  return next;
}

void ClientSession::do_duties() {
  if (is_open()) {
    write_queued();
    keep_alive();
  }
}

void ClientSession::queue_frame(base::Bytes frame) {
  Session& session = sessions_[static_cast<std::size_t>(Lane::data)];
  write_batch_header(frame, session.next_header(std::to_underlying(Lane::data), clock_.now()));
  session.keep(std::make_shared<const base::Bytes>(std::move(frame)));
}

void ClientSession::on_frame(base::ByteView frame) {
  heard_at_ = clock_.now();
  const auto kind = parse_kind(frame);
  if (!kind) {
    fail(base::Errc::malformed, kind.error().context);
  } else if (*kind == FrameKind::batch && is_welcomed_) {
    on_batch(frame);
  } else if (*kind == FrameKind::refuse) {
    const auto refuse = parse_refuse(frame);
    const base::Error error = refuse ? to_error(*refuse) : refuse.error();
    fail(error.code, error.context);
  } else if (*kind == FrameKind::goodbye) {
    fail(base::Errc::unavailable, "the node " + node_.id.name + " has left");
  } else if (*kind != FrameKind::welcome) {
    fail(base::Errc::malformed, "an unexpected frame");
  } else if (!is_welcomed_) {  // a later welcome answers probe()
    const auto welcome = parse_hello(frame);
    if (!welcome) {
      fail(base::Errc::malformed, "welcome: " + welcome.error().context);
      return;
    }
    is_welcomed_ = true;
    heartbeat_at_ = clock_.now() + heartbeat_interval;
    node_ = to_peer_info(*welcome);
    cluster_ = welcome->cluster;
  }
}

void ClientSession::on_batch(base::ByteView frame) {
  const auto batch = parse_batch(frame);
  if (!batch) {
    fail(base::Errc::malformed, batch.error().context);
    return;
  }
  Session& session = sessions_[batch->header.lane];
  const auto received = session.receive(batch->header, frame.size(), clock_.now());
  if (received.arrival == Session::Arrival::gap) {
    fail(base::Errc::unavailable, "a frame was lost on the way");
  } else if (received.arrival == Session::Arrival::deliver) {
    const auto records = chunks_[batch->header.lane].take(batch->records);
    if (!records) {
      fail(base::Errc::malformed, records.error().context);
      return;
    }
    const base::Bytes behind_records = chunks_[batch->header.lane].release();
    base::RecordReader reader{*records};
    for (base::Record record; reader.next(record);) {
      base::append_record(received_.emplace_back(), record.kind, record.content);
    }
  }
}

void ClientSession::keep_alive() {
  const base::TimePoint now = clock_.now();
  for (std::size_t lane = 0; lane < lane_count; ++lane) {
    Session& session = sessions_[lane];
    if (session.acknowledgement_due() > now && (lane != 0 || heartbeat_at_ > now)) {
      continue;
    }
    if (write(acknowledgement_frame({.lane = static_cast<std::uint8_t>(lane),
                                     .acknowledgement = session.acknowledgement(),
                                     .sent = now}))) {
      session.mark_acknowledged();
    }
    heartbeat_at_ = std::max(heartbeat_at_, now + heartbeat_interval);
  }
}

void ClientSession::fail(base::Errc code, std::string reason) {
  if (!failure_) {
    failure_ = base::Error{code, std::move(reason)};
  }
}

}  // namespace troupe::transport
