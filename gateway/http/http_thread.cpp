#include "gateway/http/http_thread.hpp"

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/post.hpp>
#include <exception>
#include <utility>

#include "base/log.hpp"
#include "base/thread_name.hpp"

namespace troupe::node {

using namespace http_socket;

HttpThread::HttpThread(ConnectionTable& table, HttpResponder responder)
    : context_{table, std::move(responder),
               [this](std::uint64_t number) { connections_.erase(number); }} {}

void HttpThread::start(std::string name) {
  thread_ = std::thread{[this, name = std::move(name)] {
    base::name_this_thread(name);
    const auto until_stopped = net::make_work_guard(io_);
    while (!io_.stopped()) {
      try {
        io_.run();
      } catch (const std::exception& error) {
        base::log(base::LogLevel::error, "http", "a request has failed: {}", error.what());
      }
    }
  }};
}

void HttpThread::stop() {
  if (!thread_.joinable()) {
    return;
  }
  // Behind the calls of serve(), whose descriptors would otherwise stay open.
  run_after({}, [this] { io_.stop(); });
  thread_.join();
  while (!connections_.empty()) {
    connections_.begin()->second->hang_up();
  }
}

void HttpThread::run_after(base::Duration delay, std::function<void()> work) {
  if (delay <= base::Duration{0}) {
    net::post(io_, std::move(work));
    return;
  }
  const auto timer = std::make_shared<net::steady_timer>(io_, delay);
  timer->async_wait([timer, work = std::move(work)](ErrorCode) { work(); });
}

void HttpThread::serve(int descriptor, tcp protocol, ConnectionTable::Handle handle) {
  run_after({}, [this, descriptor, protocol, handle] {
    Socket socket{io_};
    if (adopt(socket, protocol, descriptor)) {
      context_.table.remove(handle);
      return;
    }
    const auto connection = std::make_shared<HttpConnection>(context_, std::move(socket), handle);
    connections_.emplace(handle.id.number, connection);
    plan_tick();
    connection->start();
  });
}

void HttpThread::drop(std::uint64_t number) {
  run_after({}, [this, number] {
    if (const auto found = connections_.find(number); found != connections_.end()) {
      found->second->drop();
    }
  });
}

void HttpThread::begin_drain(std::string last_event) {
  run_after({}, [this, text = std::make_shared<const std::string>(std::move(last_event))] {
    context_.is_stopping = true;
    for (const auto& [number, connection] : connections_) {
      connection->write_events(text);
      connection->end_events();
    }
  });
}

void HttpThread::plan_tick() {
  if (connections_.empty() || std::exchange(is_tick_planned_, true)) {
    return;
  }
  timer_.expires_after(std::chrono::seconds{1});
  timer_.async_wait([this](ErrorCode) {
    is_tick_planned_ = false;
    plan_tick();
    for (auto next = connections_.begin(); next != connections_.end();) {
      (next++)->second->pass_second();  // which may close it
    }
  });
}

}  // namespace troupe::node
