#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "base/clock.hpp"
#include "gateway/api/problem.hpp"

namespace troupe::node::gateway {

/// What the method and the URL of a request ask for.
struct Route {
  /// Each has its row in route_table.cpp.
  enum class What : std::uint8_t {
    ask,
    send,
    publish,
    listen,
    events,
    openapi,
    file,
    submit_batch,
    list_batches,
    show_batch,
    read_batch,
    read_replies,
    follow_batch,
    cancel_batch,
    cancel_batches,
    retry_batch,
    pause_batch,
    resume_batch,
    accept_batch,
    show_job,
    read_output,
    retry_job,
    cancel_job,
    pause_pool,
    resume_pool,
    limit_pool,
    list_pools,
    show_pool,
    list_failed_jobs,
    retry_pool,
    accept_pool,
    set_schedule,
    list_schedules,
    show_schedule,
    run_schedule,
    pause_schedule,
    resume_schedule,
    remove_schedule,
  };
  What what = What::file;
  std::string name{};  ///< of an actor, a topic, a pool, a schedule or a file; the id of a batch
  std::string message{};
  base::Duration timeout = std::chrono::seconds{5};
  // As in control::ReadBatch and control::ListBatches.
  std::uint64_t from = 0;
  std::uint32_t limit = 0;
  bool waits = false;
  std::string prefix{};
  std::string after{};
  // As in control::WorkFilter.
  std::string failure{};
  std::optional<base::WallTime> since{};
  std::optional<base::WallTime> until{};
  std::uint64_t index = 0;  ///< of a job
  std::string job{};        ///< the id of the job that reads

  [[nodiscard]] bool is_for_batches() const {
    return what >= What::submit_batch && what < What::pause_pool;
  }
  [[nodiscard]] bool is_for_pools() const {
    return what >= What::pause_pool && !is_for_schedules();
  }
  [[nodiscard]] bool is_for_schedules() const { return what >= What::set_schedule; }
};

/// No part of a file's name begins with a dot, so it cannot leave its folder.
[[nodiscard]] Checked<Route> parse_route(std::string_view method, std::string_view target);

/// A name as it stands in a URL. Slashes stay.
[[nodiscard]] std::string url_encoded(std::string_view name);

/// The path of the route that shows a batch or a schedule. The slashes of its id are encoded.
[[nodiscard]] std::string location_of(Route::What shows, std::string_view id);
[[nodiscard]] Checked<void> check_batch_id(std::string_view id);
[[nodiscard]] Checked<void> check_schedule_name(std::string_view name);

/// What a route does with the header Idempotency-Key. None may act twice for one key in silence.
enum class KeyUse : std::uint8_t {
  applies,   ///< the receiver recognises a repeat by it
  needless,  ///< the route only reads, or puts what it names into one state
  refuses,   ///< a repeat would act again, or on other jobs
};

/// One route, for the parser of URLs, for the gateway and for /openapi.json.
struct RouteForm {
  Route::What what;
  std::string_view method;
  std::string_view path;
  KeyUse key;
  std::string_view message;      ///< by which the log names it. Empty: the path has it
  std::string_view operation{};  ///< its id in OpenAPI. Empty: it is not listed there
  std::string_view summary{};
  // The names of schemas, without "troupe.".
  std::string_view body{};
  std::string_view answer{};
  std::string_view parameters{};  ///< of the query, besides `timeout`, with blanks between them
};

/// The body of a route that takes only {}.
inline constexpr std::string_view no_fields = "NoFields";

[[nodiscard]] std::span<const RouteForm> route_forms();
[[nodiscard]] const RouteForm& form_of(Route::What what);

}  // namespace troupe::node::gateway
