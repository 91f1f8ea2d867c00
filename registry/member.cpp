#include "registry/member.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <tuple>

#include "base/name_hash.hpp"
#include "registry/record.hpp"

namespace troupe::registry {

std::string_view to_string(MemberState state) {
  constexpr std::array<std::string_view, member_state_count> names{"joining", "up",   "leaving",
                                                                   "suspect", "left", "down"};
  return names[std::min(static_cast<std::size_t>(state), names.size() - 1)];
}

std::string_view to_string(NameState state) {
  constexpr std::array<std::string_view, name_state_count> names{"unplaced", "starting", "bound",
                                                                 "moving",   "released", "noted"};
  return static_cast<std::size_t>(state) < names.size() ? names[static_cast<std::size_t>(state)]
                                                        : "released";
}

std::uint32_t weight_of(const Member& member) {
  const auto label = member.labels.find(weight_label);
  if (label == member.labels.end()) {
    return 1;
  }
  std::uint32_t weight = 1;
  (void)std::from_chars(label->second.data(), label->second.data() + label->second.size(), weight);
  return std::clamp(weight, 1U, weight_max);
}

bool is_live(const Member& member) {
  return member.state == MemberState::up || member.state == MemberState::leaving ||
         member.state == MemberState::suspect;
}

bool is_dead(const Member& member) {
  return member.state == MemberState::left || member.state == MemberState::down;
}

bool is_placeable(const Member& member) {
  return member.state == MemberState::up && !member.leaving && !member.cordoned;
}

bool does_host(const Member& member, std::string_view kind) {
  return kind.empty() || std::ranges::contains(member.hosts, kind);
}

base::Release release_of(const Member& member) {
  const auto label = member.labels.find(release_label);
  if (label == member.labels.end() || label->second < "6") {
    return base::Release::none;
  }
  return label->second < "7" ? base::Release::v0_6 : base::Release::v0_7;
}

namespace {

/// A hash, because a kind may contain any character.
std::string version_key(std::string_view kind) {
  return " " + std::to_string(base::name_hash(kind)) + "=";
}

}  // namespace

std::string release_value(const std::map<std::string, int>& state_versions) {
  std::string value = "7";
  for (const auto& [kind, version] : state_versions) {
    value += version > 1 ? version_key(kind) + std::to_string(version) : "";
  }
  return value;
}

std::optional<int> state_version_of(const Member& member, std::string_view kind) {
  if (release_of(member) == base::Release::none) {
    return std::nullopt;
  }
  const std::string& value = member.labels.at(release_label);
  const std::string key = version_key(kind);
  int version = 1;
  if (const std::size_t at = value.find(key); at != std::string::npos) {
    (void)std::from_chars(value.data() + at + key.size(), value.data() + value.size(), version);
  }
  return version;
}

bool has_lower_version(const Member& a, const Member& b, std::string_view kind) {
  const std::optional<int> version = state_version_of(a, kind);
  return version && version < state_version_of(b, kind);
}

base::ClusterRelease release_of(const std::vector<Member>& members) {
  base::Release oldest = base::Release::v0_7;
  for (const Member& member : members) {
    if (!is_dead(member) && release_of(member) != base::Release::none) {
      oldest = std::min(oldest, release_of(member));
    }
  }
  return base::ClusterRelease{oldest};
}

bool is_older(const base::NodeId& a, const base::NodeId& b) {
  return std::tie(a.incarnation, a.name) < std::tie(b.incarnation, b.name);
}

std::optional<base::NodeId> leader_of(const std::vector<Member>& members) {
  const auto best = std::ranges::min_element(members, {}, [](const Member& each) {
    return std::tuple{!is_live(each), each.leaving, each.id.incarnation,
                      std::string_view{each.id.name}};
  });
  return best != members.end() && is_live(*best) ? std::optional{best->id} : std::nullopt;
}

}  // namespace troupe::registry
