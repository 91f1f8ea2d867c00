#include "base/transit_budget.hpp"

#include <algorithm>
#include <map>
#include <utility>

#include "base/check.hpp"
#include "base/mutex.hpp"

namespace troupe::base {

struct TransitBudget::Account : std::enable_shared_from_this<Account> {
  struct Request {
    std::size_t bytes = 0;
    Granted granted;
  };
  struct Share {
    std::size_t used = 0;
    std::multimap<int, Request, std::greater<>> waiting;  ///< by priority
    [[nodiscard]] bool has_waiting() const { return !waiting.empty(); }
  };
  using Shares = std::array<Share, use_names.size()>;

  [[nodiscard]] Share& of(Use use) TROUPE_REQUIRES(mutex) {
    return shares.at(static_cast<std::size_t>(use));
  }

  [[nodiscard]] std::size_t capacity(const Share& share) const TROUPE_REQUIRES(mutex) {
    const std::size_t own = limit / (2 * shares.size());
    std::size_t others = 0;
    for (const Share& other : shares) {
      others += &other == &share ? 0 : std::max(other.used, own);
    }
    return std::max(limit - std::min(others, limit), own);
  }

  [[nodiscard]] bool fits(const Share& share, std::size_t bytes) const TROUPE_REQUIRES(mutex) {
    // A value that is larger than the whole budget has to travel too (G19).
    return share.used == 0 || share.used + bytes <= capacity(share);
  }

  /// Books the next request that fits. Its function is empty if there is none.
  Granted take_next(Booking& booking) TROUPE_REQUIRES(mutex) {
    for (std::size_t number = 0; number < shares.size(); ++number) {
      // No request passes the first one of its use, or small ones would starve it.
      Share& share = shares.at(number);
      if (!share.waiting.empty() && fits(share, share.waiting.begin()->second.bytes)) {
        Request request = std::move(share.waiting.extract(share.waiting.begin()).mapped());
        share.used += request.bytes;
        booking.account_ = shared_from_this();
        booking.bytes_ = request.bytes;
        booking.use_ = static_cast<Use>(number);
        return std::move(request.granted);
      }
    }
    return {};
  }

  /// A function may drop its booking at once. One loop then serves all, and no stack grows.
  void grant() TROUPE_EXCLUDES(mutex) {
    {
      const MutexLock lock{mutex};
      if (std::exchange(is_granting, true)) {
        return;
      }
    }
    for (;;) {
      auto booking = std::make_shared<Booking>();
      Granted granted;
      {
        const MutexLock lock{mutex};
        granted = take_next(*booking);
        is_granting = static_cast<bool>(granted);
      }
      if (!granted) {
        return;
      }
      granted(std::move(booking));
    }
  }

  Mutex mutex;
  std::size_t limit TROUPE_GUARDED_BY(mutex) = limit_default;
  Shares shares TROUPE_GUARDED_BY(mutex);
  std::map<int, std::size_t> ranks TROUPE_GUARDED_BY(mutex);  ///< how many bookings have each
  bool is_granting TROUPE_GUARDED_BY(mutex) = false;
};

// Bookings.

TransitBudget::Booking::~Booking() {
  set_rank(std::nullopt);
  resize(0);
}

void TransitBudget::Booking::swap(Booking& other) noexcept {
  std::swap(account_, other.account_);
  std::swap(bytes_, other.bytes_);
  std::swap(rank_, other.rank_);
  std::swap(use_, other.use_);
}

void TransitBudget::Booking::resize(std::size_t bytes) {
  if (!account_ || bytes == bytes_) {
    return;
  }
  Account& account = *account_;
  bool may_grant = bytes < bytes_;
  {
    const MutexLock lock{account.mutex};
    std::size_t& used = account.of(use_).used;
    used = used - std::exchange(bytes_, bytes) + bytes;
    may_grant = may_grant && std::ranges::any_of(account.shares, &Account::Share::has_waiting);
  }
  if (may_grant) {
    account.grant();
  }
}

void TransitBudget::Booking::set_rank(std::optional<int> rank) {
  if (!account_ || rank == rank_) {
    return;
  }
  Account& account = *account_;
  const MutexLock lock{account.mutex};
  if (rank_ && --account.ranks[*rank_] == 0) {
    account.ranks.erase(*rank_);
  }
  if (rank) {
    ++account.ranks[*rank];
  }
  rank_ = rank;
}

std::size_t TransitBudget::Booking::rivals() const {
  TROUPE_CHECK(rank_.has_value(), "only a booking with a rank has rivals");
  Account& account = *account_;
  const MutexLock lock{account.mutex};
  std::size_t count = 0;
  for (auto at = account.ranks.lower_bound(rank_.value_or(0)); at != account.ranks.end(); ++at) {
    count += at->second;
  }
  return count;
}

// The budget.

TransitBudget::TransitBudget() : account_(std::make_shared<Account>()) {}

TransitBudget::~TransitBudget() {
  // A function that waits may hold a booking, and so the account.
  Account::Shares dropped;
  const MutexLock lock{account_->mutex};
  for (std::size_t number = 0; number < dropped.size(); ++number) {
    dropped.at(number).waiting.swap(account_->shares.at(number).waiting);
  }
}

void TransitBudget::set_limit(std::size_t bytes) {
  {
    const MutexLock lock{account_->mutex};
    account_->limit = bytes;
  }
  account_->grant();
}

void TransitBudget::book(Use use, std::size_t bytes, int priority, Granted granted) {
  {
    const MutexLock lock{account_->mutex};
    account_->of(use).waiting.emplace(priority, Account::Request{bytes, std::move(granted)});
  }
  account_->grant();
}

TransitBudget::Booking TransitBudget::take(Use use, std::size_t bytes) {
  Booking booking;
  booking.account_ = account_;
  booking.use_ = use;
  booking.resize(bytes);
  return booking;
}

bool TransitBudget::has_room(Use use, std::size_t bytes) const {
  const MutexLock lock{account_->mutex};
  const Account::Share& share = account_->of(use);
  return share.waiting.empty() && account_->fits(share, bytes);
}

std::size_t TransitBudget::capacity(Use use) const {
  const MutexLock lock{account_->mutex};
  return account_->capacity(account_->of(use));
}

std::size_t TransitBudget::used(Use use) const {
  const MutexLock lock{account_->mutex};
  return account_->of(use).used;
}

std::size_t TransitBudget::waiting(Use use) const {
  const MutexLock lock{account_->mutex};
  return account_->of(use).waiting.size();
}

std::size_t TransitBudget::limit() const {
  const MutexLock lock{account_->mutex};
  return account_->limit;
}

}  // namespace troupe::base
