#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/clock.hpp"
#include "base/errors.hpp"
#include "gateway/http/http_client.hpp"

namespace troupe::node {

/// What a collector's answer means for a batch, by "OTLP/HTTP Response" of the specification.
struct OtlpVerdict {
  bool may_retry = false;
  std::optional<base::Duration> retry_after{};  ///< if the collector has named a time
  std::uint64_t rejected_spans = 0;             ///< for good
  std::string problem{};                        ///< for the log; empty if there is none
};

[[nodiscard]] OtlpVerdict otlp_verdict(const base::Result<HttpAnswer>& answer, std::uint64_t spans);

}  // namespace troupe::node
