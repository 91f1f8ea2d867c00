#pragma once

#include <algorithm>
#include <cstdlib>
#include <fstream>
#include <iostream>
#include <iterator>
#include <map>
#include <optional>
#include <stdexcept>
#include <troupe/client.hpp>

#include "cluster-tests/versions/version.hpp"

// The actors and the callers, for any list of changes. A cell is called CHANGE.PLACE, and its
// actors have that as their key. Variables of the environment:
//
//   ROLE   node; hold: a node whose stored work stays stored; caller: a node that hosts nothing;
//          or client
//   CELLS  those that a caller or a client tries. A node hosts their names one by one, so that
//          its check reports on each
//   NOTES  the file to which each outcome is appended

namespace versions {

inline std::string variable(const char* name) {
  const char* const value = std::getenv(name);  // NOLINT(concurrency-mt-unsafe): none is set
  return value != nullptr ? value : "";
}

inline std::string change_of(const std::string& cell) {
  return cell.substr(0, cell.find('.'));
}
inline std::string place_of(const std::string& cell) {
  return cell.substr(cell.find('.') + 1);
}

inline void note(const std::string& cell, const char* outcome, std::string text = {}) {
  std::ranges::replace(text, '\n', ' ');
  std::ofstream{variable("NOTES"), std::ios::app} << cell + '\t' + outcome + '\t' + text + '\n';
}

/// What each handler does with the value that it has got.
inline void take(const std::string& cell, const std::string& meaning) {
  if (variable("ROLE") == "hold") {
    note(cell, "held", meaning);
    throw troupe::RetryAfter{std::chrono::milliseconds{500}};
  }
  note(cell, "read", meaning);
}

template <class Change>
typename Change::Value sample_of(const std::string& cell) {
  typename Change::Value value;
  value.cell = cell;
  value.fill();
  return value;
}

/// Comes behind the message of a topic, so that the test need not wait for one that was lost.
struct Mark {
  TROUPE_MESSAGE(Mark)
};

template <class Change>
struct ValueHandler {
  void on(const typename Change::Value& value) {
    if (place_of(value.cell) == "undelivered") {
      throw troupe::Refusal{"take it back"};
    }
    take(value.cell, value.meaning());
  }
};

template <class Change>
struct FetchHandler {
  typename Change::Value on(const typename Change::Fetch& fetch) {
    if (place_of(fetch.id) == "once" && variable("ROLE") != "hold") {
      note(fetch.id, "read", "the handler has run again");
    }
    return sample_of<Change>({});
  }
};

template <class Change>
struct ReplyHandler {
  void on(const troupe::Replied<typename Change::Fetch>& replied) {
    take(std::string{Change::name} + ".replied", replied.reply.meaning());
  }
};

template <class... Changes>
struct Worker : troupe::Actor, ValueHandler<Changes>... {
  using Protocol = troupe::Protocol<typename Changes::Value...>;
  using ValueHandler<Changes>::on...;
};

/// Sends and receives the messages of all changes.
template <class... Changes>
class Desk : public troupe::Actor,
             public ValueHandler<Changes>...,
             public FetchHandler<Changes>...,
             public ReplyHandler<Changes>... {
 public:
  using Protocol = troupe::Protocol<Fill, Mark, troupe::Missed, typename Changes::Value...,
                                    typename Changes::Fetch...>;
  using ValueHandler<Changes>::on...;
  using FetchHandler<Changes>::on...;
  using ReplyHandler<Changes>::on...;

  void on(const Fill& /*unused*/) { (begin<Changes>(key()), ...); }
  void on(const Mark& /*unused*/) { note(key(), "marked"); }
  void on(const troupe::Missed& /*unused*/) { note(key(), "refused"); }
  void on(const troupe::Undelivered& notice) {
    std::string meaning = "no message that it knows";
    const auto look = [&meaning](const auto& message) {
      meaning = message.ok() ? message.value().meaning() : meaning;
    };
    (look(notice.message<typename Changes::Value>()), ...);
    take(key(), place_of(key()) == "undelivered" ? meaning : "it came back: " + notice.why);
  }

 private:
  template <class Change>
  void begin(const std::string& cell) {
    using Value = typename Change::Value;
    using Fetch = typename Change::Fetch;
    const std::string place = place_of(cell);
    if (place.ends_with("topic")) {
      if (change_of(cell) == Change::name) {
        subscribe<Value>(cell);
      }
      subscribe<Mark>(cell);
    } else if (change_of(cell) != Change::name) {
      return;
    } else if (place == "reminder") {
      remind(troupe::Duration{}, sample_of<Change>(cell));
    } else if (place == "replied") {
      deliver(find<troupe::Protocol<Fetch>>("peer", cell), Fetch{});
    } else {
      deliver(find<troupe::Protocol<Value>>(place == "job" ? "pool" : "peer/" + cell),
              sample_of<Change>(cell));
    }
  }

  TROUPE_STATE()
};

/// The places of a struct within a state.
template <class Change>
struct Drawers {
  using Value = typename Change::Value;
  std::optional<Value> nested;
  std::vector<Value> list;
  std::map<std::string, Value> map;
  TROUPE_MESSAGE(Drawers, nested, list, map)

