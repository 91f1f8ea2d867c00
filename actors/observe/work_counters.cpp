#include "actors/observe/work_counters.hpp"

#include <algorithm>
#include <functional>
#include <limits>
#include <tuple>

#include "actors/observe/pool_names.hpp"

namespace troupe::actors {

namespace {

constexpr std::int64_t ms_a_second = 1'000;
constexpr std::size_t idle_accounts_kept = 2 * WorkCounters::strangers_max;

constexpr std::size_t index_of(auto value) {
  return static_cast<std::size_t>(value);
}

bool is_name_of_kind(std::string_view name) {
  return kind_name(kind_of_name(name)) == name;
}

void add_work_counters(WorkFigures& sum, const WorkFigures& more) {
  sum.gets_jobs |= more.gets_jobs;
  sum.failed_attempts += more.failed_attempts;
  sum.given_up += more.given_up;
  std::ranges::transform(sum.by_outcome, more.by_outcome, sum.by_outcome.begin(), std::plus{});
}

}  // namespace

/// Of accounts that are shown as one. A mark and its jobs may be in different ones.
struct WorkCounters::Sum {
  /// By state, and then by Counts.
  using Tickets = std::array<std::array<std::uint64_t, 4>, base::open_job_states>;

  void add(const Sum& more) {
    const auto earlier = [](std::int64_t a, std::int64_t b) {
      return a == 0 || (b != 0 && b < a) ? b : a;
    };
    add_work_counters(figures, more.figures);
    figures.oldest_added_ms = earlier(figures.oldest_added_ms, more.figures.oldest_added_ms);
    figures.waiting_since_ms = earlier(figures.waiting_since_ms, more.figures.waiting_since_ms);
    figures.typical_run = std::max(figures.typical_run, more.figures.typical_run);
    figures.has_recent_end |= more.figures.has_recent_end;
    figures.has_recent_failure |= more.figures.has_recent_failure;
    for (std::size_t state = 0; state < base::open_job_states; ++state) {
      std::ranges::transform(tickets[state], more.tickets[state], tickets[state].begin(),
                             std::plus{});
    }
    has_users |= more.has_users;
    used_at = std::max(used_at, more.used_at);
    opened_at = std::min(opened_at, more.opened_at);
  }

  [[nodiscard]] static std::vector<WorkFigures> figures_of(const std::map<std::string, Sum>& sums) {
    std::vector<WorkFigures> all;
    for (const auto& [name, sum] : sums) {
      WorkFigures& shown = all.emplace_back(sum.figures);
      shown.receiver = name;
      for (std::size_t state = 0; state < base::open_job_states; ++state) {
        const auto [deliveries, jobs, unstarted, marked] = sum.tickets[state];
        shown.by_state[state] = deliveries + jobs - std::min(jobs, marked);
        shown.jobs[state] = jobs + unstarted - std::min(jobs + unstarted, marked);
      }
    }
    return all;
  }

  WorkFigures figures{};
  Tickets tickets{};
  bool has_users = false;
  std::uint64_t used_at = 0;
  std::uint64_t opened_at = std::numeric_limits<std::uint64_t>::max();
};

struct WorkCounters::Account {
  Account(const std::atomic<base::TimePoint>& book_time, std::uint64_t use)
      : time(book_time), opened_at(use) {}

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
    if (ticket.counts_ == Counts::jobs && ticket.state_ == base::JobState::waiting) {
      count_time(&Second::ready, ticket.ready_ms_, change);
    }
  }

  [[nodiscard]] std::int64_t first_ms(Times Second::* which) const TROUPE_REQUIRES(mutex) {
    const auto at = std::ranges::find_if(
        seconds, [which](const auto& each) { return (each.second.*which).count > 0; });
    return at == seconds.end() ? 0 : (at->second.*which).first_ms;
  }

  [[nodiscard]] Sum add_up() const TROUPE_REQUIRES(mutex) {
    WorkFigures all = figures;
    all.has_recent_end = ended_at >= now() - recent_time;
    all.has_recent_failure = failed_at >= now() - recent_time;
    all.oldest_added_ms = first_ms(&Second::added);
    if (sums[index_of(base::JobState::waiting)][index_of(Counts::jobs)] > 0) {
      all.waiting_since_ms = first_ms(&Second::ready);
    }
    auto sorted = last_runs;
    const std::size_t known = std::min(runs, sorted.size());
    std::ranges::sort(sorted, std::greater{});
    all.typical_run = sorted[known / 2];
    return {std::move(all), sums, users > 0, used_at, opened_at};
  }

  [[nodiscard]] base::TimePoint now() const { return time.load(std::memory_order_relaxed); }

