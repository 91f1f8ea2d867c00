#include "node/gateway/converter.hpp"

namespace troupe::node::gateway {

Converter::~Converter() {
  {
    const base::MutexLock lock{mutex_};
    is_stopping_ = true;
  }
  changed_.notify_one();
  if (thread_.joinable()) {
    thread_.join();
  }
}

void Converter::add(Piece piece) {
  // The server no longer counts their bodies, so nothing else would bound them.
  waiting_.remove_if([](const Piece& one) { return one.client && !one.client->is_open(); });
  waiting_.insert(is_in_then_ ? waiting_.begin() : waiting_.end(), std::move(piece));
  begin_next();
}

void Converter::begin_next() {
  if (begun_ != nullptr || waiting_.empty()) {
    return;
  }
  if (!thread_.joinable()) {
    thread_ = std::thread{[this] { serve(); }};
  }
  begun_ = std::make_unique<Piece>(std::move(waiting_.front()));
  waiting_.pop_front();
  {
    const base::MutexLock lock{mutex_};
    to_do_ = begun_.get();
  }
  changed_.notify_one();
}

void Converter::finish() {
  std::exception_ptr failure = begun_->failure;
  is_in_then_ = true;
  try {
    begun_->then();
  } catch (...) {
    failure = std::current_exception();
  }
  is_in_then_ = false;
  begun_.reset();
  begin_next();
  if (failure) {
    std::rethrow_exception(failure);  // the server logs it, as for a small request
  }
}

void Converter::serve() {
  for (;;) {
    Piece* piece = nullptr;
    {
      const base::MutexLock lock{mutex_};
      changed_.wait(mutex_,
                    [this]() TROUPE_REQUIRES(mutex_) { return to_do_ != nullptr || is_stopping_; });
      if (is_stopping_) {
        return;
      }
      piece = std::exchange(to_do_, nullptr);
    }
    try {
      piece->work();
    } catch (...) {
      piece->failure = std::current_exception();
    }
    run_after_({}, [this] { finish(); });
  }
}

}  // namespace troupe::node::gateway
