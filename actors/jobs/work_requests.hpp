#pragma once

#include <cstdint>

#include "actors/request/call_chain.hpp"
#include "actors/state/delivery.hpp"
#include "actors/state/job_messages.hpp"

namespace troupe::actors {

/// For a request with this message that no actor of this process sends.
[[nodiscard]] inline Caller caller_for(std::uint32_t type_id) {
  const bool is_work = type_id == message_type<JobOffer>.id ||
                       type_id == message_type<RunStep>.id ||
                       type_id == message_type<StoredDelivery>.id;
  return is_work ? work_caller : Caller{};
}

}  // namespace troupe::actors
