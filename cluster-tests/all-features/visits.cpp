#include "cluster-tests/all-features/visits.hpp"

#include <chrono>
#include <functional>
#include <map>
#include <string>

#include "cluster-tests/all-features/application.hpp"

namespace troupe::all_features {

namespace {

using namespace std::chrono_literals;

struct Greet {
  using Reply = actors::AnyRef;
  TROUPE_MESSAGE(Greet)
};
struct Dismiss {
  TROUPE_MESSAGE(Dismiss)
};
struct EndVisit {
  Id id = 0;
  actors::AnyRef visitor;
  TROUPE_MESSAGE(EndVisit, id, visitor)
};

class Visitor final : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Greet, Dismiss>;
  explicit Visitor(History& history) : history_(history) {}

  actors::AnyRef on(const Greet& /*unused*/) { return self(); }
  void on(const Dismiss& /*unused*/) {
    history_.add({"visitor_left", std::stoll(key())});
    stop();
  }

 private:
  History& history_;
  TROUPE_STATE()
};

class Usher final : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Tick, EndVisit>;
  explicit Usher(History* history) : history_(*history) {}

  void on_start() override { every(1s, Tick{}); }
  void on(const Tick& /*unused*/) {
    if (history_.phase() == Phase::load && !history_.is_in_long_outage) {
      begin_visit(static_cast<Id>(random().next() >> 2U));
    } else if (history_.phase() >= Phase::read_receivers) {
      // Only now, because the ushers of nodes that have ended were promised nothing.
      for (const auto& [id, notices] : std::exchange(notices_, {})) {
        history_.add({"visit", id, 1, "-", std::to_string(notices)});
      }
    }
  }
  void on(const EndVisit& m) {
    const actors::ActorRef<Visitor> by_self{m.visitor};
    const auto by_name = find<Visitor>("visitor", m.id);
    const base::Outcome greeted = by_self.tell(Greet{});
    watch(m.id % 2 == 0 ? by_self : by_name);
    const base::Outcome dismissed = by_self.tell(Dismiss{});
    (void)by_name.tell(Greet{});
    if (greeted != base::Outcome::mailbox_full && dismissed != base::Outcome::mailbox_full) {
      notices_[m.id] = 0;
    }
  }
  void on(const actors::Terminated& notice) {
    const std::string visitor = notice.actor.address().name;
    const auto found = notices_.find(std::stoll(visitor.substr(visitor.find('/') + 1)));
    if (found != notices_.end()) {
      ++found->second;
    }
  }

 private:
  void begin_visit(Id id) {
    pipe(find<Visitor>("visitor", id).ask(Greet{}),
         [this, id](const actors::AskResult<actors::AnyRef>& visitor) {
           if (visitor.ok()) {
             after((id % 5) * 100ms, EndVisit{id, *visitor});
           }
         });
  }

  History& history_;
  std::map<Id, int> notices_;
};

}  // namespace

void host_visits(node::Node& node, History& history, const actors::SpawnOptions& options) {
  node.host<Visitor>("visitor/*", options, std::ref(history));
}

void spawn_usher(node::Node& node, History& history) {
  (void)node.system().spawn<Usher>({}, &history).value();
}

}  // namespace troupe::all_features