  void fill(const std::string& place) {
    if (place == "state-nested") {
      nested = sample_of<Change>({});
    } else if (place == "state-list") {
      list.push_back(sample_of<Change>({}));
    } else {
      map["key"] = sample_of<Change>({});
    }
  }
  [[nodiscard]] std::string meaning() const {
    return nested          ? nested->meaning()
           : !list.empty() ? list.front().meaning()
           : !map.empty()  ? map.begin()->second.meaning()
                           : "nothing";
  }
};

template <class Change>
class Shelf : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Fill, Show>;

  void on(const Fill& /*unused*/) {
    if (place_of(key()) == "state-stored-map") {
      items_["key"] = sample_of<Change>({});
    } else {
      drawers_.fill(place_of(key()));
    }
  }
  [[nodiscard]] std::string on(const Show& /*unused*/) const {
    return items_.contains("key") ? items_.at("key").meaning() : drawers_.meaning();
  }

 private:
  Drawers<Change> drawers_;
  troupe::StoredMap<std::string, typename Change::Value> items_;
  TROUPE_STATE(drawers_, items_)
};

inline std::vector<std::string> cells() {
  std::istringstream words{variable("CELLS")};
  return {std::istream_iterator<std::string>{words}, {}};
}

/// `way` is a node or a client.
template <class Change, class Way>
void call(Way& way, const std::string& cell) {
  using Value = typename Change::Value;
  using Fetch = typename Change::Fetch;
  if (change_of(cell) != Change::name) {
    return;
  }
  const auto desk = way.template find<troupe::Protocol<Value, Fetch>>("desk", cell);
  if (cell.ends_with("topic")) {
    try {
      (void)way.publish(cell, sample_of<Change>(cell));
    } catch (const std::exception& error) {
      note(cell, "refused", error.what());
    }
    (void)way.publish(cell, Mark{});
  } else if (cell.ends_with("ask")) {
    if (const auto done = desk.ask(sample_of<Change>(cell), std::chrono::minutes{1}).get();
        !done.ok()) {
      note(cell, "refused", done.error().text());
    }
  } else {
    const auto reply = desk.ask(Fetch{cell}, std::chrono::minutes{1}).get();
    note(cell, reply.ok() ? "read" : "refused",
         reply.ok() ? reply.value().meaning() : reply.error().text());
  }
}

template <class Change>
void host_states(troupe::Node& node, const std::string& cell) {
  if (change_of(cell) != Change::name) {
    return;
  }
  if (place_of(cell) == "state") {
    node.host<typename Change::State>("shelf/" + cell);
  } else if (place_of(cell).starts_with("state")) {
    node.host<Shelf<Change>>("shelf/" + cell);
  }
}

template <class... Changes>
int run(int argc, char** argv) try {
  if (variable("ROLE") == "client") {
    const troupe::Client client{argv[1]};
    for (const std::string& cell : cells()) {
      (call<Changes>(client, cell), ...);
    }
    return 0;
  }
  troupe::Node node{troupe::Config::from_command_line(argc, argv)};
  if (variable("ROLE") == "caller") {
    if (node.start().ok() && node.wait_until_ready(std::chrono::minutes{1}).ok()) {
      for (const std::string& cell : cells()) {
        (call<Changes>(node, cell), ...);
      }
      note("caller", "done");
    }
    return node.run();
  }
  node.host<Desk<Changes...>>("desk/*");
  node.host<Desk<Changes...>>("peer/*");
  node.host<Worker<Changes...>>("pool", {.workers = 2});
  for (const std::string& cell : cells()) {
    (host_states<Changes>(node, cell), ...);
    if (!place_of(cell).starts_with("state")) {
      node.host<Desk<Changes...>>("desk/" + cell);
    }
  }
  return node.run();
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 1;
}

}  // namespace versions
