#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <limits>
#include <optional>

#include "actors/rules/exit_reason.hpp"
#include "base/clock.hpp"
#include "base/random.hpp"

namespace troupe::actors {

/// After which exits a supervisor restarts a child. Below Strategy::one_for_all or rest_for_one,
/// `transient` acts like `permanent`, because the others of the group depend on it.
enum class Restart : std::uint8_t {
  permanent,  ///< after every exit
  transient,  ///< after every exit but `stopped`
  temporary,  ///< never after its own exit
};

/// Which of the actors below one name restart when one fails. The names are those of Erlang/OTP.
enum class Strategy : std::uint8_t {
  one_for_one,   ///< only the failed one
  one_for_all,   ///< all, because they depend on each other
  rest_for_one,  ///< the failed one and those started after it, because they depend on it
};

/// When and how often a failed child restarts.
struct RestartPolicy {
  static constexpr std::uint32_t restarts_unlimited = std::numeric_limits<std::uint32_t>::max();
  static constexpr std::uint32_t restarts_max_default = 3;

  Restart restart = Restart::transient;
  /// How many restarts are allowed within `window`. After the next failure the parent fails, too.
  /// Higher values survive longer outages, lower ones report them sooner. restarts_unlimited: the
  /// parent never fails. By default 3, and for the workers of a pool unlimited.
  std::optional<std::uint32_t> restarts_max{};
  /// Older restarts no longer count. If `restarts_max` waits of `backoff_max` take longer than
  /// this, a child that always fails restarts forever.
  base::Duration window = std::chrono::seconds{5};
  /// The wait before a restart. It is `backoff_min` after the first failure, and doubles with each
  /// further one, up to `backoff_max`. By default 100 ms and 10 s, and for workers 10 ms and 1 s.
  std::optional<base::Duration> backoff_min{};
  std::optional<base::Duration> backoff_max{};
  /// Multiplies each wait by a random number from [1 - jitter, 1 + jitter], so that children that
  /// failed together do not restart together. From 0 to 1.
  double jitter = 0.2;
  /// After this time without a failure, the next wait is `backoff_min` again.
  base::Duration stable_after = std::chrono::seconds{10};

  bool operator==(const RestartPolicy&) const = default;
};

/// The same policy, with a value in each field.
[[nodiscard]] RestartPolicy with_defaults(RestartPolicy given);
/// Likewise for a pool's workers, which are `permanent`. Their backoff is for a worker that cannot
/// start: one that has failed at a message of the pool restarts at once.
[[nodiscard]] RestartPolicy worker_restarts(RestartPolicy given);

/// What has made an actor fail.
enum class FailureCause : std::uint8_t {
  itself,             ///< its start, a child, or a message of its own, such as a timer's
  caller,             ///< the message of another sender
  caller_in_a_queue,  ///< the same, and further messages wait
};

/// Decides after each exit of one child whether the child restarts, and when.
///
/// Not thread-safe. Each child has one, which it keeps when it restarts. The caller passes the time
/// and the random numbers.
///
/// A child whose node was lost restarts at once on another node. That restart counts neither for
/// restarts_max nor for the backoff.
class RestartTracker {
 public:
  enum class Action : std::uint8_t {
    restart,   ///< restart the child after `delay`
    stop,      ///< do not restart the child
    escalate,  ///< the child has failed too often: its parent fails
  };
  struct Decision {
    Action action = Action::stop;
    base::Duration delay{0};
  };

  RestartTracker(RestartPolicy policy, base::TimePoint started)
      : policy_(with_defaults(policy)), all_{started}, own_{started} {}

  /// Decides about an exit that the parent did not order. A backoff cannot cure a caller's
  /// message, and would punish the other callers. So the child then waits only for `backoff_min`,
  /// and not at all if messages wait. It fails too often only if it would with the full backoff.
  [[nodiscard]] Decision on_exit(ExitReason reason, base::TimePoint now, base::Random& random,
                                 FailureCause cause = FailureCause::itself);

 private:
  /// Failures without a stable time between them.
  struct Streak {
    base::TimePoint alive_since;
    std::uint32_t failures = 0;
  };

  /// Adds a failure, and returns its backoff.
  base::Duration extend(Streak& streak, base::TimePoint now, base::Random& random) const;

  RestartPolicy policy_;
  Streak all_;  ///< as if each failure had had its full backoff
  Streak own_;  ///< only FailureCause::itself
  /// At most restarts_max entries.
  std::deque<base::TimePoint> restarts_;
};

}  // namespace troupe::actors