  const std::atomic<base::TimePoint>& time;
  /// Tickets, and calls under way. Without one, it may be freed under the lock of WorkCounters.
  std::atomic<std::uint64_t> users{0};
  // See WorkCounters::uses_. Under the lock of WorkCounters.
  const std::uint64_t opened_at;
  std::uint64_t used_at = 0;
  base::Mutex mutex;
  base::TimePoint ended_at TROUPE_GUARDED_BY(mutex) = base::TimePoint::min();
  base::TimePoint failed_at TROUPE_GUARDED_BY(mutex) = base::TimePoint::min();
  WorkFigures figures TROUPE_GUARDED_BY(mutex);  ///< without what add_up() sets
  Sum::Tickets sums TROUPE_GUARDED_BY(mutex){};
  std::map<std::int64_t, Second> seconds TROUPE_GUARDED_BY(mutex);
  std::array<base::Duration, 32> last_runs TROUPE_GUARDED_BY(mutex){};
  std::size_t runs TROUPE_GUARDED_BY(mutex) = 0;
};

// Tickets.

WorkCounters::Ticket::~Ticket() {
  end(std::nullopt);
}

void WorkCounters::Ticket::swap(Ticket& other) noexcept {
  std::swap(account_, other.account_);
  std::swap(added_ms_, other.added_ms_);
  std::swap(count_, other.count_);
  std::swap(state_, other.state_);
  std::swap(ready_ms_, other.ready_ms_);
  std::swap(counts_, other.counts_);
}

void WorkCounters::Ticket::set(base::JobState state, std::int64_t ready_ms) {
  ready_ms = std::max(ready_ms, added_ms_);
  if (account_ != nullptr && (state != state_ || ready_ms != ready_ms_)) {
    const base::MutexLock lock{account_->mutex};
    account_->count_state(*this, Account::Change::remove);
    state_ = state;
    ready_ms_ = ready_ms;
    account_->count_state(*this, Account::Change::add);
  }
}

void WorkCounters::Ticket::note_run(base::Duration time) const {
  if (account_ != nullptr && time >= base::Duration{}) {
    const base::MutexLock lock{account_->mutex};
    account_->last_runs[account_->runs++ % account_->last_runs.size()] = time;
  }
}

void WorkCounters::Ticket::note_given_up() const {
  if (account_ != nullptr) {
    const base::MutexLock lock{account_->mutex};
    ++account_->figures.given_up;
  }
}

void WorkCounters::Ticket::note_failed_attempt() const {
  if (account_ != nullptr) {
    const base::MutexLock lock{account_->mutex};
    ++account_->figures.failed_attempts;
    account_->failed_at = account_->now();
  }
}

void WorkCounters::Ticket::end(std::optional<WorkOutcome> outcome) {
  Account* const account = std::exchange(account_, nullptr);
  if (account == nullptr) {
    return;
  }
  {
    const base::MutexLock lock{account->mutex};
    account->count_state(*this, Account::Change::remove);
    account->count_age(*this, Account::Change::remove);
    if (outcome) {
      ++account->figures.by_outcome[index_of(*outcome)];
      account->ended_at = account->now();
    }
  }
  --account->users;
}

// The book.

WorkCounters::WorkCounters() = default;
WorkCounters::~WorkCounters() = default;

std::string WorkCounters::group_of(std::string_view receiver, bool is_job) {
  std::string queue = queue_of(receiver, is_job);
  const bool is_guess = is_job && queue != receiver && kind_of_name(receiver) == other_kind;
  return is_guess && PoolNames::contains(receiver) ? std::string{receiver} : queue;
}

