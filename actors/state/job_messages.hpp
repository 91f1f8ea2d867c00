#pragma once

#include <cstdint>
#include <string>

#include "actors/state/delivery.hpp"

// A job is a message of Actor::deliver() to a receiver without state, such as a pool. Its sender
// decides whether it runs. See docs/decisions/a-job-belongs-to-its-sender.md.

namespace troupe::actors {

/// Waits for a worker like any request. Its answer only frees its place. A second offer of the
/// same job does no harm.
struct JobOffer {
  StoredDelivery job;
  AnyRef sender;
  TROUPE_MESSAGE(JobOffer, job, sender)
};

/// A runner answers RunStep::Verb::await after this time at the latest, as a sign of life.
inline constexpr base::Duration run_await_time = std::chrono::seconds{5};

/// What is known of one run of a job.
struct RunReport {
  enum class State : std::uint8_t { running, replied, refused, failed, not_begun, unknown };

  State state = State::running;
  std::string why{};
  base::Bytes reply{};
  TROUPE_MESSAGE(RunReport, state, why, reply)
};

/// A request that passes its receiver's mailbox.
struct RunStep {
  enum class Verb : std::uint8_t {
    begin,   ///< to the sender, which agrees by its reply
    await,   ///< to the runner, which replies with a RunReport
    forget,  ///< to the runner: the sender has stored the report
    adopt,   ///< to the next runner of a name, with a report that no sender has stored
  };

  Verb verb = Verb::begin;
  std::uint64_t run = 0;
  DeliverySerial job{};
  AnyRef runner{};
  RunReport report{};
  TROUPE_MESSAGE(RunStep, verb, run, job, runner, report)
};

}  // namespace troupe::actors
