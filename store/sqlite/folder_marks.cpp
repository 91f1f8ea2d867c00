#include "store/sqlite/folder_marks.hpp"

#include <algorithm>
#include <list>
#include <utility>

#include "base/name_hash.hpp"

namespace troupe::store {

namespace {

/// Other reads wait for one call, and so many take about 10 ms.
constexpr std::size_t marks_seen_max = 20'000;
constexpr std::size_t stale_names_held_max = 2'000;

struct MarkCursor {
  MarkCursor(StateFile& its_file, const base::MarkRow& after)
      : file(its_file), rows(its_file.queue_marks_after(after)) {}

  bool advance() {
    if (!rows.next()) {
      return false;
    }
    position = {rows.view(0), rows.view(1)};
    return true;
  }

  StateFile& file;
  SqliteRows rows;
  std::pair<std::string_view, std::string_view> position;  ///< key and sender
};

}  // namespace

FolderMarks::FolderMarks(StateFolder& folder) : folder_(folder) {
  if (folder.files().size() == 1) {
    return;
  }
  for (StateFile* const file : folder.files()) {
    const std::vector<std::string> names = file->names_with_stale_copies("", stale_names_held_max);
    stale_names_.insert(names.begin(), names.end());
    knows_all_stale_ = knows_all_stale_ && names.size() < stale_names_held_max;
  }
}

void FolderMarks::count(StateTable::MarkCount& so_far) {
  for (StateFile* const file : folder_.files()) {
    if (!file->has_queue_mark_index()) {
      so_far.sums.missing_index =
          file->path() + " has no index of jobs yet. A node builds it, and logs what hinders that";
    }
  }
  std::size_t seen = 0;
  std::string last;
  visit_after({.key = std::exchange(so_far.next, {})}, [&](std::string_view key, std::string_view) {
    // The next part begins with a key, so all senders of one key count in the same part.
    if (++seen == marks_seen_max) {
      last = key;
    } else if (seen > marks_seen_max && key != last) {
      so_far.next = key;
      return false;
    }
    if (const auto mark = base::QueueMark::parse(key)) {
      so_far.sums.add(*mark);
    }
    return true;
  });
}

base::MarkPage FolderMarks::list(const base::MarkQuery& query) {
  base::MarkPage page;
  std::size_t seen = 0;
  const auto add = [&](std::string_view key, std::string_view sender) {
    if (!key.starts_with(query.prefix)) {
      return false;
    }
    if (query.slots[base::slot_of_name(sender)]) {
      page.rows.push_back({std::string{key}, std::string{sender}});
    }
    if (++seen == marks_seen_max || page.rows.size() == query.count_max) {
      page.next = {std::string{key}, std::string{sender}};
    }
    return !page.next;
  };
  visit_after(std::max(query.after, base::MarkRow{.key = query.prefix}), add);
  return page;
}

void FolderMarks::visit_after(const base::MarkRow& after, const Visit& visit) {
  std::list<MarkCursor> cursors;
  for (StateFile* const file : folder_.files()) {
    if (!cursors.emplace_back(*file, after).advance()) {
      cursors.pop_back();
    }
  }
  while (!cursors.empty()) {
    const auto first = std::ranges::min_element(cursors, {}, &MarkCursor::position);
    const auto [key, sender] = first->position;
    // The copy in the file of a frozen node stays until that node wakes or ends.
    if (!is_outdated(first->file, sender) && !visit(key, sender)) {
      return;
    }
    if (!first->advance()) {
      cursors.erase(first);
    }
  }
}

bool FolderMarks::is_outdated(const StateFile& file, std::string_view sender) {
  if (knows_all_stale_ && !stale_names_.contains(sender)) {
    return false;
  }
  const std::string name{sender};
  const auto has_noted = [&](StateFile* other) {
    return other != &file && other->has_stale_copies(name);
  };
  try {
    return std::ranges::any_of(folder_.files(), has_noted) && folder_.newest(name).file != &file;
  } catch (const DamagedState&) {
    return false;  // one damaged sender must not hide the others, and its start reports it
  }
}

}  // namespace troupe::store
