#pragma once

#include <deque>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cli/context.hpp"
#include "protocol/batch_protocol.hpp"

namespace troupe::cli {

/// Asks one batch or schedule. Once the cluster has answered, it waits for a cluster that is away:
/// for ever, or until a given --timeout has passed. Not thread-safe.
class BatchAsker {
 public:
  /// The kind of actor that it asks, and the words of its errors.
  struct Subject {
    const char* prefix;
    const char* noun;
    const char* plural;
    const char* list_command;
  };
  static constexpr Subject batch{control::batch_prefix, "batch", "batches", "troupe work ls"};
  static constexpr Subject schedule{control::schedule_prefix, "schedule", "schedules",
                                    "troupe schedule ls"};

  /// `is_reached`: the cluster has answered this command before.
  BatchAsker(std::string id, const Context& context, bool is_reached = false,
             const Subject& subject = batch)
      : id_(std::move(id)), context_(context), subject_(subject), is_reached_(is_reached) {}

  /// Empty if a batch can have this id.
  [[nodiscard]] static std::optional<Problem> problem_of_id(const std::string& id);

  template <class Message>
  [[nodiscard]] Checked<typename Message::Reply> ask(const Message& message) {
    return reply_in<typename Message::Reply>(
        request(request_for(message), requires { Message::idempotent; }));
  }
  /// Sends as many of the first parts as travel together, and once. Returns the replies up to the
  /// first that has failed.
  [[nodiscard]] std::vector<control::BatchSubmitted> try_all(
      const std::deque<control::SubmitBatch>& parts);

  [[nodiscard]] const std::string& id() const { return id_; }

 private:
  template <class Message>
  [[nodiscard]] Request request_for(const Message& message) const {
    return {.target = subject_.prefix + id_,
            .type = base::fnv1a(Message::troupe_message_name()),
            .body = base::to_wire_by_name(message)};
  }
  [[nodiscard]] Checked<base::Bytes> request(Request request, bool is_idempotent);
  [[nodiscard]] base::Duration patience_after(const base::Result<Answer>& answer,
                                              bool is_idempotent) const;
  [[nodiscard]] base::Duration timeout() const;
  [[nodiscard]] Problem problem_of(const base::Result<Answer>& answer) const;

  const std::string id_;
  const Context& context_;
  const Subject subject_;
  bool is_reached_;
  bool has_answered_ = false;  ///< the batch itself, so the cluster is new enough
};

}  // namespace troupe::cli
