#include "actors/mailbox/overdraft.hpp"

#include <algorithm>

namespace troupe::actors {

std::uint32_t Overdraft::lend(Level level, Level wanted, base::TimePoint now) {
  if (!since_) {
    *this = {};
    stepped_at_ = since_.emplace(now);
  }
  const bool is_due = now - *since_ >= grace;
  follow(level, now);
  // Large messages must not take the places of small ones (G4).
  if (!is_due || (ceiling_.bytes != 0 && level.bytes + wanted.bytes > ceiling_.bytes)) {
    return 0;
  }
  const std::uint32_t room = ceiling_.messages - std::min(ceiling_.messages, level.messages);
  const std::uint32_t lent = std::min({quarters_ / 4, wanted.messages, room});
  quarters_ -= 4 * lent;
  awaited_ += lent;
  return lent;
}

void Overdraft::follow(Level level, base::TimePoint now) {
  // What has left while nobody waited gives no right to a burst.
  constexpr std::uint32_t quarters_max = 4 * 16;
  if (level.messages < seen_) {
    const std::uint32_t left = std::min(seen_ - level.messages, quarters_max);
    quarters_ = std::min(quarters_ + left * (now - stepped_at_ >= slow_step ? 4 : 3), quarters_max);
    stepped_at_ = now;
  } else if (const std::uint32_t come = level.messages - seen_; come > awaited_) {
    ceiling_ = level;  // they have come without a loan, so they are a further excess
    awaited_ = 0;
  } else {
    awaited_ -= come;
  }
  seen_ = level.messages;
}

}  // namespace troupe::actors
