#pragma once

#include <functional>
#include <future>

#include "clients/cpp/client_thread.hpp"
#include "protocol/batch_protocol.hpp"

namespace troupe::clients {

/// Keeps an open batch from expiring while its submitter waits for further messages. It sends an
/// empty part three times in each retention, from a thread of its own.
class BatchKeepAlive {
 public:
  /// It must not throw. A failure needs no report, because the next real part meets it too.
  using Send = std::function<void(const node::control::SubmitBatch&)>;

  /// `terms` is BatchParts::terms() once a message is stored, so that no expired batch is made
  /// anew.
  BatchKeepAlive(node::control::SubmitBatch terms, Send send);
  /// Waits for a send that is under way.
  ~BatchKeepAlive();
  BatchKeepAlive(const BatchKeepAlive&) = delete;
  BatchKeepAlive& operator=(const BatchKeepAlive&) = delete;

 private:
  std::promise<void> end_;
  ClientThread thread_;
};

}  // namespace troupe::clients
