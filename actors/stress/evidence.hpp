#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "actors/actor_system.hpp"
#include "actors/ask.hpp"
#include "base/clock.hpp"
#include "base/mutex.hpp"

namespace troupe::actors::stress {

/// The errors of a run. Prints the first of each kind and counts the others. Thread-safe.
class Findings {
 public:
  void add(std::string_view what, std::uint64_t detail = 0);
  void check(bool holds, std::string_view otherwise) {
    if (!holds) {
      add(otherwise);
    }
  }
  /// Empty if all is right.
  [[nodiscard]] std::string text() const;

 private:
  mutable base::Mutex mutex_;
  std::map<std::string, std::uint64_t, std::less<>> counts_ TROUPE_GUARDED_BY(mutex_);
};

/// Checks the ledger and records how each ask has ended. Thread-safe, except for check_ledger().
class Evidence {
 public:
  /// The run aborts after `asks_max` asks.
  explicit Evidence(std::uint64_t asks_max);

  /// `is_exact`: nothing else runs, so that the ledger must add up exactly.
  void check_ledger(const LedgerSnapshot& now, bool is_exact);

  void note_handled(std::uint64_t ask);
  /// The same for an ask that several actors get.
  void note_shared(std::uint64_t ask) { mark(ask, handled | shared); }

  [[nodiscard]] std::uint64_t asks() const { return last_ask_; }
  [[nodiscard]] std::uint64_t open_asks() const { return open_asks_; }
  /// How many asks have ended so: 0 is a reply, others are an AskError::Kind.
  [[nodiscard]] std::uint64_t ended(std::size_t how) const { return ends_[how]; }

  Findings findings;

 private:
  friend class Question;
  enum Mark : std::uint8_t { handled = 1, not_run = 2, shared = 4 };
  std::uint8_t mark(std::uint64_t ask, std::uint8_t marks) {
    return marks_[ask].fetch_or(marks, std::memory_order_acq_rel);
  }

  const std::uint64_t asks_max_;
  /// Indexed by the number of the ask, from 1.
  std::unique_ptr<std::atomic<std::uint8_t>[]> marks_;
  std::atomic<std::uint64_t> last_ask_{0};
  std::atomic<std::uint64_t> open_asks_{0};
  std::array<std::atomic<std::uint64_t>, 4> ends_{};
  LedgerSnapshot last_ledger_;
};

/// One ask. It must end at most once, with its own answer, and as not_run only if no handler got
/// it. Not thread-safe. Destroying it gives the ask up, which only some askers may do.
class Question {
 public:
  enum class Asker : std::uint8_t {
    may_give_up,  ///< a coroutine or an actor, which may end first
    is_told       ///< in any case
  };
  explicit Question(Evidence& evidence, Asker asker = Asker::may_give_up);
  ~Question();
  Question(const Question&) = delete;
  Question& operator=(const Question&) = delete;

  [[nodiscard]] std::uint64_t number() const { return number_; }
  [[nodiscard]] static std::uint64_t answer_to(std::uint64_t number) { return 2 * number + 1; }
  void end(const AskResult<std::uint64_t>& result);

 private:
  Evidence& evidence_;
  const Asker asker_;
  const std::uint64_t number_;
  bool has_ended_ = false;
};

}  // namespace troupe::actors::stress
