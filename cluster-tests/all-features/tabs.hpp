#pragma once

#include "cluster-tests/all-features/history.hpp"
#include "node/node.hpp"

/// Notices that wait for a coroutine, and then erase their actor. A tab is opened and charged by
/// deliveries. While the charge waits, the answer to the tab's own delivery comes. The handler of
/// that notice sends a statement of the charges so far, and erases the tab.
namespace troupe::all_features {

/// For "barkeeper/1".
struct RunTab {
  Id id = 0;
  bool is_settling_refused = false;  ///< the notice is Undelivered, and not Replied
  bool is_charge_refused = false;    ///< after its wait
  bool charge_throws = false;        ///< at times, after its wait
  static constexpr auto once = &RunTab::id;
  TROUPE_MESSAGE(RunTab, id, is_settling_refused, is_charge_refused, charge_throws)
};
/// Has "barkeeper/1" write what it and the tabs have stored into the history.
struct ShowTabs {
  TROUPE_MESSAGE(ShowTabs)
};

void host_tabs(node::Node& node, History& history, const actors::SpawnOptions& options);

}  // namespace troupe::all_features
