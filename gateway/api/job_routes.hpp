#pragma once

#include <string>

#include "gateway/api/relayed_routes.hpp"
#include "protocol/work_protocol.hpp"

namespace troupe::node::gateway {

/// Answers the routes for one job of a batch, and those that pause a batch, or show or steer pools.
/// Owned by one HTTP thread.
class JobRoutes : public RelayedRoutes {
 public:
  JobRoutes(Calls& calls, AnswerRoom& room, Converter& converter)
      : RelayedRoutes(calls, room, converter) {}

  void handle(const Request& request);

 private:
  void use(const Request& request, const control::BatchStatus& batch);
  void show(const Request& request, const control::ShowJob& question);
  void serve_pools(const Request& request);
  void show_pool(const Request& request);
  template <class Message>
  void ask_control(const Request& request, Message message);
  /// Sends what `parse` makes of the body, with the route's name in the field `pool`.
  template <class Message, class Parse>
  void send_command(const Request& request, std::string Message::* pool, Parse parse);
};

}  // namespace troupe::node::gateway
