#pragma once

#include <iterator>
#include <memory>
#include <optional>
#include <utility>

#include "actors/ask.hpp"
#include "clients/cpp/client_error.hpp"
#include "clients/cpp/pulling_iterator.hpp"
#include "clients/cpp/stream_link.hpp"

namespace troupe {

/// What a client gets for a message whose Reply is Stream<T>. It is an input range, whose steps
/// block, and throw ClientError if the stream fails.
///
/// Move-only; not thread-safe. Destroying it ends the stream. So does a pause of 30 s in reading.
template <class T>
class ClientStream {
 public:
  using Iterator = clients::PullingIterator<ClientStream, T>;

  explicit ClientStream(std::unique_ptr<clients::StreamLink> link) : link_(std::move(link)) {}

  /// Blocks for the next item. The result is empty at the end of the stream. After `timeout` it is
  /// may_have_run (expired), and the stream goes on.
  [[nodiscard]] actors::AskResult<std::optional<T>> next(
      base::WaitTime timeout = base::Duration::max()) {
    const auto read = link_->next(timeout);
    TROUPE_RETURN_IF_ERROR(read);
    const std::optional<base::Bytes>& body = *read;
    if (!body) {
      return std::optional<T>{};
    }
    auto item = clients::read_value<T>(*body);
    TROUPE_RETURN_IF_ERROR(item);
    return std::optional<T>{std::in_place, std::move(*item)};
  }

  [[nodiscard]] Iterator begin() { return Iterator{*this}; }
  [[nodiscard]] std::default_sentinel_t end() const { return {}; }

 private:
  friend Iterator;

  std::optional<T> pull() {
    auto item = next();
    if (!item.ok()) {
      throw ClientError{"the stream has failed", item.error()};
    }
    return std::move(*item);
  }

  std::unique_ptr<clients::StreamLink> link_;
};

}  // namespace troupe
