#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <vector>

#include "actors/blocking.hpp"
#include "actors/message/envelope.hpp"
#include "actors/message/message_sink.hpp"
#include "actors/scheduler/blocking_runner.hpp"
#include "base/clock.hpp"
#include "base/ids.hpp"
#include "base/mutex.hpp"
#include "base/outcome.hpp"

namespace troupe::actors {

/// The calls of blocking() in one actor system. Each is an ask to this sink, so it leaves its actor
/// as a message does.
///
/// Thread-safe. At most `running_max` calls run, and `queued_max` wait for them; a further one ends
/// as not_run. A call whose ask has ended keeps its slot among the running ones until it returns.
class BlockingCalls final : public MessageSink {
 public:
  static constexpr std::size_t running_max = 256;
  static constexpr std::size_t queued_max = 4096;

  struct Counts {
    std::uint64_t running = 0;  ///< and still awaited
    std::uint64_t queued = 0;
    std::uint64_t abandoned = 0;  ///< they keep a thread, although their ask has ended
  };

  BlockingCalls(SystemCore& system, std::unique_ptr<BlockingRunner> runner);
  ~BlockingCalls() override;

  /// Asks this sink to run the function. Returns the request, as AnyRef::request() does.
  [[nodiscard]] base::ActorId start(std::unique_ptr<detail::BlockingFunction> function,
                                    base::Duration timeout);
  /// Ends all calls and stops their tokens. Waits for no function. One that returns later touches
  /// nothing of the system. May be called several times.
  void close();

  /// Takes only the messages of start().
  [[nodiscard]] base::Outcome deliver(Envelope&& envelope) override;
  void withdraw(base::ActorId request) override;
  [[nodiscard]] ActorAddress address_of(base::ActorId actor) const override;

  [[nodiscard]] Counts counts() const;

 private:
  struct Call;
  /// Shared by its message, the lists here and the runner.
  using CallPointer = std::shared_ptr<Call>;

  void begin_queued() TROUPE_EXCLUDES(mutex_);
  void finish(const CallPointer& call) TROUPE_EXCLUDES(mutex_);
  void fail(const CallPointer& call, base::Outcome outcome, const std::string& why)
      TROUPE_EXCLUDES(mutex_);
  void expire(const CallPointer& call) TROUPE_EXCLUDES(mutex_);
  void answer(const Call& call, Envelope reply);

  const std::unique_ptr<BlockingRunner> runner_;
  mutable base::Mutex mutex_;
  std::deque<CallPointer> queued_ TROUPE_GUARDED_BY(mutex_);
  std::vector<CallPointer> running_ TROUPE_GUARDED_BY(mutex_);
  bool is_closed_ TROUPE_GUARDED_BY(mutex_) = false;
};

}  // namespace troupe::actors
