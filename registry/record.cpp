#include "registry/record.hpp"

namespace troupe::registry {

Settings settings_in(const Record* record) {
  return record != nullptr ? base::from_wire<Settings>(record->args).value_or({}) : Settings{};
}

}  // namespace troupe::registry
