// A node whose jobs start further work, or crash; see job_traces.test.py and stacks.test.py.

#include <sys/resource.h>

#include <csignal>
#include <cstdlib>
#include <iostream>
#include <stdexcept>
#include <string>
#include <thread>
#include <troupe/client.hpp>
#include <troupe/troupe.hpp>

namespace {

struct Step {
  static constexpr bool idempotent = true;
  std::string what;
  std::string mark{};  ///< for the log
  TROUPE_MESSAGE(Step, what, mark)
};
struct Begin {
  std::string pool;
  Step step;
  TROUPE_MESSAGE(Begin, pool, step)
};
struct Run {
  static constexpr bool idempotent = true;
  TROUPE_MESSAGE(Run)
};

void (*volatile no_function)() = nullptr;
volatile int* volatile no_number = nullptr;

[[gnu::noinline]] char recurse(const volatile char* outer) {
  const volatile char inner[512] = {*outer};
  return *outer == 0 ? *outer : static_cast<char>(recurse(inner) + inner[1]);
}

[[gnu::noinline]] void planted_bug(const std::string& what) {
  if (what == "segv") {
    *no_number = 1;
  } else if (what == "null") {
    no_function();
  } else if (what == "abort") {
    std::cerr << "my last words\n";
    std::abort();
  } else if (what == "throw") {
    throw std::runtime_error{"nobody catches this"};
  } else if (what == "overflow") {
    (void)recurse("x");
  }
  troupe::log_info("survived " + what);
}

class Stage : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Step>;

  void on(const Step& m, const troupe::JobContext& job) {
    troupe::log_info(m.what + " " + m.mark);
    const auto fan_out = [&] {
      const troupe::Client client = job.client();
      (void)client.submit<Stage>("threads", Step{"submitted", m.mark});
      client.find<Stage>("threads").ask(Step{"asked", m.mark}).get().value();
      client.find<Stage>("threads").send(Step{"sent", m.mark}).get().value();
      client.publish("news", Step{"published", m.mark});
    };
    if (m.what == "fan") {
      fan_out();
    } else if (m.what == "fan-in-thread") {
      std::thread{fan_out}.join();
    } else if (m.what == "loop") {
      (void)job.client().submit<Stage>("processes", m);
    } else if (m.what == "crash") {
      planted_bug(m.mark);
    } else if (m.what == "crash-in-thread") {
      std::thread{planted_bug, m.mark}.join();
    }
  }
};

class Starter : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Begin>;

  void on(const Begin& m) {
    if (m.pool == "commands") {
      deliver(find<troupe::Protocol<Run>>(m.pool), Run{}, {.attempts = 1});
    } else {
      deliver(find<Stage>(m.pool), m.step, {.attempts = 1});
    }
  }
  void on(const troupe::Undelivered& failed) { troupe::log_info("undelivered: " + failed.why); }
  TROUPE_STATE()
};

}  // namespace

int main(int argc, char** argv) {
  const rlimit no_core{};
  setrlimit(RLIMIT_CORE, &no_core);
  if (std::getenv("OWN_HANDLER") != nullptr) {  // NOLINT(concurrency-mt-unsafe)
    (void)std::signal(SIGSEGV, [](int /*number*/) { std::_Exit(42); });
  }
  troupe::Node node{troupe::Config::from_command_line(argc, argv)};
  node.host<Starter>("starter");
  node.host<Stage>("threads", {.own_thread = true, .workers = 3});
  node.host<Stage>("processes", {.workers = 1, .own_process = true});
  return node.run();
}
