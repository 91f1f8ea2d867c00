#pragma once

#include <cstdint>

#include "cluster-tests/all-features/history.hpp"
#include "node/node.hpp"

/// Jobs with time limits, priorities and keys, for a pool with limits. Some hang, some ask for a
/// retry, and their senders cancel some.
namespace troupe::all_features {

inline constexpr std::uint32_t take_attempts = 2;
inline constexpr std::uint32_t studio_jobs_max = 2;

enum class Plot : std::uint8_t {
  replies,
  hangs,        ///< and has a time limit
  postpones,    ///< at times, during the load
  cut_at_once,  ///< by the handler that delivers it
  cut_later,    ///< within a second. It hangs, and has no time limit
};
inline constexpr std::uint64_t plot_count = 5;

/// Its receiver, "director/N", delivers the job.
struct Film {
  using Reply = Id;
  Id id = 0;
  Plot plot = Plot::replies;
  static constexpr auto once = &Film::id;
  TROUPE_MESSAGE(Film, id, plot)
};

/// Has a director write what it has stored into the history.
struct ShowFilms {
  TROUPE_MESSAGE(ShowFilms)
};

void host_films(node::Node& node, History& history, const actors::SpawnOptions& options);

}  // namespace troupe::all_features
