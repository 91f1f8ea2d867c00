// Values × ways: each value arrives equal, or its sender gets a clear error. A new type is one row
// of rows(), and a new way one line of value_ways.hpp.

#include <gtest/gtest.h>
#include <unistd.h>

#include <cmath>
#include <deque>
#include <filesystem>
#include <set>
#include <unordered_map>

#include "actors/codec/codec.hpp"
#include "actors/codec/json.hpp"
#include "cluster-tests/places/value_ways.hpp"
#include "node/child/own_program.hpp"

namespace places_library {

struct Fix {
  double lat = 0;
  std::string label;
  bool operator==(const Fix&) const = default;
};
/// Its codec throws when no hop is left.
struct Fuse {
  int hops = 0;
  bool operator==(const Fuse&) const = default;
};
struct alignas(32) Quad {
  std::array<double, 4> numbers{};
  bool operator==(const Quad&) const = default;
};

}  // namespace places_library

TROUPE_FIELDS(places_library::Fix, lat, label)

template <>
struct troupe::base::WireCodec<places_library::Quad> : troupe::EncodedAs<std::array<double, 4>> {
  static std::array<double, 4> to(const places_library::Quad& quad) { return quad.numbers; }
  static places_library::Quad from(const std::array<double, 4>& numbers) { return {numbers}; }
};

template <>
struct troupe::base::WireCodec<places_library::Fuse> : troupe::EncodedAs<int> {
  static int to(places_library::Fuse fuse) {
    return fuse.hops > 0 ? fuse.hops - 1 : throw std::domain_error{"blown"};
  }
  static places_library::Fuse from(int hops) { return {hops}; }
};

