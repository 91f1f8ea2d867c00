#include "jobs/batch/followers.hpp"

#include <utility>

#include "base/backoff.hpp"
#include "base/state_store.hpp"

namespace troupe::node {

namespace {

/// The last page is written again with each save.
constexpr std::size_t followers_page_bytes = std::size_t{4} << 10U;

}  // namespace

void Followers::note(Stored& stored, const BatchStanding& present) {
  BatchStanding& known = stored.standing;
  if (known.state == present.state && known.is_over == present.is_over &&
      known.is_expiring == present.is_expiring &&
      known.is_behind_failure == present.is_behind_failure) {
    return;
  }
  const bool is_new_cancel =
      present.state == BatchStanding::State::cancelled && known.state != present.state;
  known = {.state = present.state,
           .is_over = present.is_over,
           .is_expiring = present.is_expiring,
           .round = known.round + 1,
           .cancelled_in = is_new_cancel ? known.round + 1 : known.cancelled_in,
           .failure = present.failure,
           .is_accepted = present.is_accepted,
           .is_behind_failure = present.is_behind_failure};
  stored.told = 0;
  next_.reset();
  has_ended_pass_ = false;
  passes_ = 0;
  rest_until_ = {};
}

BatchStanding Followers::add(actors::DeferredValues& values, const std::string& follower,
                             const BatchStanding& present, const std::string& incarnation,
                             base::WallTime created) {
  if (!stored_) {
    const auto first_round = created.time_since_epoch() / std::chrono::microseconds{1};
    stored_ = Stored{.names = {"behind-" + incarnation, followers_page_bytes},
                     .standing = {.round = static_cast<std::uint64_t>(first_round)}};
  }
  Stored& stored = *stored_;
  note(stored, present);
  stored.standing.depth = present.depth;
  // The reply tells it. But it has not said yet whether the batch may expire.
  const bool is_told = are_told() && !present.is_expiring;
  stored.names.append(values, base::to_wire(follower));
  if (is_told) {
    stored.told = stored.names.end;
  }
  return stored.standing;
}

void Followers::hurry() {
  rest_until_ = {};
  is_hurried_ = is_busy_;  // an answer that is on its way may be out of date
}

base::WallTime Followers::next_time() const {
  if (are_told()) {
    return base::StateStore::never_due;
  }
  return is_busy_ ? next_poll_ : rest_until_;
}

void Followers::go_on(actors::DeferredValues& values, const BatchStanding& present,
                      base::WallTime now) {
  if (!stored_) {
    return;
  }
  Stored& stored = *stored_;
  note(stored, present);
  if (std::exchange(has_ended_pass_, false) && !std::exchange(is_hurried_, false)) {
    rest_until_ = now + (is_needed_ ? keeping_time
                                    : base::Backoff{pause_min, pause_max}.exact_delay(++passes_));
  }
  if (next_poll_ <= now) {
    next_poll_ = now + pause_min;
  }
  if (is_busy_ || are_told() || now < rest_until_) {
    return;
  }
  is_busy_ = true;
  const std::uint64_t from = next_.value_or(stored.told);
  next_ = from;
  if (from >= stored.names.paged) {
    tell_page({stored.names.end, stored.names.tail});
    return;
  }
  stored.names.read(values, from, 1, life_,
                    [this](const auto& pages) { tell_page(pages.front()); });
}

void Followers::tell_page(const PagedLog::Page& page) {
  if (!next_ || !stored_) {  // the standing has changed during the read
    is_busy_ = false;
    links_.on_change();
    return;
  }
  const std::vector<base::ByteView> names = page.records_from(*next_);
  const BatchStanding standing = stored_->standing;
  const auto answers = std::make_shared<Answers>(Answers{standing.round, page.end, names.size()});
  const OnAnswer take = [this, answers, is_expiring = standing.is_expiring,
                         incarnation = std::weak_ptr{life_}](std::optional<BatchNewsTaken> answer) {
    answers->has_silent = answers->has_silent || !answer;
    answers->is_needed = answers->is_needed || (is_expiring && answer && answer->needs_batch);
    if (--answers->open == 0 && !incarnation.expired() && stored_) {
      end_page(*stored_, *answers);
      links_.on_change();
    }
  };
  for (const base::ByteView name : names) {
    links_.tell(base::from_wire<std::string>(name).value(), standing, take);
  }
}

void Followers::end_page(Stored& stored, const Answers& answers) {
  is_busy_ = false;
  if (answers.round != stored.standing.round) {
    return;
  }
  // Whoever has not answered is told again, or a batch could stay blocked for ever.
  if (next_ == stored.told && !answers.has_silent && !answers.is_needed) {
    stored.told = answers.end;
  }
  // One that does not answer holds up no other.
  next_ = answers.end;
  is_needed_ = answers.is_needed;
  if (answers.end == stored.names.end || answers.is_needed) {
    next_.reset();
    has_ended_pass_ = !are_told();
  }
}

}  // namespace troupe::node
