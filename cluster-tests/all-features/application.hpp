#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "actors/message/protocol.hpp"
#include "cluster-tests/all-features/history.hpp"
#include "node/node.hpp"

/// A bank that uses all features at once. Its actors keep the id of each message in their state,
/// or write it into the history.
namespace troupe::all_features {

/// Accounts under each form of name. Senders get no payments, so only their own unfinished work
/// wakes them after the load. Receivers also pay each other.
inline constexpr std::array senders{"account/a", "account/b", "account/c", "account/d",
                                    "account/e", "treasury",  "firm/till"};
inline constexpr std::array receivers{"account/x", "account/y", "account/z", "vault",
                                      "firm/branch/1"};

/// Accounts stall/1 and so on. They stay awake, and get only Work.
inline constexpr int stalls = 24;

/// What the receiver of a payment does.
enum class Twist : std::uint8_t { none, waits, refuses_odd_ids, throws_at_times };

/// Messages with consecutive ids.
struct Span {
  Id id = 0;
  Id count = 0;
  TROUPE_MESSAGE(Span, id, count)
};
/// The stored effects of an account, each list in the order of handling.
struct Book {
  Id payments = 0;
  std::vector<Span> paid;
  std::vector<Span> credited;
  std::vector<Span> returned;
  std::vector<Span> noted;
  TROUPE_MESSAGE(Book, payments, paid, credited, returned, noted)
};

/// Delivers a Credit for each id. Replies with the number of payments so far.
struct Pay {
  using Reply = Id;
  std::optional<Id> request;
  Span ids;
  std::string to;
  Twist twist = Twist::none;
  static constexpr auto once = &Pay::request;
  TROUPE_MESSAGE(Pay, request, ids, to, twist)
};
struct Credit {
  Id id = 0;
  Twist twist = Twist::none;
  TROUPE_MESSAGE(Credit, id, twist)
};
struct Note {
  Id id = 0;
  TROUPE_MESSAGE(Note, id)
};
/// Fills a slow link. Its receiver adds "landed" to the history.
struct Crate {
  Id id = 0;
  std::string cargo;
  TROUPE_MESSAGE(Crate, id, cargo)
};
/// Tells a Note for each id, until one is not accepted. Replies with their number.
struct Spread {
  using Reply = Id;
  Span ids;
  std::string to;
  TROUPE_MESSAGE(Spread, ids, to)
};
/// Starts or stops lamp/ID from a stored handler.
struct Switch {
  Id id = 0;
  bool is_on = false;
  TROUPE_MESSAGE(Switch, id, is_on)
};
/// Its handler changes the state, and throws.
struct Stumble {
  Id id = 0;
  static constexpr bool idempotent = true;
  TROUPE_MESSAGE(Stumble, id)
};
struct Read {
  using Reply = Book;
  static constexpr bool idempotent = true;
  TROUPE_MESSAGE(Read)
};
/// For the pool, clerks and accounts: a coroutine that waits.
struct Work {
  Id id = 0;
  Id time_ms = 0;
  TROUPE_MESSAGE(Work, id, time_ms)
};
/// For alarm/ID, which rings some seconds later by a timer.
struct WindUp {
  TROUPE_MESSAGE(WindUp)
};
struct Tick {
  TROUPE_MESSAGE(Tick)
};

using Accounts = actors::Protocol<Pay, Credit, Note, Crate, Spread, Switch, Stumble, Read, Work>;

void host_application(node::Node& node, History& history);

}  // namespace troupe::all_features
