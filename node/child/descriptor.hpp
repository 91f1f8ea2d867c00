#pragma once

#include "base/descriptor.hpp"

namespace troupe::node {

using base::Descriptor;

}  // namespace troupe::node
