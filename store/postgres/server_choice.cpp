#include "store/postgres/server_choice.hpp"

#include <algorithm>
#include <utility>

namespace troupe::store {

std::optional<std::uint64_t> ServerChoice::choose(Chosen found) {
  const base::MutexLock lock{mutex_};
  if (chosen_.number != 0 && found.run.continues(chosen_.run)) {
    chosen_.run = found.run;
    chosen_.needs_probe = false;
    chosen_.host = std::move(found.host);  // one server may have several addresses
    return chosen_.number;
  }
  if (found.number != chosen_.number) {
    return std::nullopt;
  }
  if (chosen_.number != 0) {
    // A server that does not tell its timeline may be a promoted standby.
    const bool is_restart = found.timeline == chosen_.timeline && found.timeline.system != 0;
    const bool is_promotion =
        found.timeline.follows(chosen_.timeline) || found.timeline.system == 0;
    const bool seems_complete =
        (found.run.tables == chosen_.run.tables || chosen_.run.tables == 0) &&
        (is_restart || (is_synchronous_ && is_promotion));
    doubt_ = std::max(doubt_, seems_complete ? Doubt::loss_unlikely : Doubt::loss_possible);
    if (chosen_.timeline.system != 0) {
      left_.push_back(chosen_.timeline);
    }
    std::erase(left_, found.timeline);
  }
  is_synchronous_ = false;
  chosen_ = std::move(found);
  number_ = ++chosen_.number;
  return chosen_.number;
}

void ServerChoice::reconsider() {
  const base::MutexLock lock{mutex_};
  chosen_.needs_probe = true;
}

void ServerChoice::note_read(std::uint64_t number, LogPoint last, bool is_synchronous) {
  const base::MutexLock lock{mutex_};
  if (number == chosen_.number) {
    ++chosen_.reads;
    commits_.log = last;
    is_synchronous_ = is_synchronous;
  }
}

void ServerChoice::settle(std::uint64_t number, std::uint64_t epoch_min) {
  const base::MutexLock lock{mutex_};
  if (number == chosen_.number) {
    epoch_min_ = epoch_min;
    doubt_ = Doubt::none;
    settled_.notify_all();
  }
}

bool ServerChoice::await_settled(std::chrono::milliseconds time) {
  const base::MutexLock lock{mutex_};
  return settled_.wait_for(mutex_, time,
                           [this]() TROUPE_REQUIRES(mutex_) { return doubt_ == Doubt::none; });
}

void ServerChoice::begin_writer(std::uint64_t id) {
  const base::MutexLock lock{mutex_};
  commits_.writer = {.id = id};
}

void ServerChoice::confirm(WriterPosition writer) {
  const base::MutexLock lock{mutex_};
  if (commits_.writer.id == writer.id) {
    commits_.writer = writer;
  }
}

void ServerChoice::lose_writer(std::uint64_t id) {
  const base::MutexLock lock{mutex_};
  if (commits_.writer.id == id) {
    commits_.writer = {};
    has_loss_ = true;
  }
}

bool ServerChoice::take_loss() {
  const base::MutexLock lock{mutex_};
  return std::exchange(has_loss_, false);
}

ServerChoice::Chosen ServerChoice::chosen() const {
  const base::MutexLock lock{mutex_};
  return chosen_;
}

ServerChoice::Doubt ServerChoice::doubt() const {
  const base::MutexLock lock{mutex_};
  return doubt_;
}

ServerChoice::Commits ServerChoice::commits() const {
  const base::MutexLock lock{mutex_};
  return commits_;
}

std::vector<Timeline> ServerChoice::left() const {
  const base::MutexLock lock{mutex_};
  return left_;
}

}  // namespace troupe::store
