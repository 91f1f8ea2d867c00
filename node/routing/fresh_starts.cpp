#include "node/routing/fresh_starts.hpp"

namespace troupe::node {

std::uint64_t FreshStarts::add(const std::string& name) {
  const base::MutexLock lock{mutex_};
  return last_starts_[name] = ++last_;
}

void FreshStarts::note_recorded(const std::string& name, std::uint64_t start, base::TimePoint now) {
  const base::MutexLock lock{mutex_};
  recorded_.push_back({name, start, now});
}

void FreshStarts::remove(const std::string& name) {
  const base::MutexLock lock{mutex_};
  last_starts_.erase(name);
}

void FreshStarts::expire(base::TimePoint now) {
  const base::MutexLock lock{mutex_};
  for (; !recorded_.empty() && recorded_.front().at + grace <= now; recorded_.pop_front()) {
    // A later start of the name has a time of its own.
    const auto last = last_starts_.find(recorded_.front().name);
    if (last != last_starts_.end() && last->second == recorded_.front().start) {
      last_starts_.erase(last);
    }
  }
}

bool FreshStarts::contains(const std::string& name) const {
  const base::MutexLock lock{mutex_};
  return last_starts_.contains(name);
}

}  // namespace troupe::node
