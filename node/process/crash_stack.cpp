#include "node/process/crash_stack.hpp"

#include <dlfcn.h>
#include <fmt/format.h>
#include <link.h>
#include <poll.h>
#include <pthread.h>
#include <ucontext.h>
#include <unistd.h>
#include <unwind.h>

#include <algorithm>
#include <atomic>
#include <charconv>
#include <csetjmp>
#include <csignal>
#include <cstring>
#include <filesystem>
#include <string_view>

#include "base/log.hpp"
#include "node/process/symbol_table.hpp"

// NOLINTBEGIN(performance-no-int-to-ptr,cert-err52-cpp): a stack is addresses, and a signal handler
// cannot throw

namespace troupe::node {

namespace {

/// Also after the file was replaced.
constexpr const char* running_program = "/proc/self/exe";

/// Set while this thread reads a stack that may be broken.
constinit thread_local sigjmp_buf* volatile end_of_walk = nullptr;

/// Ends `read` at its first fault, which would otherwise end the process before the program's own
/// handler has run, and with another signal.
template <class Read>
void read_despite_faults(const Read& read) {
  sigset_t faults{};
  sigset_t before{};
  ::sigemptyset(&faults);
  ::sigaddset(&faults, SIGSEGV);
  ::sigaddset(&faults, SIGBUS);
  ::pthread_sigmask(SIG_UNBLOCK, &faults, &before);
  sigjmp_buf end;
  if (sigsetjmp(end, 0) == 0) {
    end_of_walk = &end;
    std::atomic_signal_fence(std::memory_order_seq_cst);
    read();
    std::atomic_signal_fence(std::memory_order_seq_cst);
  }
  end_of_walk = nullptr;
  ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
}

const link_map* file_with_address(std::uintptr_t address) {
  dl_find_object found{};  // takes no lock
  return ::_dl_find_object(reinterpret_cast<void*>(address), &found) == 0 ? found.dlfo_link_map
                                                                          : nullptr;
}

/// Lets the context seem to be at the call that has just jumped to its address.
void undo_last_call([[maybe_unused]] mcontext_t& machine) {
#if defined(__x86_64__)
  machine.gregs[REG_RIP] = *reinterpret_cast<const greg_t*>(machine.gregs[REG_RSP]) - 1;
  machine.gregs[REG_RSP] += sizeof(greg_t);
#elif defined(__aarch64__)
  machine.pc = machine.regs[30] - 4;
#endif
}

}  // namespace

struct CrashStack::Walk {
  static _Unwind_Reason_Code step(_Unwind_Context* context, void* argument) {
    Walk& self = *static_cast<Walk*>(argument);
    int is_interrupted = 0;
    const std::uintptr_t address = _Unwind_GetIPInfo(context, &is_interrupted);
    self.has_begun = self.has_begun || is_interrupted != 0;
    if (is_interrupted != 0) {
      self.stack.add(address);
    } else if (self.has_begun && address != 0) {
      self.stack.add(address - 1);  // in the call, whose next instruction may be of another line
    }
    return self.stack.count_ < frames_max ? _URC_NO_REASON : _URC_END_OF_STACK;
  }

  CrashStack& stack;
  bool has_begun;
};

void CrashStack::prepare() {
  CrashStack{}.capture(nullptr);
}

void CrashStack::leave_broken_walk() {
  if (sigjmp_buf* const end = end_of_walk) {
    siglongjmp(*end, 1);
  }
}

void CrashStack::capture(void* signal_context) {
  count_ = file_count_ = 0;
  read_despite_faults([&] { walk(signal_context != nullptr); });
  // No unwinder gets past a call through a null or dangling pointer.
  if (signal_context != nullptr && count_ == 1 && frames_[0].file == files_max) {
    mcontext_t& machine = static_cast<ucontext_t*>(signal_context)->uc_mcontext;
    const mcontext_t at_fault = machine;
    read_despite_faults([&] {
      undo_last_call(machine);
      walk(true);
    });
    machine = at_fault;  // for the program's handler, and for the core
  }
}

void CrashStack::walk(bool begins_at_signal) {
  Walk state{*this, !begins_at_signal};
  (void)_Unwind_Backtrace(&Walk::step, &state);
}

void CrashStack::add(std::uintptr_t address) {
  Frame frame{address};
  const link_map* const file = file_with_address(address);
  if (const std::string_view path = file != nullptr ? file->l_name : "";
      file != nullptr && path.size() < Path{}.size()) {
    std::size_t at = 0;
    while (at < file_count_ && files_[at].data() != path) {
      ++at;
    }
    if (at == file_count_ && at < files_max) {
      files_[at][path.copy(files_[at].data(), path.size())] = '\0';
      ++file_count_;
    }
    frame = at < files_max ? Frame{address - file->l_addr, at} : frame;
  }
  frames_[count_] = frame;
  ++count_;
}

/// Null if it has none. A worker that has crashed may have overwritten any field.
const char* CrashStack::path_of(const Frame& frame) const {
  return frame.file < files_max && files_[frame.file].back() == '\0' ? files_[frame.file].data()
                                                                     : nullptr;
}

void CrashStack::write_plain(int descriptor) const {
  for (std::size_t at = 0; at < count_; ++at) {
    const char* const path = path_of(frames_[at]);
    std::array<char, Path{}.size() + 32> line{' ', ' '};
    char* end = line.data() + 2;
    if (path != nullptr && *path == '\0') {
      end += std::max<ssize_t>(::readlink(running_program, end, Path{}.size()), 0);
    } else if (path != nullptr) {
      end = std::copy_n(path, std::strlen(path), end);
    }
    end = std::copy_n("+0x", 3, end);
    end = std::to_chars(end, &line.back(), frames_[at].address, 16).ptr;
    *end++ = '\n';
    // A log that nobody reads must not keep the process alive.
    if (pollfd out{descriptor, POLLOUT, 0}; ::poll(&out, 1, 0) != 1 || out.revents != POLLOUT) {
      return;
    }
    (void)TEMP_FAILURE_RETRY(
        ::write(descriptor, line.data(), static_cast<std::size_t>(end - line.data())));
  }
}

std::string CrashStack::text() const {
  std::error_code ignored;
  const std::string program = std::filesystem::read_symlink(running_program, ignored);
  std::string lines;
  for (std::size_t at = 0; at < std::min(count_, frames_max); ++at) {
    const Frame& frame = frames_[at];
    const char* const path = path_of(frame);
    if (path == nullptr) {
      lines += fmt::format("\n#{} ? ({:#x})", at, frame.address);
      continue;
    }
    const bool is_program = *path == '\0';
    const std::string name = function_at(is_program ? running_program : path, frame.address);
    lines += fmt::format("\n#{} {} ({}+{:#x})", at, name.empty() ? "?" : name,
                         is_program ? program.c_str() : path, frame.address);
  }
  return lines;
}

void CrashStack::log() const {
  if (!is_empty()) {
    base::log(base::LogLevel::error, "node", "the stack of the crash:{}", text());
  }
}

}  // namespace troupe::node

// NOLINTEND(performance-no-int-to-ptr,cert-err52-cpp)
