#include "actors/jobs/offer_queue.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "actors/durable/runtime_messages.hpp"
#include "actors/jobs/run_permit.hpp"
#include "actors/reply_right.hpp"
#include "actors/state/job_messages.hpp"
#include "base/check.hpp"

namespace troupe::actors {

namespace {

/// What an offer takes besides its body, roughly.
constexpr std::size_t offer_bytes = 512;
constexpr base::Duration expired_offers_interval = std::chrono::minutes{1};

/// The budget hears of so many bytes at a time, and not of each offer.
constexpr std::size_t booked_offers_step = std::size_t{16} << 10U;
/// So much a queue may have although other queues have filled the budget.
constexpr std::size_t own_offers_bytes = std::size_t{512} << 10U;

/// A new sender waits for one round of turns, which takes about a second with so many tiny jobs.
constexpr std::size_t tiny_jobs_a_round_max = 16'384;

constexpr const char* full_queue_text = "too many jobs wait at the receiver";

void give_early_run_up(const Envelope& offer) {
  if (const std::shared_ptr<EarlyRun> run = std::move(offer->as<JobOffer>().early_run)) {
    run->give_up();
  }
}

bool has_offer_expired(const Envelope& offer, base::TimePoint now) {
  if (offer->deadline < now) {
    refuse_offer(offer, base::Outcome::expired, "no worker took it in time");
  }
  return offer->deadline < now;
}

/// At a crew, an early offer has its EarlyRun.
bool has_come_back(const JobOffer& offer) {
  return offer.is_early && !offer.early_run;
}

/// Whether the sender has started anew between these offers, or has renewed the first one.
bool is_superseded(const JobOffer& offer, const JobOffer& later) {
  return offer.sender.id() != later.sender.id() || offer.job.key.serial() == later.job.key.serial();
}

/// Tiny jobs of one sender that begin together share its saves. Among a few senders they do so
/// anyway.
std::size_t tiny_jobs_a_turn(std::size_t senders) {
  return std::min(senders / 2, tiny_jobs_a_round_max / senders);
}

}  // namespace

JobOffer* decode_offer(Envelope& offer, const void* context) {
  if (offer->type != &message_type<JobOffer>) {
    ReplyRight sender{offer->reply(), offer->by_name, offer->deadline};
    auto decoded = value_in<JobOffer>(*offer, context);
    if (!decoded.ok()) {
      sender.fail({AskError::Kind::not_run, base::Outcome::undecodable, decoded.error().context});
      return nullptr;
    }
    Envelope typed = request_of(std::move(decoded).value(), offer->sender);
    copy_trace(*offer, typed);
    sender.move_into(*typed);
    offer = std::move(typed);
  }
  return &offer->as<JobOffer>();
}

void refuse_offer(const Envelope& offer, base::Outcome outcome, std::string why) {
  give_early_run_up(
      offer);  // first, so that the sender has the attempt back before it offers again
  ReplyRight{offer->reply(), offer->by_name, offer->deadline}.fail(
      {AskError::Kind::not_run, outcome, std::move(why)});
}

OfferQueue::~OfferQueue() {
  refuse_all("the actor has ended");
}

bool OfferQueue::has_room(const JobOffer& offer, std::size_t bytes) const {
  const std::size_t wanted = bytes_ + bytes;
  const bool is_booked = budget_ != nullptr && wanted > own_offers_bytes;
  const std::size_t most = is_booked ? std::min(bytes_max_, budget_->limit() / 2) : bytes_max_;
  if (wanted <= most / 2 &&
      (!is_booked || budget_->has_room(base::TransitBudget::Use::offers, bytes))) {
    return true;
  }
  const auto known = levels_.find(offer.terms.priority);
  if (known != levels_.end() && known->second.lanes.contains(offer.job.key.text)) {
    return false;
  }
  // The first offers of a million senders must not keep an urgent job out (G20).
  return wanted <= most || (is_booked && (is_empty() || offer.terms.priority > first_priority()));
}

/// A queue that is full of newcomers must not keep the oldest senders out. Returns whether the last
/// senders have made room.
bool OfferQueue::displace_for(const JobOffer& offer, std::size_t bytes) {
  const std::size_t before = bytes_;
  while (offer.has_waited && before - bytes_ < bytes) {
    const auto known = levels_.find(offer.terms.priority);
    if (known == levels_.end() || known->second.lanes.contains(offer.job.key.text) ||
        known->second.turns.rbegin()->first.first <= offer.turn_us) {
      return false;
    }
    Level& level = known->second;
    const auto last = std::prev(level.turns.end());
    const Offer refused = std::move(last->second.offers.back());
    last->second.offers.pop_back();
    if (last->second.offers.empty()) {
      level.lanes.erase(last->second.sender);
      level.turns.erase(last);
    }
    if (level.turns.empty()) {
      levels_.erase(known);
    }
    --size_;
    bytes_ -= refused.bytes;
    book();
    refuse_offer(refused.message, base::Outcome::mailbox_full, full_queue_text);
  }
  return offer.has_waited;
}

OfferQueue::Turns::iterator OfferQueue::lane_for(Level& level, const JobOffer& offer) {
  if (const auto known = level.lanes.find(offer.job.key.text); known != level.lanes.end()) {
    return known->second;
  }
  const std::int64_t time = offer.has_waited || level.turns.empty()
                                ? offer.turn_us
                                : std::max(offer.turn_us, level.turns.rbegin()->first.first);
  const auto added = level.turns.emplace_hint(level.turns.end(), Turn{time, ++last_turn_},
                                              Lane{offer.job.key.text});
  level.lanes.emplace(added->second.sender, added);
  return added;
}

void OfferQueue::move_lane(Level& level, Turns::iterator lane, Turn turn) {
  if (level.turns.size() > 1) {
    auto node = level.turns.extract(lane);
    node.key() = turn;
    const auto moved = level.turns.insert(level.turns.end(), std::move(node));
    level.lanes.at(moved->second.sender) = moved;
  }
}

const OfferQueue::Offer& OfferQueue::front() const {
  return levels_.begin()->second.turns.begin()->second.offers.front();
}

void OfferQueue::book() {
  TROUPE_CHECK(is_empty() == levels_.empty() && is_empty() == (bytes_ == 0),
               "the counts of a queue follow its offers");
  const std::size_t bytes = bytes_ - bytes_ % booked_offers_step;
  if (!booking_ && budget_ != nullptr && bytes > 0) {
    booking_.emplace(budget_->take(base::TransitBudget::Use::offers));
  }
  if (booking_) {
    booking_->resize(bytes);
  }
}

void OfferQueue::push(Envelope offer, base::TimePoint now, bool is_first) {
  auto& content = offer->as<JobOffer>();
  const std::size_t bytes = offer_bytes + content.job.body.size() + content.terms.key.size();
  // Without a free worker, nothing else would drop the offers that senders have renewed.
  if (now >= sweep_at_) {
    sweep_at_ = now + expired_offers_interval;
    drop_expired(now);
  }
  drop_before(content);
  if (!has_room(content, bytes) && !displace_for(content, bytes)) {
    refuse_offer(offer, base::Outcome::mailbox_full, full_queue_text);
    return;
  }
  Level& level = levels_[content.terms.priority];
  const auto lane = lane_for(level, content);
  BlockList<Offer>& offers = lane->second.offers;
  lane->second.epoch =
      offers.empty() ? content.sender_epoch : std::min(lane->second.epoch, content.sender_epoch);
  const DeliverySerial serial = content.job.key.serial();
  const auto serial_of = [](const Offer& each) {
    return each.message->as<JobOffer>().job.key.serial();
  };
  // When an early offer comes back, its sender renews it too. Only the renewal stays, in the place
  // of the old one. Otherwise each could take the run from the other, and the job would lose its
  // turn.
  const auto searched =
      is_first ? offers.end() : std::ranges::find_if_not(offers, [](const auto& each) {
        return has_come_back(each.message->template as<JobOffer>());
      });
  const auto twin = std::ranges::find(offers.begin(), searched, serial, serial_of);
  auto kept = twin;
  if (twin == searched) {
    kept = offers.insert(offers.end(), {std::move(offer), bytes, now});
    ++size_;
    bytes_ += bytes;
    book();
  } else {
    if (!is_first) {
      std::swap(offer, twin->message);
    }
    twin->message->as<JobOffer>().is_early |= offer->as<JobOffer>().is_early;
    refuse_offer(offer, base::Outcome::cancelled, "its sender has renewed the offer");
  }
  if (is_first) {  // offers come back in any order
    const auto is_earlier = [&](const Offer& other) { return serial_of(other) < serial; };
    offers.splice(std::ranges::find_if_not(offers, is_earlier), offers, kept);
    move_lane(level, lane, {level.turns.begin()->first.first, -++last_turn_});
  }
}

const JobOffer& OfferQueue::first() const {
  return front().message->as<JobOffer>();
}

base::TimePoint OfferQueue::first_since() const {
  return front().since;
}

Envelope OfferQueue::take_first(bool are_jobs_tiny) {
  Level& level = levels_.begin()->second;
  Lane& lane = level.turns.begin()->second;
  Offer first = std::move(lane.offers.front());
  lane.offers.pop_front();
  if (!lane.offers.empty()) {
    // Each offer that a sender has left behind in a move would cost it a round of the whole
    // backlog.
    if (!is_superseded(first.message->as<JobOffer>(), lane.offers.back().message->as<JobOffer>()) &&
        (!are_jobs_tiny || ++lane.taken >= tiny_jobs_a_turn(level.turns.size()))) {
      lane.taken = 0;
      move_lane(level, level.turns.begin(), {level.turns.rbegin()->first.first, ++last_turn_});
    }
  } else if (level.turns.size() > 1) {
    level.lanes.erase(lane.sender);
    level.turns.erase(level.turns.begin());
  } else {
    levels_.erase(levels_.begin());
  }
  --size_;
  bytes_ -= first.bytes;
  book();
  return std::move(first.message);
}

bool OfferQueue::drop_first_if_expired(base::TimePoint now) {
  const bool has_expired = has_offer_expired(front().message, now);
  if (has_expired) {
    (void)take_first();
  }
  return has_expired;
}

std::vector<Envelope> OfferQueue::take_all() {
  std::vector<Envelope> all;
  while (!is_empty()) {
    give_early_run_up(all.emplace_back(take_first()));
  }
  return all;
}

void OfferQueue::refuse_all(const std::string& why) {
  while (!is_empty()) {
    refuse_offer(take_first(), base::Outcome::stopped, why);
  }
}

/// `is_gone` refuses the offers for which it returns true. Returns the next lane.
template <class IsGone>
OfferQueue::Turns::iterator OfferQueue::remove_if(Level& level, Turns::iterator lane,
                                                  IsGone is_gone) {
  size_ -= lane->second.offers.remove_if([&](const Offer& offer) {
    const bool is_removed = is_gone(offer.message);
    bytes_ -= is_removed ? offer.bytes : 0;
    return is_removed;
  });
  if (!lane->second.offers.empty()) {
    return std::next(lane);
  }
  level.lanes.erase(lane->second.sender);
  return level.turns.erase(lane);
}

/// Follows remove_if().
void OfferQueue::drop_empty_levels() {
  std::erase_if(levels_, [](const auto& level) { return level.second.turns.empty(); });
  book();
}

void OfferQueue::withdraw(const RequestKey& job) {
  const auto is_gone = [&](const Envelope& offer) {
    if (job.number != 0 && offer->as<JobOffer>().job.key.serial() != job.serial()) {
      return false;
    }
    refuse_offer(offer, base::Outcome::cancelled, "its sender has withdrawn it");
    return true;
  };
  for (auto& [priority, level] : levels_) {
    if (const auto known = level.lanes.find(job.text); known != level.lanes.end()) {
      remove_if(level, known->second, is_gone);
    }
  }
  drop_empty_levels();
}

/// A sender that moves or dies withdraws nothing, and its next activation offers the same jobs.
void OfferQueue::drop_before(const JobOffer& later) {
  const auto level = levels_.find(later.terms.priority);
  if (level == levels_.end()) {
    return;
  }
  const auto known = level->second.lanes.find(later.job.key.text);
  if (known == level->second.lanes.end() || known->second->second.epoch >= later.sender_epoch) {
    return;
  }
  known->second->second.epoch = later.sender_epoch;
  remove_if(level->second, known->second, [&](const Envelope& offer) {
    // The sender has counted an early run as begun, so its next activation awaits that run.
    const auto& content = offer->as<JobOffer>();
    if (content.sender_epoch >= later.sender_epoch || content.early_run) {
      return false;
    }
    refuse_offer(offer, base::Outcome::cancelled, "its sender has started anew");
    return true;
  });
  drop_empty_levels();
}

void OfferQueue::visit(const std::function<void(JobOffer&, base::TimePoint)>& function) const {
  for (const auto& [priority, level] : levels_) {
    for (const auto& [turn, lane] : level.turns) {
      for (const Offer& offer : lane.offers) {
        function(offer.message->as<JobOffer>(), offer.since);
      }
    }
  }
}

bool OfferQueue::has_one_since(base::TimePoint time) const {
  bool has_one = false;
  visit([&](JobOffer& /*offer*/, base::TimePoint since) { has_one = has_one || since <= time; });
  return has_one;
}

void OfferQueue::drop_expired(base::TimePoint now) {
  const auto is_gone = [now](const Envelope& offer) { return has_offer_expired(offer, now); };
  for (auto& [priority, level] : levels_) {
    for (auto lane = level.turns.begin(); lane != level.turns.end();) {
      lane = remove_if(level, lane, is_gone);
    }
  }
  drop_empty_levels();
}

}  // namespace troupe::actors
