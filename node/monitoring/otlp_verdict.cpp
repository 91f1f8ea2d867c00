#include "node/monitoring/otlp_verdict.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "base/json/json.hpp"
#include "base/json/json_payload.hpp"
#include "base/text/characters.hpp"

namespace troupe::node {

namespace {

/// ": " and the text of a field, or empty.
std::string collector_remark(const base::json::Value& object, std::string_view field) {
  const base::json::Value* const value = object.find(field);
  const std::string* const text = value != nullptr ? value->text() : nullptr;
  return text == nullptr || text->empty() ? "" : ": " + base::abridged(*text);
}

/// Protobuf's JSON has an int64 as a text or as a number.
std::uint64_t rejected_spans_in(const base::json::Value& partial_success) {
  const base::json::Value* const field = partial_success.find("rejectedSpans");
  if (field == nullptr) {
    return 0;
  }
  const base::json::Value number =
      field->text() != nullptr ? base::json::parse_integer(*field->text()).value_or(0) : *field;
  const auto* const count = std::get_if<std::int64_t>(&number.data);
  return count != nullptr && *count > 0 ? static_cast<std::uint64_t>(*count) : 0;
}

}  // namespace

OtlpVerdict otlp_verdict(const base::Result<HttpAnswer>& answer, std::uint64_t spans) {
  if (!answer.ok()) {
    return {.may_retry = true, .problem = "takes no spans: " + answer.error().context};
  }
  const auto body = base::json::parse_json(answer->body).value_or(base::json::Value{});
  if (const int status = answer->status; status / 100 != 2) {
    const bool may_retry = status == 429 || (status >= 502 && status <= 504);  // and after no other
    return {.may_retry = may_retry,
            .retry_after = may_retry ? answer->retry_after : std::nullopt,
            .rejected_spans = may_retry ? 0 : spans,
            .problem = fmt::format("takes no spans: HTTP status {}{}", status,
                                   collector_remark(body, "message"))};
  }
  const base::json::Value* const partial = body.find("partialSuccess");
  if (partial == nullptr) {
    return {};
  }
  // The collector has the other spans, so the batch must not be sent again.
  const std::uint64_t rejected = std::min(rejected_spans_in(*partial), spans);
  const std::string remark = collector_remark(*partial, "errorMessage");
  if (rejected == 0) {
    return {.problem = remark.empty() ? "" : "warns" + remark};
  }
  return {.rejected_spans = rejected,
          .problem = fmt::format("rejects {} of {} spans{}", rejected, spans, remark)};
}

}  // namespace troupe::node
