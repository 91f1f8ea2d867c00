#include "compat/topic.hpp"

#include <algorithm>

void troupe::actors::ActorSystem::set_events(const AnyRef& events) {
  core_.set_events(events);
}

namespace troupe::compat::detail {

namespace {

using actors::BlockKind;
using actors::Envelope;
using actors::MessagePair;

class SubscriberList final : public actors::Actor {
 public:
  using Protocol = actors::Protocol<GetSubscribers, SubscriptionOrder>;

  [[nodiscard]] std::vector<SubscriberStatus> on(const GetSubscribers&) const {
    std::vector<SubscriberStatus> all;
    all.reserve(subscribers_.size());
    for (const Subscriber& each : subscribers_) {
      all.push_back({each.order.subscriber, each.order.message, each.delivered, each.missed});
    }
    return all;
  }

  void on(const SubscriptionOrder& order) {
    const auto is_meant = [&](const Subscriber& each) {
      return each.order.subscriber == order.subscriber &&
             (order.type_id == 0 || each.order.type_id == order.type_id);
    };
    if (order.message.empty()) {
      std::erase_if(subscribers_, is_meant);
    } else if (std::none_of(subscribers_.begin(), subscribers_.end(), is_meant)) {
      subscribers_.push_back({order});
      watch(order.subscriber);
    }
  }

  void on(const actors::Terminated& notice) { on(SubscriptionOrder{notice.actor}); }

  void on_unhandled(Envelope&& message) {
    try {
      for (Subscriber& each : subscribers_) {
        if (each.order.type_id == message->type_id) {
          give(each, copy_message(*message, actors::Answerable::no));
        }
      }
    } catch (const std::exception& failure) {  // a restart would forget the subscribers
      throw actors::Refusal{std::string{"the message could not be copied: "} + failure.what()};
    }
    if (actors::ReplyRight asker{message->take_reply(), message->by_name, message->deadline}) {
      asker.send(
          Envelope::of(BlockKind::reply, actors::message_type<actors::Done>, actors::Done{}));
    }
  }

 private:
  struct Subscriber {
    SubscriptionOrder order;
    std::uint64_t delivered = 0;
    std::uint64_t missed = 0;
    std::uint64_t untold = 0;
  };

  void give(Subscriber& to, Envelope copy) {
    const actors::AnyRef& actor = to.order.subscriber;
    copy->target = actor.id();
    if (to.untold > 0 && to.order.wants_missed && actor) {
      Envelope notice = Envelope::of(BlockKind::message, actors::message_type<actors::Missed>,
                                     actors::Missed{name(), to.untold});
      notice->target = actor.id();
      if (actor.sink()->local_cell() != nullptr) {  // the two take one place in the mailbox
        copy = Envelope::of(BlockKind::message, actors::local_type<MessagePair>,
                            MessagePair{std::move(notice), std::move(copy)});
        copy->target = actor.id();
      } else if (actor.deliver(std::move(notice)) == base::Outcome::accepted) {
        to.untold = 0;
      }
    }
    const bool is_pair = copy->type == &actors::local_type<MessagePair>;
    const base::Outcome outcome = actor.deliver(std::move(copy));
    if (outcome == base::Outcome::accepted) {
      ++to.delivered;
      to.untold = is_pair ? 0 : to.untold;
      return;
    }
    ++to.missed;
    ++to.untold;
    // NOLINTNEXTLINE(bugprone-use-after-move): deliver() leaves a refused message with its caller
    system().core().reject(is_pair ? copy->as<MessagePair>().second : copy, outcome);
  }

  std::vector<Subscriber> subscribers_;
};

base::Result<actors::AnyRef> spawn_list_below(actors::ActorSystem& system,
                                              actors::ActorCell* parent, TopicOptions options) {
  return system.spawn_any(actors::actor_type<SubscriberList>(),
                          actors::make_maker<SubscriberList>(), std::move(options.spawn), parent);
}

}  // namespace

base::Outcome send_order(const actors::AnyRef& topic, SubscriptionOrder order) {
  return actors::ActorRef<SubscriberList>{topic}.tell(std::move(order));
}

base::Result<actors::AnyRef> spawn_list(actors::ActorSystem& system, TopicOptions options) {
  return spawn_list_below(system, nullptr, std::move(options));
}

base::Result<actors::AnyRef> spawn_list(actors::Actor& parent, TopicOptions options) {
  actors::ActorCell& cell = actors::detail::cell_of(parent);
  return spawn_list_below(cell.system().handle(), &cell, std::move(options));
}

}  // namespace troupe::compat::detail
