#include "cluster-tests/all-features/films.hpp"

#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace troupe::all_features {

namespace {

using namespace std::chrono_literals;

struct Take {
  using Reply = bool;  ///< whether it has seen its stop token
  static constexpr bool idempotent = true;
  Id id = 0;
  Plot plot = Plot::replies;
  TROUPE_MESSAGE(Take, id, plot)
};
struct Review {
  static constexpr bool idempotent = true;
  Id id = 0;
  base::Duration time{};
  TROUPE_MESSAGE(Review, id, time)
};
struct CutTake {
  Id id = 0;
  TROUPE_MESSAGE(CutTake, id)
};

std::string true_ms(const History& history) {
  return std::to_string(history.true_time().time_since_epoch() / 1ms);
}

class Camera final : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Take>;
  explicit Camera(History& history) : history_(history) {}

  actors::Task<bool> on(Take m, actors::JobContext job) {
    if (m.plot == Plot::postpones && history_.phase() == Phase::load && random().chance(0.7)) {
      throw actors::RetryAfter{300ms};
    }
    history_.add({"shot", m.id, 1, name(), true_ms(history_)});
    const std::shared_ptr<void> wrap{nullptr, [&history = history_, id = m.id](void* /*unused*/) {
                                       history.add({"wrapped", id});
                                     }};
    const bool hangs = m.plot == Plot::hangs || m.plot == Plot::cut_later;
    const base::TimePoint end = now() + (hangs ? base::Duration{10min} : base::Duration{100ms});
    while (now() < end && !job.stop_requested()) {
      co_await delay(100ms);
    }
    co_return job.stop_requested();
  }

 private:
  History& history_;
};

/// Hears of a cancel only when that is stored, like any receiver.
class Critic final : public actors::Actor {
 public:
  using Protocol = actors::Protocol<CutTake, Review>;
  explicit Critic(History& history) : history_(history) {}
  actors::Task<> on(Review m) { co_await delay(m.time); }
  void on(const CutTake& m) { history_.add({"cut", m.id, 1, name(), true_ms(history_)}); }

 private:
  History& history_;
};

class Director final : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Film, ShowFilms>;
  explicit Director(History& history) : history_(history) {}

  Id on(const Film& m) {
    const std::string key = std::to_string(m.id);
    deliver(find<Camera>("studio"), Take{m.id, m.plot},
            {.attempts = take_attempts,
             .backoff = 100ms,
             .timeout = m.plot == Plot::hangs ? 300ms : 0ms,
             .priority = static_cast<int>(random().below(3)),
             .key = key});
    if (m.plot == Plot::cut_at_once) {
      cut(m.id);
    } else if (m.plot == Plot::cut_later) {
      // Another job sets the time, because the first one keeps its worker whatever the calendar
      // does.
      deliver(find<Critic>("critics"), Review{m.id, 1ms * random().below(1'000)});
    }
    facts_[m.id].emplace_back("filmed");
    return m.id;
  }
  void on(const actors::Replied<Review>& r) { cut(r.message.id); }
  void on(const actors::Replied<Take>& r) { note_end(r.message.id, r.reply ? "late" : "replied"); }
  void on(const actors::Undelivered& u) {
    note_end(u.message<Take>().value().id, std::string{to_string(u.reason)});
  }
  void on(const ShowFilms& /*unused*/) {
    for (const auto& [id, facts] : facts_) {
      for (const std::string& fact : facts) {
        history_.add({fact == "filmed" ? fact : "take_ended", id, 1, name(), fact});
      }
    }
  }

 private:
  void cut(Id id) {
    cancel<Take>(std::to_string(id));
    (void)find<Critic>("critic/1").tell(CutTake{id});
  }
  void note_end(Id id, const std::string& how) { facts_[id].push_back(how); }

  History& history_;
  actors::StoredMap<Id, std::vector<std::string>> facts_;
  TROUPE_STATE(facts_)
};

}  // namespace

void host_films(node::Node& node, History& history, const actors::SpawnOptions& options) {
  node.host<Camera>("studio",
                    {.workers = 2, .running_jobs_max = studio_jobs_max, .jobs_per_second = 20},
                    std::ref(history));
  node.host<Critic>("critics", {.workers = 4}, std::ref(history));
  node.host<Critic>("critic/*", {}, std::ref(history));
  node.host<Director>("director/*", options, std::ref(history));
}

}  // namespace troupe::all_features
