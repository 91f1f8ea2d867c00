#include "cluster-tests/all-features/serials.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "cluster-tests/all-features/application.hpp"
#include "jobs/batch/batch_actor.hpp"
#include "jobs/schedule/schedule_actor.hpp"

namespace troupe::all_features {

namespace {

using namespace std::chrono_literals;

constexpr base::Duration serial_timeout = 8s;
constexpr base::Duration serial_delay = 1500ms;
constexpr Id episodes = 3;  ///< in each batch, whose id is that of the first
constexpr int scenes = 3;
constexpr const char* serial_schedule = "system/schedule/news";
/// For each batch of a serial, those before it.
constexpr std::array<std::array<int, 2>, 4> seasons{{{-1, -1}, {0, -1}, {0, -1}, {1, 2}}};

std::string season_id(Id first) {
  return "serial/" + std::to_string(first);
}

struct Episode {
  using Reply = Id;
  static constexpr bool idempotent = true;
  Id id = 0;
  bool flops = false;           ///< until it has a checkpoint
  std::string prequel{};        ///< a batch whose results it needs
  base::WallTime not_before{};  ///< by a calendar that is right
  TROUPE_MESSAGE(Episode, id, flops, prequel, not_before)
};
struct Pilot {
  Id id = 0;
  static constexpr auto once = &Pilot::id;
  bool is_late = false;
  TROUPE_MESSAGE(Pilot, id, is_late)
};
struct ShowStudio {
  TROUPE_MESSAGE(ShowStudio)
};

class Cast final : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Episode>;
  explicit Cast(History& history) : history_(history) {}

  actors::Task<Id> on(Episode m, actors::JobContext job) {
    const int first = job.last_checkpoint<int>().value_or(0);
    if (m.id == 0) {
      history_.add({"broadcast", 0, job.attempt(), job.id()});
      co_return 0;
    }
    history_.add({"aired", m.id, job.attempt(), "-", std::to_string(first)});
    if (history_.true_time() < m.not_before) {
      history_.add({"aired_early", m.id});
    }
    for (int scene = first + 1; scene <= scenes; ++scene) {
      co_await delay(100ms);
      job.checkpoint(scene);
      if (m.flops && first == 0) {
        throw actors::Refusal{"a flop"};
      }
    }
    bool has_prequel = true;
    if (!m.prequel.empty()) {
      const node::control::ReadBatchInOrder request{};
      auto reading = find<node::BatchActor>("system/batch", m.prequel).ask(request, serial_timeout);
      const auto read = co_await std::move(reading);
      has_prequel = read.ok() ? read->is_over : read.error().code != base::Errc::not_found;
    }
    history_.add({"wrapped", m.id});
    co_return has_prequel ? m.id : -1;
  }

 private:
  History& history_;
};

class Studio final : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Pilot, ShowStudio>;
  explicit Studio(History& history) : history_(history) {}

  void on(const Pilot& m) {
    const Episode episode{.id = m.id, .not_before = history_.true_time() + serial_delay};
    deliver(find<Cast>(m.is_late ? "no cast" : "cast"), episode,
            {.delay = serial_delay, .start_within = m.is_late ? 2s : 0s});
    notices_[m.id] = m.is_late ? "late" : "in time";
  }
  void on(const actors::Replied<Episode>& r) { notices_[r.message.id] += ", replied"; }
  void on(const actors::Undelivered& u) {
    notices_[u.message<Episode>().value().id] += ", " + std::string{to_string(u.reason)};
  }
  void on(const ShowStudio& /*unused*/) {
    for (const auto& [id, text] : notices_) {
      history_.add({"pilot", id, 1, name(), text});
    }
  }

 private:
  History& history_;
  std::map<Id, std::string> notices_;
  TROUPE_STATE(notices_)
};

/// What the history says of the episodes.
class Credits {
 public:
  explicit Credits(const std::vector<Event>& events) {
    for (std::size_t at = 0; at < events.size(); ++at) {
      const Event& event = events[at];
      has_right_calendars = has_right_calendars && event.what != "calendar_days";
      if (event.what == "aired") {
        aired[event.id].push_back({at, event.count, std::stoi(event.text)});
      } else if (event.what == "wrapped") {
        wrapped.emplace(event.id, at);
      } else if (event.what == "season") {
        submitted.insert(event.id);
      }
    }
  }

