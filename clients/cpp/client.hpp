#pragma once

// For programs that call a cluster without joining it. Installed as <troupe/client.hpp>, for the
// target troupe::client. It has the names of <troupe/actor.hpp>, which messages need.

#include <concepts>
#include <cstdint>
#include <functional>
#include <iterator>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "actors/api/actor.hpp"
#include "actors/message/type_mark.hpp"
#include "clients/cpp/batch_options.hpp"
#include "clients/cpp/client_batch.hpp"
#include "clients/cpp/client_ref.hpp"
#include "clients/cpp/state_scan.hpp"
#include "clients/cpp/topic_link.hpp"

namespace troupe {

namespace clients {

/// For Client::retry_failed(). Selects the failed jobs for which all given fields hold.
struct FailedJobFilter {
  std::string failure{};                  ///< a part of its text
  std::optional<base::WallTime> since{};  ///< for the job's end
  std::optional<base::WallTime> until{};
};

class KitClient;

}  // namespace clients

/// Calls the actors of a cluster, without being one of its nodes. See docs/client.md.
///
///   troupe::Client cluster{"a:7400,b:7400"};
///   auto cents = cluster.find<Account>("account", "ada").ask(GetBalance{}).get();
///
/// Thread-safe: all threads share one connection to one server. It connects with the first request,
/// and goes to the next server if that one dies or is silent. Move-only. The destructor ends open
/// asks as cancelled, and waits for their callbacks. It does not outlive a fork().
class Client {
 public:
  /// They win over the values of the pool's program. 0: no limit.
  struct PoolLimits {
    std::optional<std::uint32_t> running_jobs_max{};
    std::optional<double> jobs_per_second{};
  };
  /// What holds for a pool after a command.
  struct SteeredPool {
    bool is_paused = false;
    PoolLimits limits{};  ///< an empty one is the program's
    /// Otherwise no node, worker or job has the name, so it may be mistyped. The command is stored
    /// either way.
    bool is_known = false;
    std::vector<std::string> unanswered{};  ///< nodes that obey once they have read the store
  };
  /// The jobs and workers of a pool: `waiting`, `running`, `failing`, `failed`, `workers` and more.
  struct PoolCounts : node::control::ReceiverLoad {
    std::int64_t age_ms = 0;             ///< the counts may lack the changes of this time
    std::vector<std::string> partial{};  ///< why they may be too low, as sentences
  };
  using FailedJobFilter = clients::FailedJobFilter;
  using ScheduleOptions = clients::ScheduleOptions;
  using ScheduleStatus = node::control::ScheduleStatus;
  using ScheduleChanged = node::control::ScheduleChanged;

  /// `servers` lists HOST or HOST:PORT with commas. Empty: TROUPE_SERVER, or else 127.0.0.1:7400.
  /// Throws ClientError for a wrong value.
  explicit Client(std::string_view servers, const ClientOptions& options = {})
      : session_(clients::open_session(servers, options)) {}
  Client() : Client(std::string_view{}) {}
  ~Client() {
    if (session_.connection && !session_.is_lent) {
      session_.connection->close();
    }
  }
  Client(Client&&) noexcept = default;
  Client& operator=(Client&& other) noexcept {
    Client replaced{std::move(other)};
    std::swap(session_, replaced.session_);
    return *this;
  }

  /// The actor or pool with a name: `find<Account>("account", 7)` is account/7. Does not ask the
  /// cluster.
  template <class T, class... Key>
  [[nodiscard]] ClientRef<T> find(std::string name, const Key&... key) const {
    ((name += '/', name += text_of(key)), ...);
    return {session_, std::move(name)};
  }

  /// Gives a message to the subscribers of a topic. Blocks until the topic has it. Throws
  /// ClientError.
  template <base::Message M>
  void publish(const std::string& topic, const M& message) const {
    static_assert(actors::detail::check_message<M, Client>());
    clients::publish_to(session_for<M>(), {topic, actors::message_type<M>},
                        base::to_wire_by_name(message),
                        actors::encode_with_former_names(actors::message_type<M>, &message));
  }

  /// Calls back for each M that is published after this returns, in order, on a thread of its own.
  /// It goes on at another node after a break. `on_missed` learns of gaps, also of possible ones.
  /// Exceptions of the callbacks are logged. Throws ClientError if it cannot subscribe.
  template <base::Message M>
  ClientSubscription subscribe(const std::string& topic, std::function<void(M)> callback,
                               std::function<void(Missed)> on_missed = {}) const {
    auto take = [callback = std::move(callback)](base::ByteView body) -> Result<void> {
      if (std::string why = actors::why_of_other_type(body, actors::message_type<M>);
          !why.empty()) {
        return base::Error{base::Errc::malformed, std::move(why)};
      }
      auto message = base::from_any_version<M>(body);
      TROUPE_RETURN_IF_ERROR(message);
      callback(std::move(*message));
      return {};
    };
    auto miss = [topic, on_missed = std::move(on_missed)](std::uint64_t count) {
      if (on_missed) {
        on_missed({topic, count});
      }
    };
    return clients::listen_to(session_for<M>(), {topic, actors::message_type<M>},
                              {std::move(take), std::move(miss)});
  }

