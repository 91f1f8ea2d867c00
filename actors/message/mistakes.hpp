#pragma once

/// Errors that a compiler shows for wrong programs. Each error names the types that do not fit, and
/// shows a deleted line whose comment says how to fix the program.
namespace troupe::mistake {

// clang-format off
template <class Message, class Protocol>
struct ProtocolLacksMessage {
  ProtocolLacksMessage() = delete;  // Send another message, or add this one to the actor's `using Protocol`.
};

template <class Message, class Protocol, class Actor>
struct ActorLacksHandler {
  ActorLacksHandler() = delete;  // Give the actor a public `on(const Message&)`, or take the message out of its Protocol.
};

template <class Message, class Protocol, class Returned, class Reply>
struct HandlerReturnsNoReply {
  HandlerReturnsNoReply() = delete;  // `on(const Message&)` returns what the message's `using Reply` says, or Result or Task of it.
};

template <class Message, class Protocol, class Actor>
struct OnceNeedsState {
  OnceNeedsState() = delete;  // Put TROUPE_STATE(fields…) at the end of the actor: it stores the answers to messages with `once`.
};

template <class Message, class Protocol, class Receiver>
struct ReceiverNeedsState {
  ReceiverNeedsState() = delete;  // Put TROUPE_STATE(fields…) at the end of the receiver, or declare the message `idempotent` if it may run twice.
};

template <class Message, class Protocol>
struct MessageIsNotOne {
  MessageIsNotOne() = delete;  // Put TROUPE_MESSAGE(Name, fields…) at the end of the struct. Make a type of another library a field of such a struct.
};

template <class Message, class Protocol>
struct MessageLacksDefault {
  MessageLacksDefault() = delete;  // Give the message a constructor without arguments: it is made empty, then read from the wire.
};

template <class Actor>
struct StateOfBasesIsAmbiguous {
  StateOfBasesIsAmbiguous() = delete;  // Put TROUPE_STATE() at the end of the actor. It has several bases with state, or a private one, and would store nothing.
};

template <class Actor>
struct FormerFieldDoesNotFit {
  FormerFieldDoesNotFit() = delete;  // In former_fields, `name` must be no field in TROUPE_STATE of the actor or its bases any more, and `now` must be one. A renamed field is still stored under `name`, so give a new field another name.
};

template <class Actor>
struct StateVersionHidesThatOfBase {
  StateVersionHidesThatOfBase() = delete;  // Give the actor a higher state_version than each of its bases, and call their on_upgrade() from its own; see docs/new-versions.md.
};

template <class Message, class Protocol>
struct ProtocolRepeatsMessage {
  ProtocolRepeatsMessage() = delete;  // Name each message once; two in different namespaces need different names, too.
};

template <class Message, class Actor>
struct MessageIsPublicAndPrivate {
  MessageIsPublicAndPrivate() = delete;  // List it once: in `using Protocol` if clients may send it, or in `using Internal` if only actors may.
};

template <class Message, class Actor>
struct MessageIsPrivate {
  MessageIsPrivate() = delete;  // Only actors may send it. For clients, move it from the actor's `using Internal` to its `using Protocol`.
};

template <class Actor>
struct MessagesAreListedTooLate {
  MessagesAreListedTooLate() = delete;  // Put `using Protocol` and `using Internal` side by side, above the first ActorRef to this class.
};

template <class Message, class Protocol, class Field>
struct FieldCannotTravel {
  FieldCannotTravel() = delete;  // Give the type a TROUPE_MESSAGE, or include <troupe/json.hpp>, <troupe/protobuf.hpp>, or <troupe/codec.hpp> for variants, TROUPE_FIELDS and codecs; see docs/messages.md.
};

template <class Message, class Protocol, class Reply>
struct ReplyCannotTravel {
  ReplyCannotTravel() = delete;  // Give the type a TROUPE_MESSAGE, or include <troupe/json.hpp>, <troupe/protobuf.hpp>, or <troupe/codec.hpp> for variants, TROUPE_FIELDS and codecs; see docs/messages.md.
};

template <class Message>
struct MessageHasFewerFields {
  MessageHasFewerFields() = delete;  // Give at most the fields that TROUPE_MESSAGE names, in that order.
};

template <class Message, class Field, class Value>
struct FieldTakesNoSuchValue {
  FieldTakesNoSuchValue() = delete;  // Give the fields in the order of TROUPE_MESSAGE, each by a value that can be assigned to it.
};

template <class Actor>
struct ProtocolIsNotKnownYet {
  ProtocolIsNotKnownYet() = delete;  // The actor needs a public `using Protocol` above this use. If it is defined below, write ActorRef<Protocol<Messages…>>: an ActorRef<Actor> converts to that.
};

template <class Actor, class... Arguments>
struct ArgumentCannotBeCopied {
  ArgumentCannotBeCopied() = delete;  // Each restart, worker and hosted name calls the constructor again, so none may take an argument away. Pass a std::shared_ptr, or std::ref.
};
// clang-format on

}  // namespace troupe::mistake
