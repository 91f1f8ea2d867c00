#include "actors/observe/work_book.hpp"

#include <algorithm>

namespace troupe::actors {

namespace {

constexpr std::int64_t ms_a_second = 1'000;

constexpr std::size_t index_of(auto value) {
  return static_cast<std::size_t>(value);
}

}  // namespace

struct WorkBook::Account {
  /// The entries that were added in one second.
  struct Second {
    std::uint64_t count = 0;
    std::int64_t first_ms = 0;
  };

  base::Mutex mutex;
  WorkFigures figures TROUPE_GUARDED_BY(mutex);
  std::map<std::int64_t, Second> seconds TROUPE_GUARDED_BY(mutex);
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
  std::swap(is_job_, other.is_job_);
}

void WorkBook::Ticket::set(WorkState state) {
  if (account_ != nullptr && state != state_) {
    const base::MutexLock lock{account_->mutex};
    account_->figures.by_state[index_of(std::exchange(state_, state))] -= count_;
    account_->figures.by_state[index_of(state)] += count_;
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
  account->figures.by_state[index_of(state_)] -= count_;
  if (outcome != nullptr) {
    ++account->figures.by_outcome[index_of(*outcome)];
  }
  if (const auto at = account->seconds.find(added_ms_ / ms_a_second); --at->second.count == 0) {
    account->seconds.erase(at);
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
                                std::uint32_t count) {
  Account& account = account_of(receiver, is_job);
  const base::MutexLock lock{account.mutex};
  Account::Second& second =
      account.seconds
          .try_emplace(account.seconds.end(), added_ms / ms_a_second, Account::Second{0, added_ms})
          ->second;
  ++second.count;
  second.first_ms = std::min(second.first_ms, added_ms);
  account.figures.by_state[index_of(WorkState::waiting)] += count;
  account.figures.gets_jobs |= is_job;
  Ticket ticket;
  ticket.account_ = &account;
  ticket.added_ms_ = added_ms;
  ticket.count_ = count;
  ticket.is_job_ = is_job;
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
    WorkFigures& figures = all.emplace_back(account->figures);
    figures.receiver = name;
    figures.oldest_added_ms =
        account->seconds.empty() ? 0 : account->seconds.begin()->second.first_ms;
  }
  return all;
}

}  // namespace troupe::actors
