#include "transport/peer_link.hpp"

namespace troupe::transport {

void Doorbell::post(Command command) {
  bool is_first = false;
  {
    const base::MutexLock lock{mutex_};
    if (closed_) {
      return;
    }
    is_first = commands_.empty();
    commands_.push_back(std::move(command));
    if (!armed_) {
      return;
    }
  }
  ring_(is_first);
}

void Doorbell::take(std::vector<Command>& into) {
  into.clear();
  const base::MutexLock lock{mutex_};
  armed_ = false;
  commands_.swap(into);
}

bool Doorbell::arm() {
  const base::MutexLock lock{mutex_};
  armed_ = commands_.empty();
  return armed_;
}

bool Doorbell::has_commands() const {
  const base::MutexLock lock{mutex_};
  return !commands_.empty();
}

void Doorbell::write(const FlushCommand& full) const {
  {
    const base::MutexLock lock{mutex_};
    if (closed_ || !armed_) {
      return;
    }
  }
  if (write_) {
    write_(full);
    // A worker that has come for its commands meanwhile found the sockets in use, and left.
    if (has_commands()) {
      ring_(false);
    }
  }
}

void Doorbell::close() {
  const base::MutexLock lock{mutex_};
  closed_ = true;
  commands_.clear();
}

std::vector<base::Bytes> PeerLink::take_unsent() {
  std::vector<base::Bytes> unsent;
  for (const Outbox::Gathered& gathered : data_.close()) {
    unsent.emplace_back(gathered.frame.begin() + batch_header_bytes, gathered.frame.end());
  }
  return unsent;
}

}  // namespace troupe::transport
