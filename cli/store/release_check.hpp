#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/cluster_release.hpp"
#include "registry/record.hpp"
#include "store/copy/store_copy.hpp"

namespace troupe::cli {

/// Finds what an earlier release would open without understanding it. It passes all that it reads
/// on to another visitor. Not thread-safe.
///
/// Each stored field that a release adds, and whose loss changes a result, needs a rule here.
class ReleaseCheck final : public store::StoreVisitor {
 public:
  struct Rule {
    base::Release since;  ///< the first release that understands it
    const char* code;
    const char* what;
    const char* harm;
    const char* step;
  };
  struct Obstacle {
    const Rule* rule = nullptr;
    std::vector<std::string> names{};  ///< of batches, schedules, senders or pools
  };

  /// For a text such as "0.3.0". Empty for a release that it cannot judge.
  [[nodiscard]] static std::optional<base::Release> release_named(std::string_view text);

  ReleaseCheck(base::Release release, store::StoreVisitor& next) : release_(release), next_(next) {}

  void on_begin(std::uint64_t states) override { next_.on_begin(states); }
  void on_state(const store::CopiedState& copied) override;
  void on_entry(const std::string& key, base::ByteView value) override;
  void on_damage(const std::string& damage) override { next_.on_damage(damage); }
  /// After the last state. In the order of their codes.
  [[nodiscard]] std::vector<Obstacle> finish(const registry::Settings& settings);

 private:
  void check_batch(const base::Bytes& fields);
  void note(const Rule& rule, bool is_found);

  const base::Release release_;
  store::StoreVisitor& next_;
  std::string name_;  ///< of the last state; of a batch or schedule, its id
  std::map<std::string_view, Obstacle> found_;
  std::vector<std::string> accepted_;
  std::set<std::string> awaited_;  ///< by a batch that has not started
};

}  // namespace troupe::cli
