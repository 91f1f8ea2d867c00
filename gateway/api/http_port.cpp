#include "gateway/api/http_port.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "actors/scheduler/usable_cores.hpp"
#include "actors/system/system_core.hpp"
#include "base/log.hpp"

namespace troupe::node::gateway {

namespace {

/// Differs between nodes, and between the incarnations of one.
base::Random random_of_incarnation(const Gateway::Parts& parts) {
  const auto now = parts.system.clock().wall_now().time_since_epoch();
  return base::Random{base::Random{base::fnv1a(parts.options.node)}.next() ^
                      static_cast<std::uint64_t>(now.count())};
}

}  // namespace

HttpPort::HttpPort(const Gateway::Parts& parts)
    : random_(random_of_incarnation(parts)), server_(parts.options.address, random_.split()) {
  const Gateway::Options& options = parts.options;
  // A node with few workers is meant to leave the other cores alone.
  const std::uint32_t cores =
      std::min(actors::usable_cores(), options.workers != 0 ? options.workers : UINT32_MAX);
  const std::size_t threads =
      options.threads != 0 ? options.threads : HttpServer::threads_for(cores);
  for (std::size_t number = 0; number < threads; ++number) {
    gateways_.emplace_back(parts, shared_, server_.on_thread(number), random_.split());
  }
}

HttpPort::~HttpPort() {
  server_.stop();
}

base::Result<void> HttpPort::start() {
  std::vector<HttpServer::Callbacks> threads;
  threads.reserve(gateways_.size());
  for (Gateway& gateway : gateways_) {
    threads.push_back(gateway.callbacks());
  }
  auto started = server_.start(std::move(threads));
  if (started.ok()) {
    base::log(base::LogLevel::info, "http", "serving http://{}/", server_.address());
  }
  return started;
}

}  // namespace troupe::node::gateway
