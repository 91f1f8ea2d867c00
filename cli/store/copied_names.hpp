#pragma once

#include <cstdint>

#include "registry/names/log_entry.hpp"
#include "registry/names/store_state.hpp"
#include "store/log.hpp"

namespace troupe::cli {

/// The names of a store, as its log gives them. Not thread-safe.
class CopiedNames final : public store::StateMachine {
 public:
  void apply(base::ByteView entry) override {
    unreadable_entries_ += registry::apply_log_entry(state_, entry) ? 0 : 1;
  }
  [[nodiscard]] base::Bytes snapshot() const override { return state_.snapshot(); }
  [[nodiscard]] bool restore(base::ByteView snapshot) override { return state_.restore(snapshot); }
  void reboot() override { state_.reboot(0); }

  [[nodiscard]] const registry::StoreState& state() const { return state_; }
  [[nodiscard]] std::uint64_t unreadable_entries() const { return unreadable_entries_; }

 private:
  registry::StoreState state_;
  std::uint64_t unreadable_entries_ = 0;
};

}  // namespace troupe::cli
