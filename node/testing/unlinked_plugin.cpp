// A plugin that calls a library with which it was not linked.
#include "node/process/plugin.hpp"

void register_from_another_library(troupe::node::Kinds& kinds);

TROUPE_PLUGIN(kinds) {
  register_from_another_library(kinds);
}
