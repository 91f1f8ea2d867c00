// A node whose handlers end its process; see fatal_handlers.test.cpp. With the argument "handlers",
// the program has signal handlers of its own.

#include <sys/mman.h>
#include <sys/resource.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <iostream>
#include <string>
#include <troupe/troupe.hpp>

using namespace std::chrono_literals;

namespace {

std::string folder;  // of the test

/// Two pages that must not be touched. The program's handler repairs the first.
constexpr std::size_t page_bytes = 65'536;
char* const pages = static_cast<char*>(
    mmap(nullptr, 2 * page_bytes, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0));

void on_signal(int number, siginfo_t* info, void* /*context*/) {
  if (number == SIGSEGV && info->si_addr == pages) {
    mprotect(pages, page_bytes, PROT_READ | PROT_WRITE);
    return;
  }
  std::quick_exit(42);
}

char overflow(const volatile char* outer) {
  const volatile char inner[512] = {*outer};
  return *outer == 0 ? *outer : static_cast<char>(overflow(inner) + inner[1]);
}

void act(const std::string& how) {
  if (how == "fine" || std::filesystem::exists(folder + "/mended")) {
    return;
  }
  if (how == "segv") {
    *static_cast<volatile char*>(pages + page_bytes) = 1;
  } else if (how == "repaired") {
    *static_cast<volatile char*>(pages) = 1;
    mprotect(pages, page_bytes, PROT_NONE);
  } else if (how == "terminate") {
    std::terminate();
  } else if (how == "overflow") {
    (void)overflow("x");
  } else if (how == "exit" || how == "finish") {
    std::exit(how == "exit" ? 3 : 0);  // NOLINT(concurrency-mt-unsafe)
  } else if (how == "hang") {
    std::cout << gettid() << " hangs\n" << std::flush;
    pause();
  } else {
    (void)std::raise(std::stoi(how));
  }
}

struct Do {
  using Reply = std::string;
  static constexpr bool idempotent = true;
  std::string how;
  std::int64_t salt = 0;
  TROUPE_MESSAGE(Do, how, salt)
};
struct DoLater {
  using Reply = std::string;
  static constexpr bool idempotent = true;
  std::string how;
  TROUPE_MESSAGE(DoLater, how)
};
/// Ends the process when its cluster thread is stuck, as behind a lock of the dying thread.
struct Jam {
  using Reply = std::string;
  static constexpr bool idempotent = true;
  TROUPE_MESSAGE(Jam)
};

class Worker : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Do>;
  std::string on(const Do& m) {
    act(m.how);
    return "done";
  }
};

class Victim : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Do, DoLater, Jam>;

  Victim() { act(key() == "constructor" ? "segv" : "fine"); }
  void on_start() override {
    act(key() == "start" ? "segv" : "fine");
    if (key() == "timer") {
      after(1ms, Do{"segv", getpid()});
    }
  }
  std::string on(const Do& m) {
    act(m.how);
    ++count_;
    return "done";
  }
  troupe::Task<std::string> on(DoLater m) {
    co_await delay(1ms);
    act(m.how);
    co_return "done";
  }
  std::string on(const Jam&) {
    static std::atomic<bool> is_stuck{false};
    (void)system().timers().add(now(), [] {
      is_stuck = true;
      is_stuck.notify_all();
      pause();
    });
    is_stuck.wait(false);
    std::abort();
  }

 private:
  std::int64_t count_ = 0;
  TROUPE_STATE(count_)
};

struct Relay {
  using Reply = std::string;
  static constexpr bool idempotent = true;
  std::string how;
  TROUPE_MESSAGE(Relay, how)
};
struct Deliver {
  std::string to;
  TROUPE_MESSAGE(Deliver, to)
};
struct Returned {
  using Reply = std::string;
  static constexpr bool idempotent = true;
  TROUPE_MESSAGE(Returned)
};

class Sender : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Relay, Deliver, Returned>;

  void on_start() override { act(key() == "due" && has_delivered_ ? "segv" : "fine"); }
  troupe::Task<std::string> on(Relay m) {
    const Do request{std::move(m.how)};
    const auto victim = find<Victim>("victim/1");
    const auto result = co_await victim.ask(request);
    co_return result.ok() ? result.value() : result.error().text();
  }
  void on(const Deliver& m) {
    deliver(find<Victim>(m.to), Do{key() == "due" ? "hang" : "segv"});
    has_delivered_ = true;
  }
  void on(const troupe::Undelivered& notice) { returned_ = notice.why; }
  std::string on(const Returned&) const { return returned_; }

 private:
  bool has_delivered_ = false;
  std::string returned_;
  TROUPE_STATE(has_delivered_, returned_)
};

}  // namespace

int main(int argc, char** argv) {
  const rlimit no_core{};
  setrlimit(RLIMIT_CORE, &no_core);
  const auto config = troupe::Config::from_command_line(argc, argv, troupe::Config::with_arguments);
  folder = std::filesystem::path{config.data}.parent_path();
  if (!config.arguments.empty()) {
    struct sigaction action{};
    action.sa_sigaction = &on_signal;
    action.sa_flags = SA_SIGINFO;
    sigaction(SIGSEGV, &action, nullptr);
    sigaction(SIGUSR1, &action, nullptr);
  }
  troupe::Node node{config};
  node.host<Victim>("victim/*");
  node.host<Sender>("sender/*");
  node.host<Worker>("pool", {.workers = 2});
  node.host<Worker>("blocking", {.own_thread = true});
  return node.run();
}
