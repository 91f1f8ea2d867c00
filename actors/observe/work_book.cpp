#include "actors/observe/work_book.hpp"

#include <algorithm>
#include <functional>
#include <limits>

namespace troupe::actors {

namespace {

constexpr std::int64_t ms_a_second = 1'000;

constexpr std::size_t index_of(auto value) {
  return static_cast<std::size_t>(value);
}

}  // namespace

struct WorkBook::Account {
  /// The tickets that have their times in one second.
  struct Times {
    std::uint64_t count = 0;
    std::int64_t first_ms = 0;
  };
  /// Most jobs are ready when they are added. So they need only one entry of the map.
  struct Second {
    Times added;
    Times ready;
  };
  enum class Change : std::uint8_t { add, remove };

  void count_time(Times Second::* which, std::int64_t ms, Change change) TROUPE_REQUIRES(mutex) {
    const auto at = seconds.try_emplace(seconds.end(), ms / ms_a_second);
    Times& times = at->second.*which;
    if (change == Change::add) {
      times.first_ms = times.count++ == 0 ? ms : std::min(times.first_ms, ms);
    } else if (--times.count == 0 && at->second.added.count + at->second.ready.count == 0) {
      seconds.erase(at);
    }
  }

  void count_age(const Ticket& ticket, Change change) TROUPE_REQUIRES(mutex) {
    if (ticket.counts_ == Counts::deliveries || ticket.counts_ == Counts::jobs) {
      count_time(&Second::added, ticket.added_ms_, change);
    }
  }

  void count_state(const Ticket& ticket, Change change) TROUPE_REQUIRES(mutex) {
    std::uint64_t& sum = sums[index_of(ticket.state_)][index_of(ticket.counts_)];
    sum = change == Change::add ? sum + ticket.count_ : sum - ticket.count_;
    if (ticket.counts_ == Counts::jobs && ticket.state_ == WorkState::waiting) {
      count_time(&Second::ready, ticket.ready_ms_, change);
    }
  }

  [[nodiscard]] std::int64_t first_ms(Times Second::* which) const TROUPE_REQUIRES(mutex) {
    const auto at = std::ranges::find_if(
        seconds, [which](const auto& each) { return (each.second.*which).count > 0; });
    return at == seconds.end() ? 0 : (at->second.*which).first_ms;
  }

  [[nodiscard]] WorkFigures add_up() const TROUPE_REQUIRES(mutex) {
    WorkFigures all = figures;
    for (std::size_t state = 0; state < work_state_count; ++state) {
      const auto [deliveries, jobs, unstarted, marked] = sums[state];
      all.by_state[state] = deliveries + jobs - std::min(jobs, marked);
      all.jobs[state] = jobs + unstarted - std::min(jobs + unstarted, marked);
    }
    all.oldest_added_ms = first_ms(&Second::added);
    if (sums[index_of(WorkState::waiting)][index_of(Counts::jobs)] > 0) {
      all.waiting_since_ms = first_ms(&Second::ready);
    }
    auto sorted = last_runs;
    const std::size_t known = std::min(runs, sorted.size());
    std::ranges::sort(sorted, std::greater{});
    all.typical_run = sorted[known / 2];
    return all;
  }

