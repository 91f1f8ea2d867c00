#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "registry/names/stored_tree.hpp"
#include "registry/outbox.hpp"
#include "registry/placement.hpp"
#include "registry/record.hpp"

namespace troupe::registry {

/// This node's copy of all names that are not free. Not thread-safe.
class NameTable {
 public:
  using Records = std::map<std::string, Record, std::less<>>;

  /// Replaces the name's record by a later one, or removes it if that is released. Reports what
  /// changed as events.
  void put(Record record, Outbox& out);

  /// Null if the name is free.
  [[nodiscard]] const Record* find(std::string_view name) const;
  [[nodiscard]] StoredTree& tree(const std::string& record) const { return trees_[record]; }
  [[nodiscard]] const Records& records() const { return records_; }
  /// The number of names that each node holds.
  [[nodiscard]] const Loads& loads() const { return loads_; }
  [[nodiscard]] std::uint64_t digest() const { return digest_; }
  [[nodiscard]] std::uint64_t last_holder_epoch() const { return last_holder_epoch_; }
  [[nodiscard]] std::size_t size() const { return records_.size(); }

 private:
  void count(const Record& record, bool added);

  Records records_;
  mutable std::map<std::string, StoredTree> trees_;
  Loads loads_;
  std::uint64_t digest_ = 0;
  std::uint64_t last_holder_epoch_ = 0;
};

}  // namespace troupe::registry
