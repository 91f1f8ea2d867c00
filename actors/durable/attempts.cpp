#include "actors/durable/attempts.hpp"

#include <utility>

namespace troupe::actors {

base::Result<void> Attempts::load(const base::Bytes& entry) {
  const auto count = read_entry<Count>(entry, "a stored attempt");
  TROUPE_RETURN_IF_ERROR(count);
  counts_[count->key.text] = count.value();
  return {};
}

Attempts::Verdict Attempts::judge(const StoredDelivery& delivery) {
  if (unused_ == delivery.key) {
    unused_ = {};
    return Verdict::begin;
  }
  take_back_unused();
  Count& count = counts_[delivery.key.text];
  if (count.key != delivery.key) {
    count = {delivery.key};
  }
  if (count.begun >= delivery.attempts) {
    return Verdict::used_up;
  }
  ++count.begun;
  unsaved_[std::string{prefix} + count.key.text] = base::to_wire(count);
  unused_ = delivery.key;
  return Verdict::store_first;
}

void Attempts::take_back(const std::string& sender) {
  if (const auto at = counts_.find(sender); at != counts_.end() && at->second.begun > 0) {
    --at->second.begun;
    unsaved_[std::string{prefix} + sender] = base::to_wire(at->second);
  }
}

void Attempts::take_back_unused() {
  take_back(std::exchange(unused_, {}).text);
}

Attempts::Entries Attempts::keep_noted(const Senders& senders) {
  std::erase_if(counts_, [&](const auto& entry) {
    const bool is_over = entry.second.begun == 0 || senders.find(entry.second.key) != nullptr;
    if (is_over) {
      unsaved_[std::string{prefix} + entry.first] = {};
    }
    return is_over;
  });
  return std::exchange(unsaved_, {});
}

}  // namespace troupe::actors
