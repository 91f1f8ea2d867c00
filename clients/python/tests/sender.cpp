// A node whose actors "sender/*" give jobs to workers in Python, and remember how these have ended.
#include <chrono>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <troupe/troupe.hpp>

namespace {

struct Render {
  using Reply = std::string;
  static constexpr bool idempotent = true;
  std::string text;
  TROUPE_MESSAGE(Render, text)
};

struct Picture {
  std::string url;
  std::string error;
  TROUPE_MESSAGE(Picture, url, error)
};
struct Draw {
  using Reply = Picture;
  static constexpr bool idempotent = true;
  TROUPE_MESSAGE(Draw)
};
/// One job, whose end has the text "drawing".
struct OrderDrawing {
  std::string to;
  TROUPE_MESSAGE(OrderDrawing, to)
};

/// Only its class is used: jobs wait for a receiver whose class their sender knows.
class Renderer : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Render, Draw>;
  static Picture on(const Draw& /*unused*/) { return {}; }
  static std::string on(const Render& m) { return m.text; }
};

/// `count` jobs with this text, which is also their key.
struct Order {
  std::string to;
  std::string text;
  std::uint32_t count = 1;
  std::uint32_t attempts = 1;
  std::chrono::milliseconds timeout{};
  int rank = 0;
  TROUPE_MESSAGE(Order, to, text, count, attempts, timeout, rank)
};
struct Cancel {
  std::string text;
  TROUPE_MESSAGE(Cancel, text)
};
/// By text: the last reply, or the reason of Undelivered.
struct Ends {
  using Reply = std::map<std::string, std::string>;
  static constexpr bool idempotent = true;
  TROUPE_MESSAGE(Ends)
};

class Sender : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Order, OrderDrawing, Cancel, Ends>;

  void on(const Order& m) {
    for (std::uint32_t i = 0; i < m.count; ++i) {
      deliver(find<Renderer>(m.to), Render{m.text},
              {.attempts = m.attempts,
               .backoff = std::chrono::milliseconds{10},
               .timeout = m.timeout,
               .priority = m.rank,
               .key = m.text});
    }
  }
  void on(const OrderDrawing& m) { deliver(find<Renderer>(m.to), Draw{}, {.key = "drawing"}); }
  void on(const troupe::Replied<Draw>& r) { ends_["drawing"] = r.reply.url; }
  void on(const Cancel& m) { cancel<Render>(m.text); }
  void on(const troupe::Replied<Render>& r) { ends_[r.message.text] = r.reply; }
  void on(const troupe::Undelivered& u) { ends_[u.key] = to_string(u.reason); }
  [[nodiscard]] Ends::Reply on(const Ends& /*unused*/) const { return ends_; }

 private:
  Ends::Reply ends_;
  TROUPE_STATE(ends_)
};

/// The weights of the chosen keys.
struct Pick {
  using Reply = std::map<int, double>;
  static constexpr bool idempotent = true;
  std::map<int, double> weights;
  std::set<int> chosen;
  TROUPE_MESSAGE(Pick, weights, chosen)
};

class Picker : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Pick>;
  static Pick::Reply on(Pick m) {
    std::erase_if(m.weights, [&m](const auto& entry) { return !m.chosen.contains(entry.first); });
    return m.weights;
  }
};

}  // namespace

int main(int argc, char** argv) {
  troupe::Node node{troupe::Config::from_command_line(argc, argv)};
  node.host<Sender>("sender/*");
  node.host<Picker>("pickers", {.workers = 1});
  return node.run();
}
