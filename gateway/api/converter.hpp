#pragma once

#include <cstddef>
#include <exception>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <type_traits>
#include <utility>

#include "gateway/api/json_thread.hpp"
#include "gateway/http/http_exchange.hpp"

namespace troupe::node::gateway {

/// Parses and writes large JSON on the JsonThread, so that the HTTP thread stays free for
/// probes and small requests.
///
/// Owned by one HTTP thread. Destroy it after the server has stopped, and after the JsonThread.
class Converter {
 public:
  /// Up to here, work takes about a millisecond, and is done at once.
  static constexpr std::size_t small_bytes_max = 32'768;

  Converter(JsonThread& thread, RunAfter run_after)
      : thread_(thread), run_after_(std::move(run_after)) {}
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
    JsonThread::Turn turn = JsonThread::Turn::last;
  };

  void add(Piece piece);
  void begin_next();
  void finish();

  JsonThread& thread_;
  const RunAfter run_after_;
  std::list<Piece> waiting_;
  std::list<Piece> begun_;  ///< at most one, until its `then` has returned
  bool is_in_then_ = false;
};

}  // namespace troupe::node::gateway
