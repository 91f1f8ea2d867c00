#include "gateway/api/converter.hpp"

namespace troupe::node::gateway {

void Converter::add(Piece piece) {
  // The server no longer counts their bodies, so nothing else would bound them.
  waiting_.remove_if([](const Piece& one) { return one.client && !one.client->is_open(); });
  piece.turn = is_in_then_ ? JsonThread::Turn::next : JsonThread::Turn::last;
  waiting_.insert(is_in_then_ ? waiting_.begin() : waiting_.end(), std::move(piece));
  begin_next();
}

void Converter::begin_next() {
  if (!begun_.empty() || waiting_.empty()) {
    return;
  }
  auto work = [this, &piece = waiting_.front()] {
    try {
      piece.work();
    } catch (...) {
      piece.failure = std::current_exception();
    }
    run_after_({}, [this] { finish(); });
  };
  thread_.add(work, waiting_.front().turn);
  begun_.splice(begun_.end(), waiting_, waiting_.begin());
}

void Converter::finish() {
  std::exception_ptr failure = begun_.front().failure;
  is_in_then_ = true;
  try {
    begun_.front().then();
  } catch (...) {
    failure = std::current_exception();
  }
  is_in_then_ = false;
  begun_.clear();
  begin_next();
  thread_.resume();
  if (failure) {
    std::rethrow_exception(failure);  // the server logs it, as for a small request
  }
}

}  // namespace troupe::node::gateway
