#pragma once

#include <string>

#include "gateway/api/batch_routes.hpp"
#include "protocol/work_protocol.hpp"

namespace troupe::node::gateway {

/// Answers the routes for one job of a batch, and those that pause a batch, or show or steer pools.
/// Owned by one HTTP thread.
class JobRoutes {
 public:
  using Request = BatchRoutes::Request;

  JobRoutes(Calls& calls, AnswerRoom& room, Converter& converter)
      : calls_(calls), room_(room), converter_(converter) {}

  void handle(const Request& request);

 private:
  void find_batch(const Request& request);
  void use(const Request& request, const control::BatchStatus& batch);
  void show(const Request& request, const control::ShowJob& question);
  void serve_pools(const Request& request);
  void show_pool(const Request& request);
  /// The reply is the answer.
  template <class Message>
  void relay(const Request& request, Call call, Message message);
  template <class Message>
  void ask_control(const Request& request, Message message);
  /// Sends what `parse` makes of the body, with the route's name in the field `pool`.
  template <class Message, class Parse>
  void order(const Request& request, std::string Message::* pool, Parse parse);
  void answer(const Request& request, Checked<std::string> json,
              AnswerRoom::Booking booking = nullptr);
  [[nodiscard]] Call call_for(const Request& request, bool may_repeat) const;

  Calls& calls_;
  AnswerRoom& room_;
  Converter& converter_;
};

}  // namespace troupe::node::gateway
