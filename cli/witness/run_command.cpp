#include "cli/witness/run_command.hpp"

#include <fstream>
#include <list>

#include "base/log_journal.hpp"
#include "cli/witness/witness.hpp"
#include "clients/cpp/connection.hpp"
#include "protocol/control_protocol.hpp"

namespace troupe::cli {

namespace {

/// The lease decides soon after that, and whoever restarts the node waits meanwhile.
constexpr base::Duration report_time_max = std::chrono::seconds{1};
constexpr base::Duration report_poll_interval = std::chrono::milliseconds{2};
constexpr std::size_t death_note_bytes_max = 4'096;
/// As a shell has them.
constexpr int cannot_run_code = 126;
constexpr int no_program_code = 127;

base::Bytes death_note_in(const std::string& path) {
  base::Bytes bytes(death_note_bytes_max);
  std::ifstream file{path, std::ios::binary};
  file.read(reinterpret_cast<char*>(bytes.data()), static_cast<std::streamsize>(bytes.size()));
  bytes.resize(static_cast<std::size_t>(file.gcount()));
  return bytes;
}

/// Tells all members of the note at once, because some may have died too. One of them is enough.
base::Result<void> report_death(const node::control::WitnessNote& note, const base::Clock& clock) {
  const node::control::ReportDeath report{note.life, death_note_in(note.death_file)};
  std::list<clients::Connection> connections;
  std::vector<std::pair<clients::Connection*, clients::SharedCall>> calls;
  for (const std::string& member : note.members) {
    clients::Connection& connection = connections.emplace_back(
        clients::DialerOptions{{member}, note.cluster, note.key, "witness"}, base::Duration{},
        clock);
    calls.emplace_back(&connection, connection.start(clients::request_of(node::control::actor_name,
                                                                         report, report_time_max,
                                                                         clients::Repeat::always)));
  }
  std::string failure;
  while (!calls.empty()) {
    for (auto at = calls.begin(); at != calls.end();) {
      if (!at->first->wait(*at->second, clock.now() + report_poll_interval)) {
        ++at;
      } else if (const auto& error = at->second->answer.error) {
        failure = error->reason;
        at = calls.erase(at);
      } else {
        return {};
      }
    }
  }
  return base::Error{base::Errc::unavailable, failure};
}

}  // namespace

Checked<ExitCode> run_witnessed(const RunCommand& command, const base::Clock& clock,
                                Output& output) {
  if (command.words.empty()) {
    return Problem{ExitCode::usage, "'troupe run' needs -- PROGRAM",
                   "the program and its arguments follow after --, so that their flags stay theirs",
                   "troupe run -- trouped --config trouped.toml"};
  }
  const auto tell = [&output](const std::string& text) {
    output.note(std::string{base::journal_prefix(base::LogLevel::warn)} + "troupe run: " + text);
    output.flush();
  };
  Witness witness{tell};
  if (const auto started = witness.start(command.words); !started.ok()) {
    const bool is_missing = started.error().code == base::Errc::not_found;
    return Problem{static_cast<ExitCode>(is_missing ? no_program_code : cannot_run_code),
                   "'" + command.words.front() + "' cannot be run", started.error().context,
                   "name a program in PATH, or give its path, such as ./build/node"};
  }
  const int code = witness.wait(clock);
  for (const auto& [name, note] : witness.notes()) {
    if (note.members.empty()) {
      continue;  // it has left, or was alone
    }
    const auto reported = report_death(note, clock);
    tell(note.life.name + " has ended with code " + std::to_string(code) +
         (reported.ok() ? "; the cluster knows it"
                        : "; no member could be told, so they wait for the end of its lease: " +
                              reported.error().context));
  }
  if (witness.is_oom_kill()) {
    tell(command.words.front() + " was killed" + base::OomWatch::explanation +
         "; raise its memory limit, or lower the node's setting `memory`");
  }
  return static_cast<ExitCode>(code);
}

}  // namespace troupe::cli
