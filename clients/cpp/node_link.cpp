#include "clients/cpp/node_link.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "actors/message/readable_types.hpp"
#include "base/wire/record.hpp"
#include "protocol/stream_protocol.hpp"
#include "transport/client.hpp"
#include "transport/frame.hpp"

namespace troupe::clients {

namespace {

using actors::AskError;
using Fate = AskError::Kind;

/// Leaves room for the records that go with a body.
constexpr std::size_t frame_fill_bytes = transport::frame_records_bytes_max - 1'024;

Answer unreadable(const std::string& what) {
  return {.error = AskError{Fate::may_have_run, base::Outcome::undecodable,
                            "the answer cannot be read: " + what}};
}

Answer answer_in(base::Record record) {
  if (record.kind == base::RecordKind::reply) {
    std::uint32_t shape = 0;
    return record.take(shape) ? Answer{.body = {record.content.begin(), record.content.end()}}
                              : unreadable("it is too short");
  }
  if (record.kind == base::RecordKind::receipt) {
    const auto receipt = base::from_wire<actors::Receipt>(record.content);
    return receipt.ok() ? Answer{.receipt = receipt->outcome} : unreadable(receipt.error().context);
  }
  auto error = base::from_wire<AskError>(record.content);
  if (!error.ok()) {
    return unreadable(error.error().context);
  }
  if (error->kind < Fate::not_run || error->kind > Fate::refusal) {
    return unreadable("failure of kind " + std::to_string(static_cast<int>(error->kind)));
  }
  actors::name_missing_message(error->reason);
  return {.error = std::move(*error)};
}

/// Takes the number of the request from the record.
bool is_answer(base::Record& record, std::uint64_t& number) {
  return (record.kind == base::RecordKind::reply || record.kind == base::RecordKind::receipt ||
          record.kind == base::RecordKind::failure) &&
         record.take(number);
}

/// Only an old program gets the former names, because a worker in Python would see them as fields.
const base::Bytes& body_for(const transport::Client& client, const Request& request) {
  if (request.body_with_former_names.empty()) {
    return request.body;
  }
  const actors::MessageType& type = *request.renamed;
  const bool is_old = actors::lists_other_version(client.node().types, type.id, type.shape()) ||
                      actors::former_id_in(client.node().types, type) != 0;
  return is_old ? request.body_with_former_names : request.body;
}

std::uint32_t type_for(const transport::Client& client, const Request& request) {
  const bool is_renamed = request.renamed != nullptr && request.renamed->id == request.type;
  const std::uint32_t former =
      is_renamed ? actors::former_id_in(client.node().types, *request.renamed) : 0;
  return former != 0 ? former : request.type;
}

}  // namespace

NodeLink::NodeLink(std::unique_ptr<transport::Client> transport, std::uint64_t number)
    : transport_(std::move(transport)), number_(number) {}
NodeLink::~NodeLink() = default;

bool NodeLink::fits_frame(const Call& call) const {
  return frame_.empty() ||
         frame_.size() + body_for(*transport_, call.request).size() <= frame_fill_bytes;
}

void NodeLink::add_to_frame(SharedCall call, std::uint64_t number, base::TimePoint now) {
  constexpr std::uint32_t read_stream =
      base::fnv1a(node::control::ReadStream::troupe_message_name());
  const Request& request = call->request;
  const Request* const before = std::exchange(last_in_frame_, &request);
  first_number_in_frame_ = before == nullptr ? number : first_number_in_frame_;
  if (before == nullptr || before->type != request.type || before->target != request.target) {
    base::append_record(frame_, base::RecordKind::to_name, base::as_bytes(request.target),
                        base::ToName{.type = type_for(*transport_, request)});
    has_had_stream_ = has_had_stream_ || request.type == read_stream;
  }
  if (request.trace) {
    base::append_record(frame_, base::RecordKind::trace, {}, request.trace);
  }
  const base::TimePoint deadline =
      std::max({call->deadline, call->receipt_deadline, now + std::chrono::milliseconds{1}});
  base::append_record(
      frame_, request.wants_receipt ? base::RecordKind::offer : base::RecordKind::request,
      body_for(*transport_, request), base::Request{number, base::to_wire_time(deadline)});
  if (targets_) {
    ++(*targets_)[request.target];
  }
  call->fallback.reset();
  sent_.emplace(number, std::move(call));
}

std::vector<SharedCall> NodeLink::write_frame(base::TimePoint now) {
  std::vector<SharedCall> unsent;
  if (!frame_.empty() && !transport_->send(frame_, now).ok()) {
    for (std::uint64_t number = first_number_in_frame_; auto sent = sent_.extract(number);
         ++number) {
      forget(*unsent.emplace_back(std::move(sent.mapped())));
    }
  }
  if (frame_.capacity() > 2 * transport::frame_bytes_max) {
    frame_ = base::Bytes{};
  }
  frame_.clear();
  last_in_frame_ = nullptr;
  return unsent;
}

std::optional<NodeLink::Arrival> NodeLink::receive(base::TimePoint now) {
  while (problem_.empty() && transport_->has_news()) {
    const auto bytes = transport_->receive(now);
    base::Record record;
    std::uint64_t number = 0;
    if (!bytes.ok()) {
      problem_ = "the connection broke: " + bytes.error().context;
    } else if (base::RecordReader{*bytes}.next(record) && is_answer(record, number)) {
      SharedCall call;
      if (auto sent = sent_.extract(number)) {
        call = std::move(sent.mapped());
        forget(*call);
      }
      return Arrival{number, std::move(call), answer_in(record)};
    }
  }
  return std::nullopt;
}

bool NodeLink::are_all(const Filter& fits) const {
  return std::ranges::all_of(sent_, [&](const auto& one) { return fits(*one.second); });
}

std::vector<SharedCall> NodeLink::take(const Filter& fits) {
  std::vector<SharedCall> taken;
  std::erase_if(sent_, [&](const auto& one) {
    const bool is_taken = fits(*one.second);
    if (is_taken) {
      forget(*taken.emplace_back(one.second));
    }
    return is_taken;
  });
  return taken;
}

bool NodeLink::has_request_to(const std::string& target) {
  if (!targets_) {
    auto& targets = targets_.emplace();
    for (const auto& [number, call] : sent_) {
      ++targets[call->request.target];
    }
  }
  return targets_->contains(target);
}

void NodeLink::forget(const Call& call) {
  if (targets_ && --(*targets_)[call.request.target] == 0) {
    targets_->erase(call.request.target);
  }
}

void NodeLink::probe(base::TimePoint now) {
  if (!probed_at_) {
    probed_at_ = polled_at_ = now;
    transport_->probe();
  }
}

base::Duration NodeLink::silence(base::TimePoint now, base::Duration away_min) {
  // If this process has stood still, the sign of life may lie unread in its socket.
  const bool was_away = now - std::exchange(polled_at_, now) > away_min;
  if (probed_at_ && (was_away || transport_->heard_at() >= *probed_at_)) {
    probed_at_.reset();
  }
  return now - probed_at_.value_or(now);
}

}  // namespace troupe::clients
