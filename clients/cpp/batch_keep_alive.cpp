#include "clients/cpp/batch_keep_alive.hpp"

#include <utility>

namespace troupe::clients {

BatchKeepAlive::BatchKeepAlive(node::control::SubmitBatch terms, Send send)
    : thread_([part = std::move(terms), renew = std::move(send),
               end = end_.get_future().share()]() mutable {
        part.is_last = false;
        while (end.wait_for(part.retention / 3) == std::future_status::timeout) {
          renew(part);
        }
      }) {}

BatchKeepAlive::~BatchKeepAlive() {
  end_.set_value();
}

}  // namespace troupe::clients
