// The node of roll.test.py: a bank, workers whose jobs end in every way, a tree, and actors that
// exchange values and watches. It is compiled with today's library and with the last release, so
// what one of them lacks stands under #if.
//   roll-node --label build=old|new [--label tills=yes] [flags of a node]
#include <chrono>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <optional>
#include <stdexcept>
#include <stop_token>
#include <string>
#include <troupe/troupe.hpp>
#include <utility>
#include <variant>
#include <vector>

#if __has_include("actors/sessions.hpp")
#include <troupe/sessions.hpp>
#endif

/// Writes other bytes than Troupe's own codec for pairs.
template <>
struct troupe::base::WireCodec<std::pair<int, int>> {
  static std::string_view schema() { return "int"; }
  static void encode(WireWriter& out, const std::pair<int, int>& value) {
    wire_encode(out, (value.first * 100) + value.second);
  }
  static bool decode(WireReader& in, std::pair<int, int>& value) {
    int both = 0;
    const bool ok = wire_decode(in, both);
    value = {both / 100, both % 100};
    return ok;
  }
};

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

template <class T>
struct Stamped {
  T value{};
  TROUPE_MESSAGE(Stamped, value)
};
struct Header {
  int tenant = 0;
  TROUPE_MESSAGE(Header, tenant)
};
struct Terms {
  using Reply = std::vector<std::int64_t>;
  std::chrono::sys_days until{};
  std::chrono::duration<std::int64_t, std::ratio<1, 30>> frames{};
  std::optional<std::optional<int>> discount{};
  std::vector<std::uint8_t> picture{};
  TROUPE_MESSAGE(Terms, until, frames, discount, picture)
};
/// Has a base class, and fields whose different types have the same name.
struct Order : Header {
  using Reply = std::vector<std::int64_t>;
  Terms terms{};
  Stamped<int> count{};
  Stamped<std::string> note{};
  std::variant<Header, Stamped<int>, Stamped<std::string>> event{};
  TROUPE_MESSAGE(Order, terms, count, note, event)
};
struct GetTerms {
  using Reply = Terms;
  TROUPE_MESSAGE(GetTerms)
};
struct GetSelf {
  using Reply = troupe::AnyRef;
  TROUPE_MESSAGE(GetSelf)
};
struct GetSeen {
  using Reply = std::vector<std::int64_t>;
  TROUPE_MESSAGE(GetSeen)
};
struct Quit {
  TROUPE_MESSAGE(Quit)
};

Terms far_terms() {
  Terms terms{.until = std::chrono::year{9999} / 12 / 31, .frames = decltype(Terms::frames){100}};
  terms.discount.emplace();
  return terms;
}

/// Plain numbers, which each release and client reads alike.
std::vector<std::int64_t> numbers_of(const Terms& terms) {
  return {static_cast<int>(std::chrono::year_month_day{terms.until}.year()), terms.frames.count(),
          terms.discount ? 1 : 0, std::ssize(terms.picture)};
}

class Partner : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Terms, Order, GetTerms, GetSelf, GetSeen, Quit>;

  std::vector<std::int64_t> on(const Terms& m) { return seen_ = numbers_of(m); }
  std::vector<std::int64_t> on(const Order& m) {
    return seen_ = {numbers_of(m.terms).front(), m.tenant, m.count.value, std::ssize(m.note.value),
                    static_cast<std::int64_t>(m.event.index())};
  }
  Terms on(const GetTerms& /*unused*/) { return far_terms(); }
  troupe::AnyRef on(const GetSelf& /*unused*/) { return self(); }
  std::vector<std::int64_t> on(const GetSeen& /*unused*/) { return seen_; }
  void on(const Quit& /*unused*/) { stop(); }

 private:
  std::vector<std::int64_t> seen_;
  TROUPE_STATE(seen_)
};

/// Sends a value to the Partner `to`, and returns what has arrived.
struct Exchange {
  using Reply = std::vector<std::int64_t>;
  std::string to;
  std::string how;
  TROUPE_MESSAGE(Exchange, to, how)
};
/// Watches the Partner `to`, and tells it to quit.
struct WatchEnd {
  std::string to;
  bool unwatches = false;
  TROUPE_MESSAGE(WatchEnd, to, unwatches)
};
struct GetEnds {
  using Reply = std::vector<std::string>;
  TROUPE_MESSAGE(GetEnds)
};

