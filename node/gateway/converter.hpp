#pragma once

#include <condition_variable>
#include <cstddef>
#include <exception>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <thread>
#include <type_traits>
#include <utility>

#include "base/mutex.hpp"
#include "node/process/http_exchange.hpp"

namespace troupe::node::gateway {

/// Parses and writes large JSON on a thread of its own, so that the HTTP thread stays free for
/// probes and small requests. It does one piece of work at a time, because parsed JSON is large.
///
/// Owned by the HTTP thread. It starts its thread for the first large piece. Destroy it after the
/// server has stopped; it then joins the thread.
class Converter {
 public:
  /// Up to here, work takes about a millisecond, and is done at once.
  static constexpr std::size_t small_bytes_max = 32'768;

  explicit Converter(RunAfter run_after) : run_after_(std::move(run_after)) {}
  ~Converter();
  Converter(const Converter&) = delete;
  Converter& operator=(const Converter&) = delete;

  /// Calls `work`, and then `then` with its result on the HTTP thread. `work` may read the request
  /// of `client`, and nothing that changes. Neither is called if the server drops that client
  /// first; it may be null. Work that a `then` adds comes next, so that its input does not wait in
  /// memory.
  template <class Work, class Then>
  void run(std::size_t bytes, const std::shared_ptr<HttpExchange>& client, Work work, Then then) {
    if (bytes <= small_bytes_max) {
      then(work());
      return;
    }
    const auto result = std::make_shared<std::optional<std::invoke_result_t<Work>>>();
    add({client, [result, work = std::move(work)]() mutable { result->emplace(work()); },
         [result, then = std::move(then)]() mutable {
           if (*result) {
             then(std::move(**result));
           }
         }});
  }

 private:
  struct Piece {
    std::shared_ptr<HttpExchange> client;
    std::function<void()> work;
    std::function<void()> then;
    std::exception_ptr failure{};
  };

  void add(Piece piece);
  void begin_next();
  void finish();
  void serve();

  const RunAfter run_after_;
  std::list<Piece> waiting_;
  std::unique_ptr<Piece> begun_;  ///< until its `then` has returned
  bool is_in_then_ = false;

  base::Mutex mutex_;
  std::condition_variable_any changed_;
  Piece* to_do_ TROUPE_GUARDED_BY(mutex_) = nullptr;
  bool is_stopping_ TROUPE_GUARDED_BY(mutex_) = false;
  std::thread thread_;
};

}  // namespace troupe::node::gateway
