#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string_view>
#include <type_traits>

#include "actors/message/protocol.hpp"
#include "actors/state/old_state.hpp"
#include "actors/state/stored_map.hpp"
#include "base/wire/message.hpp"

namespace troupe::actors {

class Actor;

/// The functions with which the runtime reads and writes the fields that an actor class names in
/// TROUPE_STATE. There is one object for each such class.
struct StateFields {
  enum class Read : std::uint8_t { done, failed, unknown };

  using VisitMap = std::function<void(std::string_view name, AnyStoredMap& map)>;

  std::size_t count = 0;
  /// Writes a map with the fields that are no StoredMap. The caller appends `more` members.
  void (*encode)(const Actor& actor, base::WireWriter& out, std::size_t more) = nullptr;
  /// Reads the value of the field with this name. If the class has no such field, reads nothing.
  Read (*decode)(Actor& actor, std::string_view name, base::WireReader& in) = nullptr;
  /// Whether decode() can read what encode() has written.
  bool (*read_on_trial)(const Actor& actor, base::WireReader& in) = nullptr;
  void (*visit_maps)(Actor& actor, const VisitMap& visit) = nullptr;
  bool (*has)(std::string_view name) = nullptr;
  int version = 1;
  void (*upgrade)(Actor& actor, OldState& old) = nullptr;
};

namespace detail {

template <class T>
inline constexpr bool is_stored_map = std::is_base_of_v<AnyStoredMap, std::remove_cvref_t<T>>;

/// A friend of each class with TROUPE_STATE.
struct StateOf {
  template <class A>
  static constexpr bool is_named = requires {
    A::troupe_state_names();
  };

  /// Calls `visit` with the name and the value of each field.
  template <class A, class Visit>
  static void for_each(A& actor, Visit visit) {
    actor.troupe_state([&visit](auto&... fields) {
      [[maybe_unused]] constexpr auto names = A::troupe_state_names();
      [[maybe_unused]] std::size_t i = 0;
      (void)visit;
      (visit(state_name(names[i++]), fields), ...);
    });
  }

  template <class A>
  static void encode(const Actor& actor, base::WireWriter& out, std::size_t more) {
    const A& own = static_cast<const A&>(actor);
    for_each(own, [&]<class T>(std::string_view, const T&) { more += is_stored_map<T> ? 0 : 1; });
    out.map(more);
    for_each(own, [&]<class T>([[maybe_unused]] std::string_view name, const T& field) {
      if constexpr (is_stored_map<T>) {
        using Values = base::detail::TypeList<typename T::mapped_type>;
        static_assert((check_fields<typename A::Protocol, A>(Values{}), true));
      } else {
        static_assert((check_fields<typename A::Protocol, A>(base::detail::TypeList<T>{}), true));
        out.text(name);
        base::wire_encode(out, field);
      }
    });
  }

  template <class A>
  static StateFields::Read decode(Actor& actor, std::string_view wanted, base::WireReader& in) {
    using Read = StateFields::Read;
    Read result = Read::unknown;
    for_each(static_cast<A&>(actor), [&]<class T>([[maybe_unused]] std::string_view name, T& field) {
      if constexpr (!is_stored_map<T>) {
        if (result == Read::unknown && name == wanted) {
          result = base::wire_decode(in, field) ? Read::done : Read::failed;
        }
      }
    });
    return result;
  }

  template <class A>
  static bool trial(const Actor& actor, base::WireReader& in) {
    const A& own = static_cast<const A&>(actor);
    bool is_sure = true;
    for_each(own, [&]<class T>(std::string_view, const T&) {
      constexpr bool is_readable = is_stored_map<T> || is_always_readable<T>();
      is_sure = is_sure && is_readable;
    });
    std::uint32_t count = 0;
    bool ok = !is_sure && in.enter_map(count);
    for_each(own, [&]<class T>([[maybe_unused]] std::string_view name, const T&) {
      if constexpr (!is_stored_map<T>) {
        ok = ok && in.skip() && (read_on_trial<T>(in) || in.fail_inside(name));
      }
    });
    return is_sure || ok;
  }

  template <class A>
  static void visit_maps(Actor& actor, const StateFields::VisitMap& visit) {
    for_each(static_cast<A&>(actor), [&]<class T>([[maybe_unused]] std::string_view name, T& field) {
      if constexpr (is_stored_map<T>) {
        visit(name, field);
      }
    });
  }

  template <class A>
  static bool has(std::string_view wanted) {
    bool is_found = false;
    for (const std::string_view name : A::troupe_state_names()) {
      is_found = is_found || state_name(name) == wanted;
    }
    return is_found;
  }

  template <class A>
  static constexpr int version() {
    if constexpr (requires { typename std::integral_constant<int, A::state_version>; }) {
      return A::state_version > 1 ? A::state_version : 1;
    } else {
      return 1;
    }
  }

  template <class A>
  static void upgrade(Actor& actor, OldState& old) {
    if constexpr (requires(A & own) { own.on_upgrade(old); }) {
      static_assert(version<A>() > 1, "on_upgrade() needs `static constexpr int state_version = 2`");
      static_assert(std::is_void_v<decltype(static_cast<A&>(actor).on_upgrade(old))>,
                    "on_upgrade() returns void, and cannot wait");
      static_cast<A&>(actor).on_upgrade(old);
    } else {
      static_assert(version<A>() == 1 || !requires { &A::on_upgrade; },
                    "write `void on_upgrade(const troupe::OldState& old)`");
    }
  }

  template <class A>
  static constexpr bool restores_on_start() {
    return requires { requires std::bool_constant<A::restores_on_start>::value; };
  }

  /// Null if the class has no TROUPE_STATE.
  template <class A>
  static const StateFields* fields() {
    if constexpr (is_named<A>) {
      static constexpr StateFields all{A::troupe_state_names().size(), &encode<A>, &decode<A>,
                                       &trial<A>, &visit_maps<A>, &has<A>, version<A>(), &upgrade<A>};
      return &all;
    } else {
      return nullptr;
    }
  }
};

}  // namespace detail

}  // namespace troupe::actors

/// Makes an actor remember these fields: they outlive its restarts and, if the actor
/// has a name in a cluster, its node. Write it at the end of the class:
///
///   std::int64_t count_ = 0;
///   TROUPE_STATE(count_)
///
/// The runtime saves the fields after each handler that changed them, and where a coroutine waits.
/// What the actor sends leaves when the fields are stored. If a handler throws, its changes are
/// undone and its messages are dropped.
///
/// A field may have any type that a message's field may have, or be a StoredMap. Fields are stored
/// by name. A new one begins with its initialiser; a removed one stays stored. To rename or retype
/// one, see OldState.
#define TROUPE_STATE(...)                                                            \
  friend ::troupe::actors::detail::StateOf;                                          \
  static constexpr auto troupe_state_names() {                                       \
    return ::troupe::base::detail::split_names< ::troupe::base::detail::count_names( \
        "" #__VA_ARGS__)>("" #__VA_ARGS__);                                          \
  }                                                                                  \
  template <class Visit>                                                             \
  void troupe_state(Visit&& troupe_visit) {                                          \
    troupe_visit(__VA_ARGS__);                                                       \
  }                                                                                  \
  template <class Visit>                                                             \
  void troupe_state(Visit&& troupe_visit) const {                                    \
    troupe_visit(__VA_ARGS__);                                                       \
  }
