// What one version of a class has stored is read by the same version, and by others.

#include <gtest/gtest.h>

#include <bit>
#include <deque>
#include <limits>
#include <optional>
#include <set>
#include <unordered_map>
#include <unordered_set>

#include "actors/testing/memory_store.hpp"
#include "actors/testing/test_system.hpp"

namespace troupe::actors {
/// Its codec writes what it cannot read.
struct LopsidedValue {
  int number = 0;
};
}  // namespace troupe::actors

template <>
struct troupe::base::WireCodec<troupe::actors::LopsidedValue> {
  static std::string_view schema() { return "int"; }
  static void encode(WireWriter& out, const actors::LopsidedValue& value) {
    out.signed_integer(value.number);
  }
  static bool decode(WireReader& in, actors::LopsidedValue& value) {
    return wire_decode(in, value.number) && (value.number >= 0 || in.fail("no minus"));
  }
};

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;
namespace chrono = std::chrono;

struct Use {
  TROUPE_MESSAGE(Use)
};

template <class T>
struct Holder : Actor {
  using Protocol = actors::Protocol<Use>;
  using Function = std::function<void(T&)>;
  explicit Holder(Function function) : use(std::move(function)) {}
  void on(const Use&) {
    use(value);
    ++uses;
  }
  Function use;
  T value{};
  int uses = 0;
  TROUPE_STATE(value, uses)
};

class StoredValues : public ::testing::Test {
 protected:
  void allow_exception(std::string text) { allowed_.push_back(std::move(text)); }
  /// One life of the actor. Returns the error of its handler or its start.
  template <class T, class A = Holder<T>>
  std::string with(const typename A::Function& use) {
    troupe::testing::TestSystem system;
    for (const std::string& text : allowed_) {
      system.allow_exception(text);
    }
    system.host<A>("a", {.store = &store_}, use);
    const auto result = system.ask(system.find<A>("a"), Use{});
    return result.ok() ? "" : result.error().reason;
  }
  template <class T>
  T read() {
    T copy{};
    EXPECT_EQ(with<T>([&](T& value) { copy = value; }), "");
    return copy;
  }
  template <class T>
  void write(const T& wanted) {
    EXPECT_EQ(with<T>([&](T& value) { value = wanted; }), "");
  }
  base::StateStore::State stored() {
    base::StateStore::State state;
    store_.open("a", 1, [&](auto opened) { state = opened.value(); });
    return state;
  }
  static bool has(const std::string& text, const char* part) {
    return text.find(part) != std::string::npos;
  }

  troupe::testing::MemoryStore store_;
  std::vector<std::string> allowed_;
};

enum class Level : std::int8_t {};
struct Numbers {
  bool flag = false;
  char letter = 0;
  std::int16_t small = 0;
  std::int64_t large = 0;
  std::uint64_t natural = 0;
  float single = 0;
  double real = 0;
  Level level{};
  bool operator==(const Numbers&) const = default;
  TROUPE_MESSAGE(Numbers, flag, letter, small, large, natural, single, real, level)
};
struct Times {
  chrono::nanoseconds fine{};
  chrono::hours coarse{};
  chrono::duration<double> real{};
  chrono::duration<int, std::ratio<1, 60>> frames{};
  base::WallTime instant{};
  chrono::sys_days day{};
  bool operator==(const Times&) const = default;
  TROUPE_MESSAGE(Times, fine, coarse, real, frames, instant, day)
};
struct Everything {
  std::variant<Numbers, Times> either;
  std::string text;
  base::Bytes bytes;
  std::optional<std::optional<std::string>> maybe;
  std::array<Times, 2> pair{};
  std::deque<std::set<std::int64_t>> sets;
  std::map<Level, Numbers> by_level;
  std::unordered_map<std::uint64_t, std::vector<bool>> by_number;
  std::vector<Everything> inner;
  bool operator==(const Everything&) const = default;
  TROUPE_MESSAGE(Everything, either, text, bytes, maybe, pair, sets, by_level, by_number, inner)
};

