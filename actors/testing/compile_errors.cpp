// What must not compile. A case is chosen by its macro; the comment below it has words of the first
// error. `ctest -R compile-error` tries them all, by cmake/check_compile_error.py.

#include "actors/actor_system.hpp"
#include "actors/behaviour.hpp"
#include "actors/blocking.hpp"
#include "actors/codec/codec.hpp"
#include "actors/coroutine/channel.hpp"
#include "actors/patterns/circuit_breaker.hpp"
#include "actors/patterns/gather.hpp"
#include "actors/patterns/reply_stream.hpp"
#include "actors/testing/test_system.hpp"

using namespace troupe;
using namespace troupe::actors;

struct Increment {
  std::int64_t by = 1;
  TROUPE_MESSAGE(Increment, by)
};
struct Get {
  using Reply = std::int64_t;
  TROUPE_MESSAGE(Get)
};
struct Order {
  using Reply = std::string;
  std::string dish;
  std::int64_t count = 1;
  TROUPE_MESSAGE(Order, dish, count)
};
struct Plain {
  int by = 1;
};

using Counting = ActorRef<Protocol<Increment>>;
using Cooking = ActorRef<Protocol<Order>>;

template <class A>
void spawn(ActorSystem& system) {
  (void)system.spawn<A>({});
}

// Blocking calls.

#ifdef BLOCKING_CAPTURES_THIS
// error: BlockingFunctionCapturesReference
struct Fetcher : Actor {
  void fetch() {
    (void)actors::blocking([this] { return url; });
  }
  std::string url;
};
#endif

#ifdef BLOCKING_CAPTURES_REFERENCES
// error: BlockingFunctionCapturesReference
Task<> use(std::string url, std::string body) {
  (void)co_await blocking([&] { return url + body; });
}
#endif

#ifdef BLOCKING_TAKES_ARGUMENTS
// error: BlockingFunctionTakesArguments
Task<> use() {
  (void)co_await blocking([](int number) { return number; });
}
#endif

#ifdef BLOCKING_IS_COROUTINE
// error: BlockingFunctionIsCoroutine
Task<> use() {
  (void)co_await blocking([]() -> Task<int> { co_return 1; });
}
#endif

// Messages.

#ifdef MESSAGE_IS_NOT_ONE
// error: MessageIsNotOne Plain Protocol<Plain>
struct Counter : Actor {
  using Protocol = actors::Protocol<Plain>;
  void on(const Plain&) {}
};
template void spawn<Counter>(ActorSystem&);
#endif

#ifdef REPLIED_WITHOUT_CONST
// error: NoticeHandlerIsNeverCalled Replied Increment Sender
struct Sender : Actor {
  using Protocol = actors::Protocol<>;
  void on(Replied<Increment>&) {}
  TROUPE_STATE()
};
template void spawn<Sender>(ActorSystem&);
#endif

#ifdef NOTICE_HANDLER_IS_PRIVATE
// error: NoticeHandlerIsNeverCalled Terminated Watcher
class Watcher : public Actor {
  void on(const Terminated&) {}

 public:
  using Protocol = actors::Protocol<>;
};
template void spawn<Watcher>(ActorSystem&);
#endif

#ifdef NOTICE_HANDLER_IS_HIDDEN
// error: NoticeHandlerIsNeverCalled Replied Increment Shop
struct Sender : Actor {
  void on(const Replied<Increment>&) {}
  TROUPE_STATE()
};
struct Shop : Sender {
  using Protocol = actors::Protocol<Increment>;
  void on(const Increment&) {}
  int count = 0;
  TROUPE_STATE(count)
};
template void spawn<Shop>(ActorSystem&);
#endif

#ifdef PRIVATE_REENTRANT
// error: MemberIsNotPublic Secretive
class Secretive : public Actor {
  [[maybe_unused]] static constexpr bool reentrant = true;

 public:
  using Protocol = actors::Protocol<>;
};
void use(ActorSystem& system) { (void)system.spawn<Secretive>({}); }
#endif

#ifdef PRIVATE_REENTRANT_IN_A_FINAL_CLASS
// error: MemberIsNotPublic Secretive
class Secretive final : public Actor {
  [[maybe_unused]] static constexpr bool reentrant = true;

 public:
  using Protocol = actors::Protocol<>;
};
void use(ActorSystem& system) { (void)system.spawn<Secretive>({}); }
#endif