  /// Stores a batch with one job for each message, for the workers of `pool`. The range is read
  /// once, a megabyte at a time, and the first jobs begin meanwhile. When it returns, all are
  /// stored.
  ///
  /// Throws ClientError. The jobs that were stored until then run, and a second submit with the
  /// same id adds the others. So it is after an exception of the range, which keeps its type. The
  /// log then names the batch, and so does the text of a standard exception.
  template <class Worker, std::ranges::input_range Messages>
    requires(!base::Message<std::remove_cvref_t<Messages>>)
  auto submit(const std::string& pool, Messages&& messages,
              const BatchOptions& options = {}) const {
    using M = std::ranges::range_value_t<Messages>;
    clients::BatchWriter writer = writer_for<Worker, M>(pool, options);
    try {
      for (auto&& message : messages) {
        writer.add_message<M>(message);
      }
    } catch (...) {
      writer.rethrow_naming_batch();
    }
    return ClientBatch<M>{writer.finish()};
  }
  /// The same for the messages `make(0)` to `make(count - 1)`.
  template <class Worker, std::invocable<std::size_t> Make>
  auto submit(const std::string& pool, std::size_t count, Make&& make,
              const BatchOptions& options = {}) const {
    using M = std::remove_cvref_t<std::invoke_result_t<Make&, std::size_t>>;
    clients::BatchWriter writer = writer_for<Worker, M>(pool, options);
    try {
      for (std::size_t index = 0; index < count; ++index) {
        writer.add_message<M>(make(index));
      }
    } catch (...) {
      writer.rethrow_naming_batch();
    }
    return ClientBatch<M>{writer.finish()};
  }
  /// The same for one message.
  template <class Worker, base::Message M>
  ClientBatch<M> submit(const std::string& pool, const M& message,
                        const BatchOptions& options = {}) const {
    clients::BatchWriter writer = writer_for<Worker, M>(pool, options);
    writer.add_message(message);
    return ClientBatch<M>{writer.finish()};
  }

  /// A batch that any program has submitted, with its results from `position` on. Blocks. Throws
  /// ClientError, with not_found if there is no such batch.
  template <base::Message M>
  [[nodiscard]] ClientBatch<M> batch(const std::string& id, std::uint64_t position = 0) const {
    return ClientBatch<M>{
        clients::BatchLink::find(session_for<M>(), id, actors::message_type<M>, position)};
  }

  /// The stored batches whose ids begin with `prefix`, by id. Their `running` is always 0.
  ///
  /// This and the next four block, and throw ClientError.
  [[nodiscard]] std::vector<BatchStatus> batches(const std::string& prefix = {}) const;
  /// Fails with not_found if no node, worker or job has the name.
  [[nodiscard]] PoolCounts count_pool(const std::string& pool) const;
  /// Gives the failed jobs in all batches of a pool, or of a pattern such as "render/*", new
  /// attempts. Returns how many. Fails with unavailable if some may be left.
  std::uint64_t retry_failed(const std::string& pool, const FailedJobFilter& filter = {}) const;
  /// The same, but accepts them, as ClientBatch::accept() does.
  std::uint64_t accept_failed(const std::string& pool) const;
  /// What the processes of a job have printed so far, as far as the nodes keep it, the oldest
  /// attempt first. A line in square brackets stands for each gap.
  [[nodiscard]] std::string logs(const std::string& job) const;

  /// Cancels all batches whose ids begin with `prefix`, also those that their jobs submit
  /// meanwhile. Blocks until they are over, and returns their ids. Needs the role operate. Throws
  /// ClientError if some may go on, and for an empty prefix.
  std::vector<std::string> cancel_batches(const std::string& prefix) const;

