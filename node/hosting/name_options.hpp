#pragma once

#include <string>

#include "base/bytes.hpp"

namespace troupe::node {

/// How Hosting::start_kind() starts a named actor.
struct NameOptions {
  std::string name{};
  /// A node's name, or a placement such as "any" or "label:zone=a". Empty: any node.
  std::string placement = "local";
  /// Start the actor on another node if its node dies or leaves. Needs a hosted kind.
  bool respawn = true;
  base::Bytes args{};
};

}  // namespace troupe::node
