#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <string_view>
#include <type_traits>
#include <vector>

#include "actors/message/protocol.hpp"
#include "actors/state/in_place.hpp"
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
  /// Those for which detail::is_opaque() holds.
  using OpaqueFields = std::vector<base::FieldSpan>;

  std::size_t count = 0;
  /// Writes a map with the fields that are no StoredMap. The caller appends `more` members.
  void (*encode)(const Actor& actor, base::WireWriter& out, std::size_t more,
                 OpaqueFields& opaque) = nullptr;
  /// Reads the value of the field with this name. If the class has no such field, reads nothing.
  Read (*decode)(Actor& actor, std::string_view name, base::WireReader& in) = nullptr;
  /// Whether decode() can read what encode() has written.
  bool (*read_on_trial)(const Actor& actor, base::WireReader& in) = nullptr;
  void (*visit_maps)(Actor& actor, const VisitMap& visit) = nullptr;
  int version = 1;
  void (*upgrade)(Actor& actor, OldState& old) = nullptr;
  using ListFormerFields = base::detail::WriteTable::ListFormerFields;
  /// Appends the `former_fields` of the structs in the state. Null if there are none.
  ListFormerFields list_former_fields = nullptr;
  /// `count` names, as they are listed.
  const std::string_view* names = nullptr;
  /// As decode(), for what encode() has written of the same object; see read_in_place().
  Read (*undo)(Actor& actor, std::string_view name, base::WireReader& in) = nullptr;
  /// Adds the fields as the struct "state"; see base::structs_of().
  void (*describe)(base::SchemaBuilder& builder) = nullptr;
  /// `count` kinds, in the order of `names`.
  const base::detail::FieldKind* const* kinds = nullptr;
  static constexpr std::string_view stored_map_kind = "map<stored>";
  /// Appends the `former_fields` of the class itself and of its bases. Null if there are none.
  ListFormerFields list_former_fields_of_class = nullptr;

  [[nodiscard]] bool has(std::string_view name) const;
  /// Whether the class reads a field that is stored under this name, which may be a former one.
  [[nodiscard]] bool reads(std::string_view stored) const;
};

namespace detail {

template <class T>
inline constexpr bool is_stored_map = std::is_base_of_v<AnyStoredMap, std::remove_cvref_t<T>>;

/// `list` may be null.
[[nodiscard]] FormerFields listed_by(StateFields::ListFormerFields list);
/// The first former name of a listed field, or else its own.
[[nodiscard]] std::string_view name_in_new_state(std::string_view listed,
                                                 StateFields::ListFormerFields list);

/// Whether no former name is that of a listed field, and each present one is.
constexpr bool fit_state(std::span<const base::FormerField> former,
                         std::span<const std::string_view> listed) {
  const auto is_listed = [&](std::string_view name) {
    return std::any_of(listed.begin(), listed.end(), [&](std::string_view other) {
      return base::detail::member_name(state_name(other)) ==
             base::detail::member_name(state_name(name));
    });
  };
  return std::all_of(former.begin(), former.end(), [&](const base::FormerField& field) {
    return !is_listed(field.name) && (field.now.empty() || is_listed(field.now));
  });
}

template <class T, bool = is_stored_map<T>>
struct [[gnu::visibility("hidden")]] KindOfStateField : base::detail::KindOfField<T> {};
template <class T>
struct [[gnu::visibility("hidden")]] KindOfStateField<T, true> {
  static constexpr base::detail::FieldKind kind{.name = StateFields::stored_map_kind.data()};
};

template <class Types>
struct KindsOfState;
template <class... Fields>
struct [[gnu::visibility("hidden")]] KindsOfState<base::detail::TypeList<Fields...>> {
  // NOLINTNEXTLINE(*-avoid-c-arrays): a std::array of each size would slow the compiler down
  static constexpr const base::detail::FieldKind* all[sizeof...(Fields) + 1]{
      &KindOfStateField<std::remove_cv_t<Fields>>::kind...};
};

/// A friend of each class with TROUPE_STATE, and that macro as base::detail::ListedFields sees it.
struct StateOf {
  template <class A>
  static constexpr bool is_named = requires {
    A::troupe_state_names();
  };

  template <class A>
  static constexpr std::uint32_t key() {
    return A::TroupeStateKey::value;
  }
  template <class A>
  static constexpr auto names() {
    return A::troupe_state_names();
  }
  template <class A, class Visit>
  static decltype(auto) visit(A& actor, Visit&& visit_all) {
    return actor.troupe_state(visit_all);
  }
  static constexpr std::string_view wire_name(std::string_view name) { return state_name(name); }
  template <class Field>
  static constexpr bool takes() {
    if constexpr (is_stored_map<Field>) {
      return !std::is_const_v<Field>;
    } else {
      return base::detail::can_travel<Field>();
    }
  }
  template <class A>
  using Listed = base::detail::ListedFields<StateOf, std::remove_const_t<A>>;

