#include "clients/cpp/client_thread.hpp"

#include <exception>
#include <utility>

#include "base/log.hpp"
#include "clients/cpp/signal_mask.hpp"

namespace troupe::clients {

ClientThread::ClientThread(std::function<void()> run) {
  // A new thread inherits the mask of the one that starts it.
  SignalMask::all_but_faults().apply_during([&] { thread_ = std::thread{std::move(run)}; });
}

ClientThread::~ClientThread() {
  if (thread_.get_id() == std::this_thread::get_id()) {
    thread_.detach();
  } else {
    thread_.join();
  }
}

void call_back(const std::function<void()>& callback) {
  try {
    callback();
  } catch (const std::exception& error) {
    base::log(base::LogLevel::error, "client", "a callback has thrown: {}", error.what());
  } catch (...) {
    base::log(base::LogLevel::error, "client", "a callback has thrown what is no std::exception");
  }
}

}  // namespace troupe::clients
