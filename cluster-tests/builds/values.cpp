// A user's program that shows whether stored values mean the same in two builds of it:
//
//   one-build write --store DIR
//   other-build check --store DIR
//
// Both take the flags of a node, and exit with 0 if all is right. `check` also changes each value,
// so run it again, with any build. The builds may differ in msgpack-cxx, nlohmann-json, the sign of
// char and -ffast-math, and may run in any locale.

#include <algorithm>
#include <array>
#include <bit>
#include <chrono>
#include <clocale>
#include <cstdint>
#include <cstring>
#include <iostream>
#include <locale>
#include <map>
#include <string>
#include <troupe/json.hpp>
#include <troupe/troupe.hpp>
#include <variant>
#include <vector>

namespace {

using namespace std::chrono_literals;
using Seconds = std::chrono::duration<double>;
using Frames = std::chrono::duration<float, std::ratio<1, 30>>;

/// The reply names what is wrong.
struct Visit {
  using Reply = std::string;
  bool is_first = false;
  TROUPE_MESSAGE(Visit, is_first)
};
struct UseNanAsKey {
  std::uint64_t bits = 0x7FF8'0000'0000'0000;
  TROUPE_MESSAGE(UseNanAsKey, bits)
};

template <class T>
struct Stamped {
  T value{};
  TROUPE_MESSAGE(Stamped, value)
};

/// The smallest subnormal number, -0.0, infinity and NaN. -ffast-math leaves bits alone.
constexpr std::array<std::uint64_t, 4> odd_bits{1, 1ULL << 63U, 0x7FFULL << 52U, 0xFFFULL << 51U};

class Values : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Visit, UseNanAsKey>;

  std::string on(const Visit& visit) {
    if (visit.is_first) {
      fill();
    }
    std::string wrong;
    const auto expect = [&](const char* what, bool holds) { wrong += holds ? "" : what; };
    expect(" chars", picture_ == std::vector<char>{'\x89', 'P'});
    expect(" wchar_t", wide_ == static_cast<wchar_t>(-2));
    expect(" map-of-chars", plain_['\xE4']++ == visits_ && plain_.size() == 1);
    expect(" tag", stamp_.index() == 1 && std::get<1>(stamp_).value.is_number_float());
    std::vector<std::uint64_t> bits(odd_.size());
    std::memcpy(bits.data(), odd_.data(), sizeof(double) * odd_.size());
    expect(" odd-floats", std::ranges::equal(bits, odd_bits));
    expect(" keys-of-chars", count(letters_, 256, [](int i) { return static_cast<char>(i); }));
    expect(" keys-of-seconds", count(samples_, 1'000, [](int i) { return Seconds{i * 0.001}; }));
    expect(" keys-of-frames", count(frames_, 100, [](int i) { return Frames{i}; }));
    ++visits_;
    return wrong;
  }
  void on(const UseNanAsKey& m) { ++samples_[Seconds{std::bit_cast<double>(m.bits)}]; }

 private:
  void fill() {
    picture_ = {'\x89', 'P'};
    wide_ = static_cast<wchar_t>(-2);
    stamp_.emplace<1>().value = 2.0;
    odd_.resize(odd_bits.size());
    std::memcpy(odd_.data(), odd_bits.data(), sizeof(double) * odd_.size());
  }
  /// Each visit counts under the same keys. So a key that is lost, or there twice, shows.
  template <class Map, class Key>
  bool count(Map& map, int size, Key key) const {
    bool is_right = true;
    for (int i = 0; i < size; ++i) {
      is_right = map[key(i)]++ == visits_ && is_right;
    }
    return is_right && map.size() == static_cast<std::size_t>(size);
  }

  int visits_ = 0;
  std::vector<char> picture_;
  wchar_t wide_ = 0;
  std::map<char, int> plain_;
  std::variant<Stamped<int>, Stamped<nlohmann::json>> stamp_;
  std::vector<double> odd_;
  troupe::StoredMap<char, int> letters_;
  troupe::StoredMap<Seconds, int> samples_;
  troupe::StoredMap<Frames, int> frames_;
  TROUPE_STATE(visits_, picture_, wide_, plain_, stamp_, odd_, letters_, samples_, frames_)
};

struct Item {
  double price = 0;
  char grade = '\xE4';
  TROUPE_MESSAGE(Item, price, grade)
};
struct LabelledItem {
  double price = 0;
  char grade = '\xE4';
  std::string label{};
  TROUPE_MESSAGE(LabelledItem, price, grade, label)
};

/// The version without labels knows an item only by its numbers, and has to keep its label.
template <class Row>
class Cart : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Visit>;

  std::string on([[maybe_unused]] const Visit& visit) {
    items_.insert(items_.begin(), Row{static_cast<double>(items_.size())});
    if constexpr (std::is_same_v<Row, LabelledItem>) {
      if (visit.is_first) {
        items_.back().label = "tea";
      }
      return items_.back().label == "tea" ? "" : " label";
    }
    return {};
  }

 private:
  std::vector<Row> items_;
  TROUPE_STATE(items_)
};

/// One life of a node. Returns what is wrong.
template <class Row>
std::string visit_all(const troupe::Config& config, bool is_first) {
  troupe::Node node{config};
  node.host<Values>("values/*");
  node.host<Cart<Row>>("cart/*");
  node.start().value();
  node.wait_until_ready(60s).value();
  const auto visit = [&](const auto& actor) {
    const auto reply = actor.ask(Visit{is_first}, 60s).get();
    return reply.ok() ? reply.value() : " " + reply.error().text();
  };
  const auto values = node.find<Values>("values/1");
  const std::string wrong = visit(values) + visit(node.find<Cart<Row>>("cart/1"));
  return wrong + (values.ask(UseNanAsKey{}, 60s).get().ok() ? " NaN-as-key" : "");
}

}  // namespace

int main(int argc, char** argv) {
  // NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread runs yet
  if (std::setlocale(LC_ALL, "") != nullptr) {
    std::locale::global(std::locale{""});
  }
  const auto config = troupe::Config::from_command_line(argc, argv, troupe::Config::with_arguments);
  const std::string mode = config.arguments.empty() ? "" : config.arguments.front();
  if (mode != "write" && mode != "check") {
    std::cerr << "usage: values write|check --store DIR\n";
    return 2;
  }
  std::string wrong = mode == "check" ? visit_all<Item>(config, false) : "";
  wrong += visit_all<LabelledItem>(config, mode == "write");
  std::cout << (wrong.empty() ? "all values are right" : "wrong:" + wrong) << '\n';
  return wrong.empty() ? 0 : 1;
}
