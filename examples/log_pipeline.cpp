// Follows a log file, and counts each line exactly once, whichever node drains or dies:
//
//   app.log ──► file ──stream──► parser ──deliver──► stats/SERVICE ──topic──► board/1, 2, 3
//
// All nodes must see the same app.log. A line has a service and a status:
//
//   troupe dev ./log_pipeline &
//   echo 'shop 500' >>app.log
//   troupe ask stats/shop GetHits
#include <cstdint>
#include <fstream>
#include <optional>
#include <string>
#include <troupe/troupe.hpp>

using namespace std::chrono_literals;

struct Line {
  std::int64_t end = 0;  // the offset behind it
  std::string text;
  TROUPE_MESSAGE(Line, end, text)
};
struct Tail {
  using Reply = troupe::Stream<Line>;
  static constexpr bool idempotent = true;
  std::int64_t from = 0;
  TROUPE_MESSAGE(Tail, from)
};

class File : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<>;
  using Internal = troupe::Protocol<Tail>;
  static constexpr bool reentrant = true;
  static constexpr troupe::Duration stream_drain_time = 0s;  // no wait would see its end

  troupe::Task<> on(Tail m, troupe::StreamWriter<Line> lines) {
    for (Line line{m.from, ""}; lines.is_wanted();) {
      std::ifstream file{"app.log"};
      file.seekg(line.end);
      while (std::getline(file, line.text) && !file.eof()) {  // half a line is read again later
        line.end = file.tellg();
        const troupe::Outcome outcome = co_await lines.write(line);
        if (outcome != troupe::Outcome::accepted) {
          co_return;
        }
      }
      co_await delay(100ms);
    }
  }
};

struct Hit {
  bool is_error = false;
  TROUPE_MESSAGE(Hit, is_error)
};
struct GetHits {
  using Reply = std::int64_t;
  static constexpr bool idempotent = true;
  TROUPE_MESSAGE(GetHits)
};
struct Alert {
  std::string service;
  TROUPE_MESSAGE(Alert, service)
};

class Stats : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<GetHits>;
  using Internal = troupe::Protocol<Hit>;

  void on(const Hit& m) {
    ++hits_;
    if (m.is_error && publish("alerts", Alert{key()}) != troupe::Outcome::accepted) {
      troupe::log_warning("an alert was not published");
    }
  }
  [[nodiscard]] std::int64_t on(const GetHits& /*unused*/) const { return hits_; }

 private:
  std::int64_t hits_ = 0;
  TROUPE_STATE(hits_)
};

struct Follow {
  TROUPE_MESSAGE(Follow)
};

class Parser : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<>;
  using Internal = troupe::Protocol<Follow>;

  // Follow returns only if the file's node has gone. The next tick then opens the stream again.
  void on_start() override { every(1s, Follow{}); }

  troupe::Task<> on(Follow /*unused*/) {
    const auto opened = co_await find<File>("file").ask<Tail>(offset_);
    if (!opened.ok()) {
      co_return;
    }
    troupe::StreamReader<Line> lines{
        opened.value(),
        {.item_max = troupe::Duration::max(), .holds_drain = false, .waits_for_deliveries = true}};
    for (;;) {
      const auto next = co_await lines.next();
      const std::optional<Line> line = next.value_or(std::nullopt);
      if (!line) {
        troupe::log_info("the stream has ended" + (next.ok() ? "" : ": " + next.error().text()));
        co_return;
      }
      count(line->text);
      offset_ = line->end;  // stored in one commit with the delivery
    }
  }
  void on(const troupe::Undelivered& /*unused*/) { troupe::log_warning("a line has no service"); }

 private:
  void count(const std::string& text) {
    const std::string service = text.substr(0, text.find(' '));
    deliver(find<Stats>("stats", service), Hit{text.ends_with(" 500")});
  }

  std::int64_t offset_ = 0;
  TROUPE_STATE(offset_)
};

struct Seen {
  std::int64_t alerts = 0;
  std::int64_t gaps = 0;
  TROUPE_MESSAGE(Seen, alerts, gaps)
};
struct GetSeen {
  using Reply = Seen;
  static constexpr bool idempotent = true;
  TROUPE_MESSAGE(GetSeen)
};

/// A topic stores nothing, so a board may lose alerts when a node goes.
class Board : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<GetSeen>;
  using Internal = troupe::Protocol<Alert, troupe::Missed>;

  void on_start() override { subscribe<Alert>("alerts"); }
  void on(const Alert& /*unused*/) { ++seen_.alerts; }
  void on(const troupe::Missed& /*unused*/) { ++seen_.gaps; }
  [[nodiscard]] Seen on(const GetSeen& /*unused*/) const { return seen_; }

 private:
  Seen seen_;
  TROUPE_STATE(seen_)
};

int main(int argc, char** argv) {
  troupe::Node node{troupe::Config::from_command_line(argc, argv)};
  node.host<File>("file", {.own_thread = true});
  node.host<Parser>("parser");
  node.host<Stats>("stats/*");
  node.host<Board>("board/*");
  for (const int number : {1, 2, 3}) {
    node.start<Board>("board", number);
  }
  node.start<Parser>("parser");
  return node.run();
}
