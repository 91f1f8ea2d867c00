#include "node/child/own_program.hpp"

#include <fcntl.h>
#include <sys/auxv.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <sysexits.h>
#include <unistd.h>

#include <array>
#include <climits>
#include <cstdio>
#include <cstdlib>
#include <utility>

#include "base/check.hpp"

namespace troupe::node {

namespace {

/// Its value is the number of descriptors that the worker gets.
constexpr const char* worker_variable = "TROUPE_WORKER_DESCRIPTORS";

/// glibc gives such a function the arguments of main().
[[gnu::constructor(102)]] void note_start_of_program(int count, char** arguments) {
  OwnProgram::get().note_start(count, arguments);
}

std::string read_standard_input() {
  std::string text;
  std::array<char, 4'096> part{};
  for (ssize_t size = 0; (size = ::read(STDIN_FILENO, part.data(), part.size())) > 0;) {
    text.append(part.data(), static_cast<std::size_t>(size));
  }
  return text;
}

bool is_same_file(const std::string& file, int descriptor) {
  struct stat named{};
  struct stat open{};
  return ::stat(file.c_str(), &named) == 0 && ::fstat(descriptor, &open) == 0 &&
         named.st_dev == open.st_dev && named.st_ino == open.st_ino;
}

}  // namespace

OwnProgram& OwnProgram::get() {
  static auto* const program = new OwnProgram;  // threads may use it until the program ends
  return *program;
}

bool OwnProgram::starts_with_privileges() {
  // The file counts too, because a program that root has started may have changed its user since.
  struct stat file{};
  return ::getauxval(AT_SECURE) != 0 || ::getuid() != ::geteuid() || ::getgid() != ::getegid() ||
         (::stat(path, &file) == 0 && (file.st_mode & (S_ISUID | S_ISGID)) != 0) ||
         ::getxattr(path, "security.capability", nullptr, 0) > 0;
}

const char* OwnProgram::role_in(const char* variable) {
  // NOLINTNEXTLINE(concurrency-mt-unsafe): there is no thread yet
  const char* const value = std::getenv(variable);
  if (value != nullptr && ::getauxval(AT_SECURE) != 0) {
    (void)std::fputs(
        "a program with setcap, setuid or setgid cannot be a worker with .own_process; remove that "
        "from its file, and use ambient capabilities, such as systemd's AmbientCapabilities=\n",
        stderr);
    std::_Exit(EX_CONFIG);
  }
  return value;
}

void OwnProgram::note_start(int count, char** arguments) {
  // A plugin that links the library calls this again.
  if (std::exchange(has_started_, true)) {
    return;
  }
  if (const char* const descriptors = role_in(worker_variable)) {
    // The worker's own children are no workers, and get none of this.
    const long end = std::strtol(descriptors, nullptr, 10);
    for (int number = channel; number < end; ++number) {
      (void)::fcntl(number, F_SETFD, FD_CLOEXEC);
    }
    ::unsetenv(worker_variable);  // NOLINT(concurrency-mt-unsafe): there is no thread yet
    encoded_setup_ = read_standard_input();
    (void)::prctl(PR_SET_NAME, "troupe-worker");
  }
  arguments_.assign(arguments, arguments + count);
  for (char** variable = environ; variable != nullptr && *variable != nullptr; ++variable) {
    environment_.emplace_back(*variable);
  }
  if (std::array<char, PATH_MAX> folder{}; ::getcwd(folder.data(), folder.size()) != nullptr) {
    folder_ = folder.data();
  }
}

const WorkerOrder* OwnProgram::order() {
  const base::MutexLock lock{mutex_};
  if (encoded_setup_ && !order_) {
    auto decoded = base::from_wire<WorkerOrder>(base::as_bytes(*encoded_setup_));
    TROUPE_CHECK(decoded.ok(), "only a node sets TROUPE_WORKER_DESCRIPTORS");
    order_ = std::move(decoded).value();
  }
  return order_ ? &*order_ : nullptr;
}

void OwnProgram::keep_text(const std::string& file, const std::string& text) {
  const base::MutexLock lock{mutex_};
  texts_[file] = text;
}

std::string OwnProgram::pin_file(const std::string& file) {
  if (const WorkerOrder* const given = order()) {
    const auto pinned = given->files.find(file);
    // Its own path is better, because a plugin may look for its libraries in $ORIGIN.
    return pinned == given->files.end() || is_same_file(file, pinned->second)
               ? file
               : "/proc/self/fd/" + std::to_string(pinned->second);
  }
  if (base::Descriptor open{::open(file.c_str(), O_PATH | O_CLOEXEC)}) {
    const base::MutexLock lock{mutex_};
    files_.try_emplace(file, std::move(open));
  }
  return file;
}

Launch OwnProgram::launch_of_worker(WorkerOrder& order, int its_channel, int stack_file) {
  Launch worker{.program = path,
                .arguments = arguments_,
                .environment = environment_,
                // A deployment may have deleted it.
                .folder = ::access(folder_.c_str(), X_OK) == 0 ? folder_ : "",
                .descriptors = {its_channel}};
  const base::MutexLock lock{mutex_};
  order.texts = texts_;
  int number = channel + 1;
  for (const auto& [file, open] : files_) {
    order.files[file] = number++;
    worker.descriptors.push_back(open.number());
  }
  if (stack_file >= 0) {
    order.stack_file = number++;
    worker.descriptors.push_back(stack_file);
  }
  worker.environment.push_back(std::string{worker_variable} + "=" + std::to_string(number));
  return worker;
}

}  // namespace troupe::node
