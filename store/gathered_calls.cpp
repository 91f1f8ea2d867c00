#include "store/gathered_calls.hpp"

#include <algorithm>

namespace troupe::store {

base::Result<StateTable::EntryPages> EntryReads::ask(StateTable& table,
                                                     std::span<const Query> queries) {
  return with_second_try([queries](StateTable& on) { return on.read_many_entries(queries); })(
      table);
}

base::Result<std::vector<base::Result<DueLookups::Value>>> DueLookups::ask(
    StateTable& table, std::span<Query> queries) {
  std::vector<std::string> all;
  for (const Query& names : queries) {
    all.insert(all.end(), names.begin(), names.end());
  }
  std::ranges::sort(all);
  all.erase(std::unique(all.begin(), all.end()), all.end());
  auto due = table.keep_due_at_once(std::move(all));
  TROUPE_RETURN_IF_ERROR(due);
  std::ranges::sort(*due);
  std::vector<base::Result<Value>> results;
  for (Query& names : queries) {
    std::erase_if(names, [&](const auto& name) { return !std::ranges::binary_search(*due, name); });
    results.emplace_back(std::move(names));
  }
  return results;
}

}  // namespace troupe::store
