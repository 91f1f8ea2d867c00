#include "cluster-tests/all-features/scenario.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <utility>

#include "base/check.hpp"
#include "cluster-tests/all-features/application.hpp"
#include "cluster-tests/all-features/audit.hpp"
#include "cluster-tests/all-features/chimes.hpp"

namespace troupe::all_features {

namespace {

/// `rebalance --pinned` cuts off the handlers that are open after 5 s, and only the log says so.
bool has_pinned_move_without_store(const std::vector<Event>& events) {
  constexpr Id move_ms = 5'000;
  bool is_away = false;
  Id moves_until = 0;
  for (const Event& event : events) {
    if (event.what == "fault" && event.id != 0) {
      is_away = event.text == "store away" || (is_away && event.text != "store back");
      moves_until = event.text == "pinned actors move" ? event.id + move_ms : moves_until;
      if (is_away && event.id < moves_until) {
        return true;
      }
    }
  }
  return false;
}

using namespace std::chrono_literals;

constexpr std::array<const char*, Machines::count> nodes{"n1", "n2", "n3", "n4"};
constexpr base::Duration load_time = 20s;
/// Long enough for a takeover, a delivery's timeout and its longest back-off.
constexpr base::Duration quiet_time = 35s;
/// The end of the quiet time. It is longer than any pause of a retry.
constexpr base::Duration calm_time = 15s;
constexpr base::Duration step = 100ms;

}  // namespace

Scenario::Scenario(std::uint64_t seed, Machines& machines, History& history)
    : machines_(machines),
      history_(history),
      random_(seed),
      is_gentle_(seed % 2 == 0),
      has_bursts_(has_bursts(seed)),
      has_wrong_calendars_(seed % 3 == 1),
      has_long_outage_(seed % 11 < 2 && machines.can_skip_minutes()),
      has_ailments_(seed % 7 >= 4 && machines.ailments() != nullptr),
      awaits_slow_drain_(seed % 9 < 5 && machines.capacity() != nullptr) {}

std::vector<std::string> Scenario::run(int late_handlers_max) {
  start_missing(3);
  pass_until("listens", 3);
  enter(Phase::load, 1s);
  base::Duration outage_at = has_long_outage_ ? now_ + up_to(load_time / 2) : base::Duration::max();
  for (base::Duration end = now_ + load_time; now_ < end; pass(up_to(2500ms))) {
    if (now_ >= outage_at && !is_store_away_) {
      const base::Duration left = end - now_;
      take_store_away_for_long();
      end = now_ + left;
      outage_at = base::Duration::max();
    }
    if (is_gentle_ || random_.chance(0.5)) {
      add_gentle_fault();
    } else {
      add_harsh_fault();
    }
    if (has_wrong_calendars_ && machines_.calendars() != nullptr && random_.chance(0.3)) {
      step_calendars(*machines_.calendars());
    }
    if (machines_.capacity() != nullptr && random_.chance(0.33)) {
      overload(*machines_.capacity());
    }
    if (has_ailments_ && random_.chance(0.33)) {
      sicken(*machines_.ailments());
    }
  }
  enter(Phase::quiet, 0s);
  if (!is_gentle_ && random_.chance(0.5)) {
    kill_all();
  }
  end_faults();
  calm_down(quiet_time);
  if (had_wrong_calendar_) {
    pass(30s);  // an actor that is awake looks at the calendar for its reminders once a minute
  }
  if (!is_gentle_ && random_.chance(0.15)) {
    probe_with_one_broken_link();
  }
  return read_and_audit(late_handlers_max);
}

std::vector<std::string> Scenario::run_power_cuts(int count) {
  TROUPE_CHECK(!is_gentle_ && machines_.disk() != nullptr,
               "power cuts need an odd seed and a disk");
  start_missing(nodes.size());
  history_.set_phase(Phase::load);
  for (int cut = 0; cut < count; ++cut) {
    const auto listening = std::ranges::count(history_.events(), "listens", &Event::what);
    pass_until("listens", static_cast<std::size_t>(listening) + nodes.size());
    pass(1s + up_to(1s));
    if (cut % 2 == 0) {
      fail_syncs(*machines_.disk(), 1500ms);
      pass(3s + up_to(1s));  // what is confirmed afterwards has to last
    }
    cut_power(*machines_.disk());
    if (cut % 5 == 3 && cut + 1 < count) {
      pass(up_to(1500ms));  // the next one hits the start
      cut_power(*machines_.disk());
      ++cut;
    }
  }
  enter(Phase::quiet, 0s);
  calm_down(calm_time + 5s);
  return read_and_audit(0);
}

void Scenario::calm_down(base::Duration time) {
  pass(time - calm_time);
  history_.add({"calm", seconds_of(history_.true_time())});
  pass(calm_time);
  history_.add({"calm", seconds_of(history_.true_time())});
}

std::vector<std::string> Scenario::read_and_audit(int late_handlers_max) {
  enter(Phase::read_receivers, 2s);
  pass_until("read", receivers.size());
  pass_until("albums_shown", 1);
  pass_until("chronicle_read", 1);
  pass_until("serials_judged", 1);
  pass_until("crawls_judged", 1);
  enter(Phase::read_senders, 1s);
  pass_until("read", receivers.size() + senders.size());

  const std::vector<Event> events = history_.events();
  // Without the store, a drain may run out of time. It has to say so.
  const bool has_told_loss = std::ranges::count(events, "lost", &Event::what) > 0;
  auto problems =
      audit(events, {is_gentle_ && !has_told_loss && !has_pinned_move_without_store(events),
                     late_handlers_max, had_wrong_calendar_});
  if (is_gentle_ && has_told_loss && !was_store_away_) {
    problems.emplace_back("broken: a drain of a healthy cluster loses nothing");
  }
  return problems;
}

void Scenario::overload(Capacity& capacity) {
  const std::string node = nodes.at(random_.below(nodes.size()));
  const std::uint64_t choice = random_.below(4);
  if (choice == 3) {
    report("links slow", node);
    capacity.set_bandwidth(node, 200'000 + random_.below(1'000'000));
    mend_within(10s, [&capacity, node] { capacity.set_bandwidth(node, 0); });
  } else if (choice == 0) {
    report("store slow");
    capacity.set_time_a_save(5ms + up_to(40ms));
    mend_within(6s, [&capacity] { capacity.set_time_a_save({}); });
  } else if (choice == 1) {
    const std::uint64_t percent = random_.chance(0.5) ? 88 : 100;
    report("memory at " + std::to_string(percent), node);
    capacity.set_other_memory(node, percent);
    mend_within(6s, [&capacity, node] { capacity.set_other_memory(node, 0); });
  } else if (machines_.is_running(node)) {
    report("hot stalls", node);
    capacity.heat_stalls_of(node);
    mends_.emplace(now_ + 3s, [this] {
      if (const std::vector<std::string> sound = sound_nodes(); !sound.empty()) {
        machines_.rebalance(sound.front());
      }
    });
    mends_.emplace(now_ + 4s + up_to(10s), [&capacity] { capacity.heat_stalls_of(""); });
  }
}

void Scenario::sicken(Ailments& ailments) {
  const std::vector<std::string> sound = sound_nodes();
  if (sound.empty()) {
    return;
  }
  const std::string& node = sound[random_.below(sound.size())];
  const std::uint64_t choice = random_.below(is_gentle_ ? 2 : 3);
  if (choice == 0) {
    report("pinned actors move", node);
    ailments.move_pinned(node);
  } else if (choice == 1) {
    report("starts fail", node);
    history_.refuses_starts = node;
    mend_within(8s, [this] { history_.refuses_starts.clear(); });
  } else {
    report("store distant", node);
    ailments.set_round_trip(node, 1100ms + up_to(1s));
    mend_within(25s, [&ailments, own = std::string{node}] { ailments.set_round_trip(own, {}); });
  }
}

/// Large crates need 3 s to a node that drains, and as long to the next one. Small ones follow.
void Scenario::flood_slow_links(Capacity& capacity, const std::string& from,
                                const std::string& to) {
  const std::vector<std::string> held = capacity.stalls_of(to);
  if (held.empty()) {
    return;
  }
  awaits_slow_drain_ = false;
  report("links slow for a drain", to);
  const std::uint64_t bytes_a_second = 500'000 + random_.below(500'000);
  capacity.set_bandwidth(to, bytes_a_second);
  mends_.emplace(now_ + 10s, [&capacity, to] { capacity.set_bandwidth(to, 0); });
  const auto ship = [this, &capacity, from, stall = held.front()](Id id, std::size_t bytes) {
    if (std::ranges::count(sound_nodes(), from) > 0 && capacity.ship(from, stall, id, bytes)) {
      history_.add({"shipped", id, 1, stall});
    }
  };
  for (Id id = 1; id <= 40; ++id) {
    if (id <= 3) {
      ship(id, bytes_a_second);
    } else {
      mends_.emplace(now_ + id * 200ms, [ship, id] { ship(id, 0); });
    }
  }
}

/// For up to ten minutes. Other faults go on until they are mended, and no new one begins.
void Scenario::take_store_away_for_long() {
  report("store away for long");
  was_store_away_ = true;
  machines_.set_store_away(true);
  history_.is_in_long_outage = true;
  pass(20s + up_to(random_.chance(0.3) ? 580s : 80s));
  history_.is_in_long_outage = false;
  report("store back");
  machines_.set_store_away(false);
}

void Scenario::add_gentle_fault() {
  const std::vector<std::string> sound = sound_nodes();
  const std::uint64_t choice = random_.below(machines_.disk() != nullptr ? 17 : 16);
  if (choice < 5 || sound.size() < 2) {
    start_missing(1 + random_.below(2));
    return;
  }
  const std::size_t at = random_.below(sound.size());
  const std::string& node = sound[at];
  if (choice < 11 && (sound.size() > 2 || !is_gentle_)) {
    if (awaits_slow_drain_) {
      flood_slow_links(*machines_.capacity(), sound[(at + 1) % sound.size()], node);
    }
    report("drain", node);
    draining_.insert(node);
    machines_.drain(node);
  } else if (choice < 13) {
    report("rebalance", node);
    machines_.rebalance(node);
  } else if (choice < 15) {
    report("reset", node);
    machines_.reset_connections(node, sound[(at + 1) % sound.size()]);
  } else if (choice == 16) {
    fail_syncs(*machines_.disk(), 6s);
  } else if (!std::exchange(is_store_away_, true)) {
    report("store away");
    was_store_away_ = true;
    machines_.set_store_away(true);
    mend_within(14s, [this] {
      report("store back");
      is_store_away_ = false;
      machines_.set_store_away(false);
    });
  }
}

void Scenario::add_harsh_fault() {
  const std::string node = nodes.at(random_.below(nodes.size()));
  const std::uint64_t choice = random_.below(machines_.disk() != nullptr ? 12 : 10);
  if (choice >= 10) {
    cut_power(*machines_.disk());
  } else if (choice < 3) {
    kill(node);
  } else if (choice < 4) {
    kill_all();
    start_missing(nodes.size());
  } else if (choice < 7) {
    cut_network();
  } else if (machines_.is_running(node) && frozen_.insert(node).second) {
    report("freeze", node);
    machines_.set_frozen(node, true);
    mend_within(10s, [this, node] {
      if (frozen_.erase(node) > 0) {
        report("thaw", node);
        machines_.set_frozen(node, false);
      }
    });
  }
}

void Scenario::fail_syncs(Disk& disk, base::Duration time_max) {
  if (std::exchange(is_store_away_, true)) {
    return;
  }
  report("syncs fail");
  was_store_away_ = true;
  disk.set_syncs_failing(true);
  mend_within(time_max, [this, &disk] {
    report("syncs work");
    is_store_away_ = false;
    disk.set_syncs_failing(false);
  });
}

void Scenario::cut_power(Disk& disk) {
  kill_all();
  report("power cut");
  disk.cut_power();
  start_missing(nodes.size());
}

/// Of one machine or of all, forwards or back, by a day or by years.
void Scenario::step_calendars(Calendars& calendars) {
  const int days = (random_.chance(0.5) ? 1 : 3 * 365) * (random_.chance(0.5) ? 1 : -1);
  const bool hits_all = random_.chance(0.3);
  const std::size_t one = random_.below(nodes.size());
  had_wrong_calendar_ = true;
  history_.add({"calendar_days", days});
  for (std::size_t at = 0; at < nodes.size(); ++at) {
    if (const std::string node = nodes.at(at); hits_all || at == one) {
      report("calendar wrong", node);
      calendars.set_calendar_error(node, days * 24h);
      mend_within(10s, [this, &calendars, node] {
        report("calendar right", node);
        calendars.set_calendar_error(node, {});
      });
    }
  }
}

/// Either into two sides, or each direction of each link by chance.
void Scenario::cut_network() {
  const std::uint64_t sides = random_.chance(0.5) ? random_.below(1U << nodes.size()) : 0;
  for (std::size_t from = 0; from < nodes.size(); ++from) {
    for (std::size_t to = 0; to < nodes.size(); ++to) {
      const bool is_cut =
          sides == 0 ? random_.chance(0.3) : ((sides >> from ^ sides >> to) & 1U) != 0;
      if (from != to && is_cut) {
        report(std::string{"cut to "} + nodes.at(to), nodes.at(from));
        machines_.cut(nodes.at(from), nodes.at(to));
      }
    }
  }
  mend_within(10s, [this] {
    report("heal");
    machines_.heal();
  });
}

void Scenario::kill(const std::string& node) {
  if (!machines_.is_running(node)) {
    return;
  }
  Witnesses* const witnesses = machines_.witnesses();
  // It may die with its node, be late, or be cut off from some members or from all.
  if (witnesses != nullptr && random_.chance(0.8)) {
    mend_within(random_.chance(0.6) ? 5ms : 8s,
                [this, node, tell = witnesses->witness_of(node), members = random_.below(4)] {
                  report("witness tells " + std::to_string(members), node);
                  tell(members);
                });
  }
  report("kill", node);
  frozen_.erase(node);
  machines_.kill(node);
}

void Scenario::kill_all() {
  for (const char* node : nodes) {
    kill(node);
  }
}

void Scenario::end_faults() {
  const auto is_running = [this](const std::string& node) { return machines_.is_running(node); };
  const base::Duration end = now_ + 60s;
  while (!mends_.empty() || std::ranges::any_of(draining_, is_running)) {
    if (now_ > end) {
      history_.add({"wrong", 0, 1, "-", "a drain does not end"});
      break;
    }
    pass(step);
  }
  start_missing(nodes.size());
}

void Scenario::probe_with_one_broken_link() {
  const std::size_t one = random_.below(nodes.size());
  const std::size_t other = (one + 1 + random_.below(nodes.size() - 1)) % nodes.size();
  report(std::string{"lasting cut to "} + nodes.at(other), nodes.at(one));
  machines_.cut(nodes.at(one), nodes.at(other));
  machines_.cut(nodes.at(other), nodes.at(one));
  pass(30s);
  enter(Phase::probe, 9s);
  machines_.heal();
  enter(Phase::quiet, 20s);
}

void Scenario::start_missing(std::size_t count) {
  for (const char* node : nodes) {
    if (count > 0 && !machines_.is_running(node)) {
      --count;
      draining_.erase(node);
      report("start as client " + std::to_string(++processes_), node);
      machines_.start(node, {processes_, has_bursts_});
    }
  }
}

void Scenario::enter(Phase phase, base::Duration time) {
  report("phase " + std::to_string(static_cast<int>(phase)));
  history_.set_phase(phase);
  pass(time);
}

void Scenario::pass(base::Duration time) {
  const base::Duration end = now_ + time;
  while (!mends_.empty() && mends_.begin()->first <= end) {
    const auto mend = mends_.extract(mends_.begin());
    machines_.pass(mend.key() - std::exchange(now_, mend.key()));
    mend.mapped()();
  }
  machines_.pass(end - std::exchange(now_, end));
}

void Scenario::pass_until(const std::string& what, std::size_t count) {
  for (const base::Duration end = now_ + 30s; now_ < end; pass(5 * step)) {
    if (std::cmp_greater_equal(std::ranges::count(history_.events(), what, &Event::what), count)) {
      return;
    }
  }
}

void Scenario::mend_within(base::Duration time, std::function<void()> mend) {
  mends_.emplace(now_ + up_to(time), std::move(mend));
}

void Scenario::report(const std::string& fault, const std::string& node) {
  history_.add({"fault", now_ / 1ms, 1, node, fault});
}

std::vector<std::string> Scenario::sound_nodes() {
  std::vector<std::string> sound;
  for (const char* node : nodes) {
    if (machines_.is_running(node) && !frozen_.contains(node) && !draining_.contains(node)) {
      sound.emplace_back(node);
    }
  }
  return sound;
}

base::Duration Scenario::up_to(base::Duration time) {
  return base::Duration{random_.below(static_cast<std::uint64_t>(time.count()))};
}

}  // namespace troupe::all_features
