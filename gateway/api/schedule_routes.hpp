#pragma once

#include <optional>

#include "gateway/api/relayed_routes.hpp"
#include "gateway/api/request_json.hpp"
#include "gateway/api/schemas.hpp"

namespace troupe::node::gateway {

/// Answers the routes /v1/schedules. Owned by one HTTP thread.
/// A schedule needs the rights of its submit, so Request::check() decides as for a batch.
class ScheduleRoutes : public RelayedRoutes {
 public:
  ScheduleRoutes(Calls& calls, Schemas& schemas, AnswerRoom& room, Converter& converter)
      : RelayedRoutes(calls, room, converter), schemas_(schemas) {}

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
  /// For the schedule that the route names.
  [[nodiscard]] Call call_to_schedule(const Request& request, bool may_repeat) const;

  Schemas& schemas_;
};

}  // namespace troupe::node::gateway
