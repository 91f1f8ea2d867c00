#include "actors/durable/open_requests.hpp"

#include <utility>

namespace troupe::actors {

OpenRequest& OpenRequests::open(OpenRequest request) {
  begun_ = request.number = {(actor_.value >> 32U << 32U) | ++last_};
  if (request.kind != OpenRequest::Kind::reminder) {
    numbers_[request.key] = begun_.value;
  }
  return open_.insert_or_assign(begun_.value, std::move(request)).first->second;
}

OpenRequest* OpenRequests::find(base::ActorId number) {
  const auto at = open_.find(number.value);
  return at == open_.end() ? nullptr : &at->second;
}

OpenRequest* OpenRequests::find(const RequestKey& key) {
  const auto at = numbers_.find(key);
  return at == numbers_.end() ? nullptr : find(base::ActorId{at->second});
}

std::optional<OpenRequest> OpenRequests::close(base::ActorId number) {
  auto closed = open_.extract(number.value);
  if (closed.empty()) {
    return std::nullopt;
  }
  OpenRequest& request = closed.mapped();
  if (request.kind != OpenRequest::Kind::reminder) {
    numbers_.erase(request.key);
  }
  return std::move(request);
}

base::ActorId OpenRequests::take_begun() {
  const base::ActorId begun = std::exchange(begun_, {});
  return open_.contains(begun.value) ? begun : base::ActorId{};
}

bool OpenRequests::is_stored_work(base::ActorId number) const {
  const auto at = open_.find(number.value);
  return at != open_.end() && at->second.is_stored_work;
}

}  // namespace troupe::actors
