#pragma once

#include <type_traits>

#include "actors/actor.hpp"
#include "actors/state/stored_reply_to.hpp"

// Handlers that could never work do not compile. See mistakes.hpp for the form of these errors.

namespace troupe::mistake {

// clang-format off
template <class Notice, class Actor>
struct NoticeHandlerIsNeverCalled {
  NoticeHandlerIsNeverCalled() = delete;  // Write a public `void on(const Notice&)`. If it is in a base class, add `using Base::on;` to the actor.
};

template <class Notice, class Behaviour>
struct BehaviourGetsNoNotice {
  BehaviourGetsNoNotice() = delete;  // Move this handler into the actor itself, which gets all notices.
};

template <class Actor>
struct MemberIsNotPublic {
  MemberIsNotPublic() = delete;  // Make `reentrant`, `stream_drain_time` and `void on_unhandled(Envelope&&)` public. If a base beside Actor has one, add `using Base::reentrant;` or the like.
};

template <class Message, class Actor>
struct StoredReplyToNeedsOnce {
  StoredReplyToNeedsOnce() = delete;  // Give the message an id, and `static constexpr auto once = &Message::id`: by that a repeat finds the answer.
};

template <class Message>
struct MessageHoldsStoredReplyTo {
  MessageHoldsStoredReplyTo() = delete;  // Keep the StoredReplyTo in a field of TROUPE_STATE, and send its key instead: only its own actor can answer.
};

template <class Message>
struct TroupeUsesThisName {
  TroupeUsesThisName() = delete;  // Give the message another name in its TROUPE_MESSAGE: the runtime would take it for one of its own.
};
// clang-format on

}  // namespace troupe::mistake

namespace troupe::actors::detail {

template <class T>
inline constexpr bool is_notice = std::is_same_v<T, Undelivered> || std::is_same_v<T, Terminated> ||
                                  std::is_same_v<T, ReceiveTimeout>;
template <class M>
inline constexpr bool is_notice<Replied<M>> = true;

/// As the runtime passes it.
template <class Notice>
using NoticeArgument =
    std::conditional_t<std::is_same_v<Notice, ReceiveTimeout>, Notice, const Notice&>;

template <class A, class Notice>
concept TakesNotice = requires(A& actor) { actor.on(std::declval<NoticeArgument<Notice>>()); };

/// Finds each overload of `on` for a notice, also one that is private or wants another kind of
/// reference: the compiler deduces the type of this conversion for each of them.
template <class A>
struct NoticeProbe {
  template <class Notice>
  static auto check() {
    if constexpr (!std::is_base_of_v<Actor, A>) {
      (void)mistake::BehaviourGetsNoNotice<Notice, A>{};
    } else if constexpr (!TakesNotice<A, Notice>) {
      (void)mistake::NoticeHandlerIsNeverCalled<Notice, A>{};
    }
  }
  template <class T, class Notice = std::remove_const_t<T>,
            class = std::enable_if_t<is_notice<Notice>>,  // NOLINT(modernize-use-constraints)
            class = decltype(check<Notice>())>
  operator T&() const;  // NOLINT(google-explicit-constructor)
};

template <class A, class Class>
constexpr bool probe_notice_handlers() {
  [[maybe_unused]] constexpr bool has_just_one =
      requires(Class& object, const NoticeProbe<A>& probe) { object.on(probe); };
  return true;
}
template <class A, class... Bases>
constexpr bool probe_notice_handlers(base::detail::TypeList<Bases...> /*bases*/) {
  return (probe_notice_handlers<A, A>() && ... && probe_notice_handlers<A, Bases>());
}

/// A is an actor or a behaviour. Its `on` hides those of its bases, so these are probed too.
template <class A>
constexpr bool check_notice_handlers() {
#if defined(__GNUC__) && !defined(__clang__)
  return probe_notice_handlers<A>(base::detail::TypeList<__bases(A)...>{});
#else
  // Only GCC can list the bases that have no TROUPE_STATE.
  if constexpr (StateOf::is_named<A>) {
    return probe_notice_handlers<A>(typename StateOf::Listed<A>::Bases{});
  } else {
    return probe_notice_handlers<A, A>();
  }
#endif
}

/// Actor has each of these names. So one is out of reach only if A hides it with a member that is
/// not public, or has it from two bases.
template <class A>
concept HasPublicMembers =
    requires {
      A::reentrant;
      &A::stream_drain_time;
    } && (requires { requires std::is_null_pointer_v<decltype(A::on_unhandled)>; } ||
          requires(A& actor, Envelope&& message) { actor.on_unhandled(std::move(message)); });

template <class A>
constexpr bool check_public_members() {
  if constexpr (!HasPublicMembers<A>) {
    (void)mistake::MemberIsNotPublic<A>{};
  }
  return true;
}

template <class A, class M>
constexpr bool check_name_is_free() {
  constexpr std::string_view name = M::troupe_message_name();
  if constexpr (name == "JobOffer" || name == "RunStep" ||
                (StateOf::is_named<A> && (name == "StoredDelivery" || name == "UrgentDelivery"))) {
    (void)mistake::TroupeUsesThisName<M>{};
  }
  return true;
}

template <class A, class M>
concept TakesReplyTo = requires(A& actor, M& message) { actor.on(message, ReplyTo<ReplyOf<M>>{}); };

/// The braces keep a handler that is a template out.
template <class A, class M>
concept TakesStoredReplyTo =
    TakesReplyTo<A, M> &&
    requires(A& actor, M& message, StoredReplyTo<ReplyOf<M>> asker) { actor.on(message, {asker}); };

template <class M, class A>
constexpr void check_stored_reply_to() {
  if constexpr (holds_stored_reply_to<M>() || holds_stored_reply_to<ReplyOf<M>>()) {
    (void)mistake::MessageHoldsStoredReplyTo<M>{};
  } else if constexpr (!HandledOnce<M>) {
    if constexpr (TakesStoredReplyTo<A, M>) {
      (void)mistake::StoredReplyToNeedsOnce<M, A>{};
    }
  }
}

}  // namespace troupe::actors::detail
