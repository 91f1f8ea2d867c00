#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>

#include "cluster-tests/all-features/history.hpp"
#include "cluster-tests/harness/external_worker.hpp"
#include "node/node.hpp"

/// Jobs with time limits, priorities and keys, for a pool with limits and for workers that are no
/// actors. Some hang, some ask for a retry, some outlast an outage, and their senders cancel some.
/// Each film also has a job for a pool with a bad node.
namespace troupe::all_features {

inline constexpr std::uint32_t take_attempts = 2;
inline constexpr std::uint32_t studio_jobs_max = 2;
inline constexpr const char* studio = "studio";
/// Its workers are no actors.
inline constexpr const char* agency = "agency";

enum class Plot : std::uint8_t {
  replies,
  hangs,        ///< and has a time limit
  postpones,    ///< at times, during the load
  cut_at_once,  ///< by the handler that delivers it
  cut_later,    ///< within a second. It hangs, and has no time limit
  lingers,      ///< through a long outage, in a pool with one worker a node. Any attempts
};
inline constexpr std::uint64_t plot_count = 6;

/// 0: none.
[[nodiscard]] constexpr std::chrono::milliseconds time_limit_of(Plot plot) {
  const bool replies = plot == Plot::replies || plot == Plot::postpones;
  return std::chrono::milliseconds{plot == Plot::hangs ? 300 : replies ? 2'000 : 0};
}

/// Its receiver, "director/N", delivers the job.
struct Film {
  using Reply = Id;
  Id id = 0;
  Plot plot = Plot::replies;
  bool is_for_agency = false;
  static constexpr auto once = &Film::id;
  TROUPE_MESSAGE(Film, id, plot, is_for_agency)
};

/// Has a director write what it has stored into the history.
struct ShowFilms {
  TROUPE_MESSAGE(ShowFilms)
};

void host_films(node::Node& node, History& history, const actors::SpawnOptions& options);
/// One worker of the agency. With `has_limit`, it asks for the limit of the studio. Workers with
/// the same `process` die together.
[[nodiscard]] std::unique_ptr<harness::ExternalWorker> make_freelancer(History& history,
                                                                       base::Random& random,
                                                                       bool has_limit,
                                                                       std::string process);

}  // namespace troupe::all_features
