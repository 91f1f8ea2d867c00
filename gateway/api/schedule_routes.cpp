#include "gateway/api/schedule_routes.hpp"

#include <utility>

#include "gateway/api/answer_json.hpp"

namespace troupe::node::gateway {

void ScheduleRoutes::handle(const Request& request) {
  const Route& route = request.route;
  if (route.what == Route::What::set_schedule) {
    describe_pool(request);
  } else if (route.what == Route::What::list_schedules) {
    relay(request, {.name = control::actor_name, .deadline = calls_.now() + route.timeout},
          control::ListSchedules{route.prefix, route.after, route.limit, 1});
  } else {
    find(request);
  }
}

/// set() parses the body again, so that no request holds parsed JSON while it waits.
void ScheduleRoutes::describe_pool(const Request& request) {
  const std::string_view body = request.http->body();
  const auto work = [body] {
    auto posted = parse_schedule(body);
    if (posted.ok()) {
      posted->messages.clear();
    }
    return posted;
  };
  const auto then = [this, request](const Checked<PostedSchedule>& posted) {
    const auto allowed =
        posted.ok() ? request.check(posted->terms.to, posted->terms.message) : posted.error();
    if (!allowed.ok()) {
      answer(request, allowed.error());
      return;
    }
    schemas_.describe_pool(posted->terms.to, posted->allows_unhosted,
                           [this, request](const Checked<Schemas::Schema>& pool) {
                             if (pool.ok()) {
                               set(request, *pool);
                             } else {
                               answer(request, pool.error());
                             }
                           });
  };
  converter_.run(body.size(), request.http, work, then);
}

void ScheduleRoutes::set(const Request& request, const Schemas::Schema& pool) {
  const std::string_view body = request.http->body();
  const auto work = [body, pool] {
    auto posted = parse_schedule(body);
    return posted.ok() ? encode_schedule(*pool, std::move(*posted)) : posted.error();
  };
  const auto then = [this, request](Checked<PostedSchedule> command) {
    if (!command.ok()) {
      answer(request, command.error());
      return;
    }
    const HttpHeaders headers{{"Location", schedule_path(command->name)}};
    calls_.ask(call_to(request, control::schedule_prefix + command->name, true),
               std::move(command->terms),
               [this, request, headers](const Checked<control::ScheduleChanged>& done) {
                 if (done.ok()) {
                   answer(request, answer_json(*done), nullptr, headers);
                 } else {
                   answer(request, done.error());
                 }
               });
  };
  converter_.run(body.size(), request.http, work, then);
}

/// Only the schedule knows its pool, by which the patterns of a key decide.
void ScheduleRoutes::find(const Request& request) {
  calls_.ask(call_to_schedule(request, true), control::ShowSchedule{},
             [this, request](const Checked<control::ScheduleStatus>& status) {
               if (!status.ok()) {
                 answer(request, status.error());
               } else if (request.route.what == Route::What::show_schedule) {
                 check_runs(request, *status);
               } else {
                 steer(request, *status);
               }
             });
}

void ScheduleRoutes::check_runs(const Request& request, const control::ScheduleStatus& status) {
  const auto runs = static_cast<std::uint32_t>(status.runs.size() + 1);
  calls_.ask({.name = control::actor_name, .deadline = calls_.now() + request.route.timeout},
             control::ListSchedules{.prefix = status.name, .limit = 1, .checked_runs = runs},
             [this, request, status](const Checked<control::ScheduleList>& list) {
               const bool is_found =
                   list.ok() && !list->checks.empty() && list->checks.front().name == status.name;
               show(request, status, is_found ? std::optional{list->checks.front()} : std::nullopt);
             });
}

void ScheduleRoutes::show(const Request& request, const control::ScheduleStatus& status,
                          const std::optional<control::ScheduleCheck>& check) {
  if (const auto allowed = request.check(status.to, status.message); !allowed.ok()) {
    // As for a batch, the status ignores the patterns of a key, and the contents do not.
    answer(request, allowed.error().status == 403 ? Checked<std::string>{schedule_json(
                                                        status, nullptr, check ? &*check : nullptr)}
                                                  : allowed.error());
    return;
  }
  const auto take = [this, request, status, check](Checked<control::ScheduleMessages> read) {
    if (!read.ok()) {
      answer(request, read.error());
      return;
    }
    std::size_t bytes = 0;
    for (const base::Bytes& message : read->messages) {
      bytes += message.size();
    }
    converter_.run(
        bytes, request.http,
        [status, check, messages = std::move(*read)] {
          return schedule_json(status, &messages, check ? &*check : nullptr);
        },
        [this, request](std::string json) { answer(request, std::move(json)); });
  };
  calls_.ask(call_to_schedule(request, true), control::ReadSchedule{status.to, status.message},
             take);
}

void ScheduleRoutes::steer(const Request& request, const control::ScheduleStatus& status) {
  const Route& route = request.route;
  if (const auto allowed = request.check(status.to, status.message); !allowed.ok()) {
    answer(request, allowed.error());
  } else if (route.what == Route::What::run_schedule) {
    run(request, status);
  } else if (route.what == Route::What::remove_schedule) {
    relay(request, call_to_schedule(request, false),
          control::RemoveSchedule{status.to, status.message});
  } else {
    relay(request, call_to_schedule(request, true),
          control::PauseSchedule{status.to, status.message,
                                 route.what == Route::What::resume_schedule});
  }
}

void ScheduleRoutes::run(const Request& request, const control::ScheduleStatus& status) {
  const auto key = message_text(*request.http, {}).idempotency_key;
  // Without a key, a repeat would submit a second batch.
  Call call = call_to_schedule(request, key.has_value());
  if (!key) {
    relay(request, std::move(call), control::RunSchedule{status.to, status.message});
  } else if (const auto checked = check_idempotency_key(*key); !checked.ok()) {
    answer(request, checked.error());
  } else {
    relay(request, std::move(call),
          control::RunScheduleOnce{status.to, status.message, std::string{unquoted_key(*key)}});
  }
}

Call ScheduleRoutes::call_to_schedule(const Request& request, bool may_repeat) const {
  return call_to(request, control::schedule_prefix + request.route.name, may_repeat);
}

}  // namespace troupe::node::gateway
