#pragma once

// The messages that the node program and the driver for C++ share.

#include <array>
#include <chrono>
#include <map>
#include <set>
#include <troupe/client.hpp>
#include <tuple>
#include <variant>

#include "actors/codec/codec.hpp"
#include "actors/codec/json.hpp"

namespace till {

/// Adds one, and replies with the sum. Not safe to repeat.
struct Add {
  using Reply = int;
  std::chrono::milliseconds takes{};
  /// If set, the handler makes the file GATE.begun, and waits for the file GATE.
  std::string gate;
  TROUPE_MESSAGE(Add, takes, gate)
};
struct AddOnce {
  using Reply = int;
  std::chrono::milliseconds takes{};
  std::string gate;
  std::string id;
  static constexpr auto once = &AddOnce::id;
  TROUPE_MESSAGE(AddOnce, takes, gate, id)
};
struct Sum {
  using Reply = int;
  static constexpr bool idempotent = true;
  TROUPE_MESSAGE(Sum)
};
/// Has no reply. `how` may be "refuse", "throw", or "subscribe" to the topic of the actor's name.
struct Act {
  std::string how;
  TROUPE_MESSAGE(Act, how)
};
/// A till adds the keys of `prices` to its sum.
struct Stock {
  std::map<int, double> prices;
  double x = 0;
  TROUPE_MESSAGE(Stock, prices, x)
};

struct Circle {
  double radius = 0;
  TROUPE_MESSAGE(Circle, radius)
};
struct Label {
  std::string text;
  TROUPE_MESSAGE(Label, text)
};
struct Draw {
  using Reply = troupe::Stream<Circle>;
  int count = 0;
  TROUPE_MESSAGE(Draw, count)
};

/// This and the next four carry texts of a chosen size. A scribe notes the length of this one.
struct Note {
  std::string text;
  TROUPE_MESSAGE(Note, text)
};
/// Takes the lengths that were noted if there are so many, and else none.
struct TakeLengths {
  using Reply = std::vector<std::size_t>;
  std::size_t count = 0;
  TROUPE_MESSAGE(TakeLengths, count)
};
/// Tells another scribe a Note of each length, and replies with the lengths that were accepted.
struct Dictate {
  using Reply = std::vector<std::size_t>;
  std::string to;
  std::vector<std::size_t> lengths;
  TROUPE_MESSAGE(Dictate, to, lengths)
};
/// Comes back as the reply.
struct Say {
  using Reply = std::string;
  static constexpr bool idempotent = true;
  std::string text;
  TROUPE_MESSAGE(Say, text)
};
struct Recite {
  using Reply = troupe::Stream<Label>;
  std::size_t length = 0;
  TROUPE_MESSAGE(Recite, length)
};

/// This and the next are for worker.py.
struct Try {
  using Reply = nlohmann::json;
  static constexpr bool idempotent = true;
  std::string how;
  double x = 0;
  TROUPE_MESSAGE(Try, how, x)
};
struct TakeStock {
  using Reply = Stock;
  static constexpr bool idempotent = true;
  TROUPE_MESSAGE(TakeStock)
};
/// For a pool of commands.
struct Run {
  using Reply = std::string;
  static constexpr bool idempotent = true;
  TROUPE_MESSAGE(Run)
};

enum class Mode : std::uint8_t { off, slow, fast };
struct Place {
  double lat = 0;
  double lon = 0;
  TROUPE_MESSAGE(Place, lat, lon)
};
struct Base {
  int inherited = 0;
  TROUPE_MESSAGE(Base, inherited)
};
/// Comes back as it has arrived.
struct Echo : Base {
  using Reply = Echo;
  static constexpr bool idempotent = true;
  std::int64_t int64 = 0;
  std::uint64_t uint64 = 0;
  std::int32_t int32 = 0;
  double float64 = 0;
  float float32 = 0;
  bool flag = false;
  std::string text;
  troupe::Bytes bytes;
  std::chrono::system_clock::time_point time;
  std::chrono::sys_days day;
  std::chrono::milliseconds milliseconds{};
  std::chrono::duration<double> seconds{};
  std::optional<int> optional;
  std::variant<Circle, Label> shape;
  std::variant<std::monostate, double, std::string> choice;
  Mode mode = Mode::off;
  std::map<int, double> by_int;
  std::map<Mode, std::string> by_enum;
  std::map<std::pair<int, int>, std::string> by_pair;
  std::pair<double, std::string> pair;
  std::tuple<int, double, bool> tuple;
  nlohmann::json json = nlohmann::json::object();
  std::array<int, 3> array{};
  std::set<int> set;
  std::vector<std::uint8_t> octets;
  Place place;
  std::vector<double> floats;
  TROUPE_MESSAGE(Echo, int64, uint64, int32, float64, float32, flag, text, bytes, time, day,
                 milliseconds, seconds, optional, shape, choice, mode, by_int, by_enum, by_pair,
                 pair, tuple, json, array, set, octets, place, floats)
};

}  // namespace till