#ifdef BEHAVIOUR_HANDLES_NOTICE
// error: BehaviourGetsNoNotice Terminated Opened
struct Door : Actor {
  using Protocol = actors::Protocol<Increment>;
  struct Opened : Behaviour<Door> {
    using Protocol = actors::Protocol<>;
    using Behaviour::Behaviour;
    void on(const Terminated&) {}
  };
  void on(const Increment&) { become<Opened>(*this); }
};
#endif

#ifdef STORED_REPLY_TO_NEEDS_ONCE
// error: StoredReplyToNeedsOnce Get Counter
struct Counter : Actor {
  using Protocol = actors::Protocol<Get>;
  void on(const Get&, StoredReplyTo<std::int64_t> given) { asker = given; }
  StoredReplyTo<std::int64_t> asker;
  TROUPE_STATE(asker)
};
template void spawn<Counter>(ActorSystem&);
#endif

#ifdef MESSAGE_HOLDS_STORED_REPLY_TO
// error: MessageHoldsStoredReplyTo Answer
struct Answer {
  std::vector<StoredReplyTo<int>> askers;
  TROUPE_MESSAGE(Answer, askers)
};
struct Helper : Actor {
  using Protocol = actors::Protocol<Answer>;
  void on(const Answer&) {}
};
template void spawn<Helper>(ActorSystem&);
#endif

#ifdef NAME_OF_THE_RUNTIME
// error: TroupeUsesThisName JobOffer
namespace board {
struct JobOffer {
  TROUPE_MESSAGE(JobOffer)
};
struct Board : Actor {
  using Protocol = actors::Protocol<JobOffer>;
  void on(const JobOffer&) {}
};
}  // namespace board
template void spawn<board::Board>(ActorSystem&);
#endif

#ifdef MUTABLE_FIELD_IN_A_STORED_MAP
// error: StoredMap mutable remove
struct Page {
  mutable int visits = 0;
  TROUPE_MESSAGE(Page, visits)
};
struct Site : Actor {
  using Protocol = actors::Protocol<Get>;
  std::int64_t on(const Get&) { return ++pages.begin()->second.at(0).visits; }
  StoredMap<int, std::vector<Page>> pages;
  TROUPE_STATE(pages)
};
template void spawn<Site>(ActorSystem&);
#endif

#ifdef ONCE_NEEDS_STATE
// error: OnceNeedsState Transfer Protocol<Transfer> Account
struct Transfer {
  std::string id;
  static constexpr auto once = &Transfer::id;
  TROUPE_MESSAGE(Transfer, id)
};
struct Account : Actor {
  using Protocol = actors::Protocol<Transfer>;
  void on(const Transfer&) {}
};
template void spawn<Account>(ActorSystem&);
#endif

#ifdef MESSAGE_LACKS_DEFAULT
// error: MessageLacksDefault Move Protocol<Move>
struct Move {
  explicit Move(int steps) : to(steps) {}
  int to;
  TROUPE_MESSAGE(Move, to)
};
struct Piece : Actor {
  using Protocol = actors::Protocol<Move>;
  void on(const Move&) {}
};
template void spawn<Piece>(ActorSystem&);
#endif

#ifdef MESSAGE_LEAVES_FIELD_OUT
// error: MessageLeavesFieldOut Forgetful
struct Forgetful {
  std::string item;
  std::optional<int> count;
  TROUPE_MESSAGE(Forgetful, item)
};
void use(ActorRef<Protocol<Forgetful>> shop) {
  (void)shop.tell(Forgetful{"tea", 2});
}
#endif

#ifdef DERIVED_MESSAGE_LEAVES_FIELD_OUT
// error: MessageLeavesFieldOut Tip
struct Tip : Increment {
  int cents = 0;
  int tip = 0;
  TROUPE_MESSAGE(Tip, cents)
};
const auto bytes = base::to_wire(Tip{});
#endif

#ifdef VIRTUAL_MESSAGE_LEAVES_FIELD_OUT
// error of Clang: MessageLeavesFieldOut Tip
// error of GNU: structured binding
// shows: MessageLeavesFieldOut
// shows: Tip
struct Tip {
  virtual ~Tip() = default;
  int cents = 0;
  int tip = 0;
  TROUPE_MESSAGE(Tip, cents)
};
const auto bytes = base::to_wire(Tip{});
#endif

#ifdef BASE_LEAVES_PRIVATE_FIELD_OUT
// error of Clang: MessageLeavesFieldOut Money
// error of GNU: structured binding
// shows: MessageLeavesFieldOut
// shows: Money
class Money {
  bool is_gross_ = false;
  bool is_paid_ = false;
  std::int64_t cents_ = 0;

