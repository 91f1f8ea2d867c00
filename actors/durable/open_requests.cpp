#include "actors/durable/open_requests.hpp"

#include <utility>

#include "actors/request/coded_reason.hpp"

namespace troupe::actors {

AskError error_of_handler(AskError error, const OpenRequest& request) {
  const bool is_postponed = !request.is_forwarded && is_thrown_retry_after(error);
  const bool is_once = request.kind == OpenRequest::Kind::once;
  if (is_postponed && is_once) {
    return error;  // it keeps its mark for the delivery or the job that it may have come in
  }
  if (!is_postponed) {
    // The actor is well, so its handler has failed, maybe by dropping its ReplyTo. That is no
    // reason for Troupe to repeat an ask (G7).
    if (request.is_forwarded || error.kind == AskError::Kind::may_have_run) {
      error = error.passed_on();
    }
    // The sender of stored work steers by coded reasons, which only the runtime may give (G19).
    if (!is_once && request.has_handler) {
      error.reason = without_code(std::move(error.reason));
    }
  }
  // For stored work it counts like an exception.
  if (error.kind == AskError::Kind::may_have_run && request.is_stored_work) {
    error.code = base::Errc::internal;
  }
  return error;
}

OpenRequest& OpenRequests::open(OpenRequest request) {
  running_ = request.number = {(actor_.value >> 32U << 32U) | ++last_};
  if (request.kind != OpenRequest::Kind::reminder) {
    numbers_[request.key] = running_.value;
  }
  return open_.insert_or_assign(running_.value, std::move(request)).first->second;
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

OpenRequest* OpenRequests::end_step() {
  const base::ActorId number = std::exchange(running_, {});
  return open_.empty() ? nullptr : find(number);
}

std::vector<base::ActorId> OpenRequests::kept() const {
  std::vector<base::ActorId> numbers;
  for (const auto& [number, request] : open_) {
    if (request.is_kept) {
      numbers.push_back(request.number);
    }
  }
  return numbers;
}

bool OpenRequests::is_stored_work(base::ActorId number) const {
  const auto at = open_.find(number.value);
  return at != open_.end() && at->second.is_stored_work;
}

}  // namespace troupe::actors
