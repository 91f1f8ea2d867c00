#include "actors/cell/parts/late_work.hpp"

#include <algorithm>
#include <utility>

namespace troupe::actors {

std::shared_ptr<void> LateWork::add(const Piece& piece) {
  if (all_.size() == all_.capacity()) {
    // The room for as many again spreads the cost of this pass over the next additions.
    std::erase_if(all_, [](const auto& each) { return each.expired(); });
    all_.reserve(2 * all_.size() + 1);
  }
  auto added = std::make_shared<Piece>(piece);
  all_.push_back(added);
  return added;
}

bool LateWork::is_empty() const {
  return std::all_of(all_.rbegin(), all_.rend(), [](const auto& each) { return each.expired(); });
}

std::vector<std::shared_ptr<LateWork::Piece>> LateWork::pieces() const {
  std::vector<std::shared_ptr<Piece>> open;
  for (const std::weak_ptr<Piece>& each : all_) {
    if (std::shared_ptr<Piece> piece = each.lock()) {
      open.push_back(std::move(piece));
    }
  }
  return open;
}

}  // namespace troupe::actors
