#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "base/state_store.hpp"
#include "store/log.hpp"
#include "store/postgres/postgres_place.hpp"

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

/// Reads the store in a folder, also while nodes use it. Their saves may wait for a moment at the
/// beginning. `not_found`: there is no store. `unavailable`: the disk has failed a read; with
/// `skips_unreadable`, that counts as damage if it concerns states.
[[nodiscard]] base::Result<void> export_folder(const std::string& folder, StateMachine& names,
                                               StoreVisitor& visitor,
                                               bool skips_unreadable = false);

/// Reads a store in one transaction, which holds up no node. `not_found`: there is no store.
/// Without a primary it reads a standby, and calls `warn` first.
[[nodiscard]] base::Result<void> export_postgres(
    PostgresPlace place, StateMachine& names, StoreVisitor& visitor,
    const std::function<void(const std::string&)>& warn = nullptr);

/// Builds a store beside the folder, and renames it in the end. The next import removes what a
/// killed one has left. `refused`: the folder is not empty, or another import fills it.
[[nodiscard]] base::Result<std::unique_ptr<StoreBuilder>> import_into_folder(
    const std::string& folder, const std::string& cluster);

/// Makes and fills the tables in one transaction. A node that starts meanwhile waits for it.
/// `refused`: the schema has a store, or a part of one.
[[nodiscard]] base::Result<std::unique_ptr<StoreBuilder>> import_into_postgres(PostgresPlace place);

}  // namespace troupe::store