class Visitor : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Exchange, WatchEnd, GetEnds>;

  troupe::Task<troupe::AskResult<Exchange::Reply>> on(Exchange m) {
    auto partner = find<Partner>(m.to);
    Order order{{7}, far_terms(), {3}, {"note"}, {}};
    if (m.how == "reply") {
      const auto terms = co_await partner.ask(GetTerms{}, 30s);
      co_return numbers_of(terms.value());
    }
    if (m.how == "deliver") {
      deliver(partner, order);
      co_return Exchange::Reply{};
    }
    if (m.how == "namesake") {
      order.event = order.note;
    } else if (m.how == "picture") {
      order.terms.picture.resize(1'300'000);
    } else if (m.how == "self") {
      const auto own = co_await partner.ask(GetSelf{}, 30s);
      partner = troupe::ActorRef<Partner>{own.value()};
    }
    if (m.how == "order" || m.how == "namesake") {
      co_return co_await partner.ask(order, 30s);
    }
    co_return co_await partner.ask(order.terms, 30s);
  }

  troupe::Task<> on(WatchEnd m) {
    const auto partner = find<Partner>(m.to);
    (void)co_await partner.ask(GetSeen{}, 30s);
    watch(partner);
    if (m.unwatches) {
      unwatch(partner);
    }
    (void)partner.tell(Quit{});
  }
  void on(const troupe::Terminated& m) {
    ends_.emplace_back(m.reason == troupe::ExitReason::stopped ? "stopped" : "another reason");
  }
  void on(const troupe::Undelivered& /*unused*/) {}  // the test misses the delivery
  std::vector<std::string> on(const GetEnds& /*unused*/) { return ends_; }

 private:
  std::vector<std::string> ends_;
  TROUPE_STATE(ends_)
};

struct Line {
  int number = 0;
  TROUPE_MESSAGE(Line, number)
};
struct Say {
  int number = 0;
  TROUPE_MESSAGE(Say, number)
};
struct Listen {
  bool listens = true;
  TROUPE_MESSAGE(Listen, listens)
};
/// Returns the size that the room had before.
struct SetSize {
  using Reply = std::vector<int>;
  std::pair<int, int> size{};
  TROUPE_MESSAGE(SetSize, size)
};

/// Its key names its topic, and a file that lists the nodes on which it has started.
class Room : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Line, Say, Listen, SetSize, GetSeen>;

  void on_start() override { std::ofstream{key(), std::ios::app} << system().node().name << '\n'; }
  void on(const Line& m) { seen_.push_back(m.number); }
  void on(const Say& m) { (void)publish(key(), Line{m.number}); }
  void on(const Listen& m) {
    if (m.listens) {
      subscribe<Line>(key());
      return;
    }
#if __has_include("actors/sessions.hpp")
    troupe::unsubscribe(*this, key());
#else
    unsubscribe(key());
#endif
  }
  std::vector<int> on(const SetSize& m) {
    const auto [width, depth] = std::exchange(size_, m.size);
    return {width, depth};
  }
  std::vector<std::int64_t> on(const GetSeen& /*unused*/) { return seen_; }

 private:
  std::pair<int, int> size_;
  std::vector<std::int64_t> seen_;
  TROUPE_STATE(size_, seen_)
};

struct GetLines {
  using Reply = troupe::Stream<Line>;
  int count = 0;
  bool refuses = false;  ///< after the last line
  TROUPE_MESSAGE(GetLines, count, refuses)
};
struct CountLines {
  using Reply = int;
  TROUPE_MESSAGE(CountLines)
};

/// Writes lines, and takes them slowly. It counts only those that come in order.
class Press : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<GetLines, Line, CountLines>;

  troupe::Task<> on(GetLines m, troupe::StreamWriter<Line> out) {
    for (Line line; line.number < m.count && out.is_wanted(); ++line.number) {
      (void)co_await out.write(line);
    }
    m.refuses ? out.refuse("no paper") : out.finish();
  }
  troupe::Task<> on(Line m) {
    co_await delay(1ms);
    count_ += m.number == count_ ? 1 : 0;
  }
  [[nodiscard]] int on(const CountLines& /*unused*/) const { return count_; }

 private:
  int count_ = 0;
};

