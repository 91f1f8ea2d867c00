#pragma once

#include <string>

#include "actors/actor.hpp"
#include "actors/actor_system.hpp"
#include "jobs/schedule/schedule_fields.hpp"

namespace troupe::node {

/// The reminder of a schedule: its next occurrence. A ScheduleSweep sends it too.
struct LookAtSchedule {
  TROUPE_MESSAGE(LookAtSchedule)
};

/// The actor "system/schedule/NAME": it submits one batch for each occurrence of a cron text.
///
/// An occurrence is used up in the save that gives its batch to deliver(). So it has exactly one,
/// whatever dies.
class ScheduleActor final : public actors::Actor {
 public:
  using Protocol =
      actors::Protocol<control::SetSchedule, control::ShowSchedule, control::ReadSchedule,
                       control::RunSchedule, control::RunScheduleOnce, control::PauseSchedule,
                       control::RemoveSchedule, LookAtSchedule, BatchNews>;

  control::ScheduleChanged on(const control::SetSchedule& m);
  actors::Task<control::ScheduleStatus> on(control::ShowSchedule /*unused*/);
  control::ScheduleMessages on(const control::ReadSchedule& m);
  actors::Task<control::ScheduleChanged> on(control::RunSchedule m);
  actors::Task<control::ScheduleChanged> on(control::RunScheduleOnce m);
  control::ScheduleChanged on(const control::PauseSchedule& m);
  control::ScheduleChanged on(const control::RemoveSchedule& m);
  actors::Task<> on(LookAtSchedule /*unused*/);
  BatchNewsTaken on(const BatchNews& m);
  void on(const actors::Replied<SubmitOccurrence>& submitted);
  void on(const actors::Undelivered& notice);

 private:
  void require(const std::string& to, const std::string& message) const;
  void plan_next(const actors::CronTimes& times, base::WallTime now);
  void follow_clock();
  [[nodiscard]] bool is_due() const { return course_.next && *course_.next <= wall_now(); }
  actors::Task<bool> give_up_failing_run();
  actors::Task<> check_open_run(base::Duration timeout);
  void submit(base::WallTime due, bool is_run_by_operator);
  void deliver_batch(const std::string& id, base::WallTime due);
  void note(const std::string& batch, const BatchStanding& standing);
  void end_run(ScheduleFields::Run& run, std::string outcome, const std::string& why);
  void tell_operators(const control::ScheduleRun& run);

  ScheduleFields fields_;
  bool has_told_of_clock_ = false;
  // TROUPE_STATE takes the names of members.
  control::SetSchedule& terms_ = fields_.terms;
  ScheduleFields::Course& course_ = fields_.course;
  TROUPE_STATE(terms_, course_)
};

}  // namespace troupe::node

// Its dispatch is compiled once, beside its handlers.
extern template const troupe::actors::ActorType&
troupe::actors::actor_type<troupe::node::ScheduleActor>();
