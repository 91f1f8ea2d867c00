#include "base/name_hash.hpp"

#include "base/random.hpp"
#include "base/wire/message.hpp"

namespace troupe::base {

std::uint64_t name_hash(std::string_view name, std::string_view salt) {
  return spread_bits((std::uint64_t{fnv1a(name)} << 32U) ^ fnv1a(salt));
}

std::size_t slot_of_name(std::string_view name) {
  return name_hash(name) % 256;
}

}  // namespace troupe::base