 public:
  TROUPE_MESSAGE(Money, is_gross_, cents_)
};
struct Tip : Money {
  int table = 0;
  TROUPE_MESSAGE(Tip, table)
};
const auto bytes = base::to_wire(Tip{});
#endif

#ifdef FIELD_IS_LISTED_TWICE
// error: FieldIsListedTwice Slip
struct Slip {
  int a = 0;
  int b = 0;
  TROUPE_MESSAGE(Slip, a, a)
};
const auto bytes = base::to_wire(Slip{});
#endif

#ifdef BASE_IS_THERE_TWICE
// error: BaseCannotBeReached Twice
struct Left : Increment {};
struct Right : Increment {};
struct Twice : Left, Right {
  TROUPE_MESSAGE(Twice)
};
const auto bytes = base::to_wire(Twice{});
#endif

#ifdef BASE_IS_PRIVATE
// error: BaseCannotBeReached Outer
class Shut : Increment {};
struct Outer : Shut {
  TROUPE_MESSAGE(Outer)
};
const auto bytes = base::to_wire(Outer{});
#endif

#ifdef BASE_LISTS_BIT_FIELD
// error: BaseCannotBeReached Outer
struct Bits {
  unsigned flags : 3 = 0;
  TROUPE_MESSAGE(Bits, flags)
};
struct Outer : Bits {
  TROUPE_MESSAGE(Outer)
};
const auto bytes = base::to_wire(Outer{});
#endif

#ifdef INHERITED_FIELD_IS_CONST
// error: InheritedFieldCannotTravel Outer
struct Fixed {
  const int kind = 0;
  TROUPE_MESSAGE(Fixed, kind)
};
struct Outer : Fixed {
  TROUPE_MESSAGE(Outer)
};
const auto bytes = base::to_wire(Outer{});
#endif

#ifdef CONTAINER_HAS_OWN_FIELDS
// error: ContainerHasOwnFields Path
struct Path : std::vector<int> {
  std::string label;
  TROUPE_MESSAGE(Path, label)
};
const auto bytes = base::to_wire(Path{});
#endif

#ifdef CONTAINER_WITHOUT_MACRO_HAS_OWN_FIELDS
// error: ContainerHasOwnFields Path
struct Path : std::vector<int> {
  std::string label;
};
const auto bytes = base::to_wire(Path{});
#endif

#ifdef COMPARATOR_HAS_FIELDS
// error: ComparatorHasFields Direction
struct Direction {
  bool is_down = false;
  bool operator()(int a, int b) const { return is_down ? a > b : a < b; }
};
const auto bytes = base::to_wire(std::map<int, int, Direction>{});
#endif

#ifdef NUMBER_IS_TOO_WIDE
// error: NumberIsTooWide long double
const auto bytes = base::to_wire(std::vector<long double>{});
#endif

#ifdef STATE_OF_BASES_IS_AMBIGUOUS
// error: StateOfBasesIsAmbiguous Waiter
struct Wallet {
  int tips = 0;
  TROUPE_STATE(tips)
};
struct Audit {
  int calls = 0;
  TROUPE_STATE(calls)
};
struct Waiter : Actor, Wallet, Audit {
  using Protocol = actors::Protocol<>;
};
template void spawn<Waiter>(ActorSystem&);
#endif

#ifdef STATE_LISTS_FIELD_TWICE
// error: FieldIsListedTwice Slip
struct Slip : Actor {
  using Protocol = actors::Protocol<>;
  int first = 0;
  int second = 0;
  TROUPE_STATE(first, first)
};
template void spawn<Slip>(ActorSystem&);
#endif

#ifdef INHERITED_STATE_CANNOT_BE_STORED
// error: InheritedFieldCannotTravel Keeper
struct Handle {
  std::unique_ptr<int> pointer;
  TROUPE_STATE(pointer)
};
struct Keeper : Actor, Handle {
  using Protocol = actors::Protocol<>;
  TROUPE_STATE()
};
template void spawn<Keeper>(ActorSystem&);
#endif

#ifdef FORMER_FIELD_DOES_NOT_FIT
// error: FormerFieldDoesNotFit Waiter
struct Waiter : Actor {
  using Protocol = actors::Protocol<>;
  static constexpr base::FormerField former_fields[] = {{.name = "cents", .now = "tip"}};
  int tips = 0;
  TROUPE_STATE(tips)
};
template void spawn<Waiter>(ActorSystem&);
#endif

