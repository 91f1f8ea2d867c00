#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "actors/cell/parts/by_actor.hpp"
#include "actors/system/control.hpp"

namespace troupe::actors {

/// The watches of one actor that are on their way to a name; see TroupeNameWatch.
///
/// Belongs to the actor's turn. Lives as long as the actor. Each lookup ends with one Result,
/// unless it is cancelled.
class WatchLookups {
 public:
  struct Lookup {
    AnyRef given;  ///< to watch()
    AnyRef name;
    AnyRef known{};          ///< the actor that `given` seemed to lead to, if any
    bool is_repeat = false;  ///< an earlier watch of `given` gives a notice in any case
  };
  struct Result {
    Lookup lookup;
    AnyRef actor{};  ///< to watch, or empty
    bool is_node_lost = false;
    /// The actor's end, if its notice has come before this result.
    std::optional<Ending> end{};
  };

  explicit WatchLookups(const AnyRef& self) : self_(self) {}

  /// Control::found follows.
  void begin(Lookup lookup);
  /// Empty if the lookup goes on, or is over already.
  [[nodiscard]] std::optional<Result> take(const FoundActor& found);
  /// Cancels those of `given`, or all of the name if `given` is the name.
  void cancel(const AnyRef& name, const AnyRef& given);
  /// `is_told`: a watch has taken this notice.
  void note_end(const Ending& ending, bool is_told);
  /// The watcher has failed, and what its handler has sent is dropped. Its watches still hold.
  void send_held();

  [[nodiscard]] bool is_empty() const { return open_.empty(); }

 private:
  struct Open {
    Lookup lookup;
    bool was_reachable = false;  ///< of `known`
    std::uint8_t requests = 1;
    bool is_held = false;  ///< one of them waits until the watcher's state is stored
  };
  struct End {
    Ending ending;
    bool is_told = false;
  };
  using NameKey = std::pair<std::uintptr_t, std::uint64_t>;

  [[nodiscard]] static NameKey key_of(const AnyRef& name, std::uint64_t number);
  void send(std::uint64_t number);
  void send_if_held(std::uint64_t number);
  [[nodiscard]] bool try_again(const FoundActor& found);
  void close(std::uint64_t number);

  const AnyRef self_;
  std::uint64_t last_ = 0;
  std::map<std::uint64_t, Open> open_;
  std::set<NameKey> by_name_;
  /// Each stays until the lookups are over that were open when it came.
  detail::ByActor<End> ends_;
  std::multimap<std::uint64_t, AnyRef> ends_by_last_lookup_;
};

}  // namespace troupe::actors
