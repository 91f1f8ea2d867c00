#include "cli/store/copied_names.hpp"

#include "registry/names/log_entry.hpp"

namespace troupe::cli {

void CopiedNames::apply(base::ByteView entry) {
  unreadable_entries_ += registry::apply_log_entry(state_, entry) ? 0 : 1;
}

base::Bytes first_snapshot(const std::vector<registry::Record>& records, std::uint64_t epoch) {
  registry::StoreState state;
  state.reboot(epoch);
  registry::StoreRequest request;
  request.number = 1;
  // The store must know these incarnations to end them. Else a new node could be taken for one.
  for (const registry::Record& record : records) {
    state.apply(record.holder, request);
    state.apply(record.claim.requester, request);
  }
  for (const registry::Record& record : records) {
    request.puts.push_back({record});
  }
  state.apply({"an import", 1}, request);  // no node has a blank in its name
  state.reboot(epoch);
  return state.snapshot();
}

}  // namespace troupe::cli
