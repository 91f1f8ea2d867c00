#include "store/sqlite/value_sweeper.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

namespace troupe::store {

namespace {

/// Changes with each copy of a state, and with no save.
auto origin_of(const NewestCopy& copy) {
  return std::tuple{copy.file, copy.head.epoch, copy.head.generation, copy.head.is_erased};
}

}  // namespace

ValueSweeper::ValueSweeper(StateFolder& folder, std::string own_file)
    : folder_(folder), own_file_(std::move(own_file)) {}

StateTable::Receipt ValueSweeper::receipt_for(const ValueReference& reference) {
  auto receipt = std::make_shared<const base::Bytes>(reference.entry());
  receipts_[reference.id] = receipt;
  return receipt;
}

/// Another process may be copying an older version of a state, which still has the reference. It
/// says so in its file before it reads. So a second view follows the one that finds no reference:
/// a copy that is not announced by then reads at least the version that the first view has seen.
bool ValueSweeper::sweep(StateFile& file, Limits limits) {
  std::erase_if(receipts_, [](const auto& each) { return each.second.expired(); });
  std::uint64_t& last_id = last_ids_[file.path()];
  // If a damaged page ends this call, the next one begins with the first row.
  const auto rows = file.values().heads_after(std::exchange(last_id, 0), limits.rows_seen);
  if (rows.empty()) {
    return false;
  }
  Copies copies;
  std::vector<const ValueRows::Head*> unused;
  const auto find_unused = [&] {
    std::size_t bytes = 0;
    auto row = rows.begin();
    for (; row != rows.end() && bytes < limits.bytes_removed; ++row) {
      last_id = row->id;
      if (is_unused(file, *row, copies)) {
        unused.push_back(&*row);
        bytes += row->bytes;
      }
    }
    last_id = row == rows.end() && rows.size() < limits.rows_seen ? 0 : last_id;
  };
  folder_.view(find_unused, &file);
  if (!unused.empty()) {
    folder_.view([&] { forget_changed(copies); }, &file);
  }
  std::erase_if(unused, [&](const ValueRows::Head* row) { return !copies.at(row->name); });
  for (const ValueRows::Head* const row : unused) {
    file.remove_value(row->id);
  }
  return !unused.empty();
}

bool ValueSweeper::is_unused(StateFile& file, const ValueRows::Head& row, Copies& copies) {
  if (file.path() == own_file_ && receipts_.contains(row.id)) {
    return false;
  }
  const auto [at, is_new] = copies.try_emplace(row.name);
  std::optional<NewestCopy>& copy = at->second;
  if (is_new) {
    copy = settled_copy(row.name);
  }
  if (!copy || copy->file == nullptr) {
    return copy.has_value();
  }
  try {
    const auto reference = ValueReference::in(copy->file->entry_row(row.name, row.key));
    return reference.id != row.id || reference.file != file.values().file();
  } catch (const DamagedState&) {
    return false;  // whoever reads the entry says so
  }
}

void ValueSweeper::forget_changed(Copies& copies) {
  for (auto& [name, copy] : copies) {
    const std::optional<NewestCopy> now = copy ? settled_copy(name) : std::nullopt;
    if (!now || !copy || origin_of(*now) != origin_of(*copy)) {
      copy.reset();
    }
  }
}

std::optional<NewestCopy> ValueSweeper::settled_copy(const std::string& name) {
  NewestCopy newest;
  try {
    newest = folder_.newest(name);
  } catch (const DamagedState&) {
    return std::nullopt;  // nobody knows which copy is the newest
  }
  // An open announces its copy with its holder, and set_fields() with a note.
  const bool is_copied = newest.holder > newest.head.epoch ||
                         std::ranges::any_of(folder_.files(), [&](StateFile* each) {
                           return each != newest.file && each->has_stale_copies(name);
                         });
  // A power cut must not bring a reference back.
  const bool is_durable = newest.file != nullptr
                              ? newest.file->is_durable()
                              : std::ranges::all_of(folder_.files(), &StateFile::is_durable);
  return is_copied || !is_durable ? std::nullopt : std::optional{newest};
}

}  // namespace troupe::store
