#pragma once

#include <concepts>
#include <cstddef>
#include <type_traits>
#include <utility>

#include "actors/message/block_pool.hpp"
#include "base/check.hpp"

namespace troupe::actors {

template <class Signature>
class BlockFunction;

/// A std::function that keeps its closure in the memory of messages. For callbacks that live as
/// long as a request: one thread often makes them and another one ends them, and then the system's
/// allocator takes locks.
template <class... Arguments>
class BlockFunction<void(Arguments...)> {
 public:
  BlockFunction() = default;
  template <class Closure>
    requires(!std::same_as<std::remove_cvref_t<Closure>, BlockFunction> &&
             std::invocable<std::decay_t<Closure>&, Arguments...>)
  explicit(false) BlockFunction(Closure&& closure)
      : held_(new Held<std::decay_t<Closure>>(std::forward<Closure>(closure))) {}
  BlockFunction(const BlockFunction& other) : held_(other ? other.held_->copy() : nullptr) {}
  BlockFunction(BlockFunction&& other) noexcept : held_(std::exchange(other.held_, nullptr)) {}
  BlockFunction& operator=(BlockFunction other) noexcept {
    std::swap(held_, other.held_);
    return *this;
  }
  ~BlockFunction() { delete held_; }

  explicit operator bool() const { return held_ != nullptr; }
  void operator()(Arguments... arguments) const {
    TROUPE_CHECK(held_ != nullptr, "an empty function was called");
    held_->call(std::forward<Arguments>(arguments)...);
  }

 private:
  struct Callable {
    virtual ~Callable() = default;
    virtual void call(Arguments&&... arguments) = 0;
    [[nodiscard]] virtual Callable* copy() const = 0;
  };
  template <class Closure>
  struct Held final : Callable {
    static constexpr bool is_over_aligned = alignof(Closure) > __STDCPP_DEFAULT_NEW_ALIGNMENT__;
    static void* operator new(std::size_t bytes) {
      return is_over_aligned ? ::operator new(bytes, std::align_val_t{alignof(Closure)})
                             : allocate_block(bytes);
    }
    static void operator delete(void* memory) {
      is_over_aligned ? ::operator delete(memory, std::align_val_t{alignof(Closure)})
                      : free_block(memory, sizeof(Held));
    }

    explicit Held(const Closure& given) : closure(given) {}
    explicit Held(Closure&& given) : closure(std::move(given)) {}
    void call(Arguments&&... arguments) override { closure(std::forward<Arguments>(arguments)...); }
    [[nodiscard]] Callable* copy() const override { return new Held(closure); }

    Closure closure;
  };

  Callable* held_ = nullptr;
};

}  // namespace troupe::actors
