#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "actors/durable/deferred_values.hpp"
#include "jobs/batch/batch_fields.hpp"

namespace troupe::node {

/// Finds the messages that a batch or a schedule of a client keeps outside of its outbox, and has
/// still to give to its pool. Those of jobs that have ended or were cancelled do not count.
///
/// Not thread-safe.
class BatchJobs {
 public:
  using Take = std::function<void(base::ByteView message)>;

  /// Empty if the state is neither a batch nor a schedule, or cannot be read as one.
  [[nodiscard]] static std::optional<BatchJobs> of(const std::string& name, base::ByteView fields);

  [[nodiscard]] const std::string& pool() const { return batch_.status.to; }
  [[nodiscard]] const std::string& message() const { return batch_.status.message; }

  void visit_fields(const Take& take) const;
  /// Whether this is the key of a large value with such messages.
  [[nodiscard]] bool has_messages_in(const std::string& key) const;
  void visit_value(const actors::DeferredValues::Value& value, const Take& take) const;

 private:
  void visit_page(const PagedLog::Page& page, bool has_failures, const Take& take) const;

  /// Of a schedule, only the pool and the name of the message are set.
  BatchFields batch_;
  std::vector<base::Bytes> scheduled_;
};

}  // namespace troupe::node
