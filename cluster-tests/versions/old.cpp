// The program before all changes. table.py lists them.

#include <troupe/troupe.hpp>

#include "cluster-tests/versions/program.hpp"

namespace versions {

using namespace std::chrono_literals;

ENUM(AppendStep, open, paid)
ENUM(InsertStep, open, paid)
ENUM(InsertNumberedStep, open, paid)
ENUM(ReorderStep, open, paid)
ENUM(ReorderNumberedStep, open, paid)

VERSION(Add, (cents), (500), int cents = 0;)
VERSION(Drop, (cents, tip), (500, 7), int cents = 0; int tip = 0;)
VERSION(DropDeclared, (cents, tip), (500, 7), int cents = 0; int tip = 0;)
VERSION(ReplaceDeclared, (cents, tip), (500, 7), int cents = 0; int tip = 0;)
VERSION(Rename, (cents), (500), int cents = 0;)
VERSION(RenameDeclared, (cents), (500), int cents = 0;)
VERSION(ToDuration, (value), (30), int value = 0;)
VERSION(ToNarrower, (value), (5'000'000'000), std::int64_t value = 0;)
VERSION(ToFloat, (value), (16'777'217.0), double value = 0;)
VERSION(ToCoarser, (value), (1500ms), std::chrono::milliseconds value{};)
VERSION(ToSet, (value), (std::vector{1, 1, 2}), std::vector<int> value;)
VERSION(ToText, (value), (500), int value = 0;)
VERSION(ToWhatFits, (count, ratio, wait, items), (7, 0.5, 2s, std::vector{1, 2}),
        std::int64_t count = 0;
        double ratio = 0; std::chrono::milliseconds wait{}; std::vector<int> items;)
VERSION(Append, (step), (AppendStep::paid), AppendStep step{};)
VERSION(Insert, (step), (InsertStep::paid), InsertStep step{};)
VERSION(InsertNumbered, (step), (InsertNumberedStep::paid), InsertNumberedStep step{};)
VERSION(Reorder, (step), (ReorderStep::paid), ReorderStep step{};)
VERSION(ReorderNumbered, (step), (ReorderNumberedStep::paid), ReorderNumberedStep step{};)
VERSION(RenameMessage, (cents), (500), int cents = 0;)
VERSION(RenameMessageDeclared, (cents), (500), int cents = 0;)
VERSION(DropHandler, (cents), (500), int cents = 0;)
VERSION(DropNotice, (cents), (500), int cents = 0;)

}  // namespace versions

int main(int argc, char** argv) {
  using namespace versions;
  return run<Add, Drop, DropDeclared, ReplaceDeclared, Rename, RenameDeclared, ToDuration,
             ToNarrower, ToFloat, ToCoarser, ToSet, ToText, ToWhatFits, Append, Insert,
             InsertNumbered, Reorder, ReorderNumbered, RenameMessage, RenameMessageDeclared,
             DropHandler, DropNotice>(argc, argv);
}
