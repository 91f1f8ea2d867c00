#include "node/child/worker_channel.hpp"

#include <sys/socket.h>

#include <array>
#include <cerrno>

namespace troupe::node {

namespace {

// Each value follows this mark and its size.
constexpr std::byte channel_mark{0xC1};  // neither MessagePack nor UTF-8 has it
constexpr std::size_t channel_head_bytes = 1 + sizeof(std::uint64_t);
constexpr std::size_t channel_buffer_bytes = std::size_t{64} << 10U;

/// A large message must not cost its memory for as long as the worker lives.
void empty_buffer(base::Bytes& buffer) {
  buffer.clear();
  if (buffer.capacity() > channel_buffer_bytes) {
    buffer.shrink_to_fit();
  }
}

}  // namespace

void WorkerChannel::queue_bytes(base::ByteView bytes) {
  unsent_.push_back(channel_mark);
  base::put_fixed(unsent_, std::uint64_t{bytes.size()});
  base::append(unsent_, bytes);
}

bool WorkerChannel::flush(bool waits) {
  while (sent_bytes_ < unsent_.size()) {
    const ssize_t sent =
        TEMP_FAILURE_RETRY(::send(socket(), &unsent_[sent_bytes_], unsent_.size() - sent_bytes_,
                                  MSG_NOSIGNAL | (waits ? 0 : MSG_DONTWAIT)));
    if (sent < 0) {
      return errno == EAGAIN;
    }
    sent_bytes_ += static_cast<std::size_t>(sent);
  }
  sent_bytes_ = 0;
  empty_buffer(unsent_);
  return true;
}

void WorkerChannel::end_sending() {
  (void)::shutdown(socket(), SHUT_WR);
}

void WorkerChannel::fill() {
  std::array<std::byte, channel_buffer_bytes> buffer;
  const ssize_t size =
      TEMP_FAILURE_RETRY(::recv(socket(), buffer.data(), buffer.size(), MSG_DONTWAIT));
  if (size > 0) {
    base::append(arrived_, {buffer.data(), static_cast<std::size_t>(size)});
  } else if (state_ == State::open && (size == 0 || errno != EAGAIN)) {
    state_ = size < 0 && errno == ECONNRESET ? State::unread : State::closed;
  }
}

std::optional<base::ByteView> WorkerChannel::next_bytes() {
  if (!arrived_.empty() && arrived_.front() != channel_mark) {
    state_ = State::garbled;
  }
  if (state_ == State::garbled || arrived_.size() < channel_head_bytes) {
    return std::nullopt;
  }
  const auto size = base::get_fixed<std::uint64_t>(&arrived_[1]);
  if (arrived_.size() - channel_head_bytes < size) {
    return std::nullopt;
  }
  return base::ByteView{arrived_}.subspan(channel_head_bytes, size);
}

void WorkerChannel::drop_bytes(std::size_t size) {
  arrived_.erase(arrived_.begin(),
                 arrived_.begin() + static_cast<std::ptrdiff_t>(channel_head_bytes + size));
  if (arrived_.empty()) {
    empty_buffer(arrived_);
  }
}

}  // namespace troupe::node