  /// Calls `take` with the name and the value of each field, also with those of base classes.
  template <class A, class Take>
  static void for_each(A& actor, Take take) {
    Listed<A>::visit(actor, [&take](auto&... fields) {
      [[maybe_unused]] std::size_t i = 0;
      (void)take;
      (take(state_name(Listed<A>::names[i++]), fields), ...);
    });
  }

  /// Fails to compile if the field cannot be stored; see mistakes.hpp.
  template <class A, class T>
  static void check_field(const T&) {
    if constexpr (is_stored_map<T>) {
      using Values = base::detail::TypeList<typename T::mapped_type>;
      static_assert((check_fields<ProtocolOf<A>, A>(Values{}), true));
    } else {
      static_assert((check_fields<ProtocolOf<A>, A>(base::detail::TypeList<T>{}), true));
    }
  }

  template <class A>
  static void encode(const Actor& actor, base::WireWriter& out, std::size_t more,
                     [[maybe_unused]] StateFields::OpaqueFields& opaque) {
    const A& own = static_cast<const A&>(actor);
    visit(own, [](const auto&... fields) { (check_field<A>(fields), ...); });
    Listed<A>::check_hidden(own);
    for_each(own, [&]<class T>(std::string_view, const T&) { more += is_stored_map<T> ? 0 : 1; });
    out.map(more);
    for_each(own, [&]<class T>([[maybe_unused]] std::string_view name, const T& field) {
      if constexpr (!is_stored_map<T> && base::Serialisable<T>) {
        out.text(name);
        [[maybe_unused]] const std::size_t begin = out.written().size();
        base::wire_encode(out, field);
        if constexpr (is_opaque<T>()) {
          opaque.push_back({begin, out.written().size()});
        }
      }
    });
  }

