#pragma once

#include <string>

#include "node/hosting/name_options.hpp"
#include "node/node.hpp"

namespace troupe::node {

template <class A, class... Args>
void Node::register_actor(const std::string& kind) {
  kinds().add<A, Args...>(kind).value();
}

}  // namespace troupe::node
