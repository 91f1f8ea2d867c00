// Two versions of a program, for class_changes.test.py. Each row of its table is a pattern.
// `class-changes old` or `new` lets the actor of each row add 1 to its fields, and prints them.

#include <chrono>
#include <iostream>
#include <map>
#include <set>
#include <string>
#include <troupe/codec.hpp>
#include <troupe/troupe.hpp>
#include <unordered_map>
#include <variant>
#include <vector>

namespace {

/// The numbers "n" and "x", as far as a version has them, under whatever names it stores them.
using Values = std::map<std::string, std::int64_t>;

struct Step {
  using Reply = Values;
  TROUPE_MESSAGE(Step)
};

// NOLINTNEXTLINE(cppcoreguidelines-macro-usage): an item serves as a struct and as a base class
#define STORED(...)                 \
  TROUPE_MESSAGE(Item, __VA_ARGS__) \
  TROUPE_STATE(__VA_ARGS__)

// The changes.

template <class Number>
struct One {
  Number n{};
  Values step() { return {{"n", static_cast<std::int64_t>(++n)}}; }
  STORED(n)
};
using Plain = One<std::int64_t>;
struct Two {
  int n = 0;
  int x = 0;
  Values step() { return {{"n", ++n}, {"x", ++x}}; }
  STORED(n, x)
};
struct Renamed {
  int m = 0;
  Values step() { return {{"n", ++m}}; }
  STORED(m)
};
struct Declared : Renamed {
  static constexpr std::array former_fields{troupe::FormerField{.name = "n", .now = "m"}};
};
struct Dropped : Plain {
  static constexpr std::array former_fields{troupe::FormerField{.name = "x"}};
};
struct Spelled {
  int n = 0;
  Values step() { return {{"n", ++n}}; }
  STORED(this->n)
};
template <class Time>
struct Timed {
  Time n{};
  Values step() { return {{"n", (++n - Time{}).count()}}; }
  STORED(n)
};

// The places.

template <class Item>
struct InClass : troupe::Actor, Item {
  using Protocol = troupe::Protocol<Step>;
  Values on(const Step&) { return Item::step(); }
};
template <class Item, int version = 1>
struct InBase : InClass<Item> {
  static constexpr int state_version = version;
  void on_upgrade(const troupe::OldState&)
    requires(version > 1)
  {}
  int own = 0;
  TROUPE_STATE(own)
};
template <class Holder>
struct Field {
  Holder value{};
  Values step() {
    if constexpr (requires { typename Holder::key_type; }) {
      return value[{}].step();
    } else if constexpr (requires { value.resize(1); }) {
      value.resize(1);
      return value.front().step();
    } else {
      return value.step();
    }
  }
  TROUPE_STATE(value)
};
template <class Item>
using InPlainBase = InBase<Item>;
template <class Item>
using InStruct = InClass<Field<Item>>;
template <class Item>
using InList = InClass<Field<std::vector<Item>>>;
template <class Item>
using InMap = InClass<Field<std::map<std::string, Item>>>;
template <class Item>
using InHashMap = InClass<Field<std::unordered_map<int, Item>>>;
template <class Item>
using InPairMap = InClass<Field<std::map<std::pair<int, int>, Item>>>;
template <class Item>
using InStoredMap = InClass<Field<troupe::StoredMap<int, Item>>>;

// Single rows.

struct Upgraded : Renamed {
  static constexpr int state_version = 2;
  void on_upgrade(const troupe::OldState& old) { m = old.get<int>("n"); }
  TROUPE_STATE()  // NOLINT(bugprone-derived-method-shadowing-base-method)
};
struct WronglyUpgraded : Timed<std::chrono::seconds> {
  static constexpr int state_version = 2;
  void on_upgrade(const troupe::OldState& old) { n = old.get<std::chrono::seconds>("n"); }
};
struct DroppingUpgrade : Field<std::vector<Timed<std::chrono::sys_seconds>>> {
  static constexpr int state_version = 2;
  static void on_upgrade(const troupe::OldState& old) { old.drop("value"); }
};
struct SpelledMap {
  troupe::StoredMap<int, Plain> value;
  Values step() { return value[0].step(); }
  TROUPE_STATE(this->value)
};
struct RenamedMap {
  troupe::StoredMap<int, Plain> other;
  Values step() { return other[0].step(); }
  TROUPE_STATE(other)
};
struct DeclaredMap : RenamedMap {
  static constexpr std::array former_fields{troupe::FormerField{.name = "value", .now = "other"}};
};
/// Appends to a list, beside the fields of Item.
template <class Item, class List>
struct Appending : Item {
  List list;
  Values step() {
    typename List::value_type element{};
    if constexpr (requires { element.n; }) {
      element.n = static_cast<decltype(element.n)>(0.1);
    }
    list.insert(list.end(), element);
    list.insert(list.end(), element);
    return Item::step();
  }
  TROUPE_STATE(list)
};
/// Counts in the first alternative, beside the field x of Item.
template <class Item, class... Held>
struct Choice : Item {
  std::variant<Held...> choice;
  Values step() {
    Values values = Item::step();
    if constexpr (auto& held = std::get<0>(choice); requires { held.n; }) {
      values["n"] = ++held.n;
    } else {
      values["n"] = static_cast<std::int64_t>(++held);
    }
    return values;
  }
  TROUPE_STATE(choice)
};

class Table {
 public:
  Table(troupe::Node& node, bool is_new) : node_(node), is_new_(is_new) {}