#ifdef STATE_VERSION_HIDES_THAT_OF_BASE
// error: StateVersionHidesThatOfBase Waiter
struct Wallet {
  static constexpr int state_version = 2;
  int tips = 0;
  TROUPE_STATE(tips)
};
struct Waiter : Actor, Wallet {
  using Protocol = actors::Protocol<>;
  static constexpr int state_version = 2;
  TROUPE_STATE()
};
template void spawn<Waiter>(ActorSystem&);
#endif

#ifdef FIELD_CANNOT_TRAVEL
// error: FieldCannotTravel Pointing Protocol<Pointing> void*
struct Pointing {
  int by = 1;
  void* whose = nullptr;
  TROUPE_MESSAGE(Pointing, by, whose)
};
void use(ActorRef<Protocol<Pointing>> counter) {
  (void)counter.tell(Pointing{});
}
#endif

#ifdef FIELD_OF_A_FIELD_CANNOT_TRAVEL
// error: FieldCannotTravel Item Protocol<Basket> void*
struct Item {
  void* where = nullptr;
  TROUPE_MESSAGE(Item, where)
};
struct Basket {
  std::map<std::string, std::vector<Item>> items;
  TROUPE_MESSAGE(Basket, items)
};
void use(ActorRef<Protocol<Basket>> shop) {
  (void)shop.tell(Basket{});
}
#endif

#ifdef FIELD_OF_A_REPLY_CANNOT_TRAVEL
// error: FieldCannotTravel Item Protocol<GetItem> void*
struct Item {
  void* where = nullptr;
  TROUPE_MESSAGE(Item, where)
};
struct GetItem {
  using Reply = std::optional<Item>;
  TROUPE_MESSAGE(GetItem)
};
void use(ActorRef<Protocol<GetItem>> shop) {
  (void)shop.ask(GetItem{});
}
#endif

#ifdef REPLY_CANNOT_TRAVEL
// error: ReplyCannotTravel Total Protocol<Total> Plain
struct Total {
  using Reply = Plain;
  TROUPE_MESSAGE(Total)
};
void use(ActorRef<Protocol<Total>> counter) {
  (void)counter.ask(Total{});
}
#endif

#ifdef FIELD_TAKES_NO_SUCH_VALUE
// error: FieldTakesNoSuchValue Order long vector<int
void use(Cooking cook) {
  (void)cook.ask<Order>("tea", std::vector<int>{2});
}
#endif

#ifdef MESSAGE_HAS_FEWER_FIELDS
// error: MessageHasFewerFields Order
void use(Cooking cook) {
  (void)cook.tell<Order>("tea", 2, 3);
}
#endif

#ifdef FIELD_IN_A_PAIR_CANNOT_TRAVEL
// error: FieldCannotTravel Item Protocol<Basket> void*
struct Item {
  void* where = nullptr;
};
TROUPE_FIELDS(Item, where)
struct Basket {
  std::pair<int, Item> first;
  TROUPE_MESSAGE(Basket, first)
};
static_assert(sizeof(Protocol<Basket>) > 0);
#endif

#ifdef FORM_OF_A_CODEC_CANNOT_TRAVEL
// error: FieldCannotTravel Item Protocol<Basket> void*
struct Item {};
template <>
struct troupe::base::WireCodec<Item> : EncodedAs<void*> {};
struct Basket {
  Item first;
  TROUPE_MESSAGE(Basket, first)
};
static_assert(sizeof(Protocol<Basket>) > 0);
#endif

#ifdef FOREIGN_FIELD_IS_LEFT_OUT
// error: name all fields in TROUPE_FIELDS
struct Item : Plain {
  int count = 0;
};
TROUPE_FIELDS(Item, count)
static_assert(base::Serialisable<Item>);
#endif

#ifdef FOREIGN_CLASS_LEAVES_FIELD_OUT
// error of Clang: name all fields in TROUPE_FIELDS
// error of GNU: structured binding
struct Item {
  Item() {}
  int count = 0;
  bool is_sold = false;
};
TROUPE_FIELDS(Item, count)
static_assert(base::Serialisable<Item>);
#endif

#ifdef ACTOR_IS_DEFINED_BELOW
// error: ProtocolIsNotKnownYet Counter
class Counter;
struct Introduce {
  ActorRef<Counter> other;
};
#endif

