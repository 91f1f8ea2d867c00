#include "actors/cell/run_book.hpp"

#include <algorithm>
#include <utility>

#include "actors/cell/actor_cell.hpp"

namespace troupe::actors {

namespace {

void send_report(ReplyRight asker, RunReport report) {
  if (asker) {
    ActorCell::call_outside([&] {
      asker.send(Envelope::of(BlockKind::reply, message_type<RunReport>, std::move(report)));
    });
  }
}

bool has_ended(const RunReport& report) {
  return report.state != RunReport::State::running;
}

}  // namespace

void RunBook::note(std::uint64_t run, RunReport report, base::ActorId owner) {
  ReplyRight asker;
  {
    const base::MutexLock lock{mutex_};
    Run& known = runs_[run];
    if (has_ended(known.report)) {
      return;
    }
    known.report = report;
    known.owner = owner;
    known.noted_at = clock_.coarse_now();
    if (has_ended(report)) {
      asker = std::move(known.asker);
    }
    look_later();
  }
  send_report(std::move(asker), std::move(report));
}

void RunBook::await(std::uint64_t run, ReplyRight asker) {
  RunReport report{RunReport::State::unknown};
  {
    const base::MutexLock lock{mutex_};
    if (const auto known = runs_.find(run); known != runs_.end()) {
      report = known->second.report;
      if (!has_ended(report)) {
        std::swap(asker, known->second.asker);
      }
    }
  }
  send_report(std::move(asker), std::move(report));
}

void RunBook::forget(std::uint64_t run) {
  ReplyRight asker;
  {
    const base::MutexLock lock{mutex_};
    if (const auto known = runs_.extract(run)) {
      asker = std::move(known.mapped().asker);
    }
  }
  send_report(std::move(asker), {RunReport::State::unknown});
}

std::map<std::uint64_t, RunReport> RunBook::take_all(base::ActorId owner) {
  std::map<std::uint64_t, RunReport> reports;
  {
    const base::MutexLock lock{mutex_};
    for (const auto& [number, run] : runs_) {
      if (run.owner == owner) {
        reports[number] = run.report;
      }
    }
  }
  for (const auto& [number, report] : reports) {
    forget(number);
  }
  std::erase_if(reports, [](const auto& run) { return !has_ended(run.second); });
  return reports;
}

bool RunBook::has_fresh_report() const {
  const base::TimePoint now = clock_.now();
  const base::MutexLock lock{mutex_};
  return std::ranges::any_of(runs_, [now](const auto& entry) {
    const Run& run = entry.second;
    // A sender that has not counted a run never asks for it.
    const bool has_begun = run.report.state != RunReport::State::not_begun;
    return has_ended(run.report) && !run.owner &&
           now < run.noted_at + (has_begun ? report_awaited : await_time);
  });
}

void RunBook::clear() {
  std::map<std::uint64_t, Run> dropped;
  const base::MutexLock lock{mutex_};
  dropped.swap(runs_);
}

void RunBook::look_later() {
  if (!runs_.empty() && !std::exchange(will_look_, true)) {
    (void)timers_.add(clock_.now() + await_time, [this] { look(); });
  }
}

void RunBook::look() {
  std::vector<ReplyRight> askers;
  {
    const base::MutexLock lock{mutex_};
    std::erase_if(runs_, [until = clock_.now() - report_kept](const auto& run) {
      return has_ended(run.second.report) && run.second.noted_at < until;
    });
    for (auto& [number, run] : runs_) {
      if (run.asker) {
        askers.push_back(std::move(run.asker));
      }
    }
    will_look_ = false;
    look_later();
  }
  for (ReplyRight& asker : askers) {
    send_report(std::move(asker), {});
  }
}

}  // namespace troupe::actors