std::string WorkCounters::queue_of(std::string_view receiver, bool is_job) {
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

WorkCounters::Account& WorkCounters::account_of(std::string_view receiver, bool is_job) {
  const KindId kind = kind_of_name(receiver);
  const bool is_stranger = kind == other_kind && !receiver.empty();
  // Pairs with the release below.
  if (Account* known = by_kind_[kind].load(std::memory_order_acquire);
      known != nullptr && !is_stranger) {
    ++known->users;
    return *known;
  }
  // The node may learn only later that such a name is a pool.
  const std::string name =
      is_stranger && is_job ? std::string{receiver} : queue_of(receiver, is_job);
  const base::MutexLock lock{mutex_};
  if (accounts_.size() >= 2 * std::max(accounts_kept_, idle_accounts_kept)) {
    forget_idle_accounts();
  }
  Account& account = account_named(name);
  ++account.users;
  if (name == kind_name(kind)) {
    by_kind_[kind].store(&account, std::memory_order_release);
  }
  return account;
}

WorkCounters::Account& WorkCounters::account_named(const std::string& name) {
  std::unique_ptr<Account>& account = accounts_[name];
  ++uses_;
  if (!account) {
    account = std::make_unique<Account>(time_, uses_);
  }
  account->used_at = uses_;
  return *account;
}

void WorkCounters::forget_idle_accounts() {
  std::map<std::uint64_t, std::string> idle;
  for (const auto& [name, account] : accounts_) {
    if (account->users == 0 && !labels_.contains(name) && !is_name_of_kind(name)) {
      idle[account->used_at] = name;
    }
  }
  for (; idle.size() > idle_accounts_kept; idle.erase(idle.begin())) {
    const auto& [used_at, name] = *idle.begin();
    Account& account = *accounts_.at(name);
    if (account.used_at != used_at) {
      continue;  // it has just taken over the counters of another one
    }
    WorkFigures counters;
    {
      const base::MutexLock lock{account.mutex};
      counters = account.figures;
    }
    accounts_.erase(name);
    if (const std::string group = group_of(name, true); group != name) {
      Account& heir = account_named(group);
      const base::MutexLock lock{heir.mutex};
      add_work_counters(heir.figures, counters);
    } else {
      add_work_counters(former_others_, counters);
    }
  }
  accounts_kept_ = accounts_.size();
}

WorkCounters::Ticket WorkCounters::issue(std::string_view receiver, Counts counts,
                                         base::JobState state, std::int64_t added_ms,
                                         std::uint64_t count) {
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

void WorkCounters::add_pool(std::string_view name) {
  Account& account = account_of(name, true);
  {
    const base::MutexLock lock{account.mutex};
    account.figures.gets_jobs = true;
  }
  --account.users;
}

void WorkCounters::set_quarantined(const std::string& pool,
                                   std::map<std::string, base::TimePoint> sites) {
  const base::MutexLock lock{mutex_};
  if (sites.empty()) {
    quarantined_.erase(pool);
  } else {
    quarantined_[pool] = std::move(sites);
  }
}

std::map<std::string, std::vector<std::string>> WorkCounters::quarantined(
    base::TimePoint now) const {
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

void WorkCounters::note_awaiting(const std::string& pool, const std::string& job,
                                 base::TimePoint now) {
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

std::vector<std::string> WorkCounters::awaiting(const std::string& pool,
                                                base::TimePoint now) const {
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

std::map<std::string, WorkCounters::Sum> WorkCounters::add_up() const {
  std::map<std::string, Sum> groups;
  for (const auto& [name, account] : accounts_) {
    Sum& group = groups[group_of(name, true)];
    const base::MutexLock own_lock{account->mutex};
    group.add(account->add_up());
  }
  return groups;
}

std::vector<WorkFigures> WorkCounters::all_figures() const {
  const base::MutexLock lock{mutex_};
  return Sum::figures_of(add_up());
}

/// Forgets the receivers that lose their labels, or their counters would look like news of "other".
void WorkCounters::assign_labels(std::map<std::string, Sum>& groups) {
  std::erase_if(labels_, [&](const std::string& name) { return !groups.contains(name); });
  std::set<std::tuple<bool, std::uint64_t, std::string>, std::greater<>> unlabelled;
  std::map<std::uint64_t, std::string> idle;
  for (const auto& [name, sum] : groups) {
    if (!labels_.contains(name) && !is_name_of_kind(name)) {
      unlabelled.emplace(sum.has_users, sum.used_at, name);
    } else if (!sum.has_users && sum.used_at <= uses_at_figures_ && !is_name_of_kind(name)) {
      idle[sum.used_at] = name;
    }
  }
  for (const auto& [has_users, used_at, name] : unlabelled) {
    if (labels_.size() >= strangers_max) {
      if (idle.empty() || (!has_users && used_at <= uses_at_figures_)) {
        break;
      }
      const std::string loser = std::move(idle.extract(idle.begin()).mapped());
      labels_.erase(loser);
      groups.erase(loser);
    }
    labels_.insert(name);
    if (const Sum& sum = groups.at(name);
        sum.opened_at <= uses_at_figures_ && groups.size() > strangers_max) {
      add_work_counters(former_others_, sum.figures);
    }
  }
  std::erase_if(accounts_, [&](const auto& entry) {
    return entry.second->users == 0 && !groups.contains(group_of(entry.first, true)) &&
           !is_name_of_kind(entry.first);
  });
  uses_at_figures_ = uses_;
}

std::vector<WorkFigures> WorkCounters::figures() {
  const std::string other{kind_name(other_kind)};
  const base::MutexLock lock{mutex_};
  std::map<std::string, Sum> groups = add_up();
  assign_labels(groups);
  std::map<std::string, Sum> labelled;
  for (const auto& [name, sum] : groups) {
    labelled[labels_.contains(name) || is_name_of_kind(name) ? name : other].add(sum);
  }
  if (const auto rest = labelled.find(other); rest != labelled.end()) {
    add_work_counters(rest->second.figures, former_others_);
  }
  return Sum::figures_of(labelled);
}

}  // namespace troupe::actors
