// The node of roll.test.py: a bank, and workers whose jobs end in every way. It is compiled with
// today's library and with the last release, so it uses only what both have.
//   roll-node BUILD [flags of a node]    BUILD is "old" or "new"
#include <chrono>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <stdexcept>
#include <stop_token>
#include <string>
#include <troupe/troupe.hpp>

namespace {

using namespace std::chrono_literals;

struct Deposit {
  std::int64_t cents = 0;
  TROUPE_MESSAGE(Deposit, cents)
};
struct Transfer {
  using Reply = std::int64_t;
  std::string id;
  std::string to;
  std::int64_t cents = 0;
  static constexpr auto once = &Transfer::id;
  TROUPE_MESSAGE(Transfer, id, to, cents)
};
struct GetBalance {
  using Reply = std::int64_t;
  TROUPE_MESSAGE(GetBalance)
};

class Account : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Deposit, Transfer, GetBalance>;

  void on(const Deposit& m) { cents_ += m.cents; }
  [[nodiscard]] std::int64_t on(const GetBalance& /*unused*/) const { return cents_; }
  std::int64_t on(const Transfer& m) {
    cents_ -= m.cents;
    deliver(find<Account>("account", m.to), Deposit{m.cents});
    return cents_;
  }
  void on(const troupe::Undelivered& m) { cents_ += m.message<Deposit>()->cents; }

 private:
  std::int64_t cents_ = 0;
  TROUPE_STATE(cents_)
};

/// roll_worker.py handles it in the same way, and describes the fields.
struct Perform {
  using Reply = std::string;
  static constexpr bool idempotent = true;
  std::string how;
  std::string journal;
  std::string gate;
  TROUPE_MESSAGE(Perform, how, journal, gate)
};

void note(const Perform& m, const std::string& word) {
  std::ofstream{m.journal, std::ios::app} << word << '\n';
}

class Performer : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Perform>;

  troupe::Task<std::string> on(Perform m, troupe::JobContext job) {
    const bool is_held = !std::filesystem::exists(m.gate);
    note(m, std::to_string(job.attempt()));
    if (m.how == "broken" || (m.how == "flaky" && job.attempt() == 1) ||
        (m.how == "throws" && is_held)) {
      throw std::runtime_error{"the job is " + m.how};
    }
    if (m.how == "refuses") {
      throw troupe::Refusal{"no such file", troupe::Errc::not_found};
    }
    if (m.how == "postpones" && is_held) {
      throw troupe::RetryAfter{100ms};
    }
    if (m.how == "hangs" && is_held) {
      const auto note_stop = [&m] { note(m, "stopped"); };
      const std::stop_callback on_stop{job.stop_token(), note_stop};
      co_await delay(1h);
    }
    co_return m.journal;
  }
};

}  // namespace

int main(int argc, char** argv) {
  const auto config = troupe::Config::from_command_line(argc, argv);
  troupe::Node node{config};
  node.host<Account>("account/*");
  node.host<Performer>("performers", {.workers = 2});
  // A job for this pool runs on a node of this build, whichever node holds its batch.
  node.host<Performer>("performers-" + config.arguments.at(0), {.workers = 8});
  return node.run();
}
