#include "store/sqlite/slot_claims.hpp"

#include "base/name_hash.hpp"

namespace troupe::store {

namespace {

std::uint64_t claim_key(std::string_view name) {
  return base::slot_of_name(name.substr(0, name.find('/'))) << 8U | base::slot_of_name(name);
}

}  // namespace

void SlotClaims::create_table() {
  connection_.run(
      "CREATE TABLE claim(change INTEGER PRIMARY KEY, slot INTEGER UNIQUE, holder INTEGER)");
}

void SlotClaims::note(const std::string& name, std::uint64_t holder) {
  if (!may_have_holder_from(name, holder)) {
    refresh();
  }
  if (!may_have_holder_from(name, holder)) {
    const std::uint64_t key = claim_key(name);
    connection_.run("REPLACE INTO claim VALUES(?1, ?2, ?3)", ++last_change_, key, holder);
    holders_[key] = holder;
    slots_.set(key % slots_.size());
  }
}

void SlotClaims::refresh() {
  auto rows =
      connection_.query("SELECT * FROM claim WHERE change>?1 ORDER BY change", last_change_);
  while (rows.next()) {
    last_change_ = rows.number(0);
    holders_[rows.number(1)] = rows.number(2);
    slots_.set(rows.number(1) % slots_.size());
  }
}

bool SlotClaims::may_have_holder_from(const std::string& name, std::uint64_t epoch) const {
  const auto found = holders_.find(claim_key(name));
  return found != holders_.end() && found->second >= epoch;
}

}  // namespace troupe::store
