#pragma once

#include <atomic>
#include <string>

namespace troupe::base::detail {

/// Gets each text of warn_of_loss(), on the thread that warns. If it returns true, the log does
/// not. Null unless the process has had a simulation, whose log may be off.
inline constinit std::atomic<bool (*)(const std::string& text)> loss_listener{nullptr};

}  // namespace troupe::base::detail
