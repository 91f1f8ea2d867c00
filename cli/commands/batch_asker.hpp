#pragma once

#include <optional>
#include <string>
#include <type_traits>
#include <utility>

#include "cli/context.hpp"
#include "clients/cpp/patient_ask.hpp"
#include "protocol/batch_protocol.hpp"

namespace troupe::cli {

/// Asks one batch or schedule through the C++ client, and turns its errors into problems. Once the
/// cluster has answered, it waits for a cluster that is away: for ever, or until a given --timeout
/// has passed. Not thread-safe.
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

  /// Fails with usage if no batch can have this id.
  [[nodiscard]] static Checked<void> check_id(const std::string& id);

  template <class Message>
  [[nodiscard]] Checked<typename Message::Reply> ask(const Message& message) {
    using Reply = typename Message::Reply;
    const auto repeat =
        requires { Message::idempotent; } ? clients::Repeat::always : clients::Repeat::if_not_run;
    return checked([&] {
      return clients::PatientAsk{session(),
                                 clients::request_of(subject_.prefix + id_, message, {}, repeat),
                                 subject_.noun, has_answered_}
          .get<Reply>();
    });
  }
  /// For other parts of the client that ask this batch. It must not outlive this object.
  [[nodiscard]] clients::Session session();
  /// Runs a step that uses session().
  template <class Step>
  [[nodiscard]] auto checked(const Step& step) -> Checked<decltype(step())> {
    try {
      if constexpr (std::is_void_v<decltype(step())>) {
        step();
        return {};
      } else {
        return step();
      }
    } catch (const ClientError& error) {
      return problem_.value_or(problem_of_unreadable_reply(error.cause().reason));
    }
  }

  [[nodiscard]] const std::string& id() const { return id_; }

 private:
  void note_attempt(const clients::Answer& answer, bool is_repeated);
  [[nodiscard]] base::Duration timeout() const;
  [[nodiscard]] Problem problem_of(const clients::Answer& answer) const;

  const std::string id_;
  const Context& context_;
  const Subject subject_;
  bool is_reached_;
  bool has_answered_ = false;  ///< the batch itself, so the cluster is new enough
  bool is_repeating_ = false;
  std::optional<Problem> problem_;  ///< of the last attempt
};

}  // namespace troupe::cli
