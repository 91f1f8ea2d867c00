#include "store/format/format.hpp"

#include <endian.h>

#include <algorithm>
#include <cstring>
#include <utility>

namespace troupe::store {

Checksum& Checksum::add(std::uint64_t number) {
  sum_ = (sum_ ^ number) * 0x9E3779B97F4A7C15U;
  sum_ ^= sum_ >> 32U;
  return *this;
}

Checksum& Checksum::add(std::string_view bytes) {
  add(bytes.size());
  std::uint64_t word = 0;
  for (; bytes.size() >= sizeof word; bytes.remove_prefix(sizeof word)) {
    std::memcpy(&word, bytes.data(), sizeof word);
    add(le64toh(word));
  }
  word = 0;
  std::ranges::copy(bytes, reinterpret_cast<char*>(&word));
  return add(le64toh(word));
}

std::uint64_t state_checksum(std::string_view name, const base::StateStore::State& state) {
  Checksum sum;
  sum.add(name).add(state.version).add(to_column(state.due));
  return sum.add(base::as_text(state.fields)).value();
}

std::uint64_t entry_checksum(std::string_view name, std::string_view key, base::ByteView value) {
  return Checksum{}.add(name).add(key).add(base::as_text(value)).value();
}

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

std::uint64_t to_column(base::WallTime time) {
  return static_cast<std::uint64_t>(time.time_since_epoch().count());
}

base::WallTime time_of_column(std::uint64_t column) {
  return base::WallTime{base::Duration{static_cast<base::Duration::rep>(column)}};
}

base::Error damaged_state(const std::string& location, const std::string& name) {
  return {base::Errc::malformed, location + ": the state of '" + name +
                                     "' is damaged: it does not match its checksum. "
                                     "Restore the store from a backup"};
}

base::Error other_holder(const std::string& name) {
  return {base::Errc::refused, "'" + name + "' has another holder, or its state was erased"};
}

base::Error damaged_file(const std::string& path, const std::string& what) {
  return {base::Errc::malformed, path + " " + what +
                                     ". Restore a backup, or save what is left with "
                                     "'troupe store export --skip-damaged'"};
}

base::Error other_format(const std::string& location, const std::string& format) {
  return {base::Errc::version_mismatch,
          location + " has store format " + format + "\n  why: this program uses format " +
              std::to_string(store_format) + "\n  try: run the version of Troupe that wrote it"};
}

base::Error other_cluster(const std::string& location, const std::string& cluster) {
  return {base::Errc::invalid_argument,
          location + " is the store of the cluster '" + cluster +
              "'\n  why: a store serves only the cluster that has founded it\n  try: --cluster " +
              cluster + "; or copy its state with `troupe store export` and `import`"};
}

base::Error not_upgraded(const std::string& location) {
  return {base::Errc::version_mismatch,
          location +
              " has store format 1, or only a part of a store"
              "\n  try: stop its nodes, copy it with cp or pg_dump, and start a new node on it"};
}

base::Error used_by_old_node(const std::string& location) {
  return {base::Errc::version_mismatch,
          location +
              " cannot be upgraded from store format 1"
              "\n  why: a node of an older version of Troupe still uses it"
              "\n  try: stop all old nodes, then start the new ones"};
}

}  // namespace troupe::store
