#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "actors/actor_ref.hpp"
#include "actors/request/ask_error.hpp"
#include "actors/state/delivery.hpp"
#include "base/bytes.hpp"
#include "base/errors.hpp"
#include "base/state_store.hpp"
#include "base/wire/message.hpp"

namespace troupe::actors {

class StateKeeper;

/// The messages that an actor has given to deliver(), until their receivers have stored what they
/// changed. To each receiver one is on its way at a time, so that they arrive in order.
///
/// Belongs to the actor's turn. Survives restarts. Holds at most messages_max.
class Deliveries {
 public:
  static constexpr std::size_t messages_max = 10'000;
  static constexpr std::size_t message_bytes_max = std::size_t{64} << 10U;
  using Entries = base::StateStore::Entries;

  explicit Deliveries(StateKeeper& state);

  /// Whether an entry of the actor's state is a message of deliver().
  [[nodiscard]] static bool has_entry(std::string_view key);
  /// Begins with a stored entry.
  [[nodiscard]] base::Result<void> load(const base::Bytes& entry);
  /// Stores a message with what the running handler changes, and sends it afterwards. Throws
  /// std::length_error if it is too large or one too many, and std::invalid_argument if nobody
  /// could find the receiver after a restart.
  void add(const AnyRef& to, const MessageBlock& message);
  /// The actor has an object, maybe a new one. Sends what waits, and again what is on its way.
  void begin();
  /// The actor ends. Messages that are not stored become dead letters.
  void end();

  [[nodiscard]] std::size_t size() const { return places_.size(); }
  [[nodiscard]] bool is_empty() const { return lines_.empty(); }
  /// Whether the running handler has changed what is to be stored.
  [[nodiscard]] bool has_noted() const { return !added_.empty() || !ended_.empty(); }
  [[nodiscard]] Entries keep_noted();
  void drop_noted();

 private:
  struct Message {
    AnyRef to;
    StoredDelivery content;
    std::uint32_t place = 0;  ///< of its entry; an ended message leaves an empty one
    /// Whether a receiver may have handled it, or may still get it.
    bool may_have_arrived = false;
    TROUPE_MESSAGE(Message, to, content, place, may_have_arrived)
  };
  /// The messages to one receiver.
  struct Line {
    std::deque<Message> messages;
    std::uint64_t attempt = 0;  ///< with which the first one is on its way; 0: it is not
    std::uint32_t failures = 0;
    /// The receiver must not get the next message before the end of the last one is stored.
    bool is_held = false;
  };

  [[nodiscard]] bool is_kept() const;
  void enqueue(Message message);
  void send_first(const std::string& to);
  using OnAnswer = std::function<void(const std::optional<AskError>& error)>;
  [[nodiscard]] OnAnswer on_answer_to(const std::string& to, std::uint64_t attempt);
  void on_answer(const std::string& to, std::uint64_t attempt,
                 const std::optional<AskError>& error);
  void give_back(const std::string& to, Line& line, const std::string& why);
  void look_for_traces(const std::string& to, std::uint64_t attempt);
  void try_again(const std::string& to, std::uint64_t attempt);
  void end_first(Line& line);

  StateKeeper& state_;
  ActorCell& cell_;
  std::map<std::string, Line> lines_;  ///< by receiver: its name, or else its number
  std::uint64_t last_attempt_ = 0;
  std::set<std::uint32_t> places_;
  std::map<std::uint32_t, base::Bytes> added_;  ///< by place
  std::vector<Message> ended_;
};

}  // namespace troupe::actors
