#include "cli/witness/witness.hpp"

#include <poll.h>
#include <spawn.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <cstddef>
#include <cstring>
#include <string_view>
#include <system_error>
#include <utility>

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

}  // namespace

Witness::Witness(Warn warn) : warn_(std::move(warn)) {
  const sigset_t passed = passed_signals();
  (void)std::signal(SIGCHLD, SIG_DFL);  // if it were ignored, the exit code would be lost
  pthread_sigmask(SIG_BLOCK, &passed, nullptr);
  signals_ = signalfd(-1, &passed, SFD_CLOEXEC | SFD_NONBLOCK);
  socket_ = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  const int on = 1;
  const sockaddr_un any{.sun_family = AF_UNIX, .sun_path = {}};  // the kernel chooses a free name
  if (setsockopt(socket_, SOL_SOCKET, SO_PASSCRED, &on, sizeof on) != 0 ||
      bind(socket_, reinterpret_cast<const sockaddr*>(&any), sizeof any.sun_family) != 0) {
    warn_("there is no Unix socket for the node (" + std::generic_category().message(errno) +
          "), so its death cannot be reported");
  }
}

Witness::~Witness() {
  for (const int descriptor : {signals_, socket_}) {
    if (descriptor >= 0) {
      close(descriptor);
    }
  }
}

std::string Witness::socket_name() const {
  sockaddr_un address{};
  socklen_t size = sizeof address;
  constexpr std::size_t start = offsetof(sockaddr_un, sun_path) + 1;
  return getsockname(socket_, reinterpret_cast<sockaddr*>(&address), &size) == 0 && size > start
             ? std::string{&address.sun_path[1], size - start}
             : "";
}

base::Result<void> Witness::start(const std::vector<std::string>& words) {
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
  const int error = signals_ < 0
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

int Witness::wait(const base::Clock& clock) {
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
    std::array<pollfd, 2> sources{{{signals_, POLLIN, 0}, {socket_, POLLIN, 0}}};
    const base::TimePoint now = clock.now();
    oom_.poll(child_, now);
    const auto pause = std::chrono::ceil<std::chrono::milliseconds>(
        std::min<base::Duration>(oom_.next_poll() - now, std::chrono::hours{1}));
    poll(sources.data(), sources.size(), static_cast<int>(pause.count()));
    read_notes();
    pass_signals_on();
  }
}

void Witness::pass_signals_on() const {
  signalfd_siginfo signal{};
  while (read(signals_, &signal, sizeof signal) == sizeof signal) {
    const auto number = static_cast<int>(signal.ssi_signo);
    // A terminal sends its keys to the child too, and a second signal would end a node at once.
    const bool has_it = signal.ssi_code == SI_KERNEL && (number == SIGINT || number == SIGQUIT);
    if (number != SIGCHLD && number != SIGPIPE && !has_it) {
      kill(child_, number);
    }
  }
}

void Witness::read_notes() {
  base::Bytes bytes(witnessed_note_bytes_max);
  for (;;) {
    iovec content{bytes.data(), bytes.size()};
    alignas(cmsghdr) std::array<char, CMSG_SPACE(sizeof(ucred))> attached{};
    msghdr message{};
    message.msg_iov = &content;
    message.msg_iovlen = 1;
    message.msg_control = attached.data();
    message.msg_controllen = attached.size();
    const ssize_t size = recvmsg(socket_, &message, MSG_CMSG_CLOEXEC);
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

}  // namespace troupe::cli
