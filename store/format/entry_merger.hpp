#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "base/bytes.hpp"
#include "base/state_store.hpp"

namespace troupe::store {

/// Goes through the entries of one state in the order of their keys: those with rows, and the
/// packed ones, which hide a row with the same key.
class EntryMerger {
 public:
  /// Returns whether to go on.
  using Visit = std::function<bool(std::string key, base::Bytes value)>;

  /// Packed entries below the key `from` are left out.
  EntryMerger(base::ByteView packed, std::string_view from, Visit visit);

  /// Give it the rows in order. Returns whether to go on.
  bool add_row(std::string key, base::Bytes value);
  /// No row follows.
  void finish();

 private:
  void visit_first_packed();

  base::StateStore::Entries packed_;
  Visit visit_;
  bool goes_on_ = true;
};

/// Gives the value for which a stored entry stands.
using LoadValue = std::function<base::Bytes(const std::string& key, base::Bytes entry)>;

/// Fills the page with what the query asks for. `page` and `query` must outlive the result. `load`
/// is called only for the entries of the page.
[[nodiscard]] EntryMerger::Visit page_filler(base::StateStore::EntryPage& page,
                                             const base::StateStore::EntryQuery& query,
                                             LoadValue load = {});

}  // namespace troupe::store