/// Reads up to `wanted` lines of the Press `from`. Returns how many came in order, and the end.
struct ReadLines {
  using Reply = std::string;
  std::string from;
  GetLines request;
  int wanted = 0;
  TROUPE_MESSAGE(ReadLines, from, request, wanted)
};
/// Returns how many lines the Press `to` has accepted.
struct FeedLines {
  using Reply = int;
  std::string to;
  int count = 0;
  TROUPE_MESSAGE(FeedLines, to, count)
};

class Courier : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<ReadLines, FeedLines>;

  troupe::Task<std::string> on(ReadLines m) {
    const auto opened = co_await find<Press>(m.from).ask(m.request, 1min);
    troupe::StreamReader<Line> lines{opened.value(), {.window = 8, .item_max = 1min}};
    for (int count = 0; count < m.wanted; ++count) {
      const auto line = co_await lines.next();
      if (line.value_or({}).value_or(Line{-1}).number != count) {
        co_return std::to_string(count) + ", " + (line.ok() ? "the end" : line.error().text());
      }
    }
    co_return "enough";
  }
  troupe::Task<int> on(FeedLines m) {
    const auto press = find<Press>(m.to);
    Line line;
    for (; line.number < m.count; ++line.number) {
      const troupe::Outcome outcome = co_await press.tell_when_room(line, 1min);
      if (outcome != troupe::Outcome::accepted) {
        break;
      }
    }
    co_return line.number;
  }
};

struct Text {
  std::string letters;
  TROUPE_MESSAGE(Text, letters)
};
/// Returns how many texts have come, and how many letters x they had.
struct CountTexts {
  using Reply = std::vector<std::uint64_t>;
  TROUPE_MESSAGE(CountTexts)
};

class Reader : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Text, CountTexts>;

  void on(const Text& m) {
    ++texts_;
    letters_ += m.letters == std::string(m.letters.size(), 'x') ? m.letters.size() : 0;
  }
  [[nodiscard]] CountTexts::Reply on(const CountTexts& /*unused*/) const {
    return {texts_, letters_};
  }

 private:
  std::uint64_t texts_ = 0;
  std::uint64_t letters_ = 0;
};

/// Tells a text of each size, to the readers in turn. Returns how many were accepted.
struct WriteTexts {
  using Reply = std::size_t;
  std::vector<std::string> readers;
  std::vector<std::size_t> sizes;
  TROUPE_MESSAGE(WriteTexts, readers, sizes)
};

class Writer : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<WriteTexts>;

  troupe::Task<std::size_t> on(WriteTexts m) {
    std::size_t accepted = 0;
    for (const std::size_t size : m.sizes) {
      const auto reader = find<Reader>(m.readers.at(accepted % m.readers.size()));
      const Text text{std::string(size, 'x')};
      const troupe::Outcome outcome = co_await reader.tell_when_room(text, 1min);
      if (outcome != troupe::Outcome::accepted) {
        break;
      }
      ++accepted;
    }
    co_return accepted;
  }
};

struct Visit {
  using Reply = int;
  std::string id;
  static constexpr auto once = &Visit::id;
  TROUPE_MESSAGE(Visit, id)
};
struct Stumble {
  TROUPE_MESSAGE(Stumble)
};

/// The children of "firm" note their starts in the file "firm.starts".
class Department : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Visit, Stumble>;

  void on_start() override { std::ofstream{"firm.starts", std::ios::app} << key() << '\n'; }
  int on(const Visit& /*unused*/) { return ++visits_; }
  void on(const Stumble& /*unused*/) { throw std::runtime_error{name() + " has stumbled"}; }

 private:
  int visits_ = 0;
  TROUPE_STATE(visits_)
};

class Firm : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<>;

  void on_start() override {
    for (const char* key : {"db", "cache", "web"}) {
      start<Department>("firm", key);
    }
  }
};

