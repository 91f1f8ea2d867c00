#pragma once

#include <atomic>
#include <cstdint>
#include <string_view>

#include "actors/message/message_type.hpp"

namespace troupe::actors {

class Activation;
class ActorCell;

/// What a thread is handling. A signal handler reads it if the process ends.
struct HandledMessage {
  const MessageType* type = nullptr;  ///< null: no message
  std::uint32_t fingerprint = 0;      ///< 0 unless the actor and the type are suspects
  bool is_own = false;                ///< the actor has sent it to itself; only for suspects
};

/// Notes the message for which this thread runs user code, until it goes out of scope. Scopes do
/// not nest. All but a few instructions run only after a process has died; see Suspects.
class HandlerScope {
 public:
  using Callback = void (*)();
  /// Hears of the handlers that one thread runs. For the test kit.
  class Tap {
   public:
    /// A handler has returned, thrown or paused. `message` is the name of a message or a notice,
    /// and empty for on_start() and callbacks.
    virtual void on_handled(Activation actor, std::string_view message) = 0;
    /// This exception crashes the actor.
    virtual void on_exception(Activation actor, std::string_view text) = 0;

   protected:
    ~Tap() = default;
  };

  /// Tells the tap of the handler of a notice. That is no message, and no ban could name it.
  class Notice {
   public:
    /// `about` is the type of the delivered message, if there is one.
    explicit Notice(std::string_view name, std::string_view about = {})
        : name_(name), about_(about) {}
    ~Notice() {
      if (on_end_ != nullptr) [[unlikely]] {
        tell_tap();
      }
    }
    Notice(const Notice&) = delete;
    Notice& operator=(const Notice&) = delete;

   private:
    [[gnu::cold]] void tell_tap() const;

    const std::string_view name_;
    const std::string_view about_;
  };

  /// Begins a handler, or goes on with one whose current() was kept.
  explicit HandlerScope(const HandledMessage& message = {}) : type_(message.type) {
    current_ = message;
    std::atomic_signal_fence(std::memory_order_seq_cst);
  }
  ~HandlerScope() {
    std::atomic_signal_fence(std::memory_order_seq_cst);
    current_.type = nullptr;
    if (on_end_ != nullptr) [[unlikely]] {
      call_on_end(type_);
    }
  }
  HandlerScope(const HandlerScope&) = delete;
  HandlerScope& operator=(const HandlerScope&) = delete;

  /// Whether the current message must not be handled. The cell then has the reason.
  [[nodiscard]] static bool is_banned(ActorCell& cell, std::uint32_t type_id, const void* value) {
    return (suspect_types_.load(std::memory_order_relaxed) & bit_of(type_id)) != 0 &&
           examine(cell, value);
  }
  /// From now on is_banned() looks closer at this type, in the whole process.
  static void suspect(std::uint32_t type_id) { suspect_types_ |= bit_of(type_id); }

  // These two are safe in a signal handler.
  [[nodiscard]] static HandledMessage current() {
    return current_.type != nullptr ? current_ : HandledMessage{};
  }
  /// Calls the function once, when this thread next leaves a scope.
  static void on_next_end(Callback function) { on_end_ = function; }

  /// Sets the tap of this thread, or none. Returns the one before.
  static Tap* set_tap(Tap* tap);
  static void note_exception(ActorCell& cell, std::string_view text);

 private:
  static constexpr std::uint64_t bit_of(std::uint32_t type_id) {
    return std::uint64_t{1} << (type_id % 64);
  }
  [[gnu::cold]] static bool examine(ActorCell& cell, const void* value);
  [[gnu::cold]] static void call_on_end(const MessageType* type);

  const MessageType* const type_;

  static constinit thread_local HandledMessage current_;
  static constinit thread_local Callback on_end_;
  static std::atomic<std::uint64_t> suspect_types_;
};

}  // namespace troupe::actors
