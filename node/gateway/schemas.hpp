#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "node/gateway/calls.hpp"

namespace troupe::node::gateway {

/// Remembers for a few seconds what the control service says about kinds. All names of a pattern
/// share one entry. Owned by the HTTP thread.
class Schemas {
 public:
  using Schema = std::shared_ptr<const control::KindRow>;
  using Found = std::function<void(const Checked<Schema>&)>;
  /// The hosted pattern or name that a name belongs to, or empty.
  using KindOf = std::function<std::string(const std::string& name)>;

  Schemas(Calls& calls, KindOf kind_of) : calls_(calls), kind_of_(std::move(kind_of)) {}

  /// Null unless it was described lately.
  [[nodiscard]] Schema recall(const std::string& name);
  /// Asks anew. `found` may be empty.
  void describe(const std::string& name, Found found);
  /// Calls back with the kinds of the whole cluster, perhaps at once.
  void list(std::function<void(const Checked<control::TypesReply>&)> listed);

 private:
  struct Entry {
    Schema schema;
    base::TimePoint time;
  };
  [[nodiscard]] std::string key_of(const std::string& name) const;

  Calls& calls_;
  KindOf kind_of_;
  std::map<std::string, Entry> known_;
  std::map<std::string, std::vector<Found>> waiting_;
  Checked<control::TypesReply> types_ = Problem{};
  base::TimePoint types_time_{};
};

}  // namespace troupe::node::gateway
