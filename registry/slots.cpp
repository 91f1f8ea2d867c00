#include "registry/slots.hpp"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <map>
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

void set_kept_names(Record& slot, const std::set<std::string>& names) {
  set_kept_views(slot, {names.begin(), names.end()});
}

std::vector<base::NodeId> deal_slots(const std::string& pattern,
                                     const std::vector<Member>& members) {
  std::vector<base::NodeId> nodes;
  for (const Member& member : members) {
    if (is_placeable(member) && does_host(member, pattern)) {
      nodes.push_back(member.id);
    }
  }
  if (nodes.empty()) {
    return {};
  }
  const std::size_t divisor = 100 * nodes.size();
  const std::size_t room = (slots_of_a_pattern * 105 + divisor - 1) / divisor;
  std::map<base::NodeId, std::size_t> loads;
  std::vector<base::NodeId> deal;
  for (std::size_t number = 0; number < slots_of_a_pattern; ++number) {
    const std::string slot = slot_name(pattern, number);
    const base::NodeId* best = nullptr;
    std::pair<std::uint64_t, base::NodeId> most;
    for (const base::NodeId& node : nodes) {
      std::pair<std::uint64_t, base::NodeId> mine{weight(slot, node), node};
      if (loads[node] < room && (best == nullptr || most < mine)) {
        best = &node;
        most = std::move(mine);
      }
    }
    ++loads[*best];
    deal.push_back(*best);
  }
  return deal;
}

}  // namespace troupe::registry
