#include "clients/cpp/client_subscription.hpp"

#include <chrono>
#include <exception>
#include <utility>

#include "base/log.hpp"
#include "base/thread_name.hpp"

namespace troupe {

ClientSubscription::ClientSubscription(std::function<void(const std::stop_token&)> run) {
  const auto end = std::make_shared<std::promise<std::exception_ptr>>();
  failure_ = end->get_future();
  thread_ = std::make_unique<clients::ClientThread>(
      [end, stop = stop_.get_token(), run = std::move(run)] {
        base::name_this_thread("troupe-listener");
        std::exception_ptr thrown;
        try {
          run(stop);
        } catch (const std::exception& error) {
          const auto* known = dynamic_cast<const ClientError*>(&error);
          if (known == nullptr || known->cause().outcome != base::Outcome::cancelled) {
            base::log(base::LogLevel::error, "client", "{}", error.what());
          }
          thrown = stop.stop_requested() ? nullptr : std::current_exception();
        }
        end->set_value(thrown);
      });
}

ClientSubscription& ClientSubscription::operator=(ClientSubscription&& other) noexcept {
  if (this != &other) {
    stop();
    thread_ = std::move(other.thread_);
    stop_ = std::move(other.stop_);
    failure_ = std::move(other.failure_);
  }
  return *this;
}

bool ClientSubscription::is_over() const {
  return !failure_.valid() ||
         failure_.wait_for(std::chrono::seconds{0}) == std::future_status::ready;
}

void ClientSubscription::wait() const {
  if (failure_.valid() && failure_.get()) {
    std::rethrow_exception(failure_.get());
  }
}

}  // namespace troupe
