#pragma once

#include <cstdint>
#include <optional>

#include "actors/durable/work_table.hpp"
#include "actors/message/block_allocator.hpp"
#include "actors/reply_right.hpp"

namespace troupe::actors {

/// A request whose handler has not answered yet, and whose answer a table has to store.
struct OpenRequest {
  enum class Kind : std::uint8_t { once, delivery, reminder };

  Kind kind = Kind::once;
  WorkTable* table = nullptr;  ///< gets the answer
  RequestKey key;              ///< of a reminder, the text is the key of its entry
  /// It is a delivery or a reminder, or came in one. So a refusal undoes its handler too.
  bool is_stored_work = false;
  bool is_forwarded = false;  ///< another actor answers it
  bool keeps_reply = false;   ///< the sender of a delivery wants it
  bool has_handler = true;    ///< else the runtime refuses it
  // For `once`.
  base::Duration retention{};
  std::uint64_t body_hash = 0;
  /// All that have sent it, unless it was a tell.
  BlockVector<ReplyRight> askers{};
  base::ActorId number{};
};

/// What the asker of this request is told if a healthy actor answers it with an error.
[[nodiscard]] AskError error_of_handler(AskError error, const OpenRequest& request);

/// The requests that an actor answers to itself: deliveries, reminders and messages with `once`.
/// Their handlers see the actor as the asker, so that each answer passes its table first.
///
/// Belongs to the actor's turn.
class OpenRequests {
 public:
  /// The upper half of each number is that of `actor`, so that an answer from any thread finds it.
  explicit OpenRequests(base::ActorId actor) : actor_(actor) {}

  /// Sets the number. The request's handler runs next.
  OpenRequest& open(OpenRequest request);
  /// Null unless it is open.
  [[nodiscard]] OpenRequest* find(base::ActorId number);
  /// Finds no reminder.
  [[nodiscard]] OpenRequest* find(const RequestKey& key);
  [[nodiscard]] std::optional<OpenRequest> close(base::ActorId number);

  /// The handler of a request that has lain in the stash runs next.
  void note_begun(base::ActorId number) { begun_ = number; }
  /// The request whose handler has begun since the last call, if that has not answered. Else 0.
  [[nodiscard]] base::ActorId take_begun();
  [[nodiscard]] bool is_empty() const { return open_.empty(); }
  [[nodiscard]] bool is_stored_work(base::ActorId number) const;

 private:
  const base::ActorId actor_;
  std::uint32_t last_ = 0;
  base::ActorId begun_;
  BlockMap<std::uint64_t, OpenRequest> open_;
  BlockMap<RequestKey, std::uint64_t> numbers_;
};

}  // namespace troupe::actors
