#include "transport/memory/memory_client.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/check.hpp"
#include "transport/client_session.hpp"

namespace troupe::transport {

class MemoryClient::NodeChannel final : public ClientSession {
 public:
  NodeChannel(MemoryClient& owner, const std::string& address)
      : ClientSession({.name = owner.name_, .seed = owner.random_.next()}, owner.clock_),
        owner_(owner),
        address_(address),
        channel_(++owner.last_channel_),
        connection_(owner.network_.open(owner.process_, channel_, address, {}, clock().now())) {
    owner_.channels_[channel_] = this;
  }
  ~NodeChannel() override {
    if (is_open()) {
      (void)write(goodbye_frame("done"));
    }
    owner_.channels_.erase(channel_);
    owner_.network_.close(connection_);
  }
  NodeChannel(const NodeChannel&) = delete;
  NodeChannel& operator=(const NodeChannel&) = delete;

  base::Result<void> send(base::ByteView records, base::TimePoint /*deadline*/) override {
    TROUPE_RETURN_IF_ERROR(check_size(records));
    if (failure() || !has_room()) {
      return failure().value_or(
          base::Error{base::Errc::timed_out, address_ + " takes no more records"});
    }
    queue(records);
    return {};
  }
  base::Result<base::Bytes> receive(base::TimePoint /*deadline*/) override { return take_news(); }
  void wait(base::TimePoint /*deadline*/, int /*descriptor*/) override {}
  void probe() override { (void)say_hello(); }

 private:
  friend class MemoryClient;

  bool write(const Frame& frame) override {
    return owner_.network_.write(connection_, frame, clock().now()) == Carrier::Write::written;
  }

  MemoryClient& owner_;
  const std::string address_;
  const Channel channel_;
  const std::uint64_t connection_;
};

MemoryClient::MemoryClient(MemoryNetwork& network, std::string name, const base::Clock& clock,
                           base::Random random, Step step)
    : network_(network),
      name_(std::move(name)),
      clock_(clock),
      random_(random),
      step_(std::move(step)),
      process_(network.add_process("client://" + name_, this).value()) {}

MemoryClient::~MemoryClient() {
  attempt_.reset();
  TROUPE_CHECK(channels_.empty(), "a link outlives its client");
  network_.remove_process(process_);
}

void MemoryClient::connect(const std::string& address) {
  attempt_ = std::make_unique<NodeChannel>(*this, address);
}

std::optional<base::Result<std::unique_ptr<Client>>> MemoryClient::take_link(
    base::TimePoint deadline) {
  TROUPE_CHECK(is_connecting(), "connect() comes first");
  if (!attempt_->is_welcomed() && clock_.now() >= deadline) {
    attempt_->fail(base::Errc::unavailable, "no connection within the time limit");
  }
  if (attempt_->is_open()) {
    return std::unique_ptr<Client>{std::move(attempt_)};
  }
  const std::optional<base::Error> error = attempt_->failure();
  if (!error) {
    return std::nullopt;
  }
  const std::unique_ptr<NodeChannel> failed = std::move(attempt_);
  return base::Error{error->code, failed->address_ + ": " + error->context};
}

void MemoryClient::wake() {
  if (!std::exchange(is_woken_, true)) {
    network_.ring(process_, clock_.now());
  }
}

MemoryClient::NodeChannel* MemoryClient::find(Channel channel) const {
  const auto found = channels_.find(channel);
  return found == channels_.end() ? nullptr : found->second;
}

void MemoryClient::opened(Channel channel) {
  if (NodeChannel* const link = find(channel)) {
    link->probe();
  }
}

void MemoryClient::broken(Channel channel, const std::string& reason) {
  if (NodeChannel* const link = find(channel)) {
    link->fail(base::Errc::unavailable, reason);
    wake();
  }
}

void MemoryClient::channel_frame(Channel channel, const Frame& frame) {
  if (NodeChannel* const link = find(channel); link != nullptr && !link->failure()) {
    link->on_frame(*frame);
    wake();
  }
}

void MemoryClient::attend() {
  is_woken_ = false;
  for (const auto& [channel, link] : channels_) {
    link->do_duties();
  }
  base::TimePoint next = step_();
  for (const auto& [channel, link] : channels_) {
    // A full connection reports when it has room.
    if (link->is_open() && link->next_duty() > clock_.now()) {
      next = std::min(next, link->next_duty());
    }
  }
  // What is still due now would keep the clock from moving.
  network_.schedule_tick(process_, std::max(next, clock_.now() + std::chrono::milliseconds{1}));
}

}  // namespace troupe::transport
