#include "actors/cell/absent_receivers.hpp"

#include <algorithm>
#include <utility>
#include <vector>

namespace troupe::actors {

std::shared_ptr<void> AbsentReceivers::wait(const std::string& receiver,
                                            std::function<void()> try_again) {
  auto place = std::make_shared<std::function<void()>>(std::move(try_again));
  const base::MutexLock lock{mutex_};
  const auto [at, is_new] = receivers_.try_emplace(receiver);
  Receiver& absent = at->second;
  if (absent.senders.size() > 2 * absent.tidied_size) {
    std::erase_if(absent.senders, [](const auto& sender) { return sender.expired(); });
    absent.tidied_size = absent.senders.size();
  }
  absent.senders.emplace_back(place);
  absent.was_missed = true;
  if (is_new) {
    release_later(receiver, pause_min);
  }
  return place;
}

void AbsentReceivers::release_later(const std::string& receiver, base::Duration pause) {
  (void)timers_.add(clock_.now() + pause, [this, receiver] { release(receiver); });
}

void AbsentReceivers::release(const std::string& receiver) {
  constexpr std::size_t batch_max = 4'096;
  std::vector<std::shared_ptr<const std::function<void()>>> released;
  {
    const base::MutexLock lock{mutex_};
    Receiver& absent = receivers_.at(receiver);
    if (absent.senders.empty()) {
      receivers_.erase(receiver);
      return;
    }
    // An offer that finds its receiver has no answer until a worker is free. So silence is success.
    const bool was_missed = std::exchange(absent.was_missed, false);
    absent.batch = was_missed ? 1 : std::min(8 * absent.batch, batch_max);
    absent.pause = was_missed ? std::min(2 * absent.pause, pause_max) : pause_min;
    while (released.size() < absent.batch && !absent.senders.empty()) {
      if (auto sender = absent.senders.front().lock()) {
        released.push_back(std::move(sender));
      }
      absent.senders.pop_front();
    }
    release_later(receiver, absent.pause);
  }
  for (const auto& try_again : released) {
    (*try_again)();
  }
}

}  // namespace troupe::actors