  base::Mutex mutex;
  WorkFigures figures TROUPE_GUARDED_BY(mutex);  ///< without what add_up() sets
  /// By state, and then by Counts.
  std::array<std::array<std::uint64_t, 4>, work_state_count> sums TROUPE_GUARDED_BY(mutex){};
  std::map<std::int64_t, Second> seconds TROUPE_GUARDED_BY(mutex);
  std::array<base::Duration, 32> last_runs TROUPE_GUARDED_BY(mutex){};
  std::size_t runs TROUPE_GUARDED_BY(mutex) = 0;
};

// Tickets.

WorkBook::Ticket::~Ticket() {
  leave(nullptr);
}

void WorkBook::Ticket::swap(Ticket& other) noexcept {
  std::swap(account_, other.account_);
  std::swap(added_ms_, other.added_ms_);
  std::swap(count_, other.count_);
  std::swap(state_, other.state_);
  std::swap(ready_ms_, other.ready_ms_);
  std::swap(counts_, other.counts_);
}

void WorkBook::Ticket::set(WorkState state, std::int64_t ready_ms) {
  ready_ms = std::max(ready_ms, added_ms_);
  if (account_ != nullptr && (state != state_ || ready_ms != ready_ms_)) {
    const base::MutexLock lock{account_->mutex};
    account_->count_state(*this, Account::Change::remove);
    state_ = state;
    ready_ms_ = ready_ms;
    account_->count_state(*this, Account::Change::add);
  }
}

void WorkBook::Ticket::note_run(base::Duration time) const {
  if (account_ != nullptr && time >= base::Duration{}) {
    const base::MutexLock lock{account_->mutex};
    account_->last_runs[account_->runs++ % account_->last_runs.size()] = time;
  }
}

void WorkBook::Ticket::note_given_up() const {
  if (account_ != nullptr) {
    const base::MutexLock lock{account_->mutex};
    ++account_->figures.given_up;
  }
}

void WorkBook::Ticket::note_failed_attempt() const {
  if (account_ != nullptr) {
    const base::MutexLock lock{account_->mutex};
    ++account_->figures.failed_attempts;
  }
}

void WorkBook::Ticket::end(WorkOutcome outcome) {
  leave(&outcome);
}

void WorkBook::Ticket::leave(const WorkOutcome* outcome) {
  Account* const account = std::exchange(account_, nullptr);
  if (account == nullptr) {
    return;
  }
  const base::MutexLock lock{account->mutex};
  account->count_state(*this, Account::Change::remove);
  account->count_age(*this, Account::Change::remove);
  if (outcome != nullptr) {
    ++account->figures.by_outcome[index_of(*outcome)];
  }
}

// The book.

WorkBook::WorkBook() = default;
WorkBook::~WorkBook() = default;

std::string WorkBook::group_of(std::string_view receiver, bool is_job) {
  if (const KindId kind = kind_of_name(receiver); kind != other_kind || receiver.empty()) {
    return std::string{kind_name(kind)};
  }
  // No node hosts it. A name for workers in Python may have a slash, too.
  const std::size_t slash = receiver.find('/');
  const bool has_number_as_key =
      receiver.find_first_not_of("0123456789", receiver.rfind('/') + 1) == std::string_view::npos;
  return slash != std::string_view::npos && (!is_job || has_number_as_key)
             ? std::string{receiver.substr(0, slash + 1)} + "*"
             : std::string{receiver};
}

WorkBook::Account& WorkBook::account_of(std::string_view receiver, bool is_job) {
  const KindId kind = kind_of_name(receiver);
  const bool is_stranger = kind == other_kind && !receiver.empty();
  // Pairs with the release below.
  if (Account* known = by_kind_[kind].load(std::memory_order_acquire);
      known != nullptr && !is_stranger) {
    return *known;
  }
  std::string name = group_of(receiver, is_job);
  const base::MutexLock lock{mutex_};
  if (is_stranger && !accounts_.contains(name) && strangers_++ >= strangers_max) {
    name = kind_name(other_kind);
  }
  std::unique_ptr<Account>& account = accounts_[name];
  if (!account) {
    account = std::make_unique<Account>();
  }
  if (name == kind_name(kind)) {
    by_kind_[kind].store(account.get(), std::memory_order_release);
  }
  return *account;
}

WorkBook::Ticket WorkBook::open(std::string_view receiver, bool is_job, std::int64_t added_ms,
                                std::uint64_t count) {
  return issue(receiver, is_job ? Counts::jobs : Counts::deliveries, WorkState::waiting, added_ms,
               count);
}

WorkBook::Ticket WorkBook::open_unstarted(std::string_view pool, WorkState state,
                                          std::uint64_t count) {
  return issue(pool, Counts::unstarted_jobs, state, 0, count);
}

WorkBook::Ticket WorkBook::open_marked(std::string_view pool, WorkState state,
                                       std::uint64_t count) {
  return issue(pool, Counts::marked_jobs, state, 0, count);
}

WorkBook::Ticket WorkBook::issue(std::string_view receiver, Counts counts, WorkState state,
                                 std::int64_t added_ms, std::uint64_t count) {
  Account& account = account_of(receiver, counts != Counts::deliveries);
  Ticket ticket;
  ticket.account_ = &account;
  ticket.added_ms_ = ticket.ready_ms_ = added_ms;
  ticket.count_ = static_cast<std::uint32_t>(
      std::min<std::uint64_t>(count, std::numeric_limits<std::uint32_t>::max()));
  ticket.state_ = state;
  ticket.counts_ = counts;
  const base::MutexLock lock{account.mutex};
  account.count_age(ticket, Account::Change::add);
  account.count_state(ticket, Account::Change::add);
  account.figures.gets_jobs |= ticket.is_job();
  return ticket;
}

void WorkBook::add_pool(std::string_view name) {
  Account& account = account_of(name, true);
  const base::MutexLock lock{account.mutex};
  account.figures.gets_jobs = true;
}

void WorkBook::set_quarantined(const std::string& pool,
                               std::map<std::string, base::TimePoint> sites) {
  const base::MutexLock lock{mutex_};
  if (sites.empty()) {
    quarantined_.erase(pool);
  } else {
    quarantined_[pool] = std::move(sites);
  }
}

std::map<std::string, std::vector<std::string>> WorkBook::quarantined(base::TimePoint now) const {
  const base::MutexLock lock{mutex_};
  std::map<std::string, std::vector<std::string>> shown;
  for (const auto& [pool, sites] : quarantined_) {
    for (const auto& [site, until] : sites) {
      if (now < until) {
        shown[pool].push_back(site);
      }
    }
  }
  return shown;
}

void WorkBook::note_awaiting(const std::string& pool, const std::string& job, base::TimePoint now) {
  constexpr base::Duration counts_for = std::chrono::seconds{3};
  constexpr std::size_t pools_max = 16;
  const base::MutexLock lock{mutex_};
  if (now >= awaiting_pruned_at_ + counts_for) {
    awaiting_pruned_at_ = now;
    std::erase_if(awaiting_, [now](const auto& each) { return each.second <= now; });
  }
  if (awaiting_.size() < pools_max * awaiting_max || awaiting_.contains({pool, job})) {
    awaiting_[{pool, job}] = now + counts_for;
  }
}

std::vector<std::string> WorkBook::awaiting(const std::string& pool, base::TimePoint now) const {
  std::vector<std::string> jobs;
  const base::MutexLock lock{mutex_};
  for (auto at = awaiting_.lower_bound({pool, {}});
       at != awaiting_.end() && at->first.first == pool && jobs.size() < awaiting_max; ++at) {
    if (at->second > now) {
      jobs.push_back(at->first.second);
    }
  }
  return jobs;
}

std::vector<WorkFigures> WorkBook::figures() const {
  std::vector<WorkFigures> all;
  const base::MutexLock lock{mutex_};
  for (const auto& [name, account] : accounts_) {
    const base::MutexLock own_lock{account->mutex};
    all.emplace_back(account->add_up()).receiver = name;
  }
  return all;
}

}  // namespace troupe::actors
