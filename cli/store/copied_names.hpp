#pragma once

#include <cstdint>
#include <vector>

#include "registry/names/store_state.hpp"
#include "store/log.hpp"

namespace troupe::cli {

/// The names of a store, as its log gives them. Not thread-safe.
class CopiedNames final : public store::StateMachine {
 public:
  void apply(base::ByteView entry) override;
  [[nodiscard]] base::Bytes snapshot() const override { return state_.snapshot(); }
  [[nodiscard]] bool restore(base::ByteView snapshot) override { return state_.restore(snapshot); }
  void reboot() override { state_.reboot(0); }

  [[nodiscard]] const registry::StoreState& state() const { return state_; }
  [[nodiscard]] std::uint64_t unreadable_entries() const { return unreadable_entries_; }

 private:
  registry::StoreState state_;
  std::uint64_t unreadable_entries_ = 0;
};

/// What the log of a new store begins with. The holders of all names have ended, and each later
/// epoch is above `epoch`.
[[nodiscard]] base::Bytes first_snapshot(const std::vector<registry::Record>& records,
                                         std::uint64_t epoch);

}  // namespace troupe::cli
