#pragma once

#include <string>

#include "cli/commands/control.hpp"

// What an actor still has to do, one line each.

namespace troupe::cli {

[[nodiscard]] std::string delivery_text(const control::DeliveryRow& row);
[[nodiscard]] std::string reminder_text(const control::ReminderRow& row);

}  // namespace troupe::cli
