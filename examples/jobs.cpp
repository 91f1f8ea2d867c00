// A job queue with retries and results. Kill what you like: no job is lost.
//   jobs --name j1 --listen tcp://127.0.0.1:7401 --seeds tcp://127.0.0.1:7401 --store state  # and more
//   troupe -s 127.0.0.1:7401 ask job/7 Submit '{"file": "cat.svg"}'
//   troupe -s 127.0.0.1:7401 ask job/7 Fetch   # or Cancel
// With the argument `python`, workers in Python render instead; see clients/python.
#include <iostream>
#include <troupe/troupe.hpp>

using namespace std::chrono_literals;

struct Render {
  using Reply = std::string;
  static constexpr bool idempotent = true;  // if its worker dies, another one begins it again
  std::string file;
  std::chrono::milliseconds time{};
  TROUPE_MESSAGE(Render, file, time)
};

class Renderer : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Render>;
  troupe::Task<std::string> on(Render m, troupe::JobContext job) {
    std::clog << "rendering " + m.file + "\n";
    for (int row = 1; row <= 10; ++row) {
      co_await delay(m.time / 10);  // stands for the work; if yours blocks, host it with .own_thread
      job.progress(row, 10);
    }
    if (!m.file.ends_with(".svg")) {
      throw std::runtime_error{"no picture in " + m.file};
    }
    co_return m.file + ".png";
  }
};

struct Submit {
  using Reply = std::string;
  static constexpr bool idempotent = true;
  std::string file;
  std::chrono::milliseconds time = 100ms;
  TROUPE_MESSAGE(Submit, file, time)
};
struct Fetch {
  using Reply = std::string;
  static constexpr bool idempotent = true;
  TROUPE_MESSAGE(Fetch)
};
struct Cancel {
  TROUPE_MESSAGE(Cancel)
};
struct Forget {
  TROUPE_MESSAGE(Forget)
};

class Job : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Submit, Fetch, Cancel>;
  using Internal = troupe::Protocol<Forget>;

  std::string on(const Submit& m) {
    if (step_ == "unknown") {
      step_ = "open";
      deliver(find<Renderer>("renderers"), Render{m.file, m.time},
              {.attempts = 3, .timeout = 10min});
    }
    return step_;
  }
  void on(const troupe::Replied<Render>& r) { end("done", r.reply); }
  void on(const troupe::Undelivered& u) { end("failed", u.why); }
  void on(const Cancel&) { cancel<Render>(""); }  // its one job needs no key
  void on(const Forget&) { erase_state(); }
  std::string on(const Fetch&) const { return result_.empty() ? step_ : step_ + ": " + result_; }

 private:
  void end(const char* how, const std::string& result) {
    step_ = how;
    result_ = result;
    remind(24h, Forget{});
  }

  std::string step_ = "unknown";
  std::string result_;
  TROUPE_STATE(step_, result_)
};

int main(int argc, char** argv) {
  const auto config = troupe::Config::from_command_line(argc, argv, troupe::Config::with_arguments);
  troupe::Node node{config};
  if (config.arguments != std::vector<std::string>{"python"}) {
    node.host<Renderer>("renderers", {.workers = 4});  // on each node
  }
  node.host<Job>("job/*");
  return node.run();
}
