// A node program with a message for each way in which a request can end.
#include <troupe/troupe.hpp>

struct Circle {
  double radius = 0;
  TROUPE_MESSAGE(Circle, radius)
};
struct Label {
  std::string text;
  TROUPE_MESSAGE(Label, text)
};
struct Note {
  using Reply = Note;
  std::string text;
  std::uint64_t large = 0;
  std::chrono::system_clock::time_point when;
  std::variant<Circle, Label> shape;
  std::variant<Label> only;
  std::map<std::string, double> rates;
  std::vector<Note> inner;
  TROUPE_MESSAGE(Note, text, large, when, shape, only, rates, inner)
};
struct Step {
  using Reply = std::int64_t;
  std::optional<std::int64_t> id;
  std::int64_t to = 0;
  std::chrono::milliseconds takes{};
  static constexpr auto once = &Step::id;
  TROUPE_MESSAGE(Step, id, to, takes)
};
/// The demo's counter has another message of this name.
struct Increment {
  std::string crash;
  TROUPE_MESSAGE(Increment, crash)
};
struct Draw {
  using Reply = troupe::Stream<Circle>;
  int count = 0;
  std::string refusal;
  TROUPE_MESSAGE(Draw, count, refusal)
};

class Desk : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Note, Step, Increment, Draw>;

  Note on(const Note& m) const { return m; }
  troupe::Task<std::int64_t> on(Step m) {
    if (m.takes.count() > 0) {
      co_await delay(m.takes);
    }
    if (m.to != step_ + 1) {
      throw troupe::Refusal{"the next step is " + std::to_string(step_ + 1)};
    }
    co_return ++step_;
  }
  void on(const Increment& m) {
    if (!m.crash.empty()) {
      throw std::runtime_error{m.crash};
    }
    ++step_;
  }
  troupe::Task<> on(Draw m, troupe::StreamWriter<Circle> out) {
    for (Circle circle; circle.radius < m.count; ++circle.radius) {
      auto writing = out.write(circle);
      if (co_await writing != troupe::Outcome::accepted) {
        co_return;
      }
    }
    if (m.refusal.empty()) {
      out.finish();
    } else {
      out.refuse(m.refusal);
    }
  }

 private:
  std::int64_t step_ = 0;
  TROUPE_STATE(step_)
};

/// Sets a schedule whose runs are refused with this text, unless it is empty.
struct Plan {
  std::string refusal;
  TROUPE_MESSAGE(Plan, refusal)
};
struct Export {
  TROUPE_MESSAGE(Export)
};

class Exporter : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Plan, Export>;

  void on(const Plan& m) {
    refusal_ = m.refusal;
    remind(troupe::CronSchedule{"0 3 1 1 *", "UTC"}, Export{});
  }
  void on(const Export& /*m*/) const {
    if (!refusal_.empty()) {
      throw troupe::Refusal{refusal_};
    }
  }

 private:
  std::string refusal_;
  TROUPE_STATE(refusal_)
};

int main(int argc, char** argv) {
  troupe::Node node{troupe::Config::from_command_line(argc, argv)};
  node.host<Desk>("desk/*");
  node.host<Desk>("narrow/*", {.mailbox_messages_max = 4});
  node.host<Exporter>("export/*");
  return node.run();
}
