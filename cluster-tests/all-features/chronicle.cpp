#include "cluster-tests/all-features/chronicle.hpp"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include "cluster-tests/all-features/application.hpp"
#include "protocol/work_protocol.hpp"

namespace troupe::all_features {

namespace {

using namespace std::chrono_literals;

constexpr base::Duration chronicle_timeout = 8s;
/// Of a larger album, only so many prints are looked up.
constexpr Id stories_an_album_max = 40;
constexpr int pages_unknown_max = 5;

class Chronicler final : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Tick>;
  static constexpr bool reentrant = true;

  Chronicler(node::Node* node, History* history)
      : node_(*node), control_(node->control()), history_(*history) {}

  void on_start() override { every(500ms, Tick{}); }
  actors::Task<> on(Tick /*unused*/) {
    if (!node_.is_ready() || std::exchange(is_busy_, true)) {
      co_return;
    }
    const Phase phase = history_.phase();
    if (may_be_paused_) {
      co_await resume_printers();
    } else if (phase == Phase::load && random().chance(0.08)) {
      co_await pause_printers();
    } else if (phase == Phase::quiet && !has_resumed_albums_) {
      co_await resume_albums();
    } else if (phase == Phase::read_receivers && !std::exchange(has_read_, true)) {
      co_await read_prints();
      co_await read_failed_orders();
      history_.add({"chronicle_read"});
    }
    is_busy_ = false;
  }

 private:
  using Control = actors::Protocol<node::control::SteerPool, node::control::ListEndedJobs,
                                   node::control::ShowWork>;

  /// Writes down the nodes that have confirmed it.
  actors::Task<> pause_printers() {
    may_be_paused_ = true;
    const std::vector<actors::Member> before = members();
    const node::control::SteerPool order{.pool = "printers", .pauses = true};
    auto asking = control_.ask(order, chronicle_timeout);
    const auto paused = co_await std::move(asking);
    if (!paused.ok()) {
      co_return;
    }
    const std::vector<actors::Member> after = members();
    std::string confirmed = ",";
    for (const actors::Member& member : before) {
      if (std::ranges::count(paused->unanswered, member.node) == 0 &&
          std::ranges::count(after, member.node, &actors::Member::node) > 0) {
        confirmed += member.node + ",";
      }
    }
    history_.add({"pool_paused", 0, 1, "printers", confirmed});
    // Long enough for a node to die and for the pool to move.
    co_await delay(random().chance(0.3) ? 6s : 1s);
  }

  actors::Task<> resume_printers() {
    history_.add({"pool_resumes", 0, 1, "printers"});
    const node::control::SteerPool order{.pool = "printers", .pauses = false};
    auto asking = control_.ask(order, chronicle_timeout);
    const auto resumed = co_await std::move(asking);
    may_be_paused_ = !resumed.ok();
  }

  /// Their collectors may have died meanwhile.
  actors::Task<> resume_albums() {
    has_resumed_albums_ = true;
    const std::vector<Event> events = history_.events();
    for (const Event& event : events) {
      if (event.what == "album" && event.text == "pause") {
        history_.add({"album_resumes", event.id});
        const node::control::PauseBatch order{.resumes = true};
        auto asking = find<actors::Protocol<node::control::PauseBatch>>("system/batch", event.id)
                          .ask(order, chronicle_timeout);
        const auto resumed = co_await std::move(asking);
        has_resumed_albums_ &= resumed.ok() || resumed.error().code == base::Errc::not_found;
      }
    }
  }

  actors::Task<> read_prints() {
    const std::vector<Event> events = history_.events();
    std::vector<std::pair<Id, actors::Ask<node::control::JobStatus>>> asked;
    for (const Event& album : events) {
      for (Id index = 0;
           album.what == "album" && index < std::min(album.count, stories_an_album_max); ++index) {
        const node::control::ShowJob question{.index = static_cast<std::uint64_t>(index)};
        asked.emplace_back(album.id + index,
                           find<actors::Protocol<node::control::ShowJob>>("system/batch", album.id)
                               .ask(question, 4 * chronicle_timeout));
      }
    }
    for (auto& each : asked) {
      const Id id = each.first;
      const auto job = co_await std::move(each.second);
      if (!job.ok()) {
        history_.add({job.error().code == base::Errc::not_found ? "no_story" : "wrong", id, 1, "-",
                      job.error().reason});
        continue;
      }
      history_.add({"story", id, 1, job->input.empty() ? "-" : "input", job->state});
      for (const node::control::JobAttempt& attempt : job->attempts) {
        const bool is_jam = attempt.why.ends_with("a paper jam");
        history_.add({"remembered", id, 1, attempt.node, is_jam ? "jam" : attempt.outcome});
      }
    }
  }

  actors::Task<> read_failed_orders() {
    node::control::ListEndedJobs request{.filter = {.sender = "order/*", .state = "failed"},
                                         .limit = 7};
    // A store that fails now and then leaves a page incomplete, and the page says so.
    for (int failures = 0; failures < pages_unknown_max;) {
      auto asking = control_.ask(request, chronicle_timeout);
      const auto page = co_await std::move(asking);
      if (!page.ok() || !page->unknown.empty()) {
        ++failures;
        continue;
      }
      for (const node::control::JobStatus& job : page->jobs) {
        history_.add({"listed_as_failed", std::stoll(job.id.substr(job.id.find('/') + 1))});
      }
      if (page->next.empty()) {
        co_return;
      }
      request.after = page->next;
    }
    history_.add({"wrong", 0, 1, "-", "the ended jobs are unknown"});
  }

  node::Node& node_;
  const actors::ActorRef<Control> control_;
  History& history_;
  bool may_be_paused_ = true;  ///< also by an earlier life
  bool is_busy_ = false;
  bool has_resumed_albums_ = false;
  bool has_read_ = false;
};

}  // namespace

void spawn_chronicler(node::Node& node, History& history) {
  if (node.id().name == "n1") {
    (void)node.system().spawn<Chronicler>({}, &node, &history).value();
  }
}

}  // namespace troupe::all_features
