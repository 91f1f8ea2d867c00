#include "clients/cpp/client_thread.hpp"

#include <csignal>
#include <exception>
#include <utility>

#include "base/log.hpp"

namespace troupe::clients {

namespace {

/// A new thread inherits the mask of the one that starts it.
class SignalsBlocked {
 public:
  SignalsBlocked() {
    sigset_t blocked;
    sigfillset(&blocked);
    for (const int fault : {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGABRT, SIGTRAP}) {
      sigdelset(&blocked, fault);
    }
    pthread_sigmask(SIG_BLOCK, &blocked, &before_);
  }
  ~SignalsBlocked() { pthread_sigmask(SIG_SETMASK, &before_, nullptr); }
  SignalsBlocked(const SignalsBlocked&) = delete;
  SignalsBlocked& operator=(const SignalsBlocked&) = delete;

 private:
  sigset_t before_{};
};

}  // namespace

ClientThread::ClientThread(std::function<void()> run) {
  const SignalsBlocked blocked;
  thread_ = std::thread{std::move(run)};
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