namespace troupe::places {
namespace {

namespace chrono = std::chrono;
using Frames = chrono::duration<std::int64_t, std::ratio<1, 30>>;
using RealSeconds = chrono::duration<double>;

enum class Colour : std::uint8_t {};
struct Scalars {
  bool flag = false;
  char letter = 0;
  std::int64_t whole = 0;
  std::uint64_t natural = 0;
  float single = 0;
  double real = 0;
  Colour colour{};
  std::optional<std::string> text = "a default";
  base::Bytes bytes{};
  bool operator==(const Scalars&) const = default;
  TROUPE_MESSAGE(Scalars, flag, letter, whole, natural, single, real, colour, text, bytes)
};
template <class A, class B>
struct Pair {
  A a{};
  B b{};
  bool operator==(const Pair&) const = default;
  TROUPE_MESSAGE(Pair, a, b)
};
template <class T>
struct Stamped {
  T value{};
  bool operator==(const Stamped&) const = default;
  TROUPE_MESSAGE(Stamped<T>, value)
};
struct Tree {
  std::vector<Tree> children{};
  bool operator==(const Tree&) const = default;
  TROUPE_MESSAGE(Tree, children)
};
Tree tree_of(int levels) {
  return levels == 1 ? Tree{} : Tree{std::vector<Tree>(1, tree_of(levels - 1))};
}
struct Order : Pair<int, int>, Stamped<int> {
  int cents = 0;
  bool operator==(const Order&) const = default;
  static Order draw(base::Random& random) { return {{1, 2}, {3}, places::draw<int>(random)}; }
  TROUPE_MESSAGE(Order, cents, b)
};
static_assert(std::is_empty_v<actors::Protocol<Stamped<Document>>>, "a codec wins in a protocol");

using Make = std::function<AnyValue(base::Random&)>;
struct Values {
  Make make;
  int count = 1;
};
template <class T>
Values any() {
  return {[](base::Random& random) { return AnyValue::of(draw<T>(random)); }, 4};
}
Values fixed(const AnyValue& value) {
  return {[value](base::Random&) { return value; }};
}
template <class T>
Values just(T value) {
  return fixed(AnyValue::of(std::move(value)));
}

struct Row {
  std::string name;
  Values values;
  /// Why JSON cannot hold all of these values.
  std::string json_lacks{};
  /// By way, a part of the error that the sender gets. "*" is each other way, and "" no error.
  std::map<std::string, std::string> errors{};
};

std::vector<Row> rows() {
  const std::string years = "RFC 3339 has only the years to 9999, so JSON shows the nearest time";
  const std::string one_null = "JSON has one null for all levels";
  return {
      {"scalars", any<Scalars>()},
      {"lists", any<std::deque<std::array<std::vector<bool>, 2>>>()},
      {"maps and sets",
       any<std::unordered_map<std::string, std::map<Colour, std::multiset<int>>>>()},
      {"a tree", any<Tree>()},
      {"no UTF-8", just(std::string{"\xFF\xFE"}), "its texts are Unicode"},
      {"nested optionals", any<std::vector<std::optional<std::optional<int>>>>(), one_null},
      {"an inner empty optional", just(std::make_optional(std::optional<int>{})), one_null},
      {"durations", any<Pair<chrono::seconds, RealSeconds>>()},
      {"times", any<Pair<chrono::sys_days, base::WallTime>>(), years},
      {"9999-12-31", just(chrono::sys_days{chrono::year{9999} / 12 / 31})},
      {"1616-04-23", just(chrono::sys_days{chrono::year{1616} / 4 / 23})},
      {"the last time", just(chrono::sys_seconds::max()), years},
      {"the longest duration", just(chrono::seconds::max())},
      {"a third of a second", just(RealSeconds{1.0 / 3})},
      {"infinite time", just(RealSeconds{HUGE_VAL}), "clients expect a number with a unit"},
      {"100 frames", just(Frames{100})},
      {"namesakes as fields", any<Pair<Stamped<int>, Stamped<std::string>>>()},
      {"namesakes in a variant", any<std::variant<Stamped<int>, Stamped<std::string>>>()},
      {"base classes", any<Order>()},
      {"a codec against its shape", any<Stamped<Document>>()},
      {"pairs and tuples",
       any<std::vector<
           std::pair<std::string, std::tuple<double, chrono::seconds, Stamped<int>>>>>()},
      {"a variant of plain values", any<std::variant<std::int64_t, double, std::string>>()},
      {"a foreign struct", just(std::optional{places_library::Fix{1.5, "van"}})},
      {"an over-aligned type with a codec", just(std::optional{places_library::Quad{{1, 2.5}}})},
      {"a document of JSON",
       just(std::pair{1, nlohmann::json::parse(R"({"a":[1,-2,0.5,null,{"b":"ü"}],"c":{}})")})},
      {"null of JSON", just(std::pair{1, nlohmann::json{}})},
      {"a picture",
       just(std::vector<std::uint8_t>(base::WireLimits{}.elements_max + 1, 7)),
       {},
       {{"state", "may take"}, {"reminder", "may take"}}},
      // Readers limit the depth, because the bytes may come from anybody. An outcome has no text.
      {"a deep tree",
       just(tree_of(9)),
       {},
       {{"local", ""},
        {"state", ""},
        {"tell", "refused"},
        {"send", "refused"},
        {"topic", "refused"},
        {"*", "16 nested levels"}}},
  };
}

void check(const Row& row, const AnyValue& sent, const std::string& way, const Arrival& arrival) {
  SCOPED_TRACE(row.name + ", by the way '" + way + "'");
  const auto error = row.errors.find(row.errors.contains(way) ? way : "*");
  if (error != row.errors.end() && !error->second.empty()) {
    EXPECT_NE(arrival.error.find(error->second), std::string::npos) << arrival.error;
  } else if (way == "JSON" && !row.json_lacks.empty()) {
    // The nearest time that JSON shows is no whole day, so a field of days refuses it.
    const bool is_cut =
        row.name == "times" && arrival.error.find("finer unit") != std::string::npos;
    EXPECT_TRUE(arrival.value.has_value() || is_cut) << arrival.error;
  } else {
    EXPECT_TRUE(arrival.value == sent) << arrival.error;
  }
}

using Send = std::function<void(const AnyValue&, const ReportArrival&)>;

void send_all_rows(std::uint64_t seed, const Send& send) {
  SCOPED_TRACE("seed " + std::to_string(seed));
  base::Random random{seed};
  for (const Row& row : rows()) {
    for (int i = 0; i < row.values.count; ++i) {
      const AnyValue sent = row.values.make(random);
      send(sent, [&](const auto& way, const Arrival& arrival) { check(row, sent, way, arrival); });
    }
  }
}

TEST(ValuesByWays, ArriveEqualBetweenNodesAndThroughTheStore) {
  testing::for_each_seed(1, [](std::uint64_t seed) {
    SimulatedWays ways{seed};
    send_all_rows(seed, std::bind_front(&SimulatedWays::send, &ways));
  });
}

TEST(ValuesByWays, ArriveEqualThroughJson) {
  testing::for_each_seed(1, [](std::uint64_t seed) {
    send_all_rows(seed, [](const AnyValue& value, const ReportArrival& report) {
      const auto read = value.through_json();
      report("JSON", read.ok() ? Arrival{*read} : Arrival{.error = read.error().context});
    });
  });
}

struct ParseOnce {
  using Reply = nlohmann::json;
  std::string text;
  static constexpr auto once = &ParseOnce::text;
  TROUPE_MESSAGE(ParseOnce, text)
};
struct SendDeep {
  using Reply = base::Outcome;
  TROUPE_MESSAGE(SendDeep)
};
struct Parser : actors::Actor {
  using Protocol = actors::Protocol<ParseOnce, SendDeep>;
  nlohmann::json on(const ParseOnce& m) {
    return nlohmann::json::parse(m.text + std::to_string(++runs), nullptr, false);
  }
  actors::Task<base::Outcome> on(SendDeep /*m*/) {
    const Parcel parcel{AnyValue::of(tree_of(9))};
    const auto asleep = find<Courier>("courier/1");
    co_return co_await asleep.send(parcel);
  }
  int runs = 0;
  TROUPE_STATE(runs)
};

TEST(ValuesByWays, ThatCannotBeEncodedUndoARequestWithOnce) {
  testing::Cluster cluster{1, [](node::Node& node) { node.host<Parser>("parser"); }, 1};
  cluster.allow_exception("is_discarded");
  const auto parser = cluster.node("n1").find<Parser>("parser");
  const std::string reason = cluster.ask(parser, ParseOnce{"{"}).error().reason;
  EXPECT_NE(reason.find("is_discarded"), std::string::npos) << reason;
  EXPECT_EQ(cluster.ask(parser, ParseOnce{"-"}).value().dump(), "-1");
}

TEST(ValuesByWays, BeyondTheLimitsAreSentToASleepingActorOfTheSameNode) {
  Courier::Desk desk;
  const auto prepare = [&](node::Node& node) {
    node.host<Parser>("parser");
    node.host<Courier>("courier/*", {}, &desk);
  };
  testing::Cluster cluster{1, prepare, 1};
  EXPECT_EQ(cluster.ask(cluster.node("n1").find<Parser>("parser"), SendDeep{}).value(),
            base::Outcome::accepted);
  EXPECT_TRUE(cluster.run_until([&] { return desk.got.has_value(); }, chrono::seconds{30}));
}

/// A worker's process is this program again. It must serve jobs, and run no tests.
struct WorkerProcess : ::testing::Environment {
  void SetUp() override {
    if (node::OwnProgram::get().order() != nullptr) {
      const RealWays worker{""};
    }
  }
};
// NOLINTNEXTLINE(bugprone-throwing-static-initialization): gtest_main has no other hook
[[maybe_unused]] const auto* const worker_process =
    ::testing::AddGlobalTestEnvironment(new WorkerProcess);

TEST(ValuesByWays, ArriveEqualThroughClientsBatchesAndProcesses) {
  const std::string folder = ::testing::TempDir() + "troupe-values-" + std::to_string(::getpid());
  testing::for_each_seed(1, [&](std::uint64_t seed) {
    RealWays ways{folder};
    send_all_rows(seed, std::bind_front(&RealWays::send, &ways));
  });
  std::filesystem::remove_all(folder);
}

TEST(ValuesByWays, ThatCannotBeEncodedFailWithTheReason) {
  const std::string folder = ::testing::TempDir() + "troupe-fuses-" + std::to_string(::getpid());
  {
    RealWays ways{folder};
    ways.send(AnyValue::of(places_library::Fuse{1}), [](const auto& way, const Arrival& arrival) {
      EXPECT_NE(arrival.error.find("the reply could not be encoded: blown"), std::string::npos)
          << way << ": " << arrival.error;
    });
  }
  std::filesystem::remove_all(folder);
  SimulatedWays ways{1};
  ways.send(AnyValue::of(places_library::Fuse{0}), [](const auto& way, const Arrival& arrival) {
    EXPECT_EQ(arrival.error.empty(), way == "local") << way;
  });
}

TEST(ValuesByWays, ThatWouldChangeAreRefusedUnlessTheyStayOnTheirNode) {
  const std::pair<AnyValue, std::string> refused[] = {
      // MessagePack has no wider number.
      {AnyValue::of(chrono::duration<long double, std::ratio<1, 30>>{0.1L}), "more than 64 bits"},
      // An empty reference and an empty optional are both nil.
      {AnyValue::of(std::make_optional(actors::AnyRef{})), "would be read as an empty optional"}};
  SimulatedWays ways{1};
  for (const auto& one : refused) {
    try {
      (void)base::to_wire(one.first);
      ADD_FAILURE() << one.second;
    } catch (const std::invalid_argument& error) {
      EXPECT_NE(std::string{error.what()}.find(one.second), std::string::npos) << error.what();
    }
    ways.send(one.first, [&](const std::string& way, const Arrival& arrival) {
      EXPECT_EQ(arrival.error.empty(), way == "local") << one.second << way;
      EXPECT_EQ(arrival.value == one.first, way == "local") << one.second << way;
    });
  }
}

}  // namespace
}  // namespace troupe::places
