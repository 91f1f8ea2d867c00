#include "base/name_hash.hpp"

#include "base/wire/message.hpp"

namespace troupe::base {

std::uint64_t name_hash(std::string_view name, std::string_view salt) {
  std::uint64_t z = (std::uint64_t{fnv1a(name)} << 32U) ^ fnv1a(salt);
  // The finisher of SplitMix64 (Steele, Lea, Flood 2014): spreads close inputs.
  z = (z ^ (z >> 30U)) * 0xBF58476D1CE4E5B9U;
  z = (z ^ (z >> 27U)) * 0x94D049BB133111EBU;
  return z ^ (z >> 31U);
}

std::size_t slot_of_name(std::string_view name) {
  return name_hash(name) % 256;
}

}  // namespace troupe::base