template <class T>
T any_number(base::Random& random) {
  using Limits = std::numeric_limits<T>;
  const std::array<T, 6> extremes{Limits::lowest(),   Limits::min(),        Limits::max(),
                                  Limits::infinity(), Limits::denorm_min(), static_cast<T>(~0ULL)};
  const auto bits = static_cast<std::int64_t>(random.next()) >> random.below(64);
  return random.chance(0.4) ? extremes.at(random.below(extremes.size()))
                            : static_cast<T>(static_cast<T>(bits) / 3);
}

// NOLINTBEGIN(misc-no-recursion,readability-function-cognitive-complexity): one branch a type
template <class T>
T any_value(base::Random& random, int depth) {
  T value{};
  if constexpr (std::is_same_v<T, bool>) {
    value = random.chance(0.5);
  } else if constexpr (std::is_arithmetic_v<T>) {
    value = any_number<T>(random);
  } else if constexpr (std::is_enum_v<T>) {
    value = T{any_number<std::underlying_type_t<T>>(random)};
  } else if constexpr (requires { value.time_since_epoch(); }) {
    value = T{any_value<typename T::duration>(random, depth)};
  } else if constexpr (detail::IsTime<T>::value) {
    value = T{any_number<typename T::rep>(random)};
  } else if constexpr (base::Message<T>) {
    value.troupe_fields()(
        [&]<class... F>(F&... fields) { ((fields = any_value<F>(random, depth + 1)), ...); });
  } else if constexpr (base::detail::IsVariant<T>::value) {
    value = random.chance(0.5) ? T{any_value<Numbers>(random, depth)}
                               : T{any_value<Times>(random, depth)};
  } else if constexpr (base::detail::IsArray<T>::value) {
    value.fill(any_value<typename T::value_type>(random, depth));
  } else {
    for (auto count = depth < 4 ? random.below(3) : 0; count > 0; --count) {
      if constexpr (base::detail::IsOptional<T>::value) {
        value.emplace(any_value<typename T::value_type>(random, depth));
      } else if constexpr (base::detail::MapLike<T>) {
        const auto key = any_value<typename T::key_type>(random, depth);
        value[key] = any_value<typename T::mapped_type>(random, depth);
      } else {
        value.insert(value.end(), any_value<typename T::value_type>(random, depth));
      }
    }
  }
  return value;
}
// NOLINTEND(misc-no-recursion,readability-function-cognitive-complexity)

TEST_F(StoredValues, AllTypesAreReadBackWithTheirExtremes) {
  for (std::uint64_t seed = 1; seed <= 300; ++seed) {
    base::Random random{seed};
    const auto value = any_value<Everything>(random, 0);
    write(value);
    ASSERT_TRUE(read<Everything>() == value) << "seed " << seed;
  }
}

TEST_F(StoredValues, NotANumberAndMinusZeroAreReadBack) {
  for (const double odd : {std::numeric_limits<double>::quiet_NaN(), -0.0, 0x1p63, -0x1p63}) {
    write(odd);
    EXPECT_EQ(std::bit_cast<std::uint64_t>(read<double>()), std::bit_cast<std::uint64_t>(odd));
  }
}

struct Thread {
  std::vector<Thread> replies;
  bool operator==(const Thread&) const = default;
  TROUPE_MESSAGE(Thread, replies)
};
Thread thread_of(int depth) {
  Thread top;
  for (Thread* last = &top; depth > 0; --depth) {
    last = &last->replies.emplace_back();
  }
  return top;
}

