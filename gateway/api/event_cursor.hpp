#pragma once

#include <cstdint>

#include "gateway/api/problem.hpp"
#include "protocol/batch_protocol.hpp"

// A cursor is the position of a result together with a mark of its batch. With it, a reader that
// comes back cannot take a later batch with the same id for its own.
//
// A client may read each id of an event as a number, and add 1 to get `from`. So a cursor is a
// number too, with the position in its low bits, and below 2^53 for JavaScript.

namespace troupe::node::gateway {

[[nodiscard]] std::uint64_t cursor_of(const control::BatchStatus& batch, std::uint64_t position);
/// A plain position stays as it is. Fails with 404 for the cursor of another batch.
[[nodiscard]] Checked<std::uint64_t> position_in(const control::BatchStatus& batch,
                                                 std::uint64_t cursor);
/// For a reader whose batch is gone.
[[nodiscard]] Problem replaced_batch();

}  // namespace troupe::node::gateway
