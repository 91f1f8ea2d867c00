#include "registry/names/settings.hpp"

#include <algorithm>
#include <utility>

namespace troupe::registry {

void SettingChanges::add(std::uint64_t token, Settings change, std::uint64_t request) {
  changes_.push_back({token, std::move(change), request});
}

std::optional<Record> SettingChanges::write(const Record* row) const {
  Settings all;
  for (const Change& change : changes_) {
    for (const auto& [key, value] : change.values) {
      all[key] = value;
    }
  }
  const base::Bytes none = base::to_wire(Settings{});
  const base::Bytes& before = row != nullptr ? row->args : none;
  base::Bytes after = changed_settings(before, all);
  if (after == before) {
    return std::nullopt;
  }
  return Record{.name = settings_record, .state = NameState::noted, .args = std::move(after)};
}

void SettingChanges::forget_written(const StoreRequest& request, const StoreAnswer& answer,
                                    const Record* row, Outbox& out) {
  bool is_written = false;
  for (std::size_t i = 0; i < std::min(request.puts.size(), answer.written.size()); ++i) {
    is_written =
        is_written || (answer.written[i] && request.puts[i].record.name == settings_record);
  }
  if (!is_written && (answer.more || write(row))) {
    return;
  }
  std::erase_if(changes_, [&](const Change& change) {
    const bool is_done = change.request <= request.number;
    if (is_done) {
      out.event(ClaimDone{change.token, Record{}});
    }
    return is_done;
  });
}

void SettingChanges::fail_all(const std::string& why, Outbox& out) {
  for (const Change& change : std::exchange(changes_, {})) {
    out.event(ClaimDone{change.token, base::Error{base::Errc::unavailable, why}});
  }
}

}  // namespace troupe::registry