TEST_F(StoredValues, ADeepTreeIsReadBackOrFailsItsHandler) {
  allow_exception("its state could not be read back");
  write(thread_of(1'000));
  EXPECT_PRED2(has, with<Thread>([](Thread& all) { all = thread_of(2'100); }), "4096 nested");
  EXPECT_TRUE(read<Thread>() == thread_of(1'000));
}

TEST_F(StoredValues, WhatACodecCannotReadFailsTheHandler) {
  allow_exception("its state could not be read back");
  write(LopsidedValue{7});
  EXPECT_PRED2(has, with<LopsidedValue>([](auto& value) { value.number = -1; }), "/value");
  EXPECT_EQ(read<LopsidedValue>().number, 7);
}

struct OldPerson {
  std::string name;
  TROUPE_MESSAGE(Person, name)
};
struct NewPerson {
  std::string name;
  std::string email;
  bool operator==(const NewPerson&) const = default;
  TROUPE_MESSAGE(Person, name, email)
};
template <class Person>
struct Team {
  std::optional<Person> head{};
  std::map<int, Person> by_room{};
  std::vector<Person> queue{};
  bool operator==(const Team&) const = default;
  TROUPE_MESSAGE(Team, head, by_room, queue)
};
using OldTeam = Team<OldPerson>;
using NewTeam = Team<NewPerson>;

TEST_F(StoredValues, AnOlderProgramKeepsUnknownFieldsAtEveryDepth) {
  write(NewTeam{
      NewPerson{"a", "a@"}, {{1, {"b", "b@"}}, {2, {"c", "c@"}}}, {{"d", "d@"}, {"e", "e@"}}});
  EXPECT_EQ(with<OldTeam>([](OldTeam& team) {
              team.by_room[3].name = "g";
              team.by_room.erase(2);
              team.queue.insert(team.queue.begin(), {"f"});
            }),
            "");
  EXPECT_EQ(with<OldTeam>([](OldTeam& team) { team.queue.erase(team.queue.begin() + 1); }), "");
  EXPECT_EQ(read<NewTeam>(), (NewTeam{NewPerson{"a", "a@"},
                                      {{1, {"b", "b@"}}, {3, {"g", ""}}},
                                      {{"f", ""}, {"e", "e@"}}}));
}

TEST_F(StoredValues, AnOlderProgramDoesNotGuessWhichElementHasChanged) {
  allow_exception("a stored field that this program does not know");
  const NewTeam twins{.queue = {{"a", "1@"}, {"a", "2@"}, {"b", "3@"}}};
  write(twins);
  EXPECT_PRED2(has, with<OldTeam>([](auto& team) { team.queue[2].name = "c"; }), "/value/queue");
  EXPECT_NE(with<OldTeam>([](auto& team) { team.queue.erase(team.queue.begin()); }), "");
  EXPECT_EQ(read<NewTeam>(), twins);
}

struct ByName {
  std::size_t operator()(const auto& person) const { return std::hash<std::string>{}(person.name); }
  bool operator()(const auto& a, const auto& b) const { return a.name == b.name; }
};

TEST_F(StoredValues, AnOlderProgramKeepsTheUnknownFieldsOfAnUnorderedSet) {
  using OldSet = std::unordered_set<OldPerson, ByName, ByName>;
  using NewSet = std::unordered_set<NewPerson, ByName, ByName>;
  NewSet model;
  for (int i = 0; i < 20; ++i) {
    model.insert({std::to_string(i), std::to_string(i) + "@"});
  }
  write(model);
  base::Random random{1};
  for (int life = 0; life < 30; ++life) {
    const auto toggle = [name = std::to_string(random.below(40))]<class Set>(Set& all) {
      typename Set::value_type person;
      person.name = name;
      if (all.erase(person) == 0) {
        all.insert(person);
      }
    };
    toggle(model);
    ASSERT_EQ(with<OldSet>(toggle), "");
    ASSERT_TRUE(read<NewSet>() == model) << life;
  }
}

/// Has renamed `uses`, and made `value` a text.
struct Upgraded : Actor {
  using Protocol = actors::Protocol<Use>;
  using Function = std::function<void(Upgraded&)>;
  static constexpr int state_version = 2;
  explicit Upgraded(Function function) : use(std::move(function)) {}
  void on_upgrade(const OldState& old) {
    value = std::to_string(static_cast<int>(old.get<double>("value")));
    visits = old.get<int>("uses_");
  }
  void on(const Use&) { use(*this); }
  Function use;
  std::string value;
  int visits = 0;
  TROUPE_STATE(value, visits)
};

TEST_F(StoredValues, AnUpgradeRenamesAndRetypesWithTheNextChange) {
  allow_exception("its stored state has version 2");
  const auto upgraded = [this](const Upgraded::Function& use) { return with<int, Upgraded>(use); };
  write(5.0);
  EXPECT_EQ(upgraded([](Upgraded& a) { EXPECT_EQ(a.value + std::to_string(a.visits), "51"); }), "");
  EXPECT_EQ(read<double>(), 5.0);
  EXPECT_EQ(upgraded([](Upgraded& a) { a.value += "!"; }), "");
  EXPECT_EQ(upgraded([](Upgraded& a) { EXPECT_EQ(a.value + std::to_string(a.visits), "5!2"); }),
            "");
  EXPECT_FALSE(has(std::string{base::as_text(stored().fields)}, "uses"));
  EXPECT_PRED2(has, with<double>([](double&) {}), "has version 2");
}

TEST_F(StoredValues, AWholeFloatIsStoredAsAFloat) {
  write(5.0);
  EXPECT_PRED2(has, std::string{base::as_text(stored().fields)}, "value\xCB");
}

TEST_F(StoredValues, WholeFloatsBreakNoLimit) {
  constexpr std::size_t count = 120'000;
  write(std::vector<double>(count));
  EXPECT_EQ(read<std::vector<double>>().size(), count);
}

TEST_F(StoredValues, AFieldOfAnotherTypeIsNamed) {
  allow_exception("does not fit its class");
  write(5.0);
  EXPECT_PRED2(has, with<Thread>([](Thread&) {}), "/value: expected");
}

using Texts = StoredMap<int, std::string>;
using PlainTexts = std::map<int, std::string>;

template <class Map>
void change_at_random(Map& map, base::Random random) {
  for (auto count = random.below(6); count > 0; --count) {
    const int key = static_cast<int>(random.below(30)) - 10;
    switch (random.below(40) / 3) {
      case 0: map.erase(key); break;
      case 1: map.erase(map.lower_bound(key), map.upper_bound(key + 3)); break;
      case 2: map.insert({key, "inserted"}); break;
      case 3: map.insert_or_assign(key, ""); break;
      case 4: map.emplace(key, "placed"); break;
      case 5: erase_if(map, [key](const auto& item) { return item.first % 7 == key; }); break;
      case 6: map.at(map.try_emplace(key).first->first) += "a"; break;
      case 13: random.chance(0.5) ? map.clear() : (void)(map = Map{{key, "alone"}}); break;
      default: map[key] += "x";
    }
  }
}

TEST_F(StoredValues, AStoredMapIsAMapThroughThrowsAndSleep) {
  troupe::testing::TestSystem system;
  system.allow_exception("a bug");
  Holder<Texts>::Function step;
  system.host<Holder<Texts>>("a/*", {.idle = 8s}, [&](Texts& map) { step(map); });
  PlainTexts model;
  base::Random random{1};
  for (int i = 0; i < 600; ++i) {
    const base::Random choices = random.split();
    const bool throws = random.chance(0.2);
    step = [&](Texts& map) {
      ASSERT_EQ(PlainTexts(map.begin(), map.end()), model) << "step " << i;
      change_at_random(map, choices);
      if (throws) {
        throw std::runtime_error{"a bug"};
      } else {
        change_at_random(model, choices);
      }
    };
    ASSERT_NE(system.ask(system.find<Holder<Texts>>("a/1"), Use{}).ok(), throws);
    system.advance(random.chance(0.2) ? 10s : 6s);
  }
}

TEST_F(StoredValues, AStoredMapReadsAStdMapAndIsNeverTakenForAnEmptyOne) {
  allow_exception("does not fit its class");
  write(PlainTexts{{-1, "a"}, {2, "b"}});
  EXPECT_TRUE((read<Texts>() == Texts{{-1, "a"}, {2, "b"}}));
  EXPECT_EQ(stored().entries.size(), 2U);
  EXPECT_PRED2(has, with<PlainTexts>([](auto&) {}), "stored as a StoredMap");
}

TEST_F(StoredValues, TheLimitOfAStoredMapIsForOneValue) {
  allow_exception("would take 1800005 bytes");
  const std::string large(900'000, 'x');
  write(Texts{{1, large}, {2, large}, {3, large}});
  EXPECT_PRED2(has, with<Texts>([&](Texts& map) { map[1] += large; }), "may take 1048576");
  EXPECT_EQ(read<Texts>().at(1), large);
}

TEST(StoredLimits, CallersThatPassThemNeverGetAnActorGivenUp) {
  troupe::testing::TestSystem system;
  system.allow_exception("its state would take");
  std::size_t bytes = 2'000'000;
  const Holder<std::string>::Function fill = [&](std::string& text) { text.assign(bytes, 'x'); };
  const auto holder = system.spawn<Holder<std::string>>({}, fill);
  for (int i = 0; i < 6; ++i) {
    EXPECT_EQ(holder.tell(Use{}), base::Outcome::accepted);
    EXPECT_FALSE(system.ask(holder, Use{}).ok());
  }
  bytes = 1;
  EXPECT_TRUE(system.ask(holder, Use{}).ok());
}

TEST(StoredMap, RefusesAnItemBeyondItsBound) {
  std::map<int, bool> full;
  while (full.size() < AnyStoredMap::items_max) {
    full.emplace_hint(full.end(), full.size(), false);
  }
  StoredMap<int, bool> map{std::move(full)};
  map[5] = true;
  EXPECT_THROW(map[-1] = true, std::length_error);
}

TEST_F(StoredValues, AStoredMapKeepsUnknownFieldsOfItsValues) {
  allow_exception("a stored field that this program does not know");
  using NewPeople = StoredMap<base::WallTime, NewPerson>;
  using OldPeople = StoredMap<base::WallTime, OldPerson>;
  constexpr auto key = base::WallTime::max();
  write(NewPeople{{key, {"a", "a@"}}});
  EXPECT_EQ(with<OldPeople>([&](OldPeople& people) { people[{}] = people[key]; }), "");
  EXPECT_PRED2(has, with<OldPeople>([&](auto& people) { people[key].name = "b"; }), "/email");
  EXPECT_EQ(read<NewPeople>().at(key), (NewPerson{"a", "a@"}));
}

struct FlatSpot {
  std::pair<int, int> place;
  bool operator==(const FlatSpot&) const = default;
  TROUPE_MESSAGE(FlatSpot, place)
};
struct HighSpot {
  std::pair<int, int> place;
  int height = 0;
  bool operator==(const HighSpot&) const = default;
  TROUPE_MESSAGE(HighSpot, place, height)
};
struct SpotHash {
  std::size_t operator()(const auto& /*spot*/) const { return 0; }
};

TEST_F(StoredValues, MirroredPairsInAnUnorderedSetKeepTheirUnknownFields) {
  using HighSpots = std::unordered_set<HighSpot, SpotHash>;
  using FlatSpots = std::unordered_set<FlatSpot, SpotHash>;
  const HighSpots spots{{{1, 2}, 7}, {{2, 1}, 8}};
  write(spots);
  EXPECT_EQ(read<FlatSpots>().size(), 2U);  // reverses their order, and saves them
  EXPECT_TRUE(read<HighSpots>() == spots);
}

template <class T>
struct Metered {
  T amount{};
  TROUPE_MESSAGE(Metered, amount)
};
struct MeterWithUnit {
  std::variant<Metered<int>> last;
  std::string unit;
  TROUPE_MESSAGE(Meter, last, unit)
};
struct MeterWithNamesake {
  std::variant<Metered<int>, Metered<std::string>> last;
  TROUPE_MESSAGE(Meter, last)
};

TEST_F(StoredValues, AVariantGainsANamesakeBesideAnUnknownField) {
  write(MeterWithUnit{Metered<int>{7}, "kWh"});
  for (int life = 0; life < 2; ++life) {
    EXPECT_EQ(std::get<0>(read<MeterWithNamesake>().last).amount, 7);
  }
  EXPECT_EQ(read<MeterWithUnit>().unit, "kWh");
}

struct Renamed : Actor {
  using Protocol = actors::Protocol<Use>;
  using Function = std::function<void(Texts&)>;
  static constexpr int state_version = 2;
  explicit Renamed(Function function) : use(std::move(function)) {}
  void on_upgrade(OldState& old) { lines = old.get<PlainTexts>("value"); }
  void on(const Use&) { use(lines); }
  Function use;
  Texts lines{{0, "initial"}};
  TROUPE_STATE(lines)
};

TEST_F(StoredValues, AnUpgradeRenamesAStoredMapAndAnEmptyOneStaysEmpty) {
  const auto renamed = [this](const Renamed::Function& use) { return with<int, Renamed>(use); };
  write(Texts{{1, "a"}});
  EXPECT_EQ(renamed([](Texts& lines) { EXPECT_EQ(lines.erase(1), 1U); }), "");
  EXPECT_EQ(renamed([](Texts& lines) { EXPECT_TRUE(lines.empty()); }), "");
  EXPECT_EQ(stored().entries.size(), 1U);
}

using ForeignChar = std::conditional_t<std::is_signed_v<char>, std::uint8_t, std::int8_t>;
constexpr auto foreign_umlaut = static_cast<ForeignChar>(0xE4);

TEST_F(StoredValues, AKeyKeepsTheSignOfTheBuildThatStoredIt) {
  using Foreign = StoredMap<ForeignChar, int>;
  using Own = StoredMap<char, int>;
  write(Foreign{{foreign_umlaut, 1}, {static_cast<ForeignChar>(0x89), 5}});
  EXPECT_EQ(with<Own>([](Own& map) { map['\xE4'] += static_cast<int>(map.erase('\x89')); }), "");
  EXPECT_TRUE((read<Foreign>() == Foreign{{foreign_umlaut, 2}}));
}

TEST_F(StoredValues, TwoKeysDoNotBecomeOneChar) {
  allow_exception("does not fit its class");
  write(StoredMap<int, int>{{-28, 1}, {228, 2}});
  EXPECT_PRED2(has, (with<StoredMap<char, int>>([](auto&) {})), "keys of another type");
}

TEST_F(StoredValues, AKeyOfTimeKeepsItsStoredForm) {
  using namespace std::string_literals;
  using Map = StoredMap<chrono::duration<float, std::ratio<1, 30>>, int>;
  write(Map{});
  base::StateStore::State state = stored();
  state.entries["map/value/\x93\x01\x01\x1E"] = base::to_wire(1);
  state.entries["map/value/\x93\xCB\x40\0\0\0\0\0\0\0\x01\x1E"s] = base::to_wire(1);
  store_.save("a", 1, state, [](const auto&) {});
  EXPECT_EQ(with<Map>([](Map& map) { ++map[Map::key_type{1}], ++map[Map::key_type{2}]; }), "");
  for (auto& [key, value] : state.entries) {
    value = base::to_wire(2);
  }
  EXPECT_TRUE(stored().entries == state.entries);
}

TEST_F(StoredValues, AKeyOfTimeIsSavedOrFailsItsHandler) {
  allow_exception("needs more than 64 bits");
  allow_exception("a key of a StoredMap cannot be stored");
  using Key = chrono::duration<long double, std::ratio<1, 30>>;
  using Map = StoredMap<Key, int>;
  write(Map{{Key{0}, 1}});
  EXPECT_EQ(with<Map>([](Map& map) { ++map[Key{-0.0}]; }), "");
  for (const long double count : {1.0L / 3, std::numeric_limits<long double>::quiet_NaN()}) {
    EXPECT_PRED2(has, with<Map>([&](Map& map) { ++map[Key{count}]; }), "cannot be stored");
  }
  EXPECT_TRUE((read<Map>() == Map{{Key{0}, 2}}));
}

struct OwnGrade {
  char grade = 0;
  TROUPE_MESSAGE(OwnGrade, grade)
};
struct ForeignGrade {
  ForeignChar grade = 0;
  std::string label{};
  TROUPE_MESSAGE(ForeignGrade, grade, label)
};

TEST_F(StoredValues, UnknownFieldsStayWithCharsOfTheOtherSign) {
  using Own = std::map<char, std::vector<OwnGrade>>;
  write(std::map<ForeignChar, std::vector<ForeignGrade>>{
      {foreign_umlaut, {{foreign_umlaut, "tea"}}}, {static_cast<ForeignChar>(0x89), {}}});
  const auto change = [](Own& map) {
    map['\xE4'].emplace_back();
    map.erase('\x89');
  };
  EXPECT_EQ(with<Own>(change), "");
  EXPECT_EQ(read<Own>().size(), 1U);
  EXPECT_PRED2(has, std::string{base::as_text(stored().fields)}, "tea");
}

}  // namespace
}  // namespace troupe::actors
