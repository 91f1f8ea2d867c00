#pragma once

#include <cstddef>
#include <list>
#include <string>
#include <string_view>

#include "base/json/value.hpp"
#include "gateway/api/message_body.hpp"
#include "protocol/batch_protocol.hpp"
#include "protocol/work_protocol.hpp"

// The bodies of the routes for batches, jobs, pools and schedules.

namespace troupe::node::gateway {

class JsonFields;

/// Holds the largest message of a job, also in base64.
inline constexpr std::size_t batch_body_bytes_max = std::size_t{24} << 20U;
/// Bounds the memory of parsed JSON, in which a value of two bytes takes forty.
inline constexpr std::size_t batch_body_values_max = std::size_t{1} << 20U;

/// For an error of a request whose `after` is a text.
inline constexpr const char* after_as_list_advice =
    R"(; to wait for other batches, give `after` a list, such as ["film-7/parts"])";

/// The body of POST /v1/batches, before its messages are checked.
struct PostedBatch {
  std::string id{};              ///< empty: the request has none
  control::SubmitBatch terms{};  ///< without messages
  base::json::Value::List messages{};
  control::BatchPlan plan{};
  bool allows_unhosted = false;
};

/// `text.message` does not count. The idempotency key is the id.
[[nodiscard]] Checked<PostedBatch> parse_batch(const MessageText& text);

/// The parts of one request. All have the `after` of the first.
struct PostedParts {
  /// Encoded, because many small messages take far more memory in a vector.
  std::list<base::Bytes> earlier{};
  control::SubmitBatch last{};
};

[[nodiscard]] Checked<PostedParts> encode_batch(const control::KindRow& pool,
                                                const PostedBatch& batch);

/// The body of POST /v1/schedules, before its messages are checked.
struct PostedSchedule {
  std::string name{};
  control::SetSchedule terms{};  ///< without messages
  base::json::Value::List messages{};
  bool allows_unhosted = false;
};

[[nodiscard]] Checked<PostedSchedule> parse_schedule(std::string_view body);
/// Moves its messages into its terms.
[[nodiscard]] Checked<PostedSchedule> encode_schedule(const control::KindRow& pool,
                                                      PostedSchedule schedule);

/// Fails unless the body is empty, or an object without fields.
[[nodiscard]] Checked<void> check_no_fields(std::string_view body);
[[nodiscard]] Checked<control::CancelWork> parse_cancel_of_prefix(std::string_view body);
// These commands lack their pool, which is in the path.
[[nodiscard]] Checked<control::SteerPool> parse_limits(std::string_view body);
[[nodiscard]] Checked<control::SteerFailedJobs> parse_accept_step(std::string_view body);
[[nodiscard]] Checked<control::SteerFailedJobs> parse_retry_step(std::string_view body);

/// Precondition: `out` has the fields of control::JobOptions.
void explain_job_options(JsonFields& out);
/// For #/components/schemas.
[[nodiscard]] base::json::Value::Object request_schemas();

}  // namespace troupe::node::gateway
