#include "cluster-tests/all-features/films.hpp"

#include <atomic>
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
struct Develop {
  static constexpr bool idempotent = true;
  Id id = 0;
  TROUPE_MESSAGE(Develop, id)
};
struct CutTake {
  Id id = 0;
  TROUPE_MESSAGE(CutTake, id)
};

std::string true_ms(const History& history) {
  return std::to_string(history.true_time().time_since_epoch() / 1ms);
}

/// The take runs until the result is released.
std::shared_ptr<void> shoot(History& history, const std::string& pool, Id id,
                            std::uint32_t attempt) {
  const base::WallTime start = history.true_time();
  history.add({"shot", id, 1, pool, true_ms(history)});
  history.add({"attempt", id, 1, pool, std::to_string(attempt)});
  return {
      nullptr, [&history, pool, id, start](void* /*unused*/) {
        history.add({"wrapped", id, 1, pool, std::to_string((history.true_time() - start) / 1ms)});
      }};
}

bool is_postponed(const Take& take, const History& history, base::Random& random) {
  return take.plot == Plot::postpones && history.phase() == Phase::load && random.chance(0.7);
}

base::Duration length_of(const Take& take) {
  const bool hangs = take.plot == Plot::hangs || take.plot == Plot::cut_later;
  return hangs ? base::Duration{1h} : base::Duration{100ms};
}

class Camera final : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Take>;
  explicit Camera(History& history) : history_(history) {}

  actors::Task<bool> on(Take m, actors::JobContext job) {
    if (is_postponed(m, history_, random())) {
      throw actors::RetryAfter{300ms};
    }
    const std::shared_ptr<void> wrap = shoot(history_, studio, m.id, job.attempt());
    const base::TimePoint end = now() + length_of(m);
    while (now() < end && !job.stop_requested()) {
      co_await delay(100ms);
    }
    co_return job.stop_requested();
  }

 private:
  History& history_;
};

/// Each process has one. Its jobs go on through an outage of the store, while others wait.
class Darkroom final : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Take>;
  using Count = std::shared_ptr<std::atomic<int>>;
  Darkroom(History& history, Count running) : history_(history), running_(std::move(running)) {}

  actors::Task<bool> on(Take m, actors::JobContext job) {
    const std::shared_ptr<void> wrap = shoot(history_, "darkroom", m.id, job.attempt());
    if (++*running_ > 1) {
      history_.add({"crowded", m.id});
    }
    const std::shared_ptr<void> counted{nullptr, [running = running_](void*) { --*running; }};
    co_await delay(1s);
    while (history_.is_in_long_outage) {
      co_await delay(1s);
    }
    co_await delay(2s);
    co_return job.stop_requested();
  }

 private:
  History& history_;
  Count running_;
};

/// That of one node fails every job.
class Lab final : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Develop>;
  explicit Lab(History& history) : history_(history) {}

  actors::Task<> on(Develop m) {
    if (system().node().name == "n3") {
      history_.add({"spoilt", m.id});
      throw std::runtime_error{"no chemicals"};
    }
    co_await delay(50ms);
    history_.add({"developed", m.id});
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
    const bool lingers = m.plot == Plot::lingers;
    const char* const pool = lingers ? "darkrooms" : m.is_for_agency ? agency : studio;
    deliver(find<Camera>(pool), Take{m.id, m.plot},
            {.attempts = lingers ? 0 : take_attempts,
             .backoff = 100ms,
             .timeout = time_limit_of(m.plot),
             .priority = static_cast<int>(random().below(3)),
             .key = key});
    deliver(find<Lab>("labs"), Develop{m.id}, {.backoff = 100ms});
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
  node.host<Camera>(studio,
                    {.workers = 2, .running_jobs_max = studio_jobs_max, .jobs_per_second = 20},
                    std::ref(history));
  node.host<Darkroom>("darkrooms", {.workers = 1}, std::ref(history),
                      std::make_shared<std::atomic<int>>());
  node.host<Lab>("labs", {.workers = 2}, std::ref(history));
  node.host<Critic>("critics", {.workers = 4}, std::ref(history));
  node.host<Critic>("critic/*", {}, std::ref(history));
  node.host<Director>("director/*", options, std::ref(history));
}

std::unique_ptr<harness::ExternalWorker> make_freelancer(History& history, base::Random& random,
                                                         bool has_limit, std::string process) {
  node::control::Work request{.name = agency, .types = {actors::message_type<Take>.id}};
  request.process = process;
  request.running_jobs_max = has_limit ? studio_jobs_max : 0;
  const auto handler = [&history, &random, process = std::move(process)](
                           const node::control::Job& job, const actors::JobContext& /*unused*/) {
    const Take take = base::from_wire<Take>(job.body).value();
    harness::ExternalWorker::Plan plan;
    if (is_postponed(take, history, random)) {
      plan.result.retry_after = 300ms;
      return plan;
    }
    // Brief jobs make the queue permit the next ones early.
    plan.time = take.plot == Plot::replies ? base::Duration{1ms} : length_of(take);
    plan.result.reply = base::to_wire(false);
    history.add({"hired", take.id, 1, process, true_ms(history)});
    plan.guard = {nullptr, [&history, process, id = take.id,
                            wrap = shoot(history, agency, take.id, job.attempt)](void*) mutable {
                    wrap.reset();
                    history.add({"dismissed", id, 1, process});
                  }};
    return plan;
  };
  return std::make_unique<harness::ExternalWorker>(std::move(request), handler);
}

}  // namespace troupe::all_features
