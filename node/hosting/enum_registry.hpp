#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "base/errors.hpp"
#include "base/wire/enum_record.hpp"
#include "node/hosting/kinds.hpp"
#include "registry/store.hpp"

namespace troupe::node {

/// Keeps the names and numbers of a program's enums among the settings of the cluster, and finds
/// those whose numbers have another meaning there.
///
/// It sees each answer of the store before the registry does. The store refuses a write if the
/// settings have changed meanwhile, and its answer brings them. So of two programs that start at
/// once, the second one sees the record of the first before it writes again.
///
/// Owned by the cluster thread.
class EnumRegistry {
 public:
  /// The settings of a cluster share one record of the store.
  static constexpr std::size_t bytes_max = registry::store_bytes_max / 2;
  using Done = std::function<void(const base::Result<void>&)>;

  /// `forgotten` is Config::forget_enums. `write` changes the settings.
  EnumRegistry(std::string forgotten, std::function<void(registry::Settings)> write)
      : forgotten_(std::move(forgotten)), write_(std::move(write)) {}

  /// What a node would say that starts with these settings, which may be null. Writes nothing.
  [[nodiscard]] static base::Result<void> check(const Kinds& kinds, std::string forgotten,
                                                const registry::Record* settings);

  /// Call it before the first answer.
  void begin(const Kinds& kinds);
  /// After a failure the node must not start, and must write nothing more. A look only checks.
  [[nodiscard]] base::Result<void> on_answer(const registry::StoreAnswer& answer);
  /// For an actor that is spawned with a name. Calls `done` once the store has its enums, or with
  /// the conflict.
  void add_spawned(const std::string& name, const actors::ActorType& type, Done done);

  /// Until then, no named actor may run.
  [[nodiscard]] bool is_recorded() const { return is_recorded_; }
  [[nodiscard]] const base::EnumRecord& record() const { return stored_.record; }

 private:
  struct Wanted {
    base::EnumRecord kept{};
    base::EnumUses sent{};    ///< to actors and topics, whose owners the program does not know
    std::string publisher{};  ///< the owner of `published`
    base::EnumUses published{};
  };
  struct Stored {
    base::EnumRecord record{};
    std::vector<std::string> keys{};  ///< of its settings
    std::uint64_t revision = 0;
  };
  struct Spawned {
    Wanted wanted;
    Done done;
  };

  [[nodiscard]] static Stored stored_in(const registry::Record* settings);
  /// The settings that add `wanted` to the record. Empty if it has all.
  [[nodiscard]] base::Result<registry::Settings> change_for(const Wanted& wanted,
                                                            const Stored& stored) const;
  /// Whether the store has all of `wanted`. Writes it otherwise.
  [[nodiscard]] base::Result<bool> keep(const Wanted& wanted);
  void keep_spawned(Spawned spawned);

  const std::string forgotten_;
  const std::function<void(registry::Settings)> write_;
  Wanted own_;
  bool has_enums_ = false;
  bool is_recorded_ = true;
  base::NodeId incarnation_;
  Stored stored_;
  bool is_judged_ = false;  ///< `stored_` is complete, and was compared with all that is wanted
  std::vector<Spawned> spawned_;
};

}  // namespace troupe::node
