#include "actors/durable/sender_reader.hpp"

#include <functional>
#include <utility>

namespace troupe::actors {

bool SenderReader::require(const std::string& sender) {
  if (has_all_ || senders_.has_sender(sender)) {
    return true;
  }
  if (is_awaited_ || sender == required_) {
    return !is_awaited_;
  }
  required_ = sender;
  is_awaited_ = true;
  reader_.read({.prefix = base::StateStore::sender_prefix + sender,
                .take = std::bind_front(&SenderReader::load, this),
                .then =
                    [this] {
                      is_awaited_ = false;
                      read_all();
                      return base::Result<void>{};
                    },
                .is_one_key = true});
  return false;
}

void SenderReader::read_all() {
  if (!std::exchange(has_begun_, true)) {
    reader_.read({.prefix = base::StateStore::sender_prefix,
                  .take = std::bind_front(&SenderReader::load, this),
                  .then = [this] {
                    has_all_ = true;
                    return base::Result<void>{};
                  }});
  }
}

base::Result<void> SenderReader::load(const std::string& key, const base::Bytes& entry) {
  // Sweeper may have forgotten it meanwhile.
  return has_all_ ? base::Result<void>{} : senders_.load(key, entry);
}

}  // namespace troupe::actors
