#pragma once

#include <cstdint>

#include "actors/request/call_chain.hpp"

namespace troupe::actors {

/// The caller of the requests that carry out a job or a delivery. Nobody has asked, so their
/// failures are no failed asks. No request has this number, so a chain of asks ends here.
inline constexpr Caller work_caller{.actor = {}, .request = {~std::uint64_t{0}}};

}  // namespace troupe::actors
