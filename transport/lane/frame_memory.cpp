#include "transport/lane/frame_memory.hpp"

#include <algorithm>
#include <utility>

namespace troupe::transport {

struct FrameMemory::Kept {
  Kept(std::shared_ptr<FrameMemory> owner, base::Bytes&& frame)
      : home(std::move(owner)), bytes(std::move(frame)) {}
  ~Kept() { home->give(std::move(bytes)); }
  Kept(const Kept&) = delete;
  Kept& operator=(const Kept&) = delete;

  const std::shared_ptr<FrameMemory> home;
  base::Bytes bytes;
};

base::Bytes FrameMemory::take() {
  const base::MutexLock lock{mutex_};
  if (free_.empty()) {
    return {};
  }
  base::Bytes memory = std::move(free_.back());
  free_.pop_back();
  return memory;
}

Frame FrameMemory::share(base::Bytes&& frame) {
  if (frame.capacity() < bytes_min || frame.capacity() > bytes_max) {
    return std::make_shared<const base::Bytes>(std::move(frame));
  }
  {
    const base::MutexLock lock{mutex_};
    ++used_;
  }
  const auto kept = std::make_shared<const Kept>(shared_from_this(), std::move(frame));
  return {kept, &kept->bytes};
}

void FrameMemory::trim() {
  const base::MutexLock lock{mutex_};
  free_.resize(std::min(free_.size(), used_));
}

void FrameMemory::give(base::Bytes&& memory) {
  base::Bytes surplus;  // freed without the lock, like `memory`
  const base::MutexLock lock{mutex_};
  --used_;
  if (free_.size() < used_ + spares_max) {
    free_.push_back(std::move(memory));
  } else if (free_.size() > used_ + spares_max) {
    surplus = std::move(free_.back());
    free_.pop_back();
  }
}

}  // namespace troupe::transport
