// The program after the changes with which a node starts. table.py lists them.

#include <troupe/troupe.hpp>

#include "cluster-tests/versions/program.hpp"

namespace versions {

using namespace std::chrono_literals;

ENUM(AppendStep, open, paid, cancelled)
ENUM(InsertNumberedStep, open = 0, cancelled = 2, paid = 1)
ENUM(ReorderNumberedStep, paid = 1, open = 0)

#define FORMER_FIELD(...) static constexpr troupe::FormerField former_fields[] = {{__VA_ARGS__}};
#define FORMER_NAME(prefix) \
  static constexpr std::string_view former_names[] = {prefix "RenameMessageDeclared"};

VERSION(Add, (cents, tip), (500, 7), int cents = 0; int tip = 0;)
VERSION(Drop, (cents), (500), int cents = 0;)
VERSION(DropDeclared, (cents), (500), int cents = 0; FORMER_FIELD(.name = "tip"))
VERSION(ReplaceDeclared, (cents, fee), (500, 9), int cents = 0; int fee = 0;
        FORMER_FIELD(.name = "tip"))
VERSION(Rename, (amount), (500), int amount = 0;)
VERSION(RenameDeclared, (amount), (500), int amount = 0;
        FORMER_FIELD(.name = "cents", .now = "amount"))
VERSION(ToDuration, (value), (30s), std::chrono::seconds value{};)
VERSION(ToNarrower, (value), (7), std::int32_t value = 0;)
VERSION(ToFloat, (value), (0.5F), float value = 0;)
VERSION(ToCoarser, (value), (2s), std::chrono::seconds value{};)
VERSION(ToSet, (value), (std::set{1, 2}), std::set<int> value;)
VERSION(ToText, (value), ("500"), std::string value;)
VERSION(ToWhatFits, (count, ratio, wait, items), (7, 0.5F, 2s, std::set{1, 2}),
        std::int32_t count = 0;
        float ratio = 0; std::chrono::seconds wait{}; std::set<int> items;)
VERSION(Append, (step), (AppendStep::paid), AppendStep step{};)
VERSION(InsertNumbered, (step), (InsertNumberedStep::paid), InsertNumberedStep step{};)
VERSION(ReorderNumbered, (step), (ReorderNumberedStep::paid), ReorderNumberedStep step{};)
NAMED_VERSION(RenameMessage, Debit, NO_FORMER_NAME, (cents), (500), int cents = 0;)
NAMED_VERSION(RenameMessageDeclared, DebitDeclared, FORMER_NAME, (cents), (500), int cents = 0;)
VERSION(DropNotice, (cents), (500), int cents = 0;)

template <>
struct ReplyHandler<DropNotice> {
  void on(const DropNotice& /*unused*/) {}  // so that the desk has a name to inherit
};

}  // namespace versions

int main(int argc, char** argv) {
  using namespace versions;
  return run<Add, Drop, DropDeclared, ReplaceDeclared, Rename, RenameDeclared, ToDuration,
             ToNarrower, ToFloat, ToCoarser, ToSet, ToText, ToWhatFits, Append, InsertNumbered,
             ReorderNumbered, RenameMessage, RenameMessageDeclared, DropNotice>(argc, argv);
}
