// The node program that all five ways call. With TILL_IS_ENTRY it has no tills.
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <troupe/troupe.hpp>

#include "cluster-tests/clients/messages.hpp"

namespace till {

class Till : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Add, AddOnce, Sum, Act, Stock, Draw, Echo>;

  troupe::Task<int> on(Add m) { return add(m.takes, std::move(m.gate)); }
  troupe::Task<int> on(AddOnce m) { return add(m.takes, std::move(m.gate)); }
  int on(const Sum& /*m*/) const { return sum_; }
  Echo on(const Echo& m) const { return m; }
  void on(const Act& m) {
    if (m.how == "refuse") {
      throw troupe::Refusal{"the till is closed"};
    }
    if (m.how == "throw") {
      throw std::runtime_error{"the till is broken"};
    }
    if (m.how == "subscribe") {
      subscribe<Stock>(std::string{name()});
    }
  }
  void on(const Stock& m) {
    for (const auto& entry : m.prices) {
      sum_ += entry.first;
    }
  }
  troupe::Task<> on(Draw m, troupe::StreamWriter<Circle> out) {
    for (Circle circle; circle.radius < m.count; ++circle.radius) {
      auto writing = out.write(circle);
      if (co_await writing != troupe::Outcome::accepted) {
        co_return;
      }
    }
    out.finish();
  }

 private:
  troupe::Task<int> add(std::chrono::milliseconds takes, std::string gate) {
    if (!gate.empty()) {
      std::ofstream{gate + ".begun"}.close();
      while (!std::filesystem::exists(gate)) {
        co_await delay(std::chrono::milliseconds{20});
      }
    }
    co_await delay(takes);
    co_return ++sum_;
  }

  int sum_ = 0;
  double rate_ = 2;  ///< a whole float, for readers of the state
  TROUPE_STATE(sum_, rate_)
};

/// Subscribes to the topic of its name.
class Scribe : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Note, TakeLengths, Dictate, Recite>;

  void on_start() override { subscribe<Note>(std::string{name()}); }
  void on(const Note& m) { lengths_.push_back(m.text.size()); }
  std::vector<std::size_t> on(const TakeLengths& m) {
    return lengths_.size() < m.count ? std::vector<std::size_t>{} : std::exchange(lengths_, {});
  }
  troupe::Task<std::vector<std::size_t>> on(Dictate m) {
    const auto other = find<Scribe>(m.to);
    std::vector<std::size_t> accepted;
    for (const std::size_t length : m.lengths) {
      Note note{std::string(length, 'x')};
      auto telling = other.tell_when_room(std::move(note));
      if (co_await telling == troupe::Outcome::accepted) {
        accepted.push_back(length);
      }
    }
    co_return accepted;
  }
  troupe::Task<> on(Recite m, troupe::StreamWriter<Label> out) {
    const Label label{std::string(m.length, 'x')};
    auto writing = out.write(label);
    if (co_await writing == troupe::Outcome::accepted) {
      out.finish();
    }
  }

 private:
  std::vector<std::size_t> lengths_;
};

struct Parrot : troupe::Actor {
  using Protocol = troupe::Protocol<Say>;
  std::string on(const Say& m) const { return m.text; }
};

}  // namespace till

int main(int argc, char** argv) {
  // NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread runs yet
  const bool is_entry = std::getenv("TILL_IS_ENTRY") != nullptr;
  troupe::Node node{troupe::Config::from_command_line(argc, argv)};
  node.host<till::Scribe>(is_entry ? "entry-scribe" : "scribe");
  if (!is_entry) {
    node.host<till::Parrot>("parrot/*");
    node.host<till::Till>("till/*");
    node.host<till::Till>("narrow/*", {.mailbox_messages_max = 4});
  }
  return node.run();
}
