#include "actors/message/kind_table.hpp"

#include <array>
#include <atomic>
#include <string>

#include "base/mutex.hpp"

namespace troupe::actors {

namespace {

struct KindTable {
  base::Mutex adding;
  /// The first `count` never change.
  std::array<std::string, kinds_max> names{"other"};
  std::atomic<std::size_t> count{1};
};

/// Never destroyed, because actors may run until the program ends.
KindTable& kind_table() {
  static auto* const table = new KindTable;
  return *table;
}

}  // namespace

KindId kind_id(std::string_view kind) {
  KindTable& table = kind_table();
  const base::MutexLock lock{table.adding};
  for (std::size_t id = 0; id < kinds_max; ++id) {
    if (id == table.count) {
      table.names.at(id) = kind;
      ++table.count;
    }
    if (table.names.at(id) == kind) {
      return static_cast<KindId>(id);
    }
  }
  return other_kind;
}

std::string_view kind_name(KindId kind) {
  return kind_table().names.at(kind < kind_count() ? kind : other_kind);
}

std::size_t kind_count() {
  return kind_table().count;
}

KindId kind_of_name(std::string_view name) {
  std::size_t best = other_kind;
  std::size_t best_length = 0;
  for (std::size_t id = 1, count = kind_count(); id < count; ++id) {
    const std::string_view kind = kind_table().names.at(id);
    if (kind == name) {
      return static_cast<KindId>(id);
    }
    if (kind.size() > best_length && kind.ends_with('*') &&
        name.starts_with(kind.substr(0, kind.size() - 1))) {
      best = id;
      best_length = kind.size();
    }
  }
  return static_cast<KindId>(best);
}

}  // namespace troupe::actors
