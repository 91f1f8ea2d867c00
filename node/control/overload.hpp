#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <map>
#include <string>

#include "actors/system/load_shedder.hpp"
#include "base/clock.hpp"

namespace troupe::node {

/// Whether a node is overloaded, and by what: by `handlers`, `workers`, the `store` or `memory`.
///
/// Not thread-safe.
class Overload {
 public:
  using Counts = std::array<std::uint64_t, actors::LoadShedder::causes>;
  struct Signs {
    Counts shed{};            ///< asks so far, by actors::LoadShedder::Cause
    std::string shed_kind{};  ///< of the last one that handlers were too slow for
    double load = 0;          ///< see WorkerLoad
    std::uint32_t overloaded_seconds = 0;
    std::string memory_refusal{};  ///< see WakePacer::refusal()
  };
  /// After the last ask that was shed, so that the condition does not flap.
  static constexpr base::Duration shedding_kept = std::chrono::seconds{3};
  static constexpr std::uint32_t overloaded_seconds_min = 3;
  /// In the order of actors::LoadShedder::Cause.
  static constexpr std::array<const char*, actors::LoadShedder::causes> cause_names{
      "handlers", "store", "memory"};

  void note(const Signs& signs, base::TimePoint now);

  /// For a person. Empty unless the node is overloaded.
  [[nodiscard]] std::string text() const;
  /// Every cause, and whether the node has it.
  [[nodiscard]] std::map<std::string, bool> by_cause() const;

 private:
  Counts shed_{};
  std::array<base::TimePoint, actors::LoadShedder::causes> sheds_until_{};
  std::map<std::string, std::string> texts_{
      {"handlers", ""}, {"memory", ""}, {"store", ""}, {"workers", ""}};
};

}  // namespace troupe::node
