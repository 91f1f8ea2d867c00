#pragma once

#include <cstdint>
#include <new>
#include <type_traits>
#include <utility>

namespace troupe::base::detail {

enum class Held : std::uint8_t {
  nothing,  ///< only after an assignment whose move has thrown
  value,
  error,
};

/// What a Result stores: a tagged union that copies, moves and assigns like std::variant<T, E>.
/// A program has hundreds of kinds of Result, and std::variant gives the compiler about a hundred
/// functions for each.
template <class T, class E>
struct Either {
  template <template <class> class Trait>
  static constexpr bool both = Trait<T>::value && Trait<E>::value;

  Either(std::in_place_index_t<0> /*unused*/, T&& from)
      : value(std::move(from)), held(Held::value) {}
  Either(std::in_place_index_t<1> /*unused*/, E&& from)
      : error(std::move(from)), held(Held::error) {}

  Either(const Either& other)
    requires both<std::is_copy_constructible>
  {
    if (other.held == Held::value) {
      ::new (place()) T(other.value);
      held = Held::value;
    } else if (other.held == Held::error) {
      ::new (place()) E(other.error);
      held = Held::error;
    }
  }

  // NOLINTNEXTLINE(*-noexcept-move-*): it throws if the move of T or E does
  Either(Either&& other) noexcept(both<std::is_nothrow_move_constructible>)
    requires both<std::is_move_constructible>
  {
    take(other);
  }

  Either& operator=(const Either& other)
    requires both<std::is_copy_constructible> && both<std::is_copy_assignable>
  {
    if (held != other.held) {
      // The copy comes first, so that nothing is lost if it throws.
      Either copy{other};
      clear();
      take(copy);
    } else if (held == Held::value) {
      value = other.value;
    } else if (held == Held::error) {
      error = other.error;
    }
    return *this;
  }

  // NOLINTNEXTLINE(*-noexcept-move-*): it throws if the move of T or E does
  Either& operator=(Either&& other) noexcept(both<std::is_nothrow_move_constructible> &&
                                             both<std::is_nothrow_move_assignable>)
    requires both<std::is_move_constructible> && both<std::is_move_assignable>
  {
    if (held != other.held) {
      clear();
      take(other);
    } else if (held == Held::value) {
      value = std::move(other.value);
    } else if (held == Held::error) {
      error = std::move(other.error);
    }
    return *this;
  }

  ~Either() { clear(); }

  union {
    T value;
    E error;
  };
  Held held = Held::nothing;

 private:
  /// Both members of the union begin here.
  void* place() {
    return static_cast<void*>(const_cast<std::remove_cv_t<T>*>(__builtin_addressof(value)));
  }

  /// Each branch sets `held` last, so that the destructor finds nothing if the move has thrown.
  /// With a copy of `other.held` there, GCC would warn users of uninitialised values.
  void take(Either& other) {
    if (other.held == Held::value) {
      ::new (place()) T(std::move(other.value));
      held = Held::value;
    } else if (other.held == Held::error) {
      ::new (place()) E(std::move(other.error));
      held = Held::error;
    }
  }

  void clear() {
    if (held == Held::value) {
      value.~T();
    } else if (held == Held::error) {
      error.~E();
    }
    held = Held::nothing;
  }
};

/// A Result of plain values is itself trivially copyable, on which programs may rely.
template <class T, class E>
  requires std::is_trivially_copyable_v<T> && std::is_trivially_copyable_v<E>
struct Either<T, E> {
  Either(std::in_place_index_t<0> /*unused*/, T&& from)
      : value(std::move(from)), held(Held::value) {}
  Either(std::in_place_index_t<1> /*unused*/, E&& from)
      : error(std::move(from)), held(Held::error) {}

  union {
    T value;
    E error;
  };
  Held held;
};

}  // namespace troupe::base::detail
