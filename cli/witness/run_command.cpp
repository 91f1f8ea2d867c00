#include "cli/witness/run_command.hpp"

#include <poll.h>
#include <spawn.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/types.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <cstddef>
#include <cstring>
#include <fstream>
#include <functional>
#include <list>
#include <map>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include "base/cgroup.hpp"
#include "base/descriptor.hpp"
#include "base/errors.hpp"
#include "base/log_journal.hpp"
#include "clients/cpp/connection.hpp"
#include "protocol/control_protocol.hpp"
#include "protocol/witness_protocol.hpp"

namespace troupe::cli {

namespace {

constexpr int killed_exit_code = 128;
constexpr std::size_t witnessed_note_bytes_max = std::size_t{64} << 10U;

/// All but those of a terminal's job control, which have to stop this process too.
sigset_t passed_signals() {
  sigset_t all;
  sigfillset(&all);
  for (const int own : {SIGTSTP, SIGTTIN, SIGTTOU}) {
    sigdelset(&all, own);
  }
  return all;
}

std::vector<char*> pointers_to(const std::vector<std::string>& texts) {
  std::vector<char*> pointers;
  pointers.reserve(texts.size() + 1);
  for (const std::string& text : texts) {
    pointers.push_back(const_cast<char*>(text.c_str()));
  }
  pointers.push_back(nullptr);
  return pointers;
}

/// Runs a program as its child, and learns from it which nodes it has. It passes signals on, and
/// reaps orphans, so it can be process 1 of a container.
///
/// Not thread-safe. Blocks the signals of its thread for good, so make it before any other thread.
class Witness {
 public:
  using Warn = std::function<void(const std::string& text)>;

  explicit Witness(Warn warn) : warn_(std::move(warn)) {
    const sigset_t passed = passed_signals();
    (void)std::signal(SIGCHLD, SIG_DFL);  // if it were ignored, the exit code would be lost
    pthread_sigmask(SIG_BLOCK, &passed, nullptr);
    signals_ = base::Descriptor{signalfd(-1, &passed, SFD_CLOEXEC | SFD_NONBLOCK)};
    socket_ = base::Descriptor{socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0)};
    const int on = 1;
    const sockaddr_un any{.sun_family = AF_UNIX, .sun_path = {}};  // the kernel chooses a free name
    if (setsockopt(socket_.number(), SOL_SOCKET, SO_PASSCRED, &on, sizeof on) != 0 ||
        bind(socket_.number(), reinterpret_cast<const sockaddr*>(&any), sizeof any.sun_family) !=
            0) {
      warn_("there is no Unix socket for the node (" + std::generic_category().message(errno) +
            "), so its death cannot be reported");
    }
  }

  /// Searches the first word in PATH. Fails with not_found, or with refused if it cannot be run.
  base::Result<void> start(const std::vector<std::string>& words) {
    const std::string own = std::string{node::control::witness_variable} + "=";
    std::vector<std::string> variables{own + socket_name()};
    for (char** variable = environ; *variable != nullptr; ++variable) {
      if (!std::string_view{*variable}.starts_with(own)) {
        variables.emplace_back(*variable);
      }
    }
    sigset_t none;
    sigemptyset(&none);
    posix_spawnattr_t attributes;
    posix_spawnattr_init(&attributes);
    posix_spawnattr_setsigmask(&attributes, &none);
    posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK);
    const int error = !signals_
                          ? EMFILE
                          : posix_spawnp(&child_, words.front().c_str(), nullptr, &attributes,
                                         pointers_to(words).data(), pointers_to(variables).data());
    posix_spawnattr_destroy(&attributes);
    if (error != 0) {
      return base::Error{error == ENOENT ? base::Errc::not_found : base::Errc::refused,
                         std::generic_category().message(error)};
    }
    return {};
  }

