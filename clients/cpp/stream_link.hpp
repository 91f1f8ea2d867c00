#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <stop_token>
#include <utility>
#include <vector>

#include "clients/cpp/call.hpp"

namespace troupe::clients {

class Connection;

/// Reads the encoded items of a stream through the connected node.
///
/// Not thread-safe. The destructor ends the stream. It fails when the connection breaks.
class StreamLink {
 public:
  /// `stream` is the body of the actor's reply. `stop` is as in Request.
  StreamLink(std::shared_ptr<Connection> connection, base::Bytes stream, std::stop_token stop = {})
      : connection_(std::move(connection)), stream_(std::move(stream)), stop_(std::move(stop)) {}
  ~StreamLink();
  StreamLink(const StreamLink&) = delete;
  StreamLink& operator=(const StreamLink&) = delete;

  /// Blocks. Empty at the end. After the error `expired`, the stream goes on.
  [[nodiscard]] base::Result<std::optional<base::Bytes>, actors::AskError> next(
      base::Duration timeout);

 private:
  [[nodiscard]] SharedCall start_read(bool closes) const;
  void take(const Answer& answer);

  std::shared_ptr<Connection> connection_;
  base::Bytes stream_;
  std::stop_token stop_;
  std::uint64_t reader_ = 0;
  std::uint64_t reader_connection_ = 0;
  SharedCall call_;
  std::vector<base::Bytes> items_;
  std::size_t taken_ = 0;
  bool is_over_ = false;
  std::optional<actors::AskError> error_;
};

}  // namespace troupe::clients
