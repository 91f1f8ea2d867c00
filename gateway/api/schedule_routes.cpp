#include <optional>
#include <utility>

#include "gateway/api/request.hpp"
#include "gateway/api/request_json.hpp"

// A schedule needs the rights of its submit, so Request::check_pool() decides as for a batch.

namespace troupe::node::gateway {

namespace {

Call call_to_schedule(const Request& request, bool may_repeat) {
  return request.call_to(control::schedule_prefix + request.route.name, may_repeat);
}

void store_schedule(const Request& request, PostedSchedule posted) {
  ask_for(request, request.call_to(control::schedule_prefix + posted.name, true),
          std::move(posted.terms),
          [path = location_of(Route::What::show_schedule, posted.name)](const Request& asker,
                                                                        const auto& done) {
            asker.answer_in_json(answer_json(done), {{"Location", path}});
          });
}

void encode_for_pool(const Request& request, const Schemas::Schema& pool) {
  const auto encode = [pool](std::string_view body) {
    auto posted = parse_schedule(body);
    return posted.ok() ? encode_schedule(*pool, std::move(*posted)) : posted.error();
  };
  parse_body_of(request, encode, store_schedule);
}

/// The body is parsed again later, so that no request holds parsed JSON while it waits.
Checked<PostedSchedule> parse_without_messages(std::string_view body) {
  auto posted = parse_schedule(body);
  if (posted.ok()) {
    posted->messages.clear();
  }
  return posted;
}

void describe_pool_of(const Request& request, const PostedSchedule& posted) {
  if (const auto allowed = request.check_pool(posted.terms.to, posted.terms.message);
      !allowed.ok()) {
    request.answer(allowed.error());
    return;
  }
  request.gateway.schemas.describe_pool(posted.terms.to, posted.allows_unhosted,
                                        unless_failed(request, encode_for_pool));
}

void answer_schedule(const Request& request, const control::ScheduleStatus& status,
                     const std::optional<control::ScheduleCheck>& check) {
  if (const auto allowed = request.check_pool(status.to, status.message); !allowed.ok()) {
    // As for a batch, the status ignores the patterns of a key, and the contents do not.
    if (allowed.error().status == 403) {
      request.answer_in_json(schedule_json(status, nullptr, check ? &*check : nullptr));
    } else {
      request.answer(allowed.error());
    }
    return;
  }
  ask_for(request, call_to_schedule(request, true),
          control::ReadSchedule{status.to, status.message},
          [status, check](const Request& asker, control::ScheduleMessages read) {
            std::size_t bytes = 0;
            for (const base::Bytes& message : read.messages) {
              bytes += message.size();
            }
            answer_by_converter(asker, bytes, [status, check, messages = std::move(read)] {
              return schedule_json(status, &messages, check ? &*check : nullptr);
            });
          });
}

void check_runs(const Request& request, const control::ScheduleStatus& status) {
  const auto runs = static_cast<std::uint32_t>(status.runs.size() + 1);
  request.gateway.calls.ask(
      request.plain_call_to_control(),
      control::ListSchedules{.prefix = status.name, .limit = 1, .checked_runs = runs},
      [request, status](const Checked<control::ScheduleList>& list) {
        const bool is_found =
            list.ok() && !list->checks.empty() && list->checks.front().name == status.name;
        answer_schedule(request, status,
                        is_found ? std::optional{list->checks.front()} : std::nullopt);
      });
}

void run_schedule_now(const Request& request, const control::ScheduleStatus& status) {
  const auto key = message_text(*request.http, {}).idempotency_key;
  // Without a key, a repeat would submit a second batch.
  Call call = call_to_schedule(request, key.has_value());
  if (!key) {
    relay(request, std::move(call), control::RunSchedule{status.to, status.message});
  } else if (const auto checked = check_idempotency_key(*key); !checked.ok()) {
    request.answer(checked.error());
  } else {
    relay(request, std::move(call),
          control::RunScheduleOnce{status.to, status.message, std::string{unquoted_key(*key)}});
  }
}

void use_schedule(const Request& request, const control::ScheduleStatus& status) {
  const Route::What what = request.route.what;
  if (what == Route::What::show_schedule) {
    check_runs(request, status);
  } else if (const auto allowed = request.check_pool(status.to, status.message); !allowed.ok()) {
    request.answer(allowed.error());
  } else if (what == Route::What::run_schedule) {
    run_schedule_now(request, status);
  } else if (what == Route::What::remove_schedule) {
    relay(request, call_to_schedule(request, false),
          control::RemoveSchedule{status.to, status.message});
  } else {
    relay(request, call_to_schedule(request, true),
          control::PauseSchedule{status.to, status.message, what == Route::What::resume_schedule});
  }
}

}  // namespace

void serve_schedules(const Request& request) {
  const Route& route = request.route;
  if (route.what == Route::What::set_schedule) {
    parse_body_of(request, parse_without_messages, describe_pool_of);
  } else if (route.what == Route::What::list_schedules) {
    relay(request, request.plain_call_to_control(),
          control::ListSchedules{route.prefix, route.after, route.limit, 1});
  } else {
    // Only the schedule knows its pool, by which the patterns of a key decide.
    ask_for(request, call_to_schedule(request, true), control::ShowSchedule{}, use_schedule);
  }
}

}  // namespace troupe::node::gateway