/// Returns how many handlers of the till have run. A negative amount is refused.
struct Charge {
  using Reply = int;
  std::string id;
  int cents = 0;
  static constexpr auto once = &Charge::id;
  TROUPE_MESSAGE(Charge, id, cents)
};
/// Today's handler stores a part, and never ends.
struct Linger {
  using Reply = int;
  std::string id;
  static constexpr auto once = &Linger::id;
  static constexpr auto once_retention = 0s;
  TROUPE_MESSAGE(Linger, id)
};
/// Today's handler keeps a StoredReplyTo, which Release answers.
struct Reserve {
  using Reply = int;
  std::string id;
  static constexpr auto once = &Reserve::id;
  static constexpr auto once_retention = 0s;
  TROUPE_MESSAGE(Reserve, id)
};
struct Release {
  std::string id;
  int answer = 0;
  TROUPE_MESSAGE(Release, id, answer)
};
struct CountRuns {
  using Reply = int;
  TROUPE_MESSAGE(CountRuns)
};

/// A program that gains a StoredReplyTo together with the upgrade.
class Till : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Charge, Linger, Reserve, Release, CountRuns>;

  int on(const Charge& m) {
    return m.cents < 0 ? throw troupe::Refusal{"refused after " + std::to_string(runs_)} : ++runs_;
  }
  [[nodiscard]] int on(const CountRuns& /*unused*/) const { return runs_; }

#if __has_include("actors/state/stored_reply_to.hpp")
  troupe::Task<int> on(Linger /*unused*/) {
    ++runs_;
    co_await saved();
    std::ofstream{"lingers"} << '\n';
    co_await delay(1h);
    co_return runs_;
  }
  void on(const Reserve& m, troupe::StoredReplyTo<int> asker) {
    ++runs_;
    askers_[m.id] = std::move(asker);
  }
  void on(const Release& m) {
    askers_.at(m.id).send(m.answer);
    askers_.erase(m.id);
  }

 private:
  int runs_ = 0;
  troupe::StoredMap<std::string, troupe::StoredReplyTo<int>> askers_;
  TROUPE_STATE(runs_, askers_)
#else
  int on(const Linger& /*unused*/) { return ++runs_; }
  int on(const Reserve& /*unused*/) { return ++runs_; }
  void on(const Release& /*unused*/) {}

 private:
  int runs_ = 0;
  TROUPE_STATE(runs_)
#endif
};

/// Delivers each Reserve to the till, and notes how it has ended.
class Customer : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Reserve, GetEnds>;

  int on(const Reserve& m) {
    deliver(find<Till>("till", 1), m);
    return 0;
  }
  void on(const troupe::Replied<Reserve>& m) { ends_.push_back(std::to_string(m.reply)); }
  void on(const troupe::Undelivered& m) { ends_.push_back(m.why); }
  std::vector<std::string> on(const GetEnds& /*unused*/) { return ends_; }

 private:
  std::vector<std::string> ends_;
  TROUPE_STATE(ends_)
};

}  // namespace

int main(int argc, char** argv) {
  const auto config = troupe::Config::from_command_line(argc, argv);
  const std::string build = config.labels.at("build");
  troupe::Node node{config};
  node.host<Account>("account/*");
  node.host<Performer>("performers", {.workers = 2});
  // A job for this pool runs on a node of this build, whichever node holds its batch.
  node.host<Performer>("performers-" + build, {.workers = 8});
  node.host<Partner>("partner-" + build + "/*");
  node.host<Partner>("singleton-" + build);
  node.host<Visitor>("visitor-" + build + "/*");
  node.host<Room>("room-" + build + "/*");
  node.host<Room>("room/*", {.fails_over = true});
  node.host<Press>("press-" + build, {.mailbox_messages_max = 100});
  node.host<Press>("presses", {.workers = 1});
  node.host<Courier>("courier-" + build);
  node.host<Reader>("reader-" + build + "/*");
  node.host<Writer>("writer-" + build);
  node.host<Firm>("firm", {.strategy = troupe::Strategy::rest_for_one, .restarts_subtree = true});
  node.host<Department>("firm/*", {.restart = {.restarts_max = 100}});
  node.host<Customer>("customer-" + build + "/*");
  if (config.labels.contains("tills")) {
    node.host<Till>("till/*");
  }
  return node.run();
}
