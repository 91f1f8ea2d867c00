#pragma once

#include <iterator>
#include <optional>
#include <string>
#include <utility>

#include "actors/state/stored_value.hpp"
#include "clients/cpp/pulling_iterator.hpp"
#include "clients/cpp/state_pages.hpp"

namespace troupe {

/// The stored state of one name.
template <class State>
struct ScannedState {
  std::string name{};  ///< "account/ada"
  std::string key{};   ///< "ada"
  State state{};
  /// Not empty: the state is damaged, or would be read wrongly. `state` has only its defaults.
  std::string problem{};
  int version = 1;  ///< the state_version with which it was stored
  /// False: a node has a higher state_version, and its on_upgrade() has not changed this state yet.
  bool is_converted = true;
};

/// The states of a pattern in the order of their names; see Client::states().
///
/// Not thread-safe. An input range: each step may block for a page, and throw ClientError.
template <class State>
class StateScan {
 public:
  using Iterator = clients::PullingIterator<StateScan, ScannedState<State>>;

  explicit StateScan(clients::StatePages pages) : pages_(std::move(pages)) {}

  [[nodiscard]] Iterator begin() { return Iterator{*this}; }
  [[nodiscard]] std::default_sentinel_t end() const { return {}; }

 private:
  friend Iterator;

  std::optional<ScannedState<State>> pull() {
    auto stored = pages_.next();
    if (!stored) {
      return std::nullopt;
    }
    ScannedState<State> row{.name = stored->name,
                            .key = stored->name.substr(pages_.prefix().size()),
                            .problem = std::move(stored->damage)};
    row.version = clients::StatePages::version_of(*stored);
    row.is_converted = row.version >= stored->hosted_version;
    if (row.problem.empty()) {
      row.problem = clients::StatePages::read(
          *stored, [&](base::WireReader& in) { return base::wire_decode(in, row.state); },
          [&](base::WireWriter& out) { base::wire_encode(out, row.state); });
    }
    if (!row.problem.empty()) {
      row.state = State{};
      pages_.report(row.name, row.problem);
    }
    return row;
  }

  clients::StatePages pages_;
};

}  // namespace troupe
