#include "node/child/group_keeper.hpp"

#include <dlfcn.h>
#include <fcntl.h>
#include <link.h>
#include <poll.h>
#include <pthread.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>

#include <array>
#include <csignal>
#include <cstdlib>
#include <new>
#include <span>
#include <string>
#include <utility>

#include "node/child/own_program.hpp"

namespace troupe::node {

namespace {

constexpr const char* keeper_variable = "TROUPE_KEEPER";
constexpr const char* keeper_name = "troupe-keeper";
constexpr int keeper_pipe = 3;
constexpr int keeper_table = 4;
constexpr int parent_poll_ms = 500;
constexpr std::size_t group_table_bytes = GroupKeeper::slots_max * sizeof(GroupSlot);

GroupSlot* map_group_table(int table) {
  void* const memory =
      ::mmap(nullptr, group_table_bytes, PROT_READ | PROT_WRITE, MAP_SHARED, table, 0);
  return memory != MAP_FAILED ? static_cast<GroupSlot*>(memory) : nullptr;
}

/// The whole life of the keeper.
void keep_groups() {
  // A signal to all processes of a service or a user must leave the node its time to end.
  sigset_t all{};
  ::sigfillset(&all);
  ::pthread_sigmask(SIG_SETMASK, &all, nullptr);
  (void)::prctl(PR_SET_NAME, keeper_name);
  const pid_t parent = ::getppid();
  // A copy of the node that fork() has made may hold the pipe open.
  for (pollfd pipe{keeper_pipe, POLLIN, 0};
       ::poll(&pipe, 1, parent_poll_ms) <= 0 && ::getppid() == parent;) {
  }
  if (const GroupSlot* const places = map_group_table(keeper_table)) {
    for (const GroupSlot& group_slot : std::span{places, GroupKeeper::slots_max}) {
      if (const pid_t group = group_slot.group; group > 1) {
        ::kill(-group, SIGKILL);
      }
    }
  }
  ::syscall(SYS_exit_group, 0);
}

/// The keeper is this program again. None of its static objects is made, and main() never begins.
[[gnu::constructor(101)]] void keep_groups_if_told() {
  if (OwnProgram::role_in(keeper_variable) != nullptr) {
    keep_groups();
  }
}

/// False if Troupe lies in a shared library, which another run of the program may never load.
bool is_keeper_in_program() {
  dl_find_object file{};  // only the program has no name
  return ::_dl_find_object(reinterpret_cast<void*>(&keep_groups), &file) == 0 &&
         *file.dlfo_link_map->l_name == '\0';
}

}  // namespace

GroupKeeper& GroupKeeper::of_this_process() {
  static auto* const keeper = new GroupKeeper;  // threads may start children until the program ends
  return *keeper;
}

base::Result<GroupSlot*> GroupKeeper::take_slot() {
  const base::MutexLock lock{mutex_};
  // After a fork(), the table and its keeper are those of the parent.
  if (owner_ != ::getpid()) {
    TROUPE_RETURN_IF_ERROR(make_table());
  }
  // A new keeper finds the groups of one that was killed.
  if (keeper_ == 0 || ::waitpid(keeper_, nullptr, WNOHANG) != 0) {
    TROUPE_RETURN_IF_ERROR(start_keeper());
  }
  if (!free_.empty()) {
    GroupSlot* const group_slot = free_.back();
    free_.pop_back();
    return group_slot;
  }
  if (used_ == slots_max) {
    return base::Error{base::Errc::limit_exceeded,
                       "this process has " + std::to_string(slots_max) + " children already"};
  }
  return new (slots_ + used_++) GroupSlot;
}

void GroupKeeper::give_back(GroupSlot& group_slot) {
  group_slot.group = 0;
  group_slot.start_error = 0;
  const base::MutexLock lock{mutex_};
  free_.push_back(&group_slot);
}

base::Result<void> GroupKeeper::make_table() {
  table_ = base::Descriptor{::memfd_create("troupe-groups", MFD_CLOEXEC)};
  const bool has_size = table_ && ::ftruncate(table_.number(), group_table_bytes) == 0;
  slots_ = has_size ? map_group_table(table_.number()) : nullptr;
  if (slots_ == nullptr) {
    return error_of_system("there is no table for child processes");
  }
  owner_ = ::getpid();
  keeper_ = 0;
  used_ = 0;
  free_.clear();
  return {};
}

base::Result<void> GroupKeeper::start_keeper() {
  keeper_ = 0;
  std::array<int, 2> ends{};
  if (::pipe2(ends.data(), O_CLOEXEC) != 0) {
    return error_of_system("there is no pipe for the keeper of child processes");
  }
  const base::Descriptor read_end{ends[0]};
  pipe_ = base::Descriptor{ends[1]};
  Launch keeper{.program = OwnProgram::path,
                .arguments = {keeper_name},
                .environment = OwnProgram::get().environment(),
                .descriptors = {-1, -1, -1, read_end.number(), table_.number()}};
  keeper.environment.push_back(std::string{keeper_variable} + "=1");
  // A copy would hold on to the memory that the node has now, so it is only the second choice.
  if (!is_keeper_in_program() || ::access(OwnProgram::path, X_OK) != 0 ||
      OwnProgram::starts_with_privileges()) {
    keeper.function = &keep_groups;
  }
  const base::Result<pid_t> started = launch(std::move(keeper));
  TROUPE_RETURN_IF_ERROR(started);
  keeper_ = *started;
  return {};
}

}  // namespace troupe::node
