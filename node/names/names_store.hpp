#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "base/errors.hpp"
#include "base/ids.hpp"
#include "registry/store.hpp"

namespace troupe::node {

/// The store of a cluster's names, as one life of a node reaches it. As long as this object exists,
/// other nodes take that life's process for alive.
///
/// Thread-safe. Never waits.
class NamesStore {
 public:
  /// Called on any thread.
  using Answered = std::function<void(registry::StoreAnswer)>;
  /// Called on any thread, with the StoreAnswer::boot of what is on the disk.
  using Synced = std::function<void(const base::Result<std::uint64_t>& boot)>;

  virtual ~NamesStore() = default;
  /// Carries out a request of this life, or of another one that cannot reach the store itself. If
  /// it fails, there is no answer, and problem() tells why. The registry repeats its requests.
  virtual void ask(const base::NodeId& life, registry::StoreRequest request, Answered done) = 0;
  /// Makes all that was answered so far outlive a power cut. Requests do not wait for that.
  virtual void sync(Synced done) = 0;
  /// Why the last request failed. Empty if it did not.
  [[nodiscard]] virtual std::string problem() const = 0;
  /// Carries out no more requests. Returns false if the destructor would still wait for the store.
  /// This function itself waits only for a moment.
  [[nodiscard]] virtual bool close() { return true; }
};

/// Opens the store for a life. Null if this process cannot reach it.
using OpenNamesStore =
    std::function<std::unique_ptr<NamesStore>(const registry::StoreId&, const base::NodeId& life)>;

}  // namespace troupe::node
