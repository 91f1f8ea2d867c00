#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "actors/state/delivery.hpp"
#include "jobs/batch/sparse_codec.hpp"
#include "protocol/batch_protocol.hpp"

namespace troupe::node {

/// The replies to a batch's last parts, by their labels. So a part can name the one before it while
/// that reply is on its way; see control::SubmitBatch::label.
///
/// Not thread-safe. It is not stored, and forgets the oldest label: a client then sends `next`.
class PartLabels {
 public:
  static constexpr std::size_t labels_max = 64;
  static constexpr std::size_t label_bytes_max = 64;

  void note(const std::string& label, std::string next) {
    if (label.empty() || label.size() > label_bytes_max) {
      return;
    }
    if (parts_.size() == labels_max) {
      parts_.pop_back();
    }
    parts_.emplace_front(label, std::move(next));
  }

  [[nodiscard]] std::optional<std::string> next_of(std::string_view label) const {
    for (const auto& [known, next] : parts_) {
      if (known == label) {
        return next;
      }
    }
    return std::nullopt;
  }

 private:
  std::list<std::pair<std::string, std::string>> parts_;  ///< the latest first
};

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
