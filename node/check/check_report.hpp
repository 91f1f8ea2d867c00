#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

#include "node/check/state_trial.hpp"

namespace troupe::node {

/// Adds up what a program would do with the stored states and work. Its memory does not grow
/// with their number. Not thread-safe.
class CheckReport {
 public:
  enum class WorkVerdict : std::uint8_t { fine, at_risk, refused };

  /// So that a pattern without states is shown too.
  void add_pattern(const std::string& pattern) { patterns_[pattern].has_states = true; }
  void add(const std::string& pattern, const std::string& name, const StateTrial::Verdict& verdict);
  /// A state that is not in the sample.
  void add_skipped(const std::string& pattern) { ++patterns_[pattern].skipped; }
  /// A state for which the program hosts no class with TROUPE_STATE.
  void add_unhosted(const std::string& name);
  /// A stored message or answer of the actor `name`. `why` is for one that is not fine.
  void add_work(const std::string& pattern, const std::string& name, WorkVerdict verdict,
                const std::string& why);
  /// Work waits for this name, which the program does not host.
  void add_unhosted_receiver(const std::string& name);
  void add_damage(const std::string& damage);

  [[nodiscard]] std::string text() const;
  /// 1 if an actor would not start, work would not be handled, or the store is damaged. Else 2 if a
  /// value or an answer is at risk, else 0.
  [[nodiscard]] int exit_code() const;

 private:
  /// Counts equal findings, and keeps one name for each.
  class Findings {
   public:
    explicit Findings(std::size_t lines_max) : lines_max_(lines_max) {}
    void add(const std::string& finding, const std::string& name);
    [[nodiscard]] std::string text(const std::string& label) const;
    [[nodiscard]] std::uint64_t total() const { return total_; }

   private:
    struct Line {
      std::uint64_t count = 0;
      std::string example;
    };
    std::size_t lines_max_;
    std::map<std::string, Line> lines_;
    std::uint64_t total_ = 0;
  };
  /// An error may have a key or a value in it, and so differ for each actor.
  static constexpr std::size_t errors_max = 20;
  struct Pattern {
    bool has_states = false;  ///< a pool has only work
    std::uint64_t unchanged = 0;
    std::uint64_t converted = 0;
    std::uint64_t skipped = 0;
    Findings refusals{errors_max};
    Findings risks{actors::StateChanges::count_max};
    Findings notes{actors::StateChanges::count_max};
    Findings refused_work{errors_max};
    Findings risky_work{errors_max};
  };

  std::map<std::string, Pattern> patterns_;
  Findings unhosted_{errors_max};
  Findings damages_{errors_max};
  std::uint64_t checked_ = 0;
  std::uint64_t refused_ = 0;
  std::uint64_t at_risk_ = 0;
  std::uint64_t work_checked_ = 0;
  std::uint64_t work_refused_ = 0;
  std::uint64_t work_at_risk_ = 0;
};

}  // namespace troupe::node
