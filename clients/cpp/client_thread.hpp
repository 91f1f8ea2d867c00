#pragma once

#include <functional>
#include <thread>

namespace troupe::clients {

/// A thread of a client. It takes none of the signals that are sent to the process, except
/// during a callback; see SignalMask.
///
/// The destructor joins it. If the thread itself calls that, it is detached instead, so its
/// function must own all that it uses.
class ClientThread {
 public:
  explicit ClientThread(std::function<void()> run);
  ~ClientThread();
  ClientThread(const ClientThread&) = delete;
  ClientThread& operator=(const ClientThread&) = delete;

 private:
  std::thread thread_;
};

/// Calls a user's callback, and logs what it throws.
void call_back(const std::function<void()>& callback);

}  // namespace troupe::clients