  struct Attempt {
    std::size_t at = 0;
    Id number = 0;
    int checkpoint = 0;
  };

  /// Whether no episode of the one batch has begun before all of the other had ended.
  [[nodiscard]] bool is_after(Id season, Id before) const {
    for (auto at = aired.lower_bound(season); at != aired.lower_bound(season + episodes); ++at) {
      for (Id id = before; id < before + episodes; ++id) {
        if (!wrapped.contains(id) || wrapped.at(id) > at->second.front().at) {
          return false;
        }
      }
    }
    return true;
  }
  /// An attempt that was given up may still run, so only batches without one are judged.
  [[nodiscard]] bool ran_one_by_one(Id season) const {
    std::map<std::size_t, std::size_t> spans;
    for (Id id = season; id < season + episodes; ++id) {
      if (!aired.contains(id) || aired.at(id).size() != 1 || !wrapped.contains(id)) {
        return true;
      }
      spans[aired.at(id).front().at] = wrapped.at(id);
    }
    return std::ranges::adjacent_find(spans, [](const auto& one, const auto& next) {
             return next.first < one.second;
           }) == spans.end();
  }
  [[nodiscard]] bool kept_checkpoints(Id id) const {
    std::map<Id, int> by_attempt;
    for (const Attempt& each : aired.contains(id) ? aired.at(id) : std::vector<Attempt>{}) {
      by_attempt[each.number] = each.checkpoint;
    }
    return std::ranges::is_sorted(by_attempt, {}, &std::pair<const Id, int>::second);
  }

  std::map<Id, std::vector<Attempt>> aired;
  std::map<Id, std::size_t> wrapped;  ///< the first time
  std::set<Id> submitted;
  bool has_right_calendars = true;
};

