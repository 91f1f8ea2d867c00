#pragma once

#include <atomic>
#include <bit>
#include <cstdint>
#include <utility>

#include "actors/message/message_sink.hpp"

namespace troupe::actors {

/// A sink that counts the SinkPointers to it, so that its owner can delete it once there is none.
/// See docs/decisions/references-outlive-their-system.md.
class CountedSink : public MessageSink {
 public:
  explicit CountedSink(SystemCore& system) : MessageSink(system) { system_ |= counted_bit; }

  [[nodiscard]] bool is_referenced() const { return count_.load(std::memory_order_acquire) > 1; }
  /// The owner ends. From now on the sink does not exist(), and the last pointer deletes it.
  void abandon() {
    system_ = counted_bit;
    drop();
  }

 private:
  friend class SinkPointer;
  friend class StandInSink;
  void drop() noexcept;

  std::atomic<std::uint32_t> count_{1};  ///< with the owner
};

/// Takes the messages for the actor of another sink, which has a name; see AnyRef::route(). It has
/// no owner: the last pointer deletes it.
class StandInSink : public CountedSink {
 public:
  StandInSink(MessageSink& actual, const MessageSink* name)
      : CountedSink(actual.system()), actual_(actual), name_(name) {
    system_ |= flag_bits;
  }
  [[nodiscard]] MessageSink& actual() const { return actual_; }
  /// The sink of the name. Only to compare.
  [[nodiscard]] const MessageSink* name() const { return name_; }

 protected:
  /// Counts one more holder, as the constructor does. Fails if the last one is deleting the sink.
  [[nodiscard]] bool try_hold();
  void let_go() { drop(); }
  /// Its actor system ends. From now on the sink does not exist().
  void orphan() { system_ = flag_bits; }

 private:
  MessageSink& actual_;
  const MessageSink* const name_;
};

/// Points to a sink, and keeps a CountedSink alive. For other sinks a copy costs the test of a bit.
class SinkPointer {
 public:
  constexpr SinkPointer() = default;
  SinkPointer(MessageSink* sink)
      : bits_(sink == nullptr ? 0
                              : reinterpret_cast<std::uintptr_t>(sink) |
                                    (sink->system_ & MessageSink::flag_bits)) {
    hold();
  }
  // There is no move, because a reference stays valid after std::move().
  [[gnu::always_inline]] constexpr SinkPointer(const SinkPointer& other) noexcept
      : bits_(other.bits_) {
    hold();
  }
  constexpr SinkPointer& operator=(SinkPointer other) noexcept {
    std::swap(bits_, other.bits_);
    return *this;
  }
  [[gnu::always_inline]] constexpr ~SinkPointer() {
    if ((bits_ & MessageSink::counted_bit) != 0) [[unlikely]] {
      static_cast<CountedSink*>(get())->drop();
    }
  }

  bool operator==(const SinkPointer&) const = default;
  [[nodiscard]] MessageSink* get() const {
    return std::bit_cast<MessageSink*>(bits_ & ~MessageSink::flag_bits);
  }
  MessageSink* operator->() const { return get(); }
  /// As MessageSink::takes_values(), without a look at the sink.
  [[nodiscard]] bool takes_values() const {
    return (bits_ & MessageSink::flag_bits) == MessageSink::values_bit;
  }
  /// As get(), but the sink for which a StandInSink stands.
  [[nodiscard]] MessageSink* actual() const {
    return (bits_ & MessageSink::flag_bits) == MessageSink::flag_bits
               ? &static_cast<StandInSink*>(get())->actual()
               : get();
  }
  /// Leaves this pointer null.
  [[nodiscard]] SinkPointer take() {
    SinkPointer taken;
    std::swap(bits_, taken.bits_);
    return taken;
  }

 private:
  [[gnu::always_inline]] constexpr void hold() const {
    if ((bits_ & MessageSink::counted_bit) != 0) [[unlikely]] {
      static_cast<CountedSink*>(get())->count_.fetch_add(1, std::memory_order_relaxed);
    }
  }

  std::uintptr_t bits_ = 0;
};

}  // namespace troupe::actors
