#include "actors/durable/stored_commands.hpp"

#include <algorithm>
#include <utility>

namespace troupe::actors {

base::Result<void> StoredCommands::load(std::string_view /*key*/, const base::Bytes& entry) {
  auto command = read_entry<Order>(entry, "a stored start or stop");
  TROUPE_RETURN_IF_ERROR(command);
  last_number_ = std::max(last_number_, command->number);
  keep(std::move(command).value(), 0);
  return {};
}

void StoredCommands::add(Names::Order command, const std::string& name) {
  noted_.push_back({++last_number_, command, name});
}

bool StoredCommands::has_given(std::uint64_t number) const {
  return (noted_.empty() || noted_.front().number > number) &&
         (not_given_.empty() || not_given_.begin()->first > number);
}

void StoredCommands::keep(Order command, std::uint64_t version) {
  const std::uint64_t number = command.number;
  last_of_name_[command.name] = number;
  awaited_[number] = version;
  not_given_[number] = std::move(command);
}

void StoredCommands::write(base::StateStore::State& save) {
  const std::uint64_t version = save.version;
  Entries& entries = save.entries;
  for (const Order& command : std::exchange(recorded_, {})) {
    deleted_.emplace(version, command.number);
    const auto last = last_of_name_.find(command.name);
    if (last != last_of_name_.end() && last->second == command.number) {
      last_of_name_.erase(last);
      entries[prefix + command.name] = {};
    }
  }
  for (Order& command : std::exchange(noted_, {})) {
    entries[prefix + command.name] = base::to_wire(command);
    keep(std::move(command), version);
  }
}

bool StoredCommands::roll_back(const std::string& /*reason*/) {
  noted_.clear();
  return false;
}

void StoredCommands::on_stored(std::uint64_t version) {
  while (!deleted_.empty() && deleted_.begin()->first <= version) {
    awaited_.erase(deleted_.extract(deleted_.begin()).mapped());
  }
  std::uint64_t last_given = 0;
  while (!not_given_.empty() && awaited_.at(not_given_.begin()->first) <= version) {
    last_given = not_given_.begin()->first;
    give(not_given_.extract(last_given).mapped());
  }
  if (last_given != 0) {
    context_.owner.set_timer(wait_max, InTurn::always, [this, last_given] {
      awaited_.erase(awaited_.begin(), awaited_.upper_bound(last_given));
      context_.committer.go_on();
    });
  }
}

void StoredCommands::give(const Order& command) {
  context_.owner.give_command(command.what, command.name,
                              [this, command, port = context_.owner.port()] {
                                port.post(InTurn::always, [this, command] {
                                  recorded_.push_back(command);
                                  context_.committer.save_entries();
                                });
                              });
}

WorkNeeds StoredCommands::needs() const {
  const bool has_pending_commands = !last_of_name_.empty();
  return {.due = has_pending_commands ? base::StateStore::due_at_once : base::StateStore::never_due,
          .holds_output_from = awaited_.empty() ? WorkNeeds::no_version : awaited_.begin()->second,
          .is_changed = !noted_.empty(),
          .has_unsaved = !noted_.empty(),
          .has_entries = has_pending_commands,
          .pins_actor = has_pending_commands};
}

}  // namespace troupe::actors
