// Workers that do all that a job should not, for own_process_test.py. This is a program and a
// plugin.

#include <poll.h>
#include <sys/resource.h>
#include <unistd.h>

#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <list>
#include <stdexcept>
#include <string>
#include <troupe/client.hpp>
#include <troupe/program.hpp>
#include <troupe/troupe.hpp>

namespace {

using namespace std::chrono_literals;

struct Do {
  using Reply = std::string;
  static constexpr bool idempotent = true;
  std::string what;
  std::string text{};
  TROUPE_MESSAGE(Do, what, text)
};
struct Nap {
  using Reply = int;
  TROUPE_MESSAGE(Nap)
};
struct Count {
  using Reply = troupe::Stream<int>;
  TROUPE_MESSAGE(Count)
};

struct Place {
  int count = 0;
  std::string ballast{};
  TROUPE_MESSAGE(Place, count, ballast)
};

[[noreturn]] void hang() {
  for (;;) {
    ::pause();
  }
}

/// Its arguments let the test find it.
void fork_child_that_ignores_sigterm() {
  if (::fork() == 0) {
    (void)std::signal(SIGTERM, SIG_IGN);
    hang();
  }
}

class Daredevil : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Do, Nap, Count>;

  void on_start() override {
    if (std::filesystem::exists("no-start")) {
      throw std::runtime_error{"the licence is missing"};
    }
  }
  void on_stop(troupe::ExitReason) override { troupe::log_info("a daredevil retires"); }

  std::string on(const Do& m, const troupe::JobContext& job) {
    misbehave(m.what);
    use_troupe(m, job);
    if (m.what == "program") {
      const auto ended = troupe::run_program({"sh", "-c", m.text}, job);
      return std::to_string(ended.exit_code) + " " + ended.output;
    }
    if (m.what == "submit") {
      return job.client().submit<Daredevil>(m.text, Do{"echo", job.id()}).reply();
    }
    if (m.what == "resume") {
      return resume(m.text, job);
    }
    if (m.what == "pid" || m.what == "leak") {
      return std::to_string(::getpid());
    }
    return m.what == "context" ? std::to_string(job.attempt()) + " " + job.key() : m.text;
  }
  troupe::Task<int> on(Nap) {
    co_await delay(1ms);
    co_return 7;
  }
  troupe::Task<> on(Count, troupe::StreamWriter<int>) { co_return; }

 private:
  /// Two attempts each count 1,000 further, and then do `ending`.
  std::string resume(const std::string& ending, const troupe::JobContext& job) {
    const int first = job.last_checkpoint<Place>().value_or(Place{}).count;
    if (job.attempt() == 3) {
      return std::to_string(first);
    }
    // Together these are twice the worker's bound of memory.
    Place place{first, std::string(64'000, 'x')};
    while (++place.count <= first + 1'000) {
      job.checkpoint(place);
    }
    // The checkpoints keep the node busy, and it must still find the growth.
    for (std::size_t count = 1; ending == "grow"; ++count) {
      job.checkpoint(Place{first + 1'000, ""});
      if (count % 8 == 0 && leaked_.size() < 1'000) {
        leaked_.emplace_back(std::size_t{64} << 10U, 'x');
      }
    }
    misbehave(ending);
    throw std::runtime_error{ending};
  }

  void misbehave(const std::string& what) {
    if (what == "segfault") {
      (void)std::raise(SIGSEGV);
    } else if (what == "abort") {
      (void)std::fputs("a last word\n", stderr);
      std::abort();
    } else if (what == "exit") {
      std::exit(0);  // NOLINT(concurrency-mt-unsafe): as a careless library would
    } else if (what == "fork") {
      fork_child_that_ignores_sigterm();
      hang();
    } else if (what == "leak") {
      leaked_.emplace_back(std::size_t{1} << 20U, 'x');
    }
    while (what == "eat") {
      leaked_.emplace_back(std::size_t{1} << 20U, 'x');
    }
    for (volatile bool spins = what == "spin"; spins;) {
    }
  }

  void use_troupe(const Do& m, const troupe::JobContext& job) {
    if (m.what == "throw") {
      throw std::runtime_error{m.text};
    }
    if (m.what == "refuse") {
      throw troupe::Refusal{m.text};
    }
    if (m.what == "later" && !std::filesystem::exists(m.text)) {
      std::ofstream{m.text} << "once";
      throw troupe::RetryAfter{1ms};
    }
    if (m.what == "context" && job.attempt() == 1) {
      std::abort();
    }
    if (m.what == "find") {
      (void)find<Daredevil>("daredevils");
    } else if (m.what == "log") {
      troupe::log_info(m.text);
      troupe::count_metric("stunts_total", 2);
    } else if (m.what == "obey") {
      job.progress(3, 7);
      while (!job.stop_requested()) {
        ::poll(nullptr, 0, 5);
      }
      troupe::log_info("the token was set");
    }
  }

  std::list<std::string> leaked_;
};

void host_daredevils(troupe::node::Kinds& kinds) {
  const rlimit no_cores{0, 0};
  ::setrlimit(RLIMIT_CORE, &no_cores);
  const auto host = [&](const char* name, const troupe::SpawnOptions& options) {
    kinds.host<Daredevil>(name, options).value();
  };
  host("daredevils", {.workers = 8, .own_process = true, .process_bytes_max = 32U << 20U});
  host("lone", {.workers = 1, .own_process = true, .process_bytes_max = 32U << 20U});
  host("brief", {.workers = 1, .own_process = true, .process_jobs_max = 2});
  host("threads", {.own_thread = true, .workers = 1});
  host("shared", {.workers = 1});
}

}  // namespace

TROUPE_PLUGIN(kinds) {
  host_daredevils(kinds);
}

int main(int argc, char** argv) {
  troupe::Node node{troupe::Config::from_command_line(argc, argv)};
  if (!std::filesystem::exists("no-host")) {
    host_daredevils(node.kinds());
  }
  return node.run();
}
