#pragma once

#include <cstdint>
#include <string>

#include "base/state_store.hpp"

/// How a whole store is read and written without a node. Memory does not grow with the store.
namespace troupe::store {

/// A state without its entries.
struct CopiedState {
  std::string name;
  std::uint64_t epoch = 0;
  base::StateStore::State state;
};

/// Gets all of a store as it was at one moment. Its functions may throw to end the reading.
class StoreVisitor {
 public:
  virtual ~StoreVisitor() = default;
  /// The names have been read. `states` is an estimate.
  virtual void on_begin(std::uint64_t states) = 0;
  /// In the order of the names.
  virtual void on_state(const CopiedState& state) = 0;
  /// Of the last state.
  virtual void on_entry(const std::string& key, base::ByteView value) = 0;
  /// Something is left out, or may be.
  virtual void on_damage(const std::string& damage) = 0;
};

/// Fills a new store. Nobody sees any of it until finish() has succeeded. Not thread-safe.
///
/// A name or key that was added before fails with `already_exists`, perhaps in a later call. The
/// error has the `line` of the second one.
class StoreBuilder {
 public:
  virtual ~StoreBuilder() = default;
  virtual base::Result<void> add_state(CopiedState state, std::uint64_t line) = 0;
  /// To the last state.
  virtual base::Result<void> add_entry(std::string key, base::Bytes value, std::uint64_t line) = 0;
  /// `names` is the snapshot that the log of names begins with.
  virtual base::Result<void> finish(base::ByteView names) = 0;

 protected:
  static base::Error given_twice(const std::string& name, std::uint64_t line, bool is_entry) {
    return {base::Errc::already_exists, "line " + std::to_string(line) +
                                            (is_entry ? ": this entry of '" : ": the state of '") +
                                            name + "' is given twice"};
  }
};

}  // namespace troupe::store