  template <class Old, class New>
  void add(const std::string& row) {
    is_new_ ? node_.host<New>(row + "/*") : node_.host<Old>(row + "/*");
    rows_.push_back(row);
  }
  template <class Old, class New>
  void add_in_class(const std::string& row) {
    add<InClass<Old>, InClass<New>>(row);
  }
  template <template <class> class In>
  void add_path(const std::string& place) {
    add<In<Plain>, In<Two>>("add." + place);
    add<In<Two>, In<Plain>>("remove." + place);
    add<In<Plain>, In<Renamed>>("rename." + place);
    add<In<Spelled>, In<Plain>>("respell." + place);
    add<In<Plain>, In<One<double>>>("to-float." + place);
    add<In<Plain>, In<Timed<std::chrono::sys_seconds>>>("to-time." + place);
    add<In<Plain>, In<Declared>>("former." + place);
  }

  void step() {
    const auto ask = [this](const std::string& row) {
      return node_.find<troupe::Protocol<Step>>(row, 1).ask(Step{}, wait);
    };
    // All at once, because a refused actor tries for a second to start.
    std::map<std::string, decltype(ask(""))> asks;
    for (const std::string& row : rows_) {
      asks.emplace(row, ask(row));
    }
    for (auto& [row, open] : asks) {
      const auto reply = std::move(open).get();
      std::cout << row;
      if (reply.ok()) {
        std::cout << " ok";
        for (const auto& [name, value] : reply.value()) {
          std::cout << ' ' << name << '=' << value;
        }
      } else {
        std::cout << (reply.error().kind == troupe::AskError::Kind::not_run ? " refused"
                                                                            : " fails");
      }
      std::cout << '\n';
    }
  }

  static constexpr std::chrono::seconds wait{120};

 private:
  troupe::Node& node_;
  bool is_new_;
  std::vector<std::string> rows_;
};

void add_rows(Table& table) {
  using namespace std::chrono;
  table.add_path<InClass>("class");
  table.add_path<InPlainBase>("base");
  table.add_path<InStruct>("struct");
  table.add_path<InList>("list");
  table.add_path<InMap>("map");
  table.add_path<InHashMap>("hash-map");
  table.add_path<InPairMap>("pair-map");
  table.add_path<InStoredMap>("stored-map");
  table.add_in_class<Plain, Upgraded>("upgrade");
  table.add_in_class<Plain, WronglyUpgraded>("wrong-upgrade");
  table.add<InList<Two>, InClass<DroppingUpgrade>>("to-time.dropped");
  table.add_in_class<Plain, Timed<nanoseconds>>("to-nanoseconds");
  table.add_in_class<Timed<milliseconds>, Timed<seconds>>("coarser");
  table.add<InHashMap<Two>, InStoredMap<Dropped>>("to-stored-map");
  table.add<InClass<SpelledMap>, InStoredMap<Plain>>("respell-map");
  table.add<InClass<SpelledMap>, InBase<Field<troupe::StoredMap<int, Plain>>, 2>>(
      "upgrade.respelled-map");
  table.add<InClass<Spelled>, InBase<Plain, 2>>("upgrade.respelled");
  table.add<InStoredMap<Plain>, InClass<RenamedMap>>("rename-map");
  table.add<InStoredMap<Plain>, InClass<DeclaredMap>>("former-map");
  table.add_in_class<Appending<Two, std::vector<One<double>>>,
                     Appending<Plain, std::vector<One<float>>>>("narrower");
  table.add_in_class<Appending<Two, std::vector<std::pair<int, int>>>,
                     Appending<Plain, std::set<std::pair<int, int>>>>("to-set");
  table.add_in_class<Choice<Two, int, std::string>, Choice<Plain, double, std::string>>(
      "alternative");
  table.add_in_class<Choice<Two, double, float>, Choice<Plain, double, std::string>>(
      "lost-namesake");
  table.add_in_class<Choice<Two, Plain>, Choice<Plain, Plain, Two>>("new-namesake");
}

}  // namespace

int main(int argc, char** argv) try {
  const auto config = troupe::Config::from_command_line(argc, argv, troupe::Config::with_arguments);
  troupe::Node node{config};
  Table table{node, config.arguments.at(0) == "new"};
  add_rows(table);
  node.wait_until_ready(Table::wait).value();
  table.step();
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