  /// Stores a schedule that submits these messages as one batch at each time of `cron`, or changes
  /// the schedule of this name. It has 1 to 10,000 messages, with 512 KiB together.
  ///
  /// This and the next seven block, and throw ClientError: with not_found if there is no such
  /// schedule.
  template <class Worker, std::ranges::input_range Messages>
    requires(!base::Message<std::remove_cvref_t<Messages>>)
  ScheduleChanged set_schedule(const std::string& name, const std::string& cron,
                               const std::string& pool, Messages&& messages,
                               const ScheduleOptions& options = {}) const {
    using M = std::ranges::range_value_t<Messages>;
    node::control::SubmitBatch jobs = terms_for<Worker, M>(pool);
    for (auto&& message : messages) {
      base::WireWriter out;
      out.by_name = true;
      out.char_spans = &jobs.char_spans.emplace_back();
      base::wire_encode<M>(out, message);
      jobs.messages.push_back(out.take());
    }
    return store_schedule(session_for<M>(pool), name, cron, std::move(jobs), options);
  }
  /// The same for one message.
  template <class Worker, base::Message M>
  ScheduleChanged set_schedule(const std::string& name, const std::string& cron,
                               const std::string& pool, const M& message,
                               const ScheduleOptions& options = {}) const {
    return set_schedule<Worker>(name, cron, pool, std::span{&message, 1}, options);
  }
  /// With its next time and its last 20 runs.
  [[nodiscard]] ScheduleStatus schedule(const std::string& name) const;
  /// Those whose names begin with `prefix`, by name, with their last 5 runs.
  [[nodiscard]] std::vector<ScheduleStatus> schedules(const std::string& prefix = {}) const;
  /// Submits a batch now, which `runs[0].batch` names. Refused with already_exists while the last
  /// run is not over, unless runs may overlap.
  ScheduleStatus run_schedule(const std::string& name) const;
  /// The occurrences during a pause are left out.
  ScheduleStatus pause_schedule(const std::string& name) const;
  ScheduleStatus resume_schedule(const std::string& name) const;
  /// Its batches stay, and go on. Returns it as it was.
  ScheduleStatus remove_schedule(const std::string& name) const;

  /// The stored states of a pattern such as "account/*", behind the name `after`. No actor wakes.
  ///
  /// State is a TROUPE_MESSAGE struct with any of the stored fields. A field that is not stored
  /// keeps its default, and so does one for a StoredMap, whose entries lie outside of the state.
  template <base::Message State>
  [[nodiscard]] StateScan<State> states(std::string_view pattern, std::string after = {}) const {
    static_assert(actors::detail::check_message<State, Client>());
    return StateScan<State>{
        {session_.with_enums(clients::enums_of_state<State>(), std::string{pattern}), pattern,
         std::move(after)}};
  }

  /// No job of the pool, or of each pool of a pattern such as "render/*", begins until it is
  /// resumed. Running jobs go on. The command is stored, and needs the role operate.
  ///
  /// This and the next three block, and throw ClientError.
  SteeredPool pause_pool(const std::string& pool) const;
  SteeredPool resume_pool(const std::string& pool) const;
  /// An empty limit stays as it is.
  SteeredPool limit_pool(const std::string& pool, const PoolLimits& limits) const;
  /// Goes back to the limits of the pool's program.
  SteeredPool reset_pool_limits(const std::string& pool) const;

 protected:
  /// A template, so that it never competes with the public constructors for a pair of braces.
  template <std::same_as<clients::Session> Lent>
  explicit Client(Lent session) : session_(std::move(session)) {}

 private:
  static std::string_view text_of(std::string_view key) { return key; }
  static std::string text_of(std::integral auto key) { return std::to_string(key); }

  template <class M>
  [[nodiscard]] clients::Session session_for(const std::string& receiver = {}) const {
    return session_.with_enums(clients::enums_of_message<M>(), receiver);
  }
  template <class Worker, class M>
  [[nodiscard]] clients::BatchWriter writer_for(const std::string& pool,
                                                const BatchOptions& options) const {
    return {session_for<M>(pool), terms_for<Worker, M>(pool), options};
  }
  template <class Worker, class M>
  [[nodiscard]] static node::control::SubmitBatch terms_for(const std::string& pool) {
    clients::check_receiver<Worker, M>();
    static_assert(actors::is_idempotent<M>,
                  "A job runs again if its worker dies. If that is harmless, put "
                  "`static constexpr bool idempotent = true;` into the message.");
    static_assert(!actors::detail::IsStream<actors::ReplyOf<M>>::value,
                  "The result of a job is stored, so its Reply cannot be a Stream.");
    return {.to = pool,
            .message = std::string{M::troupe_message_name()},
            .priority = actors::detail::priority<M>()};
  }
  [[nodiscard]] static ScheduleChanged store_schedule(const clients::Session& session,
                                                      const std::string& name,
                                                      const std::string& cron,
                                                      node::control::SubmitBatch jobs,
                                                      const ScheduleOptions& options);

  clients::Session session_;
};

/// What JobContext::client() returns: a Client for the job's own cluster, with the key of its node.
///
///   job.client().submit<Encoder>("encoders", parts, {.id = job.id() + "/parts"});
///
/// It is cheap to make, because all jobs of a process share one connection. Its destructor leaves
/// that open. Once the job is asked to stop, its blocking calls end as cancelled, and it sends
/// nothing more. What it sends continues the job's trace.
class clients::JobClient : public Client {
 public:
  /// Throws std::logic_error if the message is no job, if the pool has neither `own_thread` nor
  /// `own_process`, and in a test kit.
  explicit JobClient(const actors::JobContext& job);
};

/// What testing::Cluster::client() returns: a Client whose blocking calls run the simulation.
class clients::KitClient : public Client {
 public:
  using Options = ClientOptions;
  KitClient(std::shared_ptr<Connection> connection, const Options& options)
      : Client(simulated_session(std::move(connection), options)) {}
};

}  // namespace troupe
