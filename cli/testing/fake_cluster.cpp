#include "cli/testing/fake_cluster.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>
#include <variant>

#include "clients/cpp/connection.hpp"

namespace troupe::cli::testing {

namespace {

struct Increment {
  std::int64_t by = 1;
  TROUPE_MESSAGE(Increment, by)
};
struct Get {
  TROUPE_MESSAGE(Get)
};
struct Create {
  std::string name;
  std::string email;
  TROUPE_MESSAGE(Create, name, email)
};
struct Cell {
  std::int64_t row = 0;
  std::optional<double> weight;
  TROUPE_MESSAGE(Cell, row, weight)
};
struct Fill {
  std::vector<Cell> cells;
  std::map<std::string, std::int64_t> counts;
  base::Bytes blob;
  bool flag = false;
  TROUPE_MESSAGE(Fill, cells, counts, blob, flag)
};
struct CounterArgs {
  std::int64_t start = 0;
  TROUPE_MESSAGE(CounterArgs, start)
};

template <class... Messages>
std::vector<base::StructSchema> schemas() {
  std::vector<base::StructSchema> structs;
  ((void)base::schema_of<Messages>(structs), ...);
  return structs;
}

/// Empty if the request has another message.
template <class Message>
std::optional<Message> message_in(const Request& request) {
  if (request.type != base::fnv1a(Message::troupe_message_name())) {
    return std::nullopt;
  }
  return base::from_wire<Message>(request.body).value();
}

Answer no_actor(const std::string& name) {
  return refusal(base::Errc::not_found, "no actor '" + name + "' in the cluster (3 nodes asked)");
}

clients::Answer client_answer_of(const base::Result<Answer>& answer) {
  using Fate = actors::AskError::Kind;
  if (!answer.ok()) {
    const base::Error& error = answer.error();
    return {
        .error = actors::AskError{Fate::not_run, base::Outcome::node_lost, error.context, error.code},
        .unsent = error};
  }
  if (const auto* failure = std::get_if<Failure>(&*answer)) {
    return {.error = *failure};
  }
  if (const auto* outcome = std::get_if<base::Outcome>(&*answer)) {
    return {.receipt = *outcome};
  }
  return {.body = std::get<base::Bytes>(*answer)};
}

/// Answers all open calls in their order, once one of them is awaited. Not thread-safe.
class FakeConnection final : public clients::Connection {
 public:
  explicit FakeConnection(FakeCluster& cluster)
      : Connection(clients::DialerOptions{}, {}, cluster.clock), cluster_(cluster) {}

  clients::SharedCall start(clients::Request&& request) override {
    open_.emplace_back(std::make_shared<clients::Call>())->request = std::move(request);
    return open_.back();
  }
  using Connection::wait;
  bool wait(clients::Call& /*call*/, base::TimePoint /*until*/) override {
    cluster_.requests_at_once_max = std::max(cluster_.requests_at_once_max, open_.size());
    for (const clients::SharedCall& call : std::exchange(open_, {})) {
      const clients::Request& own = call->request;
      if (own.delay > base::Duration{}) {
        cluster_.pause(own.delay);
      }
      call->answer = cluster_.request(own);
      call->is_done = true;
    }
    return true;
  }
  [[nodiscard]] bool has_been_connected() const override { return cluster_.has_been_reached; }

