#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "actors/state/delivery.hpp"
#include "jobs/batch/part_labels.hpp"
#include "jobs/batch/sparse_codec.hpp"
#include "protocol/batch_protocol.hpp"

namespace troupe::node {

/// What a batch knows of the messages that were submitted: how many, and a hash of them. So it can
/// tell a repeated part from a new one, and from that of another batch with its id.
struct Submission {
  std::uint64_t size = 0;
  std::uint64_t hash = 0;  ///< of the bytes as they were sent, which is all that 0.5.0 knows
  /// Of their shortest form, which all builds agree on. 0 if that is `hash`.
  std::uint64_t value_hash = 0;
  bool operator==(const Submission&) const = default;
  TROUPE_MESSAGE(Submission, size, hash, value_hash)

  /// What a part means.
  struct Step;
  /// Throws Refusal if the part does not continue or repeat this submission, or has a bad message.
  [[nodiscard]] Step follow(const control::SubmitBatch& part, bool is_closed,
                            const PartLabels& labels = {}) const;
  /// The beginning of Step::next.
  [[nodiscard]] std::string text() const;
};

struct Submission::Step {
  std::size_t known = 0;  ///< the first so many messages of the part are stored already
  Submission after{};     ///< up to the end of the part
  std::string next{};     ///< see BatchSubmitted
};

/// A message of the part as its job gets it.
[[nodiscard]] base::Bytes job_body(const control::SubmitBatch& part, std::size_t at);
/// Throws Refusal if the receiver, the type or an option of a batch's first part is not valid.
void check_first_part(const control::SubmitBatch& part);
/// The plan of the batch `id`, with `after` sorted and each id once. Throws Refusal if it is not
/// valid.
[[nodiscard]] control::BatchPlan checked_plan(control::BatchPlan plan, const std::string& id,
                                              base::WallTime now);
/// Throws Refusal if a submission begins anew with other options than the batch `id` has stored.
void check_same_options(const control::SubmitBatch& part, const control::SubmitBatch& stored,
                        const std::string& id, const control::BatchPlan& plan = {},
                        const control::BatchPlan& stored_plan = {});
[[nodiscard]] actors::DeliveryOptions options_of(const control::SubmitBatch& part);

}  // namespace troupe::node

template <>
struct troupe::base::WireCodec<troupe::node::Submission>
    : troupe::node::SparseCodec<troupe::node::Submission, 2> {};
