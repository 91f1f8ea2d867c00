#pragma once

#include <chrono>
#include <cstdint>
#include <set>
#include <sstream>
#include <string>
#include <troupe/troupe.hpp>
#include <tuple>
#include <vector>

// How old.cpp, new.cpp and renumbered.cpp describe their side of a change.

namespace versions {

/// A value as its program understands it. An enum has its own overload, which gives the name.
template <class T>
std::string meaning_of(const T& value) {
  std::ostringstream text;
  text.precision(17);
  if constexpr (requires { value.count(); }) {
    text << std::chrono::nanoseconds{value}.count() << "ns";
  } else if constexpr (requires { text << value; }) {
    text << value;
  } else {
    for (const int item : value) {
      text << item << ',';
    }
  }
  return text.str();
}

template <class... Fields>
std::string meaning_of_all(const Fields&... fields) {
  return ((meaning_of(fields) + ";") + ...);
}

/// Gives a place in a state the sample of its change.
struct Fill {
  TROUPE_MESSAGE(Fill)
};
/// Asks what that place holds.
struct Show {
  using Reply = std::string;
  TROUPE_MESSAGE(Show)
};

}  // namespace versions

#define UNWRAP(...) __VA_ARGS__
#define APPLY(macro, ...) macro(__VA_ARGS__)
#define NO_FORMER_NAME(prefix)

#define FIELDS_WITH_SAMPLE(names, sample, ...) \
  __VA_ARGS__                                  \
  void fill() {                                \
    std::tie names = std::tuple sample;        \
  }                                            \
  [[nodiscard]] std::string meaning() const {  \
    return meaning_of_all names;               \
  }

/// The same fields as a message, as the reply to a request, and as the state of a class.
#define NAMED_VERSION(Change, Message, former_name, names, sample, ...)     \
  struct Change {                                                           \
    static constexpr const char* name = #Change;                            \
    struct Value {                                                          \
      static constexpr bool idempotent = true;                              \
      former_name("") std::string cell;                                     \
      FIELDS_WITH_SAMPLE(names, sample, __VA_ARGS__)                        \
      APPLY(TROUPE_MESSAGE, Message, cell, UNWRAP names)                    \
    };                                                                      \
    struct Fetch {                                                          \
      using Reply = Value;                                                  \
      former_name("Fetch") std::string id;                                  \
      static constexpr auto once = &Fetch::id;                              \
      TROUPE_MESSAGE(Fetch##Message, id)                                    \
    };                                                                      \
    struct State : troupe::Actor {                                          \
      using Protocol = troupe::Protocol<Fill, Show>;                        \
      void on(const Fill&) { fill(); }                                      \
      [[nodiscard]] std::string on(const Show&) const { return meaning(); } \
      FIELDS_WITH_SAMPLE(names, sample, __VA_ARGS__)                        \
      APPLY(TROUPE_STATE, UNWRAP names)                                     \
    };                                                                      \
  };

/// VERSION(the change, (the fields), (their sample), the declarations)
#define VERSION(Change, ...) NAMED_VERSION(Change, Change, NO_FORMER_NAME, __VA_ARGS__)

/// An enum that has the enumerator `paid`.
#define ENUM(Name, ...)                              \
  enum class Name : std::uint8_t { __VA_ARGS__ };    \
  inline std::string meaning_of(Name step) {         \
    return step == Name::paid ? "paid" : "not paid"; \
  }