// Arguments of constructors.

struct Owner : Actor {
  using Protocol = actors::Protocol<>;
  explicit Owner(std::unique_ptr<int>) {}
};
/// This compiles, because the argument stays for the next restart.
struct Borrower : Actor {
  using Protocol = actors::Protocol<>;
  explicit Borrower(const std::unique_ptr<int>&) {}
};

#ifdef CHILD_TAKES_ARGUMENT_AWAY
// error: ArgumentCannotBeCopied Owner unique_ptr<int
struct Parent : Actor {
  void on_start() override {
    (void)spawn<Borrower>({}, std::make_unique<int>());
    (void)spawn<Owner>({}, std::make_unique<int>());
  }
};
#endif

#ifdef LIST_OF_ARGUMENTS_CANNOT_BE_COPIED
// error: ArgumentCannotBeCopied Collector vector unique_ptr<int
struct Collector : Actor {
  using Protocol = actors::Protocol<>;
  explicit Collector(std::vector<std::unique_ptr<int>>) {}
};
void use(ActorSystem& system) {
  (void)system.spawn<Collector>({}, std::vector<std::unique_ptr<int>>{});
}
#endif

#ifdef HOSTED_POOL_TAKES_ARGUMENT_AWAY
// error: ArgumentCannotBeCopied Owner unique_ptr<int
void use(testing::TestSystem& system) {
  system.host<Owner>("owners", {.workers = 2}, std::make_unique<int>());
}
#endif

// Handlers.

#ifdef START_IS_A_COROUTINE
// error: return type
// shows: handle_first()
struct Loader : Actor {
  Task<> on_start() { co_await delay({}); }
};
#endif

#ifdef PROTOCOL_REPEATS_MESSAGE
// error: ProtocolRepeatsMessage Increment Protocol<Increment, Get, Increment>
struct Counter : Actor {
  using Protocol = actors::Protocol<Increment, Get, Increment>;
  void on(const Increment&) {}
  std::int64_t on(const Get&) { return 0; }
};
template void spawn<Counter>(ActorSystem&);
#endif

#ifdef ACTOR_LACKS_HANDLER
// error: ActorLacksHandler Get Protocol<Increment Counter
struct Counter : Actor {
  using Protocol = actors::Protocol<Increment, Get>;
  void on(const Increment&) {}
};
template void spawn<Counter>(ActorSystem&);
#endif

#ifdef HANDLER_RETURNS_NOTHING
// error: HandlerReturnsNoReply Get Protocol<Get> void long
struct Counter : Actor {
  using Protocol = actors::Protocol<Get>;
  void on(const Get&) {}
};
template void spawn<Counter>(ActorSystem&);
#endif

#ifdef HANDLER_RETURNS_NO_REPLY
// error: HandlerReturnsNoReply Get Protocol<Get> string long
struct Counter : Actor {
  using Protocol = actors::Protocol<Get>;
  std::string on(const Get&) { return "many"; }
};
template void spawn<Counter>(ActorSystem&);
#endif

#ifdef COROUTINE_RETURNS_NO_REPLY
// error: HandlerReturnsNoReply Get Protocol<Get> vector< string long
struct Counter : Actor {
  using Protocol = actors::Protocol<Get>;
  Task<std::vector<std::string>> on(Get) {
    std::vector<std::string> many;
    co_return many;
  }
};
template void spawn<Counter>(ActorSystem&);
#endif

#ifdef VALUE_BESIDE_REPLY_TO
// error: a handler with a ReplyTo answers by it, and returns void or Task<>
struct Counter : Actor {
  using Protocol = actors::Protocol<Get>;
  std::int64_t on(const Get&, ReplyTo<std::int64_t>) { return 1; }
};
template void spawn<Counter>(ActorSystem&);
#endif

#ifdef TERMINATED_HANDLER_WAITS
// error: on(const Terminated&) returns void, and cannot wait
struct Watcher : Actor {
  using Protocol = actors::Protocol<>;
  Task<> on(const Terminated&) { co_await delay({}); }
};
template void spawn<Watcher>(ActorSystem&);
#endif

// Messages that the receiver does not understand.

#ifdef TELL_LACKS_MESSAGE
// error: ProtocolLacksMessage Get Protocol<Increment>
void use(Counting counter) {
  (void)counter.tell(Get{});
}
#endif

#ifdef TELL_TAKES_NO_MESSAGE
// error: ProtocolLacksMessage Plain Protocol<Increment>
void use(Counting counter) {
  (void)counter.tell(Plain{});
}
#endif

