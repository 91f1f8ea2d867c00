#include "bench/nodes/running_command.hpp"

#include <spawn.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <iterator>

#include "bench/figure.hpp"

namespace troupe::bench {

RunningCommand::RunningCommand(std::vector<std::string> words)
    : output_(memfd_create("output", MFD_CLOEXEC)) {
  std::string program = std::filesystem::read_symlink("/proc/self/exe").replace_filename("troupe");
  std::vector<char*> line{program.data()};
  for (std::string& word : words) {
    line.push_back(word.data());
  }
  line.push_back(nullptr);
  posix_spawn_file_actions_t actions;
  require(posix_spawn_file_actions_init(&actions) == 0 &&
              posix_spawn_file_actions_adddup2(&actions, output_, STDOUT_FILENO) == 0 &&
              posix_spawn(&pid_, line[0], &actions, nullptr, line.data(), environ) == 0,
          "troupe does not start: build it too");
  posix_spawn_file_actions_destroy(&actions);
}

RunningCommand::~RunningCommand() {
  close(output_);
}

bool RunningCommand::has_ended() {
  int status = 0;
  if (pid_ != 0 && waitpid(pid_, &status, WNOHANG) == pid_) {
    require(status == 0, "troupe has failed");
    pid_ = 0;
  }
  return pid_ == 0;
}

std::int64_t RunningCommand::printed_lines() const {
  std::ifstream output{"/proc/self/fd/" + std::to_string(output_)};
  return std::count(std::istreambuf_iterator<char>{output}, {}, '\n');
}

}  // namespace troupe::bench
