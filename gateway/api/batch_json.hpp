#pragma once

#include <cstddef>
#include <list>
#include <optional>
#include <string>
#include <string_view>

#include "base/json/value.hpp"
#include "gateway/api/message_body.hpp"
#include "protocol/batch_protocol.hpp"
#include "protocol/work_protocol.hpp"

// The JSON of the routes /v1/batches. openapi.cpp describes the same forms.

namespace troupe::node::gateway {

/// Holds the largest message of a job, also in base64.
inline constexpr std::size_t batch_body_bytes_max = std::size_t{24} << 20U;
/// Bounds the memory of parsed JSON, in which a value of two bytes takes forty.
inline constexpr std::size_t batch_body_values_max = std::size_t{1} << 20U;

/// For an error of a request whose `after` is a text.
inline constexpr const char* after_as_list_advice =
    R"(; to wait for other batches, give `after` a list, such as ["film-7/parts"])";

/// The field `start_within` as the wire has it, where 0 means no limit. An explicit 0 is refused,
/// because a time that has run out would do the opposite of what was meant.
[[nodiscard]] Checked<base::Duration> start_within_of(const std::optional<base::Duration>& field);

/// The body of POST /v1/batches, before its messages are checked.
struct PostedBatch {
  std::string id{};              ///< empty: the request has none
  control::SubmitBatch terms{};  ///< without messages
  base::json::Value::List messages{};
  control::BatchPlan plan{};
  bool allows_unhosted = false;
};

/// Takes the elements out of the list with this name. Empty if the payload has no such list.
[[nodiscard]] std::optional<base::json::Value::List> take_list(base::json::Value& payload,
                                                               std::string_view name);
/// Fails unless the pool has this message, and it may be a job.
[[nodiscard]] Checked<void> check_job_message(const control::KindRow& pool,
                                              const std::string& message);
/// `at` is its index in `messages`.
[[nodiscard]] Checked<base::json::EncodedPayload> encode_job(const control::KindRow& pool,
                                                             const std::string& message,
                                                             const base::json::Value& fields,
                                                             std::size_t at);
/// The body of POST /v1/batches/cancel.
[[nodiscard]] Checked<control::CancelWork> parse_cancel_of_prefix(std::string_view body);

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

// Each of these is one line.
[[nodiscard]] std::string batch_json(const control::BatchStatus& status);
[[nodiscard]] std::string batch_json(const control::BatchSubmitted& submitted);
[[nodiscard]] std::string batch_json(const control::BatchList& list);
[[nodiscard]] std::string batch_json(const control::WorkChanged& cancelled);
/// A reply that JSON cannot hold becomes a failure with the reason "undecodable". `batch` is the
/// id of the result's batch.
[[nodiscard]] std::string batch_json(const control::BatchResult& result, std::string_view batch);
[[nodiscard]] std::string batch_json(const control::BatchResults& page);

}  // namespace troupe::node::gateway
