#pragma once

#include <cstdint>
#include <string>

#include "store/copy/store_copy.hpp"

namespace troupe::cli {

/// Reports a batch with more results than jobs as damage. Its checksums match, so the store itself
/// cannot tell. It passes all that it reads on to another visitor. Not thread-safe.
class BatchCheck final : public store::StoreVisitor {
 public:
  explicit BatchCheck(store::StoreVisitor& next) : next_(next) {}

  void on_begin(std::uint64_t states) override { next_.on_begin(states); }
  void on_state(const store::CopiedState& copied) override;
  void on_entry(const std::string& key, base::ByteView value) override {
    next_.on_entry(key, value);
  }
  void on_damage(const std::string& damage) override { next_.on_damage(damage); }

 private:
  store::StoreVisitor& next_;
};

}  // namespace troupe::cli