class Producer final : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Tick>;
  static constexpr bool reentrant = true;

  Producer(node::Node* node, History* history, ClientOptions options)
      : node_(*node), history_(*history), next_id_((options.number << 32U) + (Id{3} << 30U)) {}

  void on_start() override { every(500ms, Tick{}); }
  actors::Task<> on(Tick /*unused*/) {
    const Phase phase = history_.phase();
    const bool is_judge = node_.id().name == "n1";
    if (!node_.is_ready()) {
      co_return;
    }
    if (phase == Phase::load && !history_.is_in_long_outage) {
      co_await produce();
    } else if (phase == Phase::quiet && is_judge && !std::exchange(is_mending_, true)) {
      co_await mend_all();
      is_mending_ = false;
    } else if (phase == Phase::read_receivers && is_judge && !std::exchange(has_judged_, true)) {
      co_await judge_all();
    }
  }

 private:
  actors::ActorRef<node::BatchActor> season(Id first) {
    return find<node::BatchActor>("system/batch", season_id(first));
  }
  void expect(bool holds, Id id, const char* promise) {
    if (!holds) {
      history_.add({"wrong", id, 1, "-", std::string{"it is not so that "} + promise});
    }
  }

  actors::Task<> produce() {
    const std::uint64_t choice = random().below(100);
    if (choice < 5) {
      co_await make_serial();
    } else if (choice < 8) {
      const Pilot pilot{next_id_++, random().chance(0.5)};
      auto asking = find<Studio>("studio/1").ask(pilot, serial_timeout);
      (void)co_await std::move(asking);
    } else if (choice < 16) {
      node::control::SetSchedule order{.to = "cast", .message = "Episode", .cron = "* * * * *"};
      order.messages.push_back(base::to_wire_by_name(Episode{}));
      // It is gone soon, so a second submit of one occurrence would run again.
      order.options = {.backoff = random().chance(0.5) ? 1s : 2s, .retention = 1s};
      auto setting = find<node::ScheduleActor>(serial_schedule).ask(order, serial_timeout);
      const auto set = co_await std::move(setting);
      if (set.ok()) {
        history_.add({"news_set", seconds_of(history_.true_time())});
      }
    }
  }

  [[nodiscard]] node::control::PlanBatch plan_of(Id serial, std::size_t number,
                                                 const std::string& plot) const {
    node::control::PlanBatch batch{.to = "cast", .message = "Episode"};
    batch.part = {.backoff = 100ms, .retention = std::chrono::years{9}};
    Episode episode;
    for (const int before : seasons.at(number)) {
      if (before >= 0) {
        episode.prequel = batch.plan.after.emplace_back(season_id(serial + before * episodes));
      }
    }
    if (number == 0) {
      batch.plan = {.delay = plot == "cancel" ? 1h : serial_delay, .running_max = 1};
      batch.part.retention = 1s;
      episode.not_before = history_.true_time() + batch.plan.delay;
    } else if (number == 3 && plot == "late") {
      batch.to = "no cast";
      batch.plan.start_within = 2s;
    }
    for (Id index = 0; index < episodes; ++index) {
      episode.id = serial + static_cast<Id>(number) * episodes + index;
      episode.flops = plot == "retry" && number == 0 && index == 1;
      batch.part.messages.push_back(base::to_wire_by_name(episode));
    }
    return batch;
  }

  actors::Task<> make_serial() {
    const Id serial = std::exchange(next_id_, next_id_ + std::ssize(seasons) * episodes);
    constexpr std::array plots{"-", "-", "retry", "cancel", "late"};
    const std::string plot = plots.at(random().below(plots.size()));
    history_.add({"serial", serial, 1, "-", plot});
    for (std::size_t number = 0; number < seasons.size() && history_.phase() == Phase::load;
         ++number) {
      const Id first = serial + static_cast<Id>(number) * episodes;
      const node::control::PlanBatch batch = plan_of(serial, number, plot);
      auto submitting = season(first).ask(batch, serial_timeout);
      const auto submitted = co_await std::move(submitting);
      if (!submitted.ok()) {
        break;
      }
      history_.add({"season", first});
    }
    co_await delay(3s);
    if (history_.phase() == Phase::load) {
      co_await mend(serial, plot);
    }
  }

  /// Retries or cancels its first batch. Returns whether nothing is left to do.
  actors::Task<bool> mend(Id serial, std::string plot) {
    if (plot != "retry" && plot != "cancel") {
      co_return true;
    }
    const node::control::ShowBatch question{};
    auto showing = season(serial).ask(question, serial_timeout);
    const auto shown = co_await std::move(showing);
    if (!shown.ok()) {
      co_return shown.error().code == base::Errc::not_found;
    }
    if (plot == "cancel" && !shown->is_over()) {
      const node::control::CancelBatch order{};
      auto cancelling = season(serial).ask(order, serial_timeout);
      (void)co_await std::move(cancelling);
    } else if (plot == "retry" && shown->failed > 0) {
      const node::control::RetryBatch order{};
      auto retrying = season(serial).ask(order, serial_timeout);
      (void)co_await std::move(retrying);
      co_return false;
    }
    co_return shown->is_over();
  }

  actors::Task<> mend_all() {
    const std::vector<Event> events = history_.events();
    for (const Event& event : events) {
      if (event.what == "serial" && !mended_.contains(event.id)) {
        auto mending = mend(event.id, event.text);
        if (const bool is_mended = co_await std::move(mending); is_mended) {
          mended_.insert(event.id);
        }
      }
    }
  }

  /// The order and the limits hold for each batch. One that was submitted for sure has also ended.
  actors::Task<> judge(const Credits& credits, Id serial, std::size_t number, std::string plot) {
    const Id first = serial + static_cast<Id>(number) * episodes;
    for (const int before : seasons.at(number)) {
      expect(before < 0 || credits.is_after(first, serial + before * episodes), first,
             "a batch begins after those before it");
    }
    for (Id id = first; id < first + episodes; ++id) {
      expect(plot == "retry" || credits.kept_checkpoints(id), id, "checkpoints only advance");
    }
    if (number == 0) {
      expect(credits.ran_one_by_one(first), first, "running_max holds");
      co_return;
    }
    // A calendar that was ahead may have put its start years away.
    if (!credits.submitted.contains(first) || !credits.has_right_calendars) {
      co_return;
    }
    const node::control::ReadBatchInOrder request{};
    auto reading = season(first).ask(request, serial_timeout);
    const auto page = co_await std::move(reading);
    expect(page.ok() && page->is_over && std::ssize(page->results) == episodes, first,
           "no batch stays blocked behind finished ones");
    std::string reason = number == 3 && plot == "late" ? "not_started" : "";
    reason = plot == "cancel" ? "cancelled" : reason;
    for (std::size_t at = 0; page.ok() && at < page->results.size(); ++at) {
      const node::control::BatchResult& result = page->results[at];
      const Id id = first + static_cast<Id>(at);
      expect(result.reason == reason, id, "a planned job ends for the right reason");
      expect(!reason.empty() || result.reply == base::to_wire(id), id,
             "results come in order, and a batch stays for those behind it");
      expect(reason.empty() || !credits.aired.contains(id), id,
             "a job that was ended never begins");
    }
  }

  actors::Task<> judge_schedule(const std::vector<Event>& events, bool has_right_calendars) {
    std::set<std::pair<std::string, Id>> attempts;
    for (const Event& event : events) {
      expect(event.what != "broadcast" || attempts.emplace(event.actor, event.count).second, 0,
             "an occurrence gives at most one batch");
    }
    const auto set = std::ranges::find(events, "news_set", &Event::what);
    if (set == events.end() || !has_right_calendars) {
      co_return;
    }
    const Id now = seconds_of(history_.true_time());
    const node::control::ShowSchedule question{};
    auto showing = find<node::ScheduleActor>(serial_schedule).ask(question, serial_timeout);
    const auto shown = co_await std::move(showing);
    const std::vector<node::control::ScheduleRun> runs = shown.value_or({}).runs;
    const Id last_minute = (now - 10) / 60 * 60;
    expect(shown.ok() && (last_minute <= set->id ||
                          (!runs.empty() && seconds_of(runs[0].due) >= last_minute)),
           0, "a schedule loses no occurrence");
    for (const node::control::ScheduleRun& run : runs) {
      expect(
          run.outcome == "succeeded" || run.outcome == "skipped" || seconds_of(run.due) > now - 10,
          0, "a schedule knows how its runs have ended");
    }
  }

  actors::Task<> judge_all() {
    const ShowStudio question{};
    auto showing = find<Studio>("studio/1").ask(question, serial_timeout);
    const auto shown = co_await std::move(showing);
    expect(shown.ok(), 0, "the studio answers");
    const std::vector<Event> events = history_.events();
    const Credits credits{events};
    for (const Event& event : events) {
      for (std::size_t number = 0; event.what == "serial" && number < seasons.size(); ++number) {
        auto judging = judge(credits, event.id, number, event.text);
        co_await std::move(judging);
      }
      if (credits.has_right_calendars) {
        expect(event.what != "aired_early", event.id, "no job begins before its time");
        expect(event.what != "pilot" || event.text == "late, not_started" ||
                   event.text == "in time, replied",
               event.id, "a delayed job ends once, and for the right reason");
      }
    }
    auto judging = judge_schedule(events, credits.has_right_calendars);
    co_await std::move(judging);
    history_.add({"serials_judged"});
  }

  node::Node& node_;
  History& history_;
  Id next_id_;
  std::set<Id> mended_;
  bool is_mending_ = false;
  bool has_judged_ = false;
};

}  // namespace

void host_serials(node::Node& node, History& history, const actors::SpawnOptions& options) {
  node.host<Cast>("cast", {.workers = 2}, std::ref(history));
  node.host<Studio>("studio/*", options, std::ref(history));
}

void spawn_producer(node::Node& node, History& history, ClientOptions options) {
  (void)node.system().spawn<Producer>({}, &node, &history, options).value();
}

}  // namespace troupe::all_features
