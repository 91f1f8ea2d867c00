#pragma once

#include <string>

#include "gateway/api/batch_routes.hpp"
#include "gateway/api/request_json.hpp"

namespace troupe::node::gateway {

/// Answers the routes /v1/schedules. Owned by one HTTP thread.
class ScheduleRoutes {
 public:
  /// A schedule needs the rights of its submit, so Request::check() decides as for a batch.
  using Request = BatchRoutes::Request;

  ScheduleRoutes(Calls& calls, Schemas& schemas, AnswerRoom& room, Converter& converter)
      : calls_(calls), schemas_(schemas), room_(room), converter_(converter) {}

  void handle(const Request& request);

 private:
  void describe_pool(const Request& request);
  void set(const Request& request, const Schemas::Schema& pool);
  void find(const Request& request);
  void check_runs(const Request& request, const control::ScheduleStatus& status);
  void show(const Request& request, const control::ScheduleStatus& status,
            const std::optional<control::ScheduleCheck>& check);
  void steer(const Request& request, const control::ScheduleStatus& status);
  void run(const Request& request, const control::ScheduleStatus& status);
  /// The reply is the answer.
  template <class Message>
  void relay(const Request& request, Call call, Message message);
  void answer(const Request& request, Checked<std::string> json, HttpHeaders headers = {});
  [[nodiscard]] Call call_to(const Request& request, const std::string& name,
                             bool may_repeat) const;

  Calls& calls_;
  Schemas& schemas_;
  AnswerRoom& room_;
  Converter& converter_;
};

}  // namespace troupe::node::gateway
