#include "store/format/packed_column.hpp"

#include <cstdint>
#include <utility>

#include "store/format/format.hpp"

namespace troupe::store {

void to_packed_column(std::string_view name, base::ByteView packed, base::Bytes& column) {
  column.assign(packed.begin(), packed.end());
  if (!packed.empty()) {
    base::put_fixed(column, entry_checksum(name, "", packed));
  }
}

std::optional<base::Bytes> packed_of_column(std::string_view name, base::Bytes column) {
  if (column.empty()) {
    return column;
  }
  if (column.size() <= sizeof(std::uint64_t)) {
    return std::nullopt;
  }
  const std::size_t size = column.size() - sizeof(std::uint64_t);
  const auto sum = base::get_fixed<std::uint64_t>(&column[size]);
  column.resize(size);
  return sum == entry_checksum(name, "", column) ? std::optional{std::move(column)} : std::nullopt;
}

}  // namespace troupe::store
