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

std::string_view name_of(std::uint32_t type) {
  for (const std::string_view name :
       {"Status", "List", "Tree", "Types", "Describe", "Spawn", "Start", "Stop", "Drain", "Cordon",
        "Rebalance", "Ledger", "Health", "Why"}) {
    if (base::fnv1a(name) == type) {
      return name;
    }
  }
  return "";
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
      call->answer = client_answer_of(cluster_.request(own));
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

base::Result<Answer> FakeCluster::request(const Request& request) {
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
  const std::string_view name = name_of(request.type);
  const auto named = [&](const std::string& wanted) {
    return std::find_if(names.begin(), names.end(),
                        [&](const auto& row) { return row.name == wanted; });
  };
  const auto kind_named = [&](const std::string& wanted) {
    return std::find_if(types.kinds.begin(), types.kinds.end(),
                        [&](const auto& row) { return row.kind == wanted; });
  };
  if (name == "Status") return reply_with(status);
  if (name == "List") {
    const std::string prefix = base::from_wire<control::List>(request.body).value().prefix;
    control::ListReply reply{names};
    std::erase_if(reply.names, [&](const auto& row) { return !row.name.starts_with(prefix); });
    return reply_with(reply);
  }
  if (name == "Tree") return reply_with(control::TreeReply{tree});
  if (name == "Start") {
    return reply_with(control::StartReply{base::from_wire<control::Start>(request.body)->name});
  }
  if (name == "Types") return reply_with(types);
  if (name == "Ledger") return reply_with(ledger);
  if (name == "Health") return reply_with(health);
  if (name == "Drain") {
    drain_timeouts.push_back(request.timeout);
    return reply_with(drained);
  }
  if (name == "Cordon") {
    const auto cordon = base::from_wire<control::Cordon>(request.body).value();
    return reply_with(control::CordonReply{cordon.node, cordon.is_cordoned});
  }
  if (name == "Rebalance") {
    const auto rebalance = base::from_wire<control::Rebalance>(request.body).value();
    rebalances += rebalance.is_dry_run ? 0 : 1;
    return reply_with(control::RebalanceReply{moves, {}, rebalance.moves_pinned});
  }
  if (name == "Describe") {
    const auto wanted = base::from_wire<control::Describe>(request.body)->name;
    const auto row = named(wanted);
    if (row == names.end()) {
      return refusal(base::Errc::not_found,
                     "no actor '" + wanted + "' in the cluster (3 nodes asked)");
    }
    return reply_with(control::DescribeReply{*row, *kind_named(row->kind)});
  }
  if (name == "Why") {
    const auto wanted = base::from_wire<control::Why>(request.body)->name;
    const auto row = named(wanted);
    if (row == names.end()) {
      return refusal(base::Errc::not_found,
                     "no actor '" + wanted + "' in the cluster (3 nodes asked)");
    }
    control::WhyReply reply = why;
    reply.where = *row;
    return holder_is_silent
               ? refusal(base::Errc::timed_out,
                         "node '" + row->node + "', which holds '" + wanted + "', does not answer")
               : reply_with(reply);
  }
  if (name == "Spawn") {
    const auto wanted = *base::from_wire<control::Spawn>(request.body);
    spawned.push_back(wanted);
    if (kind_named(wanted.kind) == types.kinds.end()) {
      return refusal(base::Errc::not_found, "no kind '" + wanted.kind + "'");
    }
    if (named(wanted.name) != names.end()) {
      return refusal(base::Errc::already_exists, "the name '" + wanted.name + "' is taken");
    }
    names.push_back(
        {wanted.name, wanted.kind, wanted.node.empty() ? "n1" : wanted.node, 1, 9, "running"});
    return reply_with(names.back());
  }
  if (name == "Stop") {
    const auto row = named(base::from_wire<control::Stop>(request.body)->name);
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
