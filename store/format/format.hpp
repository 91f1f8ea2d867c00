#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/errors.hpp"
#include "base/state_store.hpp"

/// What all engines share of the format of a store. docs/store-format.md describes it.
namespace troupe::store {

inline constexpr std::uint64_t store_format = 2;

/// Notices damage, not forgery. A change within eight aligned bytes always changes the value.
class Checksum {
 public:
  Checksum& add(std::uint64_t number);
  Checksum& add(std::string_view bytes);
  [[nodiscard]] std::uint64_t value() const { return sum_; }

 private:
  std::uint64_t sum_ = 1;
};

/// Covers all of the state but its entries.
[[nodiscard]] std::uint64_t state_checksum(std::string_view name,
                                           const base::StateStore::State& state);
[[nodiscard]] std::uint64_t entry_checksum(std::string_view name, std::string_view key,
                                           base::ByteView value);

/// Sets the column for State::packed: the entries and their checksum, or no bytes.
void to_packed_column(std::string_view name, base::ByteView packed, base::Bytes& column);
/// Empty if the column is damaged.
[[nodiscard]] std::optional<base::Bytes> packed_of_column(std::string_view name,
                                                          base::Bytes column);

/// A time in a table: nanoseconds since 1970.
[[nodiscard]] std::uint64_t to_column(base::WallTime time);
[[nodiscard]] base::WallTime time_of_column(std::uint64_t column);

/// `location` is a file, a folder or a table.
[[nodiscard]] base::Error damaged_state(const std::string& location, const std::string& name);
[[nodiscard]] base::Error other_holder(const std::string& name);
/// `what` goes on after the path: "is missing".
[[nodiscard]] base::Error damaged_file(const std::string& path, const std::string& what);
[[nodiscard]] base::Error other_format(const std::string& location, const std::string& format);
[[nodiscard]] base::Error other_cluster(const std::string& location, const std::string& cluster);
[[nodiscard]] base::Error not_upgraded(const std::string& location);
[[nodiscard]] base::Error used_by_old_node(const std::string& location);

}  // namespace troupe::store