  template <class A, bool is_in_place = false>
  static StateFields::Read decode(Actor& actor, std::string_view wanted, base::WireReader& in) {
    using Read = StateFields::Read;
    Read result = Read::unknown;
    for_each(static_cast<A&>(actor), [&]<class T>([[maybe_unused]] std::string_view name, T& field) {
      if constexpr (!is_stored_map<T>) {
        if (result == Read::unknown && name == wanted) {
          if constexpr (is_in_place && base::Serialisable<T>) {
            result = read_in_place(in, field) ? Read::done : Read::failed;
          } else {
            result = base::wire_decode(in, field) ? Read::done : Read::failed;
          }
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
  static void visit_maps(Actor& actor, const StateFields::VisitMap& take) {
    for_each(static_cast<A&>(actor), [&]<class T>([[maybe_unused]] std::string_view name, T& field) {
      if constexpr (is_stored_map<T>) {
        take(name, field);
      }
    });
  }

  struct StateNames {
    const std::string_view* listed;
    StateFields::ListFormerFields list_former_fields;
    std::string_view operator[](std::size_t i) const {
      return name_in_new_state(listed[i], list_former_fields);
    }
  };
  template <class A>
  static void describe(base::SchemaBuilder& builder) {
    using Types = decltype(Listed<A>::visit(std::declval<A&>(), base::detail::ListTypes{}));
    const StateNames names{Listed<A>::names.data(), former_fields_of_class<A>()};
    builder.add_struct(typeid(A), "state", names, stored_forms(Types{}));
  }

  template <class A>
  static constexpr int version() {
    if constexpr (requires { typename std::integral_constant<int, A::state_version>; }) {
      return A::state_version > 1 ? A::state_version : 1;
    } else {
      return 1;
    }
  }

  /// Whether a base has a state_version that A neither inherits nor exceeds.
  template <class A, class... Base>
  static constexpr bool hides_version(base::detail::TypeList<Base...>) {
    return ((version<Base>() > 1 && version<Base>() >= version<A>() && !shares_version<A, Base>()) ||
            ...);
  }
  template <class A, class Base>
  static constexpr bool shares_version() {
    return requires {
      requires std::is_same_v<Address<&A::state_version>, Address<&Base::state_version>>;
    };
  }
  template <auto>
  struct Address;

  template <class A>
  using TypesOf = decltype(Listed<A>::visit(std::declval<A&>(), base::detail::ListQualifiedTypes{}));

  template <class A>
  static constexpr bool has_mutable_field() {
    return decltype(Listed<A>::visit(std::declval<const A&>(), FindMutable{}))::value ||
           holds_mutable<true>(TypesOf<A>{});
  }

  template <class Class>
  static constexpr std::span<const base::FormerField> former_fields_in() {
    if constexpr (requires { std::span<const base::FormerField>{Class::former_fields}; }) {
      return Class::former_fields;
    } else {
      return {};
    }
  }
  template <class A, class... Base>
  static constexpr bool has_former_fields(base::detail::TypeList<Base...>) {
    return (!former_fields_in<A>().empty() || ... || !former_fields_in<Base>().empty());
  }
  template <class A, class... Class>
  static void list_former_fields(std::vector<base::FormerField>& all) {
    if constexpr (!(fit_state(former_fields_in<Class>(), Listed<A>::names) && ...)) {
      (void)mistake::FormerFieldDoesNotFit<A>{};
    }
    for (const auto former : {former_fields_in<Class>()...}) {
      all.insert(all.end(), former.begin(), former.end());
    }
  }
  template <class A>
  static constexpr StateFields::ListFormerFields former_fields_of_class() {
    namespace wire = base::detail;
    if constexpr (has_former_fields<A>(typename Listed<A>::Bases{})) {
      // These are the classes with the macro, also the one from which A inherits its own.
      return []<class... Class>(wire::TypeList<Class...>) {
        return &list_former_fields<A, Class..., A>;
      }(decltype(wire::BaseSearch<StateOf>::find<A, ~0U>()){});
    } else {
      return nullptr;
    }
  }

  template <class A>
  static constexpr StateFields::ListFormerFields former_fields() {
    using Types = TypesOf<A>;
    if constexpr (find_former_fields(nullptr, Types{})) {
      return [](FormerFields& sink) { find_former_fields(&sink, Types{}); };
    } else {
      return nullptr;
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

  template <class A>
  static constexpr bool handles_reply_dropped() {
    return requires { requires std::bool_constant<A::handles_reply_dropped>::value; };
  }

  /// Null if the class has no TROUPE_STATE.
  template <class A>
  static const StateFields* fields() {
    namespace wire = base::detail;
    if constexpr (is_named<A>) {
      constexpr auto& listed = Listed<A>::names;
      if constexpr (wire::repeats_a_name<StateOf>(listed)) {
        (void)mistake::FieldIsListedTwice<A>{};
      } else if constexpr (hides_version<A>(typename Listed<A>::Bases{})) {
        (void)mistake::StateVersionHidesThatOfBase<A>{};
      }
      static_assert(Listed<A>::check_bases());
      static constexpr StateFields all{listed.size(),
                                       &encode<A>,
                                       &decode<A>,
                                       &trial<A>,
                                       &visit_maps<A>,
                                       version<A>(),
                                       &upgrade<A>,
                                       former_fields<A>(),
                                       listed.data(),
                                       &decode<A, true>,
                                       &describe<A>,
                                       KindsOfState<TypesOf<A>>::all,
                                       former_fields_of_class<A>()};
      return &all;
    } else {
      // Two bases have the macro, or a private one.
      if constexpr (!std::is_same_v<decltype(wire::BaseSearch<StateOf>::find<A, ~0U>()),
                                    wire::TypeList<>>) {
        (void)mistake::StateOfBasesIsAmbiguous<A>{};
      }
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
/// The runtime saves the fields after each handler that changed them. What the actor sends leaves
/// when the fields are stored. If a handler ends in an error, its changes are undone and its
/// messages are dropped. docs/transactions.md has the rules for a handler that waits.
///
/// A field may have any type that a message's field may have, or be a StoredMap. Fields are stored
/// by name. A new one begins with its initialiser; a removed one stays stored. To rename one, give
/// the class `former_fields`, as a message has them; to retype one, see OldState. The fields that
/// base classes list are stored too.
#define TROUPE_STATE(...)                                                            \
  TROUPE_DETAIL_MARKS(::troupe::actors::detail::StateOf, TroupeStateKey,             \
                      "" #__VA_ARGS__, __VA_ARGS__)                                  \
  static constexpr auto troupe_state_names() {                                       \
    return ::troupe::base::detail::split_names< ::troupe::base::detail::count_names( \
        "" #__VA_ARGS__)>("" #__VA_ARGS__);                                          \
  }                                                                                  \
  template <class Visit>                                                             \
  decltype(auto) troupe_state(Visit&& troupe_visit) {                                \
    return troupe_visit(__VA_ARGS__);                                                \
  }                                                                                  \
  template <class Visit>                                                             \
  decltype(auto) troupe_state(Visit&& troupe_visit) const {                          \
    return troupe_visit(__VA_ARGS__);                                                \
  }
