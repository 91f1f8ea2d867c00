#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/mutex.hpp"
#include "gateway/api/calls.hpp"

namespace troupe::node::gateway {

/// Remembers for a few seconds what the control service says about kinds. All names of a pattern
/// share one entry. Owned by one HTTP thread.
class Schemas {
 public:
  using Schema = std::shared_ptr<const control::KindRow>;
  using Found = std::function<void(const Checked<Schema>&)>;
  /// The hosted pattern or name that a name belongs to, or empty.
  using KindOf = std::function<std::string(const std::string& name)>;

  /// The entries of all HTTP threads, so that a request fares the same on each. Thread-safe.
  class Cache {
   public:
    struct Entry {
      Schema schema{};  ///< null if the key is unknown
      base::TimePoint time{};
    };
    [[nodiscard]] Entry find(const std::string& key) const;
    void put(const std::string& key, Entry entry);

   private:
    mutable base::Mutex mutex_;
    std::map<std::string, Entry> entries_ TROUPE_GUARDED_BY(mutex_);
  };

  Schemas(Calls& calls, Cache& known, KindOf kind_of)
      : calls_(calls), known_(known), kind_of_(std::move(kind_of)) {}

  /// Null unless it was described lately.
  [[nodiscard]] Schema recall(const std::string& name);
  /// Asks anew. `found` may be empty.
  void describe(const std::string& name, Found found);
  /// The same for jobs. With `allows_unhosted`, a name that nobody hosts takes any message.
  void describe_pool(const std::string& name, bool allows_unhosted, Found found);
  /// Calls back with the kinds of the whole cluster, perhaps at once.
  void list(std::function<void(const Checked<control::TypesReply>&)> listed);

 private:
  [[nodiscard]] std::string key_of(const std::string& name) const;

  Calls& calls_;
  Cache& known_;
  KindOf kind_of_;
  std::map<std::string, std::vector<Found>> waiting_;
  Checked<control::TypesReply> types_ = Problem{};
  base::TimePoint types_time_{};
};

}  // namespace troupe::node::gateway
