#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <troupe/client.hpp>
#include <utility>

#include "cluster-tests/places/any_value.hpp"
#include "node/testing/cluster.hpp"

// The ways on which a value can travel.

namespace troupe::places {

/// The value at the end of a way, or else the error that its sender has got.
struct Arrival {
  std::optional<AnyValue> value{};
  std::string error{};
};
using ReportArrival = std::function<void(const std::string& way, const Arrival& arrival)>;

struct Parcel {
  AnyValue value{};
  int added = 0;
  TROUPE_MESSAGE(Parcel, value, added)
};
/// No actor handles this version, so no node reads it by position.
struct OlderParcel {
  AnyValue value{};
  TROUPE_MESSAGE(Parcel, value)
};
struct EchoValue {
  using Reply = AnyValue;
  static constexpr bool idempotent = true;
  AnyValue value{};
  TROUPE_MESSAGE(EchoValue, value)
};

struct RunErrand {
  TROUPE_MESSAGE(RunErrand)
};
struct FetchValue {
  using Reply = AnyValue;
  TROUPE_MESSAGE(FetchValue)
};
struct SendOlder {
  using Reply = base::Outcome;
  actors::ActorRef<actors::Protocol<OlderParcel>> to;
  TROUPE_MESSAGE(SendOlder, to)
};

/// A base class, so that the way through the state also needs inherited fields.
struct ValueKeeper : actors::Actor {
  AnyValue kept;
  TROUPE_STATE(kept)
};

class Courier : public ValueKeeper {
 public:
  using Protocol = actors::Protocol<Parcel, RunErrand, FetchValue, SendOlder>;
  /// What the test shares with its actors.
  struct Desk {
    AnyValue sent;
    std::optional<AnyValue> got;
    std::function<void(Courier&)> errand;
  };
  using Actor::deliver, Actor::remind, Actor::stop, Actor::subscribe;

  explicit Courier(Desk* desk) : desk_(*desk) {}
  void on(const Parcel& m) { desk_.got = m.value; }
  void on(const RunErrand&) { desk_.errand(*this); }
  void on(const actors::Undelivered&) {}  // the table misses the value
  AnyValue on(const FetchValue&) { return desk_.sent; }
  actors::Task<base::Outcome> on(SendOlder m) {
    const OlderParcel parcel{desk_.sent};
    co_return co_await m.to.send(parcel);
  }

 private:
  Desk& desk_;
  TROUPE_STATE()
};

/// Ways between the nodes of a simulated cluster.
class SimulatedWays {
 public:
  explicit SimulatedWays(std::uint64_t seed)
      : cluster_(
            seed,
            [this](node::Node& node) { node.host<Courier>(node.id().name + "/*", {}, &desk_); },
            2) {
    // The ways report these refusals of a value, and the tests judge them.
    for (const char* text : {"may take", "could not be read back", "blown", "more than 64 bits",
                             "an empty optional", "protobuf cannot read"}) {
      cluster_.allow_exception(text);
    }
    (void)run("n2/listener", [](Courier& self) { self.subscribe<Parcel>("parcels"); });
    (void)run("n2/listener", [](Courier&) {});  // by now the topic knows of it
  }

  void send(const AnyValue& value, const ReportArrival& report) {
    const auto way = [&](const char* name, const std::string& error) {
      const bool has_come =
          error.empty() &&
          cluster_.run_until([&] { return desk_.got.has_value(); }, std::chrono::seconds{30});
      report(name, {has_come ? desk_.got : std::nullopt, error});
      desk_.got.reset();
    };
    desk_.sent = value;
    const Parcel parcel{value};
    const auto far = find("n2/listener");
    const actors::ActorRef<actors::Protocol<OlderParcel>> newer{actors::AnyRef{far}};
    // An exception restarts its actor, so each value gets new ones.
    const std::string own = "n1/" + std::to_string(++values_);
    way("local", error_of(cluster_.ask(find(own), parcel)));
    way("ask", error_of(cluster_.ask(far, parcel)));
    way("tell", error_of(far.tell(parcel)));
    way("newer version", error_of(cluster_.ask(newer, OlderParcel{value})));
    const auto outcome = cluster_.ask(find(own), SendOlder{newer});
    way("send", outcome.ok() ? error_of(outcome.value()) : error_of(outcome));
    const auto reply = cluster_.ask(far, FetchValue{});
    report("reply", {reply.ok() ? std::optional{reply.value()} : std::nullopt, error_of(reply)});
    way("topic", error_of(cluster_.node("n1").publish("parcels", parcel)));
    way("deliver", run(own, [&](Courier& self) { self.deliver(far, parcel); }));
    way("reminder",
        run(own, [&](Courier& self) { self.remind(std::chrono::milliseconds{1}, parcel); }));
    const std::string error = run(own, [&](Courier& self) {
      self.kept = value;
      self.stop();
    });
    way("state", !error.empty() ? error : run(own, [&](Courier& self) { desk_.got = self.kept; }));
  }

 private:
  static std::string error_of(base::Outcome outcome) {
    return outcome == base::Outcome::accepted ? "" : std::string{to_string(outcome)};
  }
  template <class T>
  static std::string error_of(const actors::AskResult<T>& result) {
    return result.ok() ? "" : result.error().reason;
  }
  actors::ActorRef<Courier> find(const std::string& name) {
    return cluster_.node("n1").find<Courier>(name);
  }
  /// Runs the function in a handler. Returns its error.
  std::string run(const std::string& name, std::function<void(Courier&)> errand) {
    desk_.errand = std::move(errand);
    return error_of(cluster_.ask(find(name), RunErrand{}));
  }

  Courier::Desk desk_;
  int values_ = 0;
  testing::Cluster cluster_;
};

/// Ways that need a real node: those of a client, and those to a worker's own process.
class RealWays {
 public:
  /// In a worker's process, this serves its jobs and never returns.
  explicit RealWays(const std::string& folder) : node_(config_for(folder)) {
    node_.host<Mirror>("mirror");
    node_.host<Mirror>("threads", {.workers = 1});
    node_.host<Mirror>("processes", {.workers = 1, .own_process = true});
    node_.start().value();
    node_.wait_until_ready(patience).value();
  }

  void send(const AnyValue& value, const ReportArrival& report) {
    const auto way = [&](const char* name, const actors::AskResult<AnyValue>& reply) {
      report(name, reply.ok() ? Arrival{reply.value()} : Arrival{.error = reply.error().reason});
    };
    const Client& client = client_ ? *client_ : client_.emplace(node_.address());
    const EchoValue echo{value};
    way("client", client.find<Mirror>("mirror").ask(echo, patience).get());
    way("own process", node_.find<Mirror>("processes").ask(echo, patience).get());
    try {
      const auto result = client.submit<Mirror>("threads", echo, {.attempts = 1}).poll(patience);
      result ? way("batch", result->reply) : report("batch", {});
    } catch (const ClientError& error) {
      report("batch", {.error = error.what()});
    }
  }

 private:
  static constexpr std::chrono::seconds patience{120};

  struct Mirror : actors::Actor {
    using Protocol = actors::Protocol<EchoValue>;
    AnyValue on(const EchoValue& m) { return m.value; }
  };

  static node::Config config_for(const std::string& folder) {
    return {.name = "real",
            .listen = "tcp://127.0.0.1:0",
            .store = folder,
            .workers = 2,
            .log_level = base::LogLevel::error};
  }

  node::Node node_;
  std::optional<Client> client_;
};

}  // namespace troupe::places
