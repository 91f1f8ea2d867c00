#include "registry/slots.hpp"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>

#include "base/name_hash.hpp"
#include "base/wire/message.hpp"
#include "registry/placement.hpp"

namespace troupe::registry {

namespace {

constexpr std::string_view slot_mark = "/*#";

}  // namespace

std::string slot_name(std::string_view pattern, std::size_t number) {
  return std::string{pattern} + "#" + std::to_string(number);
}

bool is_pattern(std::string_view kind) {
  return kind.ends_with("/*");
}

bool is_slot(std::string_view name) {
  return name.find(slot_mark) != std::string_view::npos;
}

std::string host_of(std::string_view name, const std::set<std::string, std::less<>>& kinds) {
  if (kinds.contains(name)) {
    return std::string{name};
  }
  std::size_t slash = name.find_last_of('/');
  while (slash != std::string_view::npos && slash > 0) {
    std::string pattern{name.substr(0, slash + 1)};
    pattern += '*';
    if (slash + 1 < name.size() && kinds.contains(pattern)) {
      return pattern;
    }
    slash = name.find_last_of('/', slash - 1);
  }
  return {};
}

std::string_view key_of(std::string_view name, std::string_view kind) {
  const bool fits = is_pattern(kind) && name.starts_with(kind.substr(0, kind.size() - 1));
  return fits ? name.substr(kind.size() - 1) : std::string_view{};
}

std::uint64_t slot_hash(std::string_view name) {
  return base::name_hash(name);
}

std::string slot_of(std::string_view name, std::string_view pattern) {
  return slot_name(pattern, slot_hash(name) % slots_of_a_pattern);
}

std::size_t slot_number(std::string_view slot) {
  std::size_t number = 0;
  const std::string_view text = slot.substr(slot.find(slot_mark) + slot_mark.size());
  (void)std::from_chars(text.data(), text.data() + text.size(), number);
  return number % slots_of_a_pattern;
}

// The arguments are a list with one field, the list of the names.
std::vector<std::string_view> kept_views(const Record& slot) {
  base::WireReader in{slot.args};
  std::uint32_t count = 0;
  if (slot.args.empty() || !in.enter_array(count) || !in.enter_array(count)) {
    return {};
  }
  std::vector<std::string_view> names;
  for (std::string_view name; names.size() < count && in.text(name);) {
    names.push_back(name);
  }
  if (!std::ranges::is_sorted(names)) {  // an export that was edited
    std::ranges::sort(names);
  }
  return names;
}

void set_kept_views(Record& slot, const std::vector<std::string_view>& names) {
  base::WireWriter out;
  out.array(1);
  out.array(static_cast<std::uint32_t>(names.size()));
  for (const std::string_view name : names) {
    out.text(name);
  }
  slot.args = names.empty() ? base::Bytes{} : out.take();
}

std::set<std::string> kept_names(const Record& slot) {
  const std::vector<std::string_view> names = kept_views(slot);
  return {names.begin(), names.end()};
}

/// The closest pairs of a slot and a node come first. Only whole numbers, so that all machines
/// agree.
std::vector<base::NodeId> deal_slots(const std::string& pattern,
                                     const std::vector<Member>& members) {
  std::vector<const Member*> hosts;
  for (const Member& member : members) {
    if (is_placeable(member) && does_host(member, pattern)) {
      hosts.push_back(&member);
    }
  }
  if (hosts.empty()) {
    return {};
  }
  struct Share {
    std::uint64_t weight = 0;
    std::size_t room = 0;
    bool may_round_up = false;
  };
  std::ranges::sort(hosts, {}, [](const Member* host) { return host->id; });
  std::vector<Share> shares;
  std::uint64_t all_weights = 0;
  for (const Member* host : hosts) {
    all_weights += shares.emplace_back(Share{weight_of(*host)}).weight;
  }
  std::size_t spare = slots_of_a_pattern;
  for (Share& share : shares) {
    share.room = slots_of_a_pattern * share.weight / all_weights;
    share.may_round_up = slots_of_a_pattern * share.weight % all_weights != 0;
    spare -= share.room;
  }
  // Each is one number: the distance, then the slot, then the host.
  constexpr unsigned host_bits = 16;
  constexpr unsigned distance_shift = host_bits + 8;
  std::vector<std::uint64_t> pairs;
  pairs.reserve(slots_of_a_pattern * hosts.size());
  for (std::uint64_t number = 0; number < slots_of_a_pattern; ++number) {
    const std::string slot = slot_name(pattern, number);
    for (std::size_t host = 0; host < hosts.size(); ++host) {
      const std::uint64_t distance =
          (~weight(slot, hosts[host]->id) >> distance_shift) / shares[host].weight;
      pairs.push_back(distance << distance_shift | number << host_bits | host);
    }
  }
  std::sort(pairs.data(), pairs.data() + pairs.size());
  std::vector<base::NodeId> deal(slots_of_a_pattern);
  for (const std::uint64_t pair : pairs) {
    base::NodeId& holder = deal[(pair >> host_bits) % slots_of_a_pattern];
    const std::size_t host = pair % (1U << host_bits);
    Share& share = shares[host];
    if (!holder.name.empty()) {
      continue;
    }
    if (share.room > 0) {
      --share.room;
      holder = hosts[host]->id;
    } else if (spare > 0 && std::exchange(share.may_round_up, false)) {
      --spare;
      holder = hosts[host]->id;
    }
  }
  return deal;
}

}  // namespace troupe::registry