 private:
  FakeCluster& cluster_;
  std::vector<clients::SharedCall> open_;
};

}  // namespace

std::shared_ptr<clients::Connection> FakeCluster::connection() {
  return std::make_shared<FakeConnection>(*this);
}

FakeCluster::FakeCluster() {
  types.kinds = {{"counter",
                  "CounterArgs",
                  {{"Increment", ""}, {"Get", "int", true}},
                  schemas<Increment, Get, CounterArgs>()},
                 {"users", "", {{"Create", "User", false, "email"}}, schemas<Create>()},
                 {"matrix", "", {{"Fill", "int"}}, schemas<Fill>()}};
  names = {{"grid", "matrix", "n1", 1, 7, "running"},
           {"hits", "counter", "n2", 3, 12884901889, "running"},
           {"people", "users", "n1", 1, 5, "running"}};
  status = {.cluster = "demo", .node = "n1", .ready = true, .epoch = 41, .members = {}};
  status.members = {{"n1", 1, "up", "tcp://127.0.0.1:7401", 412, 8100, 3, 7980000},
                    {"n2", 1, "up", "tcp://127.0.0.1:7402", 398, 7900, 0, 7980000},
                    {"n3", 2, "leaving", "tcp://127.0.0.1:7403", -1, -1, -1, -1}};
}

void FakeCluster::pause(base::Duration duration) {
  clock.advance(duration);
  if (on_pause) {
    on_pause();
  }
}

clients::Answer FakeCluster::request(const Request& request) {
  return client_answer_of(answer(request));
}

std::vector<clients::Answer> FakeCluster::request_all(std::span<const Request> requests) {
  requests_at_once_max = std::max(requests_at_once_max, requests.size());
  return Cluster::request_all(requests);
}

base::Result<Answer> FakeCluster::answer(const Request& request) {
  if (!connection_errors.empty()) {
    const base::Error error = connection_errors.front();
    connection_errors.pop_front();
    return error;
  }
  has_been_reached = true;
  if (request.target == control::actor_name) {
    return answer_control(request);
  }
  messages.push_back(request);
  if (on_message) {
    return on_message(request);
  }
  return request.wants_receipt ? Answer{base::Outcome::accepted} : Answer{base::Bytes{}};
}

base::Result<Answer> FakeCluster::answer_control(const Request& request) {
  const auto named = [&](const std::string& name) {
    return std::ranges::find(names, name, &control::NameRow::name);
  };
  const auto kind_named = [&](const std::string& kind) {
    return std::ranges::find(types.kinds, kind, &control::KindRow::kind);
  };
  if (message_in<control::Status>(request)) return reply_with(status);
  if (const auto list = message_in<control::List>(request)) {
    control::ListReply reply{names};
    std::erase_if(reply.names,
                  [&](const auto& row) { return !row.name.starts_with(list->prefix); });
    return reply_with(reply);
  }
  if (message_in<control::Tree>(request)) return reply_with(control::TreeReply{tree});
  if (const auto start = message_in<control::Start>(request)) {
    return reply_with(control::StartReply{start->name});
  }
  if (message_in<control::Types>(request)) return reply_with(types);
  if (message_in<control::Ledger>(request)) return reply_with(ledger);
  if (message_in<control::Health>(request)) return reply_with(health);
  if (message_in<control::Drain>(request)) {
    drain_timeouts.push_back(request.timeout);
    return reply_with(drained);
  }
  if (const auto cordon = message_in<control::Cordon>(request)) {
    return reply_with(control::CordonReply{cordon->node, cordon->is_cordoned});
  }
  if (const auto rebalance = message_in<control::Rebalance>(request)) {
    rebalances += rebalance->is_dry_run ? 0 : 1;
    return reply_with(control::RebalanceReply{moves, {}, rebalance->moves_pinned});
  }
  if (const auto describe = message_in<control::Describe>(request)) {
    const auto row = named(describe->name);
    return row == names.end() ? no_actor(describe->name)
                              : reply_with(control::DescribeReply{*row, *kind_named(row->kind)});
  }
  if (const auto asked = message_in<control::Why>(request)) {
    const auto row = named(asked->name);
    if (row == names.end()) {
      return no_actor(asked->name);
    }
    control::WhyReply reply = why;
    reply.where = *row;
    return holder_is_silent
               ? refusal(base::Errc::timed_out, "node '" + row->node + "', which holds '" +
                                                    row->name + "', does not answer")
               : reply_with(reply);
  }
  if (const auto spawn = message_in<control::Spawn>(request)) {
    spawned.push_back(*spawn);
    if (kind_named(spawn->kind) == types.kinds.end()) {
      return refusal(base::Errc::not_found, "no kind '" + spawn->kind + "'");
    }
    if (named(spawn->name) != names.end()) {
      return refusal(base::Errc::already_exists, "the name '" + spawn->name + "' is taken");
    }
    names.push_back(
        {spawn->name, spawn->kind, spawn->node.empty() ? "n1" : spawn->node, 1, 9, "running"});
    return reply_with(names.back());
  }
  if (const auto stop = message_in<control::Stop>(request)) {
    const auto row = named(stop->name);
    if (row == names.end()) {
      return refusal(base::Errc::not_found, "no such name; did you mean 'hits'?");
    }
    const control::NameRow stopped = *row;
    names.erase(row);
    return reply_with(stopped);
  }
  return on_control ? on_control(request) : refusal(base::Errc::not_found, "no such request");
}

}  // namespace troupe::cli::testing
