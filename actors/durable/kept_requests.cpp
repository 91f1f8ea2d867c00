#include "actors/durable/kept_requests.hpp"

#include <algorithm>
#include <utility>

namespace troupe::actors {

base::Result<void> KeptRequests::load(const base::Bytes& entry) {
  const auto delivery = read_entry<Delivery>(entry, "a delivery that awaits an answer");
  TROUPE_RETURN_IF_ERROR(delivery);
  deliveries_[delivery->key.text] = delivery.value();
  deliveries_by_id_.emplace(delivery->id, delivery->key.text);
  return {};
}

KeptRequests::Waiting KeptRequests::close(const std::string& id) {
  ids_.erase(id);
  Waiting waiting{.askers = take(askers_, id), .deliveries = {}};
  auto next = deliveries_by_id_.lower_bound({id, {}});
  while (next != deliveries_by_id_.end() && next->first == id) {
    const std::string sender = next++->second;
    waiting.deliveries.push_back(take_delivery(sender));
  }
  return waiting;
}

void KeptRequests::add_asker(const std::string& id, ReplyRight asker) {
  add_to(askers_, id, std::move(asker));
}

void KeptRequests::add_delivery(const Delivery& delivery) {
  forget_delivery_before(delivery.key);
  // Else it is a late copy of one that its sender has given up.
  if (deliveries_.emplace(delivery.key.text, delivery).second) {
    deliveries_by_id_.emplace(delivery.id, delivery.key.text);
    unsaved_[std::string{prefix} + delivery.key.text] = base::to_wire(delivery);
  }
}

bool KeptRequests::has_delivery(const RequestKey& key) const {
  const auto at = deliveries_.find(key.text);
  return at != deliveries_.end() && at->second.key == key;
}

void KeptRequests::add_sender(const RequestKey& key, ReplyRight sender) {
  add_to(senders_, key.text, std::move(sender));
}

void KeptRequests::forget_delivery_before(const RequestKey& key) {
  if (const auto at = deliveries_.find(key.text); at != deliveries_.end() && at->second.key < key) {
    (void)take_delivery(key.text);
  }
}

std::pair<KeptRequests::Delivery, KeptRequests::Askers> KeptRequests::take_delivery(
    const std::string& sender) {
  Delivery delivery = std::move(deliveries_.extract(sender).mapped());
  deliveries_by_id_.erase({delivery.id, sender});
  unsaved_[std::string{prefix} + sender] = {};
  return {std::move(delivery), take(senders_, sender)};
}

void KeptRequests::add_to(AskersByKey& all, const std::string& key, ReplyRight asker) {
  if (asker) {
    last_deadline_ = has_askers() ? std::max(last_deadline_, asker.deadline()) : asker.deadline();
    all[key].push_back(std::move(asker));
  }
}

KeptRequests::Askers KeptRequests::take(AskersByKey& all, const std::string& key) {
  auto taken = all.extract(key);
  return taken ? std::move(taken.mapped()) : Askers{};
}

void KeptRequests::forget_askers(base::TimePoint time) {
  for (AskersByKey* const all : {&askers_, &senders_}) {
    for (auto at = all->begin(); at != all->end();) {
      for (ReplyRight& asker : at->second) {
        // Troupe repeats the request at the next actor, if its deadline allows (G7).
        if (asker.deadline() <= time) {
          asker.fail({AskError::Kind::may_have_run,
                      time == base::time_never ? base::Outcome::stopped : base::Outcome::expired,
                      "its handler has run, and will answer later: send the same request again"});
        }
      }
      std::erase_if(at->second, [](const ReplyRight& asker) { return !asker; });
      at = at->second.empty() ? all->erase(at) : std::next(at);
    }
  }
}

}  // namespace troupe::actors
