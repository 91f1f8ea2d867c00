#include "cluster-tests/all-features/lookout.hpp"

#include <set>

#include "cluster-tests/all-features/application.hpp"
#include "protocol/watch_protocol.hpp"
#include "protocol/work_protocol.hpp"

namespace troupe::all_features {

namespace {

struct HeardNews {
  Id id = 0;
  TROUPE_MESSAGE(HeardNews, id)
};

class Lookout final : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Tick>;
  using Top = node::control::Top;
  using Events = node::control::Events;
  using Listen = node::control::Listen;
  using RetryWork = node::control::RetryWork;

  Lookout(node::Node* node, History* history) : control_(node->control()), history_(*history) {}

  void on_start() override { every(std::chrono::seconds{2}, Tick{}); }
  actors::Task<> on(Tick) {
    if (history_.phase() == Phase::load) {
      co_await look(listen_);
      co_await look(events_);
      co_await look(top_);
    } else if (history_.phase() == Phase::quiet && system().node().name == "n1") {
      // The pause of a job that has met three deaths would outlast the run.
      RetryWork retry;
      retry.filter.failure = "its worker was lost # times";
      auto retrying = control_.ask(retry);
      (void)co_await std::move(retrying);
    }
  }

 private:
  template <class Request>
  actors::Task<> look(const Request& request) {
    const auto told = co_await control_.ask(request);
    if (told.ok()) {
      check(told.value());
    } else {
      expect(!told.error().is_exception(), told.error().text());
    }
  }
  void check(const Listen::Reply& reply) {
    listen_.after = reply.next;
    for (const auto& heard : reply.messages) {
      const Id id = base::from_wire<HeardNews>(heard.body).value_or({}).id;
      expect(heard.message == "News" && id != 0, "a listener cannot read the news");
      expect(news_.insert(id).second, "a listener has heard news twice");
    }
  }
  void check(const Events::Reply& reply) {
    events_.after = reply.next;
    for (const auto& row : reply.events) {
      expect(!row.message.starts_with('#'), "an event lacks the name of " + row.message);
      expect(row.what != "failure" || row.kind != "WatchActor", row.text);
    }
  }
  void check(const Top::Reply& reply) {
    for (const auto& row : reply.kinds) {
      expect(row.messages_per_second < 1e9 && row.actors < 1'000'000, "a count has wrapped around");
    }
  }
  void expect(bool holds, const std::string& problem) {
    if (!holds) {
      history_.add({"wrong", 0, 1, "lookout", problem});
    }
  }

  const actors::ActorRef<actors::Protocol<Top, Events, Listen, RetryWork>> control_;
  History& history_;
  Listen listen_{"daily news"};
  Events events_;
  Top top_;
  std::set<Id> news_;
};

}  // namespace

void spawn_lookout(node::Node& node, History& history) {
  (void)node.system().spawn<Lookout>({}, &node, &history).value();
}

}  // namespace troupe::all_features
