#include "registry/store.hpp"

#include <string_view>

namespace troupe::registry {

bool is_temporary(const StoreId& store) {
  const std::string_view name = std::string_view{store.folder}.substr(store.folder.rfind('/') + 1);
  return name.substr(0, name.find_last_not_of("0123456789") + 1) == temporary_store_prefix;
}

}  // namespace troupe::registry
