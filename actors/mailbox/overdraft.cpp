#include "actors/mailbox/overdraft.hpp"

#include <algorithm>

namespace troupe::actors {

namespace {

/// The price of one lent message.
constexpr std::uint32_t tokens_a_loan = 4;
/// A handled message earns less than that price, so the excess shrinks.
constexpr std::uint32_t tokens_a_departure = 3;
/// Messages that have left while no sender waited must not add up to a burst.
constexpr std::uint32_t tokens_max = 16 * tokens_a_loan;

}  // namespace

std::uint32_t Overdraft::lend(Level level, Level wanted, base::TimePoint now) {
  if (!blocked_since_) {
    *this = {};
    last_departure_ = blocked_since_.emplace(now);
  }
  const bool is_grace_over = now - *blocked_since_ >= grace;
  track_level(level, now);
  // Large messages that replace small ones would let the bytes grow (G4).
  if (!is_grace_over || (ceiling_.bytes != 0 && level.bytes + wanted.bytes > ceiling_.bytes)) {
    return 0;
  }
  const std::uint32_t room = ceiling_.messages - std::min(ceiling_.messages, level.messages);
  const std::uint32_t lent = std::min({earned_ / tokens_a_loan, wanted.messages, room});
  earned_ -= tokens_a_loan * lent;
  in_transit_ += lent;
  return lent;
}

void Overdraft::track_level(Level level, base::TimePoint now) {
  if (level.messages < last_messages_) {
    const std::uint32_t left = std::min(last_messages_ - level.messages, tokens_max);
    const std::uint32_t each =
        now - last_departure_ >= slow_step ? tokens_a_loan : tokens_a_departure;
    earned_ = std::min(earned_ + left * each, tokens_max);
    last_departure_ = now;
  } else if (const std::uint32_t arrived = level.messages - last_messages_; arrived > in_transit_) {
    ceiling_ = level;  // they have come without a loan, so they are a further excess
    in_transit_ = 0;
  } else {
    in_transit_ -= arrived;
  }
  last_messages_ = level.messages;
}

}  // namespace troupe::actors
