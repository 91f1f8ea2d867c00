// The changes that keep a whole node from starting, and so cannot be part of new.cpp.

#include <troupe/troupe.hpp>

#include "cluster-tests/versions/program.hpp"

namespace versions {

ENUM(InsertStep, open, cancelled, paid)
ENUM(ReorderStep, paid, open)

VERSION(Insert, (step), (InsertStep::paid), InsertStep step{};)
VERSION(Reorder, (step), (ReorderStep::paid), ReorderStep step{};)

}  // namespace versions

int main(int argc, char** argv) {
  using namespace versions;
  return run<Insert, Reorder>(argc, argv);
}
