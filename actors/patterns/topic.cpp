#include "actors/patterns/topic.hpp"

#include <algorithm>
#include <array>
#include <memory>
#include <utility>

#include "actors/cell/actor_cell.hpp"
#include "actors/message/peer_types.hpp"
#include "actors/message/type_mark.hpp"
#include "actors/patterns/topic_relay.hpp"
#include "actors/system/simulation.hpp"
#include "base/log.hpp"
#include "base/transit_budget.hpp"

namespace troupe::actors {

namespace {

/// After this time without subscribers and messages, a topic's actor ends.
constexpr base::Duration idle_max = std::chrono::minutes{1};
/// How long the relays of an earlier life may take to announce themselves.
constexpr base::Duration first_kept = std::chrono::seconds{10};
constexpr base::Duration timer_lateness_max = std::chrono::milliseconds{100};
/// The mailbox of the earlier life, and the messages that waited for the name, come before them.
constexpr std::size_t first_max = 50'000;
/// So that a move loses nothing of an ordinary flow, however small the node is.
constexpr std::size_t kept_bytes_min = std::size_t{4} << 20U;
/// How long the earlier life may take to say which series it had.
constexpr base::Duration before_wait = std::chrono::milliseconds{1'500};
/// All topics share the relay. A copy that finds no room there costs its topic a timer and a turn.
constexpr std::uint32_t relay_messages_max = 65'536;

/// For a call in the turn of an A.
template <class A>
A& running() {
  return static_cast<A&>(ActorCell::current()->object());
}

/// Which limit or codec would keep the message from all subscribers. Empty if there is none.
std::string limit_for_subscribers(const MessageBlock& message) try {
  if (message.type == nullptr ||
      !message.type->may_exceed_limits(sizeof message + message.type->bytes(message.value()))) {
    return {};
  }
  base::Bytes body;
  encode_body(message, body, true);
  return base::exceeded_limit(body);
} catch (...) {  // a field's codec
  return detail::text_of_exception();
}

}  // namespace

std::uint64_t& TopicNumbers::operator[](std::uint32_t type) {
  if (!first_) {
    first_ = TopicNumber{type, 0};
  }
  return first_->type == type ? first_->last : others_[type];
}

std::vector<TopicNumber> TopicNumbers::all() const {
  std::vector<TopicNumber> numbers;
  if (first_) {
    numbers.push_back(*first_);
  }
  for (const auto& [type, last] : others_) {
    numbers.push_back({type, last});
  }
  return numbers;
}

/// Encoded, so that a copy that waits is one piece of memory.
void TopicActor::send_copy(const AnyRef& relay, const TopicMessage& copy) {
  const MessageType& type = message_type<TopicMessage>;
  std::array<std::byte, 1'024> room;
  base::WireWriter writer{room.data(), room.size()};
  type.encode(writer, &copy);
  send(relay, Envelope::encoded(BlockKind::message, type.id, type.shape(), writer.written()));
}

void TopicActor::send(const AnyRef& relay, Envelope envelope) {
  envelope->sender = self().id();
  backlog_.send(relay, std::move(envelope));
  if (backlog_.is_full() && !release_mailbox_) {
    release_mailbox_ = cell().hold_messages();
  }
}

void TopicActor::take_messages_if_room() {
  if (release_mailbox_ && !backlog_.is_full()) {
    std::exchange(release_mailbox_, {})();
  }
}

void TopicActor::on_start() {
  topic_ = key();
  series_ = base::Random{epoch() ^ self().id().value * 0x9E3779B97F4A7C15U}.next();
  kept_bytes_max_ = std::max(system().core().budget().limit() / 8, kept_bytes_min);
  started_ = now();
  forget_at_ = started_ + first_kept;
  set_receive_timeout(idle_max);
  forget_first_later();
}

TopicActor::~TopicActor() {
  free_first();
}

void TopicActor::forget_first_later() {
  // Without the store this actor pauses, and no relay can reach it. If its time ends meanwhile, the
  // timer comes late, and the relays get their time anew (G16).
  (void)cell().call_later(first_kept, [] {
    auto& topic = running<TopicActor>();
    if (topic.forget_at_ != base::TimePoint{} && topic.now() > topic.forget_at_ + timer_lateness_max) {
      topic.forget_at_ = topic.now() + first_kept;
      topic.forget_first_later();
    } else {
      topic.free_first();  // other topics may need the bytes
    }
  });
}

void TopicActor::on_stop(ExitReason) {
  backlog_.hurry();
  for (const AnyRef& relay : relays_) {
    send(relay, as_message(TopicClosed{topic_, series_, numbers_.all()}));
  }
  tell_next_life();
}

void TopicActor::tell_next_life() {
  // Relays of the life before may still look for this one, even if that life has not told of itself.
  const bool is_sought =
      now() < started_ + first_kept && (!history_.lives().empty() || owner_.is_leaving());
  if (relays_.empty() && !is_sought) {
    return;
  }
  if (!is_sought) {
    forget_first();
  }
  history_.add({series_, epoch(), numbers_.all(), std::move(first_)});
  send(find<TopicActor>(name()), as_message(TopicBefore{series_, history_.lives()}));
}

/// A relay sees by the numbers what was not kept, and tells its subscribers (G16).
void TopicActor::keep_if_first(TopicMessage message) {
  SystemCore& core = system().core();
  const std::size_t bytes = sizeof message + message.topic.size() + message.body.size();
  first_bytes_ += bytes;
  const std::size_t all = core.kept_topic_bytes().fetch_add(bytes, std::memory_order_relaxed) + bytes;
  if (now() < forget_at_ && first_.size() < first_max && all <= kept_bytes_max_) {
    first_.push_back(std::move(message));
  } else {
    forget_first();
  }
}

void TopicActor::free_first() {
  first_ = std::vector<TopicMessage>{};
  system().core().kept_topic_bytes().fetch_sub(std::exchange(first_bytes_, 0),
                                               std::memory_order_relaxed);
}

void TopicActor::forget_first() {
  free_first();
  forget_at_ = {};
  history_.forget_messages();
}

void TopicActor::learn_of(const TopicLife& life) {
  const std::vector<TopicLife>& lives = history_.lives();
  const auto place_of = [&lives](std::uint64_t series) {
    return std::ranges::find(lives, series, &TopicLife::series);
  };
  if (place_of(life.series) != lives.end()) {
    return;
  }
  history_.add(life);
  const auto place = place_of(life.series);
  for (const TopicRelayHere& follower : followers_) {
    // Its messages would now come out of order, so they count as missed (G16).
    if (place != lives.end() && place_of(follower.closed) < place) {
      send(follower.relay, as_message(TopicClosed{topic_, life.series, life.numbers, true}));
    }
  }
}

void TopicActor::on(const TopicBefore& m) {
  for (const TopicLife& life : m.lives) {
    learn_of(life);
  }
  for (const TopicRelayHere& relay : std::exchange(waiting_, {})) {
    on(relay);
  }
}

void TopicActor::on(const TopicRelayHere& m) {
  if (m.is_gone) {
    unwatch(m.relay);
    remove(m.relay);
    return;
  }
  std::vector<TopicLife> lives = history_.since(m.closed);
  if (m.closed != 0 && lives.empty() && now() < started_ + before_wait) {
    waiting_.push_back(m);  // it announces itself again, too
    return;
  }
  const bool is_new = std::find(relays_.begin(), relays_.end(), m.relay) == relays_.end();
  const bool gets_first = is_new && m.had_earlier && now() < forget_at_;
  if (is_new && !lives.empty()) {
    followers_.push_back(m);
  }
  const bool follows = lives.size() == 1;
  if (follows) {
    lives.clear();
  }
  send(m.relay, as_message(TopicJoined{topic_, self(), series_,
                                       gets_first ? std::vector<TopicNumber>{} : numbers_.all(),
                                       follows, std::move(lives)}));
  if (!is_new) {
    return;
  }
  relays_.push_back(m.relay);
  watch(m.relay);
  if (gets_first) {
    for (const TopicMessage& message : first_) {
      send(m.relay, as_message(message));
    }
  }
}

void TopicActor::on(const Terminated& relay) {
  remove(relay.actor);
}

void TopicActor::remove(const AnyRef& relay) {
  std::erase(relays_, relay);
  std::erase_if(followers_, [&relay](const TopicRelayHere& one) { return one.relay == relay; });
  set_receive_timeout(idle_max);
}

void TopicActor::on(const ReceiveTimeout&) {
  forget_first();  // long after `forget_at_`
  if (relays_.empty()) {
    stop();
  }
}

void TopicActor::on_unhandled(Envelope&& message) {
  TopicMessage copy{.topic = topic_,
                    .series = series_,
                    .number = {system().core().peer_types().id_for_all(*message), 0},
                    .shape = message->type != nullptr ? 0 : message->shape(),
                    .body = {},
                    .is_from_client = message->is_from_client()};
  try {
    copy.body = system().core().peer_types().with_former_names(*message, cell().decode_context());
    if (copy.body.empty()) {
      encode_body(*message, copy.body, true);
    } else {
      copy.shape = 0;
    }
  } catch (...) {  // a field's own codec: the end of the message, not of the topic
    throw Refusal{"the message could not be encoded: " + detail::text_of_exception()};
  }
  copy.number.last = ++numbers_[copy.number.type];
  const bool has_room = backlog_.size() == 0;
  for (const AnyRef& relay : relays_) {
    if (!has_room || !relay.post_value(message_type<TopicMessage>, &copy)) {
      send_copy(relay, copy);
    }
  }
  if (forget_at_ != base::TimePoint{}) {
    keep_if_first(std::move(copy));
  }
  ReplyRight{message->take_reply(), message->by_name, message->deadline}.send(done_reply());
}

Topics::Topics(ActorSystem& system, Find find)
    : system_(system), find_(std::move(find)) {}

AnyRef Topics::relay() {
  base::MutexLock lock{mutex_};
  return relay_;
}

base::Outcome Topics::publish(const std::string& topic, Envelope&& message) {
  const auto [to, outcome] = route(topic, message);
  return to ? to.post(std::move(message)) : outcome;
}

Send Topics::publish(const std::string& topic, Envelope&& message, base::Duration timeout) {
  const auto [to, outcome] = route(topic, message);
  return to ? Send{to.route(), to.id(), std::move(message), timeout, WaitingSend::Until::room}
            : Send{outcome};
}

std::pair<AnyRef, base::Outcome> Topics::route(const std::string& topic, Envelope& message) {
  if (!is_here(topic)) {
    if (const std::string limit = limit_for_subscribers(*message); !limit.empty()) {
      base::log(base::LogLevel::error, "actors",
                "message '{}' was not published to '{}': subscribers could not decode it: {}",
                message->type->name, topic, limit);
      system_.core().reject(message, base::Outcome::refused);
      return {{}, base::Outcome::refused};
    }
    if (message->type != nullptr && has_namesake(*message->type) && !Simulation::has_two_versions()) {
      message = with_type_mark(*message);
    }
    message->by_name = true;  // a listener does not know its fields
    return {find_(topic), base::Outcome::no_such_actor};
  }
  message = Envelope::of(BlockKind::message, local_type<TopicRelay::Post>,
                         TopicRelay::Post{topic, std::move(message)});
  return {relay(), base::Outcome::accepted};  // without a relay, nobody has subscribed
}

void Topics::subscribe(const std::string& topic, Subscription subscription) {
  AnyRef to;
  {
    base::MutexLock lock{mutex_};
    if (!relay_) {
      const SpawnOptions options{.name = "system/topics", .mailbox_messages_max = relay_messages_max};
      relay_ = system_.spawn<TopicRelay>(options, find_).value_or({});
    }
    to = relay_;
  }
  (void)system_.call(to, [topic, subscription = std::move(subscription)] {
    running<TopicRelay>().subscribe(topic, subscription);
  });
}

void Topics::unsubscribe(const std::string& topic, const Subscription& subscription) {
  const auto leave = [topic, subscription] {
    running<TopicRelay>().unsubscribe(topic, subscription);
  };
  if (const AnyRef to = relay(); !to || !system_.call(to, leave)) {
    subscription.ready();
  }
}

}  // namespace troupe::actors