#ifdef TELL_WITHIN_LACKS_MESSAGE
// error: ProtocolLacksMessage Get Protocol<Increment>
void use(Counting counter) {
  (void)counter.tell_within(std::chrono::seconds{1}, Get{});
}
#endif

#ifdef SEND_LACKS_MESSAGE
// error: ProtocolLacksMessage Get Protocol<Increment>
void use(Counting counter) {
  (void)counter.send(Get{});
}
#endif

#ifdef ASK_LACKS_MESSAGE
// error: ProtocolLacksMessage Get Protocol<Increment>
void use(Counting counter) {
  (void)counter.ask(Get{}).get().value();
}
#endif

#ifdef FORWARD_LACKS_MESSAGE
// error: ProtocolLacksMessage Get Protocol<Increment>
void use(Counting counter, ReplyTo<std::int64_t> reply) {
  (void)reply.forward(counter, Get{});
}
#endif

#ifdef MESSAGE_IN_BOTH_LISTS
// error: MessageIsPublicAndPrivate Increment Twice
struct Twice : Actor {
  using Protocol = actors::Protocol<Increment>;
  using Internal = actors::Protocol<Increment>;
  void on(const Increment&) {}
};
template void spawn<Twice>(ActorSystem&);
#endif

#ifdef INTERNAL_BELOW_A_REFERENCE
// error: MessagesAreListedTooLate Late
struct Late : Actor {
  using Protocol = actors::Protocol<>;
  ActorRef<Late> next;
  using Internal = actors::Protocol<Increment>;
  void on(const Increment&) {}
};
template void spawn<Late>(ActorSystem&);
#endif

#ifdef RECEIVER_NEEDS_STATE
// error: ReceiverNeedsState Increment Protocol<Increment> Counter
struct Counter : Actor {
  using Protocol = actors::Protocol<Increment>;
  void on(const Increment&) {}
};
struct Source : Actor {
  void run(const ActorRef<Counter>& to) { deliver(to, Increment{}); }
};
#endif

// Results that nobody looks at.

#ifdef TELL_IS_IGNORED
// error: ignoring nodiscard
void use(Counting counter) {
  counter.tell(Increment{});
}
#endif

#ifdef ASK_IS_IGNORED
// error: ignoring nodiscard
void use(Cooking cook) {
  cook.ask(Order{"tea"});
}
#endif

#ifdef SEND_IS_NOT_AWAITED
// error: ignoring nodiscard
void use(Counting counter) {
  counter.send(Increment{});
}
#endif

// GCC does not look at what co_await gives.

#ifdef AWAITED_ASK_IS_IGNORED
// error of Clang: ignoring nodiscard
Task<> use(Cooking cook) {
  auto asking = cook.ask(Order{"tea"});
  co_await asking;
}
#endif

#ifdef AWAITED_SEND_IS_IGNORED
// error of Clang: ignoring nodiscard
Task<> use(Counting counter) {
  auto sending = counter.send(Increment{});
  co_await sending;
}
#endif

#ifdef AWAITED_CHANNEL_SEND_IS_IGNORED
// error of Clang: ignoring nodiscard
Task<> use(Channel<int>& numbers) {
  co_await numbers.send(1);
}
#endif

#ifdef AWAITED_CHANNEL_RECEIVE_IS_IGNORED
// error of Clang: ignoring nodiscard
Task<> use(Channel<int>& numbers) {
  co_await numbers.receive();
}
#endif

#ifdef FIELD_OF_STATE_CANNOT_BE_STORED
// error: FieldCannotTravel Item Protocol<Increment> void*
struct Item {
  void* where = nullptr;
  TROUPE_MESSAGE(Item, where)
};
struct Shop : Actor {
  using Protocol = actors::Protocol<Increment>;
  void on(const Increment&) {}
  std::vector<Item> items;
  TROUPE_STATE(items)
};
template void spawn<Shop>(ActorSystem&);
#endif

#ifdef STATE_CANNOT_BE_STORED
// error: FieldCannotTravel Counter Protocol<Increment> Plain
class Counter : public Actor {
 public:
  using Protocol = actors::Protocol<Increment>;
  void on(const Increment&) {}

 private:
  Plain last_;
  TROUPE_STATE(last_)
};
template void spawn<Counter>(ActorSystem&);
#endif

// Later versions destroy once what an awaited line makes.