  /// Returns when no thread of the child is left: its exit code, or 128 and its signal.
  int wait(const base::Clock& clock) {
    for (;;) {
      int status = 0;
      // As process 1, this one also gets the orphans of others.
      for (pid_t ended = 0; (ended = waitpid(-1, &status, WNOHANG)) > 0;) {
        if (ended == child_) {
          read_notes();
          is_oom_kill_ = oom_.explains(status, clock.now());
          return WIFEXITED(status) ? WEXITSTATUS(status) : killed_exit_code + WTERMSIG(status);
        }
      }
      std::array<pollfd, 2> sources{
          {{signals_.number(), POLLIN, 0}, {socket_.number(), POLLIN, 0}}};
      const base::TimePoint now = clock.now();
      oom_.poll(child_, now);
      const auto pause = std::chrono::ceil<std::chrono::milliseconds>(
          std::min<base::Duration>(oom_.next_poll() - now, std::chrono::hours{1}));
      poll(sources.data(), sources.size(), static_cast<int>(pause.count()));
      read_notes();
      pass_signals_on();
    }
  }

  /// After wait(): whether the kernel has killed the child for lack of memory.
  [[nodiscard]] bool is_oom_kill() const { return is_oom_kill_; }
  /// The last note of each node of the child.
  [[nodiscard]] const std::map<std::string, node::control::WitnessNote>& notes() const {
    return notes_;
  }

 private:
  [[nodiscard]] std::string socket_name() const {
    sockaddr_un address{};
    socklen_t size = sizeof address;
    constexpr std::size_t start = offsetof(sockaddr_un, sun_path) + 1;
    return getsockname(socket_.number(), reinterpret_cast<sockaddr*>(&address), &size) == 0 &&
                   size > start
               ? std::string{&address.sun_path[1], size - start}
               : "";
  }

  void read_notes() {
    base::Bytes bytes(witnessed_note_bytes_max);
    for (;;) {
      iovec content{bytes.data(), bytes.size()};
      alignas(cmsghdr) std::array<char, CMSG_SPACE(sizeof(ucred))> attached{};
      msghdr message{};
      message.msg_iov = &content;
      message.msg_iovlen = 1;
      message.msg_control = attached.data();
      message.msg_controllen = attached.size();
      const ssize_t size = recvmsg(socket_.number(), &message, MSG_CMSG_CLOEXEC);
      if (size < 0) {
        return;
      }
      ucred sender{};
      const cmsghdr* const head = CMSG_FIRSTHDR(&message);
      if (head != nullptr && head->cmsg_type == SCM_CREDENTIALS) {
        std::memcpy(&sender, CMSG_DATA(head), sizeof sender);
      }
      const auto note = base::from_wire<node::control::WitnessNote>(
          base::ByteView{bytes}.first(static_cast<std::size_t>(size)));
      // The end of the child proves nothing about any other process (G10).
      if (note.ok() && sender.pid == child_) {
        notes_[note->cluster + "/" + note->life.name] = *note;
      } else if (note.ok() && !std::exchange(has_warned_, true)) {
        warn_(
            "a node runs in another process than the program, so its death cannot be reported; "
            "let the script start it with exec");
      }
    }
  }

  void pass_signals_on() const {
    signalfd_siginfo signal{};
    while (read(signals_.number(), &signal, sizeof signal) == sizeof signal) {
      const auto number = static_cast<int>(signal.ssi_signo);
      // A terminal sends its keys to the child too, and a second signal would end a node at once.
      const bool has_it = signal.ssi_code == SI_KERNEL && (number == SIGINT || number == SIGQUIT);
      if (number != SIGCHLD && number != SIGPIPE && !has_it) {
        kill(child_, number);
      }
    }
  }

  const Warn warn_;
  base::Descriptor signals_;
  base::Descriptor socket_;
  pid_t child_ = 0;
  std::map<std::string, node::control::WitnessNote> notes_;
  bool has_warned_ = false;
  base::OomWatch oom_;
  bool is_oom_kill_ = false;
};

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
