#include "registry/placement.hpp"

#include <algorithm>
#include <tuple>

#include "base/name_hash.hpp"

namespace troupe::registry {

namespace {

std::uint64_t load_of(const Loads& loads, const base::NodeId& node) {
  const auto at = loads.find(node);
  return at == loads.end() ? 0 : at->second;
}

bool fits(const Placement& placement, const PlaceRequest& request, const Member& member) {
  switch (placement.kind) {
    case Placement::Kind::any:
    case Placement::Kind::spread:
    case Placement::Kind::least_loaded: return true;
    case Placement::Kind::local: return member.id == request.requester;
    case Placement::Kind::node: return member.id.name == placement.node;
    case Placement::Kind::label: {
      const auto at = member.labels.find(placement.label);
      return at != member.labels.end() && at->second == placement.value;
    }
  }
  return false;
}

/// Whether `a` is the better place than `b`.
bool is_better(const Placement& placement, std::string_view name, const Loads& loads,
               const base::NodeId& a, const base::NodeId& b) {
  const std::uint64_t load_a = load_of(loads, a);
  const std::uint64_t load_b = load_of(loads, b);
  if (placement.kind != Placement::Kind::spread && load_a != load_b) {
    return load_a < load_b;
  }
  if (placement.kind == Placement::Kind::least_loaded) {
    return is_older(a, b);
  }
  const std::uint64_t weight_a = weight(name, a);
  const std::uint64_t weight_b = weight(name, b);
  return std::tie(weight_b, a) < std::tie(weight_a, b);
}

}  // namespace

std::uint64_t weight(std::string_view name, const base::NodeId& node) {
  return base::name_hash(name, node.name);
}

base::Result<Placement> parse_placement(std::string_view text) {
  using Kind = Placement::Kind;
  if (text.empty() || text == "any") {
    return Placement{};
  }
  if (text == "local") {
    return Placement{.kind = Kind::local};
  }
  if (text == "spread") {
    return Placement{.kind = Kind::spread};
  }
  if (text == "least_loaded") {
    return Placement{.kind = Kind::least_loaded};
  }
  if (text.starts_with("node:") && text.size() > 5) {
    return Placement{.kind = Kind::node, .node = std::string{text.substr(5)}};
  }
  if (text.starts_with("label:")) {
    const std::string_view pair = text.substr(6);
    const std::size_t equals = pair.find('=');
    if (equals != std::string_view::npos && equals > 0) {
      return Placement{.kind = Kind::label,
                       .label = std::string{pair.substr(0, equals)},
                       .value = std::string{pair.substr(equals + 1)}};
    }
  }
  return base::Error{base::Errc::invalid_argument,
                     "placement '" + std::string{text} +
                         "': say any, local, spread, least_loaded, node:NAME or label:KEY=VALUE"};
}

base::Result<base::NodeId> place(const Placement& placement, const PlaceRequest& request,
                                 const std::vector<Member>& members, const Loads& loads) {
  const Member* best = nullptr;
  for (const Member& member : members) {
    if (is_placeable(member) && does_host(member, request.kind) &&
        fits(placement, request, member) &&
        (best == nullptr || is_better(placement, request.name, loads, member.id, best->id))) {
      best = &member;
    }
  }
  if (best != nullptr) {
    return best->id;
  }
  const bool is_preference =
      placement.kind == Placement::Kind::local || placement.kind == Placement::Kind::node;
  if (request.again && is_preference) {
    return place(Placement{}, request, members, loads);
  }
  const std::string which =
      request.kind.empty() ? "" : " that hosts '" + std::string{request.kind} + "'";
  std::string node = "no node";
  if (placement.kind == Placement::Kind::node) {
    node += " '" + placement.node + "'";
  } else if (placement.kind == Placement::Kind::label) {
    node += " with the label " + placement.label + "=" + placement.value;
  }
  return base::Error{base::Errc::unavailable, node + which + " is up"};
}

}  // namespace troupe::registry
