#include "node/routing/peer/open_asks.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

#include "actors/reply_right.hpp"

namespace troupe::node {

bool OpenAsks::add(base::ActorId request, actors::ReplyAddress asker) {
  base::MutexLock lock{mutex_};
  if (has_ended_) {
    return false;
  }
  Open& open = (asker ? asks_ : unwatched_)[request.value];
  open.number = ++sent_;
  open.asker = asker;
  return true;
}

std::vector<base::ActorId> OpenAsks::take_given_up() {
  std::vector<std::pair<std::uint64_t, actors::ReplyAddress>> askers;
  {
    base::MutexLock lock{mutex_};
    asks_.for_each([&](std::uint64_t request, Open& open) { askers.emplace_back(request, open.asker); });
  }
  std::erase_if(askers, [](const auto& each) { return !actors::is_given_up(each.second); });
  std::vector<base::ActorId> given_up;
  base::MutexLock lock{mutex_};
  for (const auto& [request, asker] : askers) {
    if (Open* const found = asks_.find(request)) {
      found->asker = {};
      given_up.push_back({request});
    }
  }
  return given_up;
}

void OpenAsks::keep(Ask sent) {
  const actors::MessageType* type = sent.message->type;
  if (type == nullptr || type->may_repeat == nullptr || !type->may_repeat(sent.message->value())) {
    return;
  }
  const std::size_t bytes = type->bytes(sent.message->value());
  base::MutexLock lock{mutex_};
  Open* const found = table_of(sent.request).find(sent.request.value);
  if (found == nullptr || bytes_ + bytes > bytes_max) {
    return;
  }
  bytes_ += bytes;
  found->bytes = bytes;
  found->name = std::move(sent.name);
  found->message = std::move(sent.message);
}

actors::Envelope OpenAsks::take_kept(base::ActorId request) {
  base::MutexLock lock{mutex_};
  Open* const found = table_of(request).find(request.value);
  if (found == nullptr) {
    return {};
  }
  bytes_ -= std::exchange(found->bytes, 0);
  return std::move(found->message);
}

void OpenAsks::note_never_sent(base::ActorId request) {
  base::MutexLock lock{mutex_};
  if (Open* const found = table_of(request).find(request.value)) {
    found->was_sent = false;
  }
}

OpenAsks::Ask OpenAsks::end(base::ActorId request) {
  base::MutexLock lock{mutex_};
  base::NumberMap<Open>& table = table_of(request);
  Open* const found = table.find(request.value);
  if (found == nullptr) {
    return {request};
  }
  Open open = std::move(*found);
  table.erase(request.value);
  bytes_ -= open.bytes;
  return {request, std::move(open.name), std::move(open.message)};
}

std::vector<OpenAsks::Ask> OpenAsks::end_all() {
  base::NumberMap<Open> asks;
  {
    base::MutexLock lock{mutex_};
    has_ended_ = true;
    std::swap(asks, asks_);
    bytes_ = 0;
    unwatched_.for_each([&](std::uint64_t request, Open& open) { asks[request] = std::move(open); });
    unwatched_ = {};
  }
  std::vector<std::pair<std::uint64_t, Ask>> sent;
  sent.reserve(asks.size());
  asks.for_each([&](std::uint64_t request, Open& open) {
    sent.emplace_back(open.number,
                      Ask{{request}, std::move(open.name), std::move(open.message), open.was_sent});
  });
  std::ranges::sort(sent, {}, &std::pair<std::uint64_t, Ask>::first);
  return sent | std::views::values | std::views::as_rvalue | std::ranges::to<std::vector>();
}

std::size_t OpenAsks::size() const {
  base::MutexLock lock{mutex_};
  return asks_.size() + unwatched_.size();
}

}  // namespace troupe::node
