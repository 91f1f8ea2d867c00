#include "node/names/loss_watch.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <iterator>
#include <string>
#include <utility>

#include "base/log.hpp"

namespace troupe::node {

namespace {

constexpr std::size_t renewals_kept = 1'000;

}  // namespace

void LossWatch::on_commits_lost() {
  base::log(base::LogLevel::error, "node", "the database has lost commits that it had confirmed");
  const base::MutexLock lock{mutex_};
  has_loss_ = true;
}

void LossWatch::on_other_history(std::uint64_t server, bool is_loss_unlikely) {
  const base::MutexLock lock{mutex_};
  is_history_new_ = true;
  is_loss_possible_ = is_loss_possible_ || !is_loss_unlikely;
  server_ = server;
}

void LossWatch::on_check(const base::NodeId& incarnation, std::uint64_t server) {
  const base::MutexLock lock{mutex_};
  checks_[incarnation] = server;
}

std::optional<registry::LogEntry> LossWatch::on_read(const registry::StoreState& names,
                                                     const base::NodeId& own, base::WallTime now) {
  const Renewals lives = names.renewals();
  std::string silent;
  std::optional<registry::LogEntry> report;
  {
    const base::MutexLock lock{mutex_};
    // At once, because this node's next renewal would count as one that has survived.
    if ((has_loss_ || is_history_new_) && !span_) {
      span_ = span_of_loss(lives, now);
    }
    if (std::exchange(is_history_new_, false)) {
      await_lives(lives, own);
    }
    // A loss is in the log already, so no holder from before it can save any more.
    if (names.boot() > boot_) {
      awaited_.clear();
    }
    silent = note_checks(lives);
    has_loss_ = has_loss_ || !silent.empty();
    if (has_loss_) {
      const auto time = static_cast<std::uint64_t>(now.time_since_epoch() /  //
                                                   std::chrono::microseconds{1});
      report = {own, {.boot = boot_, .epoch_min = std::max(revision_, time)}, true, span_};
    } else {
      boot_ = names.boot();
      revision_ = names.revision();
      span_ = awaited_.empty() ? std::nullopt : span_;
      note_renewal(lives, own, now);
    }
  }
  if (!silent.empty()) {
    base::log(base::LogLevel::error, "node",
              "{} has ended before it could check its commits on the new server of the database, "
              "so they count as lost",
              silent);
  }
  return report;
}

void LossWatch::await_lives(const Renewals& lives, const base::NodeId& own) {
  for (const auto& [incarnation, count] : lives) {
    // This process has just checked the commits of all its incarnations.
    if (incarnation.name != own.name) {
      awaited_[incarnation] = count;
    }
  }
}

std::string LossWatch::note_checks(const Renewals& lives) {
  std::string silent;
  for (auto next = awaited_.begin(); next != awaited_.end();) {
    const auto [id, renewals] = *next;
    const auto incarnation = lives.find(id);
    const auto check = checks_.find(id);
    // A node that leaves may have made its last renewal before this one first saw the server.
    const bool has_checked = (check != checks_.end() && check->second == server_) ||
                             (incarnation != lives.end() && incarnation->second != renewals);
    if (!has_checked && incarnation == lives.end() && is_loss_possible_) {
      silent = id.name;
    }
    next = has_checked || incarnation == lives.end() ? awaited_.erase(next) : std::next(next);
  }
  std::erase_if(checks_, [&](const auto& check) { return !lives.contains(check.first); });
  is_loss_possible_ = is_loss_possible_ && !awaited_.empty();
  return silent;
}

registry::LostCommits LossWatch::span_of_loss(const Renewals& lives, base::WallTime now) const {
  const auto kept = std::find_if(renewals_.rbegin(), renewals_.rend(), [&](const Renewal& renewal) {
    const auto incarnation = lives.find(renewal.incarnation);
    return incarnation != lives.end() && incarnation->second >= renewal.count;
  });
  return {.after = kept == renewals_.rend() ? base::WallTime{} : kept->sent_after, .before = now};
}

void LossWatch::note_renewal(const Renewals& lives, const base::NodeId& own, base::WallTime now) {
  const base::WallTime sent_after = std::exchange(read_at_, now).value_or(now);
  const auto incarnation = lives.find(own);
  if (incarnation == lives.end() || (!renewals_.empty() && renewals_.back().incarnation == own &&
                                     renewals_.back().count == incarnation->second)) {
    return;
  }
  if (renewals_.size() == renewals_kept) {
    std::size_t position = 0;
    std::erase_if(renewals_, [&position](const Renewal& /*renewal*/) {
      ++position;
      return position < renewals_kept / 2 && position % 2 == 0;
    });
  }
  renewals_.push_back({own, incarnation->second, sent_after});
}

void LossWatch::on_reported() {
  const base::MutexLock lock{mutex_};
  has_loss_ = false;
}

bool LossWatch::has_news() const {
  const base::MutexLock lock{mutex_};
  return has_loss_ || is_history_new_;
}

std::optional<std::uint64_t> LossWatch::new_server() const {
  const base::MutexLock lock{mutex_};
  return server_;
}

bool LossWatch::is_settled() const {
  const base::MutexLock lock{mutex_};
  return !has_loss_ && !is_history_new_ && awaited_.empty();
}

}  // namespace troupe::node
