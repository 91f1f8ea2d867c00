#include "actors/patterns/topic_relay.hpp"

#include <algorithm>

#include "actors/cell/turn_clock.hpp"
#include "actors/message/topic_label.hpp"

namespace troupe::actors {

namespace {

constexpr base::Duration retry_interval = std::chrono::seconds{1};
/// After so many attempts to reach a topic, its subscribers go on without it.
constexpr std::uint32_t attempts_awaited = 5;

/// What each subscriber gets a copy of. Thousands of mailboxes may hold it for long, so they share
/// a large body. Each of them still counts all its bytes against its own limit.
Envelope message_for_subscribers(const TopicMessage& m) {
  return m.body.size() > unshared_bytes_max
             ? Envelope::sharing(m.number.type, m.shape,
                                 std::make_shared<const base::Bytes>(m.body), Answerable::no)
             : Envelope::encoded(BlockKind::message, m.number.type, m.shape, m.body);
}

}  // namespace

TopicRelay::TopicRelay(Topics::Find find) : find_(std::move(find)) {
  system().core().set_relay(self().id());
}

// Subscribers.

void TopicRelay::subscribe(const std::string& name, const Subscription& order) {
  if (name == events_topic && !system().core().tells_events()) {
    system().core().set_events(self());
  }
  Topic& topic = topics_[name];
  const auto [places, is_first] = places_.try_emplace(order.subscriber.id());
  if (places->second.try_emplace({name, order.type}, topic.subscribers.size()).second) {
    topic.subscribers.push_back(
        {order.subscriber, order.type, order.wants_missed, !static_cast<bool>(topic.actor)});
    if (order.has_gap && !name.starts_with(node_topics)) {
      topic.subscribers.back().is_count_known = false;
      look_again();
    }
    if (is_first) {
      watch(order.subscriber);
    }
  }
  if (is_here(name) || topic.actor) {
    order.ready();
    if (order.joined) {
      order.joined();
    }
    return;
  }
  if (order.joined) {
    topic.joining.push_back(order.joined);
  }
  topic.waiting.push_back(order.ready);
  if (topic.attempts == 0) {
    announce(name, topic);
  }
}

void TopicRelay::unsubscribe(const std::string& name, const Subscription& order) {
  if (const auto found = places_.find(order.subscriber.id()); found != places_.end()) {
    auto& places = found->second;
    for (auto at = places.lower_bound({name, 0}); at != places.end() && at->first.first == name;) {
      if (order.type != Subscription::any_type && order.type != at->first.second) {
        ++at;
        continue;
      }
      if (remove(name, at->second)) {
        // By name, like announce(). If the announcement of the next subscriber overtook this
        // message, the topic would forget a relay that counts on it (G16).
        say_gone(find_(name));
      }
      at = places.erase(at);
    }
    if (places.empty()) {
      places_.erase(found);
      unwatch(order.subscriber);  // so that it may sleep and move again
    }
  }
  order.ready();
}

void TopicRelay::forget(const AnyRef& subscriber) {
  for (const auto& [subscription, place] : places_.at(subscriber.id())) {
    if (const AnyRef topic_actor = remove(subscription.first, place)) {
      say_gone(topic_actor);
    }
  }
  places_.erase(subscriber.id());
}

AnyRef TopicRelay::remove(const std::string& name, std::size_t place) {
  Topic& topic = topics_.at(name);
  // The last subscriber takes the place.
  const Subscriber last = topic.subscribers.back();
  topic.subscribers[place] = last;
  places_.at(last.actor.id()).at({name, last.type}) = place;
  topic.subscribers.pop_back();
  if (!topic.subscribers.empty()) {
    return {};
  }
  AnyRef topic_actor = topic.actor;
  if (topic_actor) {
    unwatch(topic_actor);
  }
  let_go(topic);  // an actor that leaves before the topic has answered must not wait for ever
  set_actor(name, topic, {});
  by_series_.erase(topic.series);
  topics_.erase(name);
  return topic_actor;
}

void TopicRelay::say_gone(const AnyRef& topic_actor) {
  (void)ActorRef<TopicActor>{topic_actor}.tell(TopicRelayHere{.relay = self(), .is_gone = true});
}

// The topic's actor.

void TopicRelay::set_actor(const std::string& name, Topic& topic, const AnyRef& actor) {
  if (topic.actor) {
    topics_by_actor_.erase({topic.actor.sink(), topic.actor.id()});
  }
  topic.actor = actor;
  if (actor) {
    topics_by_actor_[{actor.sink(), actor.id()}] = name;
  }
}

void TopicRelay::announce(const std::string& name, Topic& topic) {
  ++topic.attempts;
  (void)ActorRef<TopicActor>{find_(name)}.tell(
      TopicRelayHere{self(), topic.series != 0, topic.is_closed ? topic.series : 0});
  look_again();
}

void TopicRelay::look_again() {
  if (again_ == 0) {
    again_ = every(retry_interval, Again{});
  }
}

void TopicRelay::on(const Again&) {
  bool is_done = true;
  for (auto& [name, topic] : topics_) {
    if (is_here(name) || topic.actor) {
      for (Subscriber& subscriber : topic.subscribers) {
        is_done = tell_last_gap(name, subscriber) && is_done;
      }
      continue;
    }
    is_done = false;
    if (topic.attempts >= attempts_awaited) {
      for (Subscriber& subscriber : topic.subscribers) {
        // For the others, the topic's answer will tell whether anything is lost.
        subscriber.is_count_known = subscriber.is_count_known && !subscriber.is_new;
      }
      let_go(topic);
    }
    announce(name, topic);
  }
  if (is_done) {
    cancel(std::exchange(again_, 0));
  }
}

void TopicRelay::on(const TopicJoined& m) {
  const auto found = topics_.find(m.topic);
  if (found == topics_.end()) {
    say_gone(find_(m.topic));  // by name, as in unsubscribe()
    return;
  }
  Topic& topic = found->second;
  if (topic.actor == m.actor) {
    return;  // it has answered twice
  }
  if (std::ranges::find(topic.passed, m.series) != topic.passed.end()) {
    return;  // a later life has overtaken it, and its messages must not come twice (G16)
  }
  set_actor(m.topic, topic, m.actor);
  topic.attempts = 0;
  if (topic.series != m.series) {
    const bool follows = catch_up(topic, m.lives) || m.follows;
    begin_series(topic, m.series, follows);
    for (const TopicNumber& number : m.numbers) {
      topic.numbers[number.type] = follows ? 0 : number.last;
    }
  }
  for (const TopicNumber& number : m.numbers) {
    (void)advance(topic, number, 0);
  }
  watch(m.actor);
  let_go(topic);
  for (const auto& joined : std::exchange(topic.joining, {})) {
    joined();
  }
}

/// Gives out what the lives from the known one on had. Returns false if that one is not among them.
bool TopicRelay::catch_up(Topic& topic, const std::vector<TopicLife>& lives) {
  const auto known = std::ranges::find(lives, topic.series, &TopicLife::series);
  for (auto life = known; life != lives.end(); ++life) {
    if (life != known) {
      begin_series(topic, life->series, true);
    }
    for (const TopicMessage& message : life->messages) {
      on(message);
    }
    for (const TopicNumber& number : life->numbers) {
      (void)advance(topic, number, 0);
    }
    topic.passed.push_back(life->series);
    if (topic.passed.size() > TopicHistory::lives_max) {
      topic.passed.erase(topic.passed.begin());
    }
  }
  return known != lives.end();
}

void TopicRelay::begin_series(Topic& topic, std::uint64_t series, bool follows) {
  for (Subscriber& subscriber : topic.subscribers) {
    // What the earlier actor still had is lost, unless it has ended in order.
    subscriber.is_count_known = subscriber.is_count_known && (subscriber.is_new || follows);
  }
  by_series_.erase(std::exchange(topic.series, series));
  topic.is_closed = false;
  topic.numbers = {};
}

void TopicRelay::let_go(Topic& topic) {
  for (Subscriber& subscriber : topic.subscribers) {
    subscriber.is_new = false;
  }
  for (const auto& ready : std::exchange(topic.waiting, {})) {
    ready();
  }
}

void TopicRelay::on(const TopicClosed& m) {
  const auto found = topics_.find(m.topic);
  if (found != topics_.end() && m.is_skipped) {
    for (const TopicNumber& number : m.numbers) {
      count_missed(found->second, number.type, number.last);
    }
  } else if (found != topics_.end() && found->second.series == m.series) {
    for (const TopicNumber& number : m.numbers) {
      (void)advance(found->second, number, 0);
    }
    found->second.is_closed = true;
    if (!found->second.actor) {
      announce(m.topic, found->second);
    }
  }
}

void TopicRelay::on(const Terminated& notice) {
  // An actor of another node may have the number of a subscriber.
  if (notice.actor.sink()->local_cell() != nullptr && places_.contains(notice.actor.id())) {
    forget(notice.actor);
    return;
  }
  const auto found = topics_by_actor_.find({notice.actor.sink(), notice.actor.id()});
  if (found == topics_by_actor_.end()) {
    return;
  }
  auto& [name, topic] = *topics_.find(found->second);
  set_actor(name, topic, {});
  if (topic.is_closed || notice.reason == ExitReason::node_lost) {
    announce(name, topic);
  } else {  // the notice may have overtaken TopicClosed
    look_again();
  }
}

// Messages.

/// Counts what was lost on the way. `got` is 1 with a message. Returns false if it is an old one.
bool TopicRelay::advance(Topic& topic, const TopicNumber& to, std::uint64_t got) {
  std::uint64_t& last = topic.numbers[to.type];
  if (to.last < last + got) {
    return false;
  }
  const std::uint64_t missed = to.last - last - got;
  last = to.last;
  if (missed != 0) {
    count_missed(topic, to.type, missed);
  }
  return true;
}

void TopicRelay::count_missed(Topic& topic, std::uint32_t type, std::uint64_t count) {
  look_again();
  for (Subscriber& subscriber : topic.subscribers) {
    subscriber.missed += subscriber.wants(type) && !subscriber.is_new ? count : 0;
  }
}

TopicRelay::Topic* TopicRelay::topic_of(const TopicMessage& m) {
  if (const Known* const known = by_series_.find(m.series)) {
    __builtin_prefetch(&known->topic->second.numbers);
    __builtin_prefetch(known->subscribers);
    for (std::uintptr_t line = 0; line < sizeof(ActorCell); line += alignof(ActorCell)) {
      __builtin_prefetch(reinterpret_cast<const void*>(known->first_cell + line));
    }
    if (known->topic->first == m.topic) {
      return &known->topic->second;
    }
  }
  const auto found = topics_.find(m.topic);
  if (found == topics_.end() || found->second.series != m.series) {
    return nullptr;
  }
  const std::vector<Subscriber>& subscribers = found->second.subscribers;
  by_series_[m.series] = {&*found, subscribers.data(),
                          reinterpret_cast<std::uintptr_t>(subscribers.front().actor.sink())};
  return &found->second;
}

void TopicRelay::on(const TopicMessage& m) {
  Topic* const topic = topic_of(m);
  if (topic == nullptr || !advance(*topic, m.number, 1)) {
    return;
  }
  give(m.topic, *topic, *message_for_subscribers(m), m.is_from_client);
  // With the turns of one actor, the relay would fall behind thousands of topics.
  const auto keeps_up = [](const Subscriber& one) {
    const ActorCell* const cell = one.actor.sink()->local_cell();
    return cell != nullptr && cell->queued() <= cell->queued_max() / 64;
  };
  if (std::ranges::all_of(topic->subscribers, keeps_up)) {
    TurnClock::waive();
  }
}

void TopicRelay::on_unhandled(Envelope&& message) {
  Post post{events_topic, std::move(message)};
  if (post.message->type == &local_type<Post>) {
    post = Post{std::move(post.message->as<Post>())};
  }
  const auto topic = topics_.find(post.topic);
  if (topic == topics_.end()) {
    return;
  }
  try {
    give(post.topic, topic->second, *post.message, false);
  } catch (...) {  // its copy constructor: the end of the message, not of the relay
    const std::string why = "the message could not be copied: " + detail::text_of_exception();
    system().core().count_sent();
    system().core().dead_letter(std::move(post.message),
                                {AskError::Kind::not_run, base::Outcome::refused, why});
  }
}

/// A subscriber for which the message of a client is private has not missed it, and gets no notice.
void TopicRelay::give(const std::string& name, Topic& topic, const MessageBlock& message,
                      bool is_from_client) {
  for (Subscriber& subscriber : topic.subscribers) {
    if (!subscriber.wants(message.type_id)) {
      continue;
    }
    const ActorCell* const cell = is_from_client ? subscriber.actor.sink()->local_cell() : nullptr;
    if (cell == nullptr || !cell->is_private(message.type_id)) {
      give(name, subscriber, message);
      continue;
    }
    Envelope refused = copy_message(message, Answerable::no);
    refused->target = subscriber.actor.id();
    system().core().count_sent();
    system().core().dead_letter(std::move(refused), Inbox::private_message_error(message.type_id));
  }
}

Envelope TopicRelay::notice_for(const std::string& name, const Subscriber& to) {
  Envelope notice = TopicLabel{name, to.type}.on_copy_of(*Envelope::of(
      BlockKind::message, message_type<Missed>, Missed{name, to.is_count_known ? to.missed : 0}));
  notice->target = to.actor.id();
  return notice;
}

/// Returns false if the subscriber still has to be told.
bool TopicRelay::tell_last_gap(const std::string& name, Subscriber& to) {
  if (!to.wants_missed || (to.missed == 0 && to.is_count_known)) {
    return true;
  }
  if (!std::exchange(to.is_quiet, true) ||
      to.actor.deliver(notice_for(name, to)) != base::Outcome::accepted) {
    return false;
  }
  to.missed = 0;
  to.is_count_known = true;
  return true;
}

void TopicRelay::give(const std::string& name, Subscriber& to, const MessageBlock& message) {
  Envelope copy;
  if (to.wants_missed) {
    copy = TopicLabel{name, message.type_id}.on_copy_of(message);
  } else {
    copy = copy_message(message, Answerable::no);
    copy->control = MessageBlock::topic_mark;
  }
  copy->target = to.actor.id();
  to.is_quiet = false;
  const bool knows_all = to.missed == 0 && to.is_count_known;
  if (to.wants_missed && !knows_all) {
    copy = Envelope::of(BlockKind::message, local_type<MessagePair>,
                        MessagePair{notice_for(name, to), std::move(copy)});
    copy->target = to.actor.id();
  }
  const base::Outcome outcome = to.actor.deliver(std::move(copy));
  if (outcome == base::Outcome::accepted) {
    to.missed = 0;
    to.is_count_known = true;
    return;
  }
  ++to.missed;
  look_again();
  const bool is_pair = copy->type == &local_type<MessagePair>;
  to.actor.sink()->system().reject(is_pair ? copy->as<MessagePair>().second : copy, outcome);
}

}  // namespace troupe::actors
