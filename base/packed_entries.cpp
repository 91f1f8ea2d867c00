#include "base/packed_entries.hpp"

#include <algorithm>
#include <string>
#include <utility>

namespace troupe::base {

namespace {

/// The outbox alone may take more than bytes_max. A sender with one job in each commit has three or
/// four at a time, and each row for them would be inserted, updated and deleted.
constexpr std::size_t outbox_bytes_max = 700;

/// At most, with the heads of MessagePack.
std::size_t packed_size(std::string_view key, ByteView value) {
  constexpr std::size_t heads = 6;
  return key.size() + value.size() + heads;
}

}  // namespace

std::size_t PackedEntries::kind_of(std::string_view key) {
  const auto* const prefix = std::ranges::find_if(
      prefixes, [key](std::string_view each) { return key.starts_with(each); });
  return static_cast<std::size_t>(prefix - prefixes.begin());
}

bool PackedEntries::load(StateStore::State& opened) {
  for (const auto& [key, value] : opened.entries) {
    has_rows_[kind_of(key)] = true;
  }
  has_rows_[kind_of(StateStore::sender_prefix)] |= opened.lacks_senders;
  bytes_ = std::exchange(opened.packed, {});
  return visit_packed(bytes_, [&](std::string_view key, ByteView value) {
    opened.entries[std::string{key}].assign(value.begin(), value.end());
  });
}

PackedEntries::ByKind PackedEntries::kinds_that_fit(const Entries& changes) const {
  std::array<std::size_t, prefixes.size() + 1> sizes{};
  visit_packed(bytes_, [&](std::string_view key, ByteView value) {
    sizes[kind_of(key)] += changes.contains(std::string{key}) ? 0 : packed_size(key, value);
  });
  for (const auto& [key, value] : changes) {
    sizes[kind_of(key)] += value.empty() ? 0 : packed_size(key, value);
  }
  ByKind fits{};
  std::size_t room = bytes_max;
  for (std::size_t kind = 0; kind < prefixes.size(); ++kind) {
    fits[kind] = sizes[kind] <= (kind == 0 ? outbox_bytes_max : room);
    room -= fits[kind] ? std::min(sizes[kind], room) : 0;
  }
  return fits;
}

void PackedEntries::pack(Entries& changes) {
  if (changes.empty()) {
    return;
  }
  const ByKind fits = kinds_that_fit(changes);
  std::array<std::byte, 2 * bytes_max> room;
  WireWriter writer{room.data(), room.size()};
  const auto keep = [&writer](std::string_view key, ByteView value) {
    writer.binary(as_bytes(key));
    writer.binary(value);
  };
  visit_packed(bytes_, [&](std::string_view key, ByteView value) {
    if (!fits[kind_of(key)]) {
      changes.try_emplace(std::string{key}, value.begin(), value.end());
    } else if (!changes.contains(std::string{key})) {
      keep(key, value);
    }
  });
  for (auto at = changes.begin(); at != changes.end();) {
    const auto& [key, value] = *at;
    const std::size_t kind = kind_of(key);
    const bool needs_row = value.empty() ? has_rows_[kind] : !fits[kind];
    has_rows_[kind] |= needs_row;
    if (!needs_row && !value.empty()) {
      keep(key, value);
    }
    at = needs_row ? std::next(at) : changes.erase(at);
  }
  bytes_.assign(writer.written().begin(), writer.written().end());
}

}  // namespace troupe::base
