#pragma once

#include <cstddef>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "base/ids.hpp"
#include "registry/member.hpp"

namespace troupe::registry {

/// Two members that cannot reach each other, the lower id first.
using BrokenLink = std::pair<base::NodeId, base::NodeId>;

/// Whether other members can start all kinds of this one.
[[nodiscard]] bool is_replaceable(const Member& member, const std::vector<Member>& members);

/// The members that have to leave so that the others all reach each other. The worst leaves first:
/// a replaceable one, then the one with most broken links, then the youngest. All nodes come to
/// the same result for the same input.
///
/// Empty if under half of the nodes would remain, of `members` and the `waiting` ones outside, or
/// if a short search finds no such members. A single link always has a result.
/// Both ends of each link must be among `members`.
[[nodiscard]] std::optional<std::set<base::NodeId>> choose_leavers(
    const std::vector<Member>& members, const std::set<BrokenLink>& links, std::size_t waiting);

}  // namespace troupe::registry
