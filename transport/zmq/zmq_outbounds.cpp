#include "transport/zmq/zmq_outbounds.hpp"

#include <sys/resource.h>

#include <algorithm>
#include <utility>

#include "transport/address.hpp"
#include "transport/zmq/zmq_calls.hpp"

namespace troupe::transport {

namespace {

// libzmq aborts the process if it gets no descriptor for a socket, so keep some in reserve.
constexpr std::size_t descriptors_per_dealer = 4;
constexpr std::size_t descriptors_reserved = 128;
constexpr std::size_t names_with_turns_max = 1024;

}  // namespace

void ZmqOutbounds::open(Channel channel, const std::string& address) {
  Outbound& outbound = *(outbounds_[channel] = std::make_unique<Outbound>());
  outbound.address = address;
  const auto parsed = parse_address(address);
  rlimit limit{};
  ::getrlimit(RLIMIT_NOFILE, &limit);
  if (!parsed || parsed->is_wildcard() || parsed->port == 0) {
    outbound.failure = parsed ? address + " is no address to connect to" : parsed.error().context;
  } else if (outbounds_.size() * descriptors_per_dealer + descriptors_reserved > limit.rlim_cur) {
    outbound.failure = "too many open files; raise the limit (ulimit -n)";
  } else if (is_numeric(parsed->host)) {
    dial(channel, outbound, parsed->host);
  } else {
    resolver_.ask(channel, parsed->host);
  }
  if (!outbound.failure.empty()) {
    touch(channel, outbound);
  }
}

void ZmqOutbounds::dial(Channel channel, Outbound& outbound, const std::string& host) {
  try {
    const Address address{host, parse_address(outbound.address).value().port};
    std::optional<ConnectionKeys> keys = keys_;
    if (keys && outbound.tries_other_key) {
      keys->cluster = keys->other_cluster;
    }
    outbound.host = host;
    outbound.dealer = std::make_unique<ZmqDealer>(context_, address.text(), ++dealers_, keys);
    const std::uint64_t number = 2 * channel + first_number_;
    epoll_.add(outbound.dealer->socket().get(zmq::sockopt::fd), number);
    epoll_.add(outbound.dealer->monitor().get(zmq::sockopt::fd), number + 1);
    outbound.has_changed = true;
  } catch (const zmq::error_t& error) {
    outbound.dealer.reset();
    outbound.failure = error.what();
  }
  touch(channel, outbound);
}

/// A node that listens with another key ends the handshake without a word. Returns false if no key
/// is left to try.
bool ZmqOutbounds::dial_with_other_key(Channel channel, Outbound& outbound) {
  if (!keys_ || keys_->other_cluster.empty() || outbound.dealer->was_opened() ||
      std::exchange(outbound.tries_other_key, true)) {
    return false;
  }
  remove_from_epoll(*outbound.dealer);
  dial(channel, outbound, outbound.host);
  return true;
}

void ZmqOutbounds::remove_from_epoll(ZmqDealer& dealer) {
  epoll_.remove(dealer.socket().get(zmq::sockopt::fd));
  epoll_.remove(dealer.monitor().get(zmq::sockopt::fd));
}

void ZmqOutbounds::note_welcome(Channel channel) {
  if (const auto found = outbounds_.find(channel); found != outbounds_.end()) {
    found->second->is_welcomed = true;
  }
}

std::set<std::string> ZmqOutbounds::sources() const {
  std::set<std::string> sources;
  for (const auto& [channel, outbound] : outbounds_) {
    const std::string source = outbound->is_welcomed ? source_towards(outbound->host) : "";
    if (!source.empty() && source != outbound->host && !Address{source}.is_loopback()) {
      sources.insert(source);
    }
  }
  return sources;
}

/// Of a name with several addresses, some may be dead, or belong to different nodes.
std::string ZmqOutbounds::choose_host(Channel channel, const Outbound& outbound,
                                      const std::vector<std::string>& hosts) {
  if (hosts.size() == 1) {
    return hosts.front();
  }
  // Both lanes have to reach the same node.
  for (const auto& [number, other] : outbounds_) {
    if (other->is_welcomed && other->address == outbound.address &&
        std::ranges::count(hosts, other->host) != 0) {
      return other->host;
    }
  }
  // Each name counts for itself. Two that shared a count could each try one address for ever.
  if (turns_.size() >= names_with_turns_max) {
    turns_.clear();
  }
  return hosts[turns_.try_emplace(outbound.address, channel).first->second++ % hosts.size()];
}

void ZmqOutbounds::take_answers() {
  for (const Resolver::Answer& answer : resolver_.take_answers()) {
    const auto found = outbounds_.find(answer.request);
    if (found == outbounds_.end()) {
      continue;
    }
    Outbound& outbound = *found->second;
    if (answer.addresses.ok()) {
      dial(found->first, outbound, choose_host(found->first, outbound, answer.addresses.value()));
    } else {
      outbound.failure = answer.addresses.error().context;
      touch(found->first, outbound);
    }
  }
}

void ZmqOutbounds::close(Channel channel, int linger_ms) {
  const auto found = outbounds_.find(channel);
  if (found == outbounds_.end()) {
    return;
  }
  Outbound& outbound = *found->second;
  outbound.is_closed = true;
  if (outbound.dealer) {
    remove_from_epoll(*outbound.dealer);
    outbound.dealer->set_linger(linger_ms);
  }
  closed_.push_back(std::move(found->second));
  outbounds_.erase(found);
}

Carrier::Write ZmqOutbounds::write(Channel channel, const Frame& frame) {
  const auto found = outbounds_.find(channel);
  if (found == outbounds_.end() || !found->second->dealer) {
    return Carrier::Write::full;
  }
  Outbound& outbound = *found->second;
  touch(channel, outbound);
  try {
    if (send_frame(outbound.dealer->socket(), frame)) {
      return Carrier::Write::written;
    }
  } catch (const zmq::error_t& error) {
    outbound.failure = error.what();
  }
  outbound.is_blocked = true;
  return Carrier::Write::full;
}

void ZmqOutbounds::touch(Channel channel, Outbound& outbound) {
  if (!std::exchange(outbound.is_touched, true)) {
    touched_.push_back(channel);
  }
}

void ZmqOutbounds::note(std::uint64_t number) {
  const auto found = outbounds_.find((number - first_number_) / 2);
  if (found != outbounds_.end()) {
    found->second->has_changed |= (number - first_number_) % 2 != 0;
    touch(found->first, *found->second);
  }
}

void ZmqOutbounds::serve(Engine& engine, base::TimePoint now) {
  for (const Channel channel : std::exchange(touched_, {})) {
    const auto found = outbounds_.find(channel);
    if (found != outbounds_.end()) {
      serve(channel, *found->second, engine, now);
    }
  }
}

void ZmqOutbounds::serve(Channel channel, Outbound& outbound, Engine& engine, base::TimePoint now) {
  outbound.is_touched = false;
  if (!outbound.failure.empty()) {
    engine.channel_broken(channel, std::exchange(outbound.failure, {}), now);
    return;
  }
  if (!outbound.dealer) {
    return;
  }
  // Read frames before events: frames that came before a break still count.
  int ready = events_of(outbound.dealer->socket());
  zmq::message_t frame;
  for (int i = 0; (ready & ZMQ_POLLIN) != 0 && i < frames_a_turn; ++i) {
    const auto bytes = receive_frame(outbound.dealer->socket(), frame);
    if (!bytes) {
      ready = events_of(outbound.dealer->socket());
      break;
    }
    engine.channel_frame(channel, *bytes, now);
    if (outbound.is_closed) {
      return;
    }
  }
  while (outbound.has_changed) {
    const auto event = outbound.dealer->next_event();
    if (!event) {
      outbound.has_changed = false;
    } else if (event->change == ZmqDealer::Change::opened) {
      engine.channel_opened(channel, now);
    } else if (event->code != base::Errc::refused && dial_with_other_key(channel, outbound)) {
      return;
    } else {
      engine.channel_broken(channel, event->reason, now);
    }
    if (outbound.is_closed) {
      return;
    }
  }
  if (outbound.is_blocked && (ready & ZMQ_POLLOUT) != 0) {
    outbound.is_blocked = false;
    touch(channel, outbound);
    engine.channel_writable(channel, now);
  } else if ((ready & ZMQ_POLLIN) != 0) {
    touch(channel, outbound);
  }
}

void ZmqOutbounds::look_for_news() {
  std::erase_if(touched_, [this](Channel channel) {
    const auto found = outbounds_.find(channel);
    if (found == outbounds_.end()) {
      return true;
    }
    Outbound& outbound = *found->second;
    const bool has_news = !outbound.failure.empty() || outbound.has_changed ||
                          outbound.is_blocked ||
                          (outbound.dealer &&
                           (events_of(outbound.dealer->socket()) & ZMQ_POLLIN) != 0);
    outbound.is_touched = has_news;
    return !has_news;
  });
}

void ZmqOutbounds::clear() {
  closed_.clear();
  outbounds_.clear();
}

}  // namespace troupe::transport
