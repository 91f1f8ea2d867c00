#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "actors/actor_ref.hpp"
#include "actors/system/system_core.hpp"
#include "base/clock.hpp"
#include "base/ids.hpp"
#include "base/mutex.hpp"
#include "base/number_map.hpp"
#include "node/routing/peer/late_messages.hpp"
#include "transport/transport.hpp"

namespace troupe::node {

class StreamGrants;

/// Which requests of clients a node takes. A drain goes through these in order.
enum class ClientIntake : std::uint8_t {
  all,
  no_messages,  ///< batches and the other services still serve
  no_orders,    ///< nor waits; workers only tell their results
};

/// What a client's request is for. It decides what a drain does with it.
enum class RequestUse : std::uint8_t {
  message,  ///< to a user's actor or topic
  command,  ///< to a service, where it may change something, such as a submit
  read,     ///< changes nothing, and an operator needs it to the end
  wait,     ///< changes nothing, and its client always has one open
  work,     ///< see control::Work
  stream,   ///< see control::ReadStream
  drain,    ///< its answer comes after the drain
};

[[nodiscard]] RequestUse use_of_request(std::string_view name, std::uint32_t type);

struct ClientRequest {
  RequestUse use = RequestUse::message;
  std::string_view name{};
  base::ByteView body{};
  std::uint32_t type = 0;
};

/// The open requests of one client. Each opens a request of this node, so that nothing remains when
/// the client is gone.
///
/// open(), turn_away(), last_records() and end() belong to the transport, and the other functions to
/// the drain; answers come from any thread. Shared by the ClientGate and the open requests.
class ClientAsks final : public std::enable_shared_from_this<ClientAsks> {
 public:
  /// Less than this leaves while the transport ends.
  static constexpr std::uint64_t lingering_bytes_max = 65'536;

  /// `grants` is null unless the client's key has patterns.
  ClientAsks(actors::SystemCore& system, std::shared_ptr<transport::Link> link,
             std::shared_ptr<StreamGrants> grants = nullptr)
      : system_(system), link_(std::move(link)), grants_(std::move(grants)) {}

  /// Returns the request of this node whose answer goes to the client. 0 if too many are open. With
  /// `has_actor` an actor asks for the client, and ends with it. So others can watch the client;
  /// see ReplyTo::asker().
  [[nodiscard]] base::ActorId open(base::ActorId request, base::TimePoint deadline, bool has_actor,
                                   const ClientRequest& what = {}) TROUPE_EXCLUDES(mutex_);
  /// Follows open(). Ends the request as not_run if it has come too late, and returns whether it has.
  [[nodiscard]] bool turn_away(base::ActorId own, base::TimePoint deadline) TROUPE_EXCLUDES(mutex_);
  /// See transport::FrameSink.
  [[nodiscard]] std::optional<base::Bytes> last_records(bool can_stay) TROUPE_EXCLUDES(mutex_);
  /// The client is gone: cancels its requests and ends its actor.
  void end() TROUPE_EXCLUDES(mutex_);

  /// What the node owes the client. It is complete only for what the intake excludes.
  struct Debts {
    std::map<std::string, std::uint32_t> messages;  ///< by name
    std::uint32_t orders = 0;
    std::uint32_t at_workers = 0;  ///< messages that the client handles, and whose askers wait
    bool has_early_work = false;   ///< one of those is from before the drain
    bool may_get_work = false;
    std::uint64_t unread_bytes = 0;  ///< of replies; 0 if the client has fallen silent
  };
  void set_intake(ClientIntake intake) TROUPE_EXCLUDES(mutex_);
  /// Turns away the late messages that may go on, and sends the client away once that costs it
  /// nothing. `has_arrived` tells whether the earlier messages for a name are at their actor's node.
  void advance(const std::function<bool(const std::string&)>& has_arrived) TROUPE_EXCLUDES(mutex_);
  [[nodiscard]] Debts debts() TROUPE_EXCLUDES(mutex_);
  [[nodiscard]] bool is_worker() TROUPE_EXCLUDES(mutex_);
  [[nodiscard]] const std::string& name() const { return link_->peer().id.name; }

 private:
  struct Open {
    std::uint64_t number = 0;  ///< the client's
    RequestUse use = RequestUse::message;
    std::uint64_t ends = 0;  ///< control::Work::done, or control::ReadStream::reader
    std::string name{};      ///< of a message
  };
  struct Given {
    base::TimePoint deadline{};
    bool is_early = false;
  };

  [[nodiscard]] base::ActorId actor();
  [[nodiscard]] bool goes_elsewhere(const actors::Envelope& failure, RequestUse use)
      TROUPE_EXCLUDES(mutex_);
  void answer(base::ActorId own, const actors::MessageBlock& reply, RequestUse use)
      TROUPE_EXCLUDES(mutex_);
  /// Answers a key with patterns, after the grant for a stream that the reply names.
  void grant_and_answer(base::ActorId own, actors::Envelope reply, std::uint32_t type)
      TROUPE_EXCLUDES(mutex_);
  void fail(std::uint64_t number, actors::AskError error);
  [[nodiscard]] actors::AskError leaving_error() const;
  [[nodiscard]] bool is_late(RequestUse use) const TROUPE_REQUIRES(mutex_);
  [[nodiscard]] bool has_work_under_way() const TROUPE_REQUIRES(mutex_);
  [[nodiscard]] std::uint64_t unread_bytes() TROUPE_REQUIRES(mutex_);
  [[nodiscard]] bool needs_connection() TROUPE_REQUIRES(mutex_);
  [[nodiscard]] std::uint32_t& count(RequestUse use) TROUPE_REQUIRES(mutex_) {
    return counts_[static_cast<std::size_t>(use)];
  }

  actors::SystemCore& system_;
  const std::shared_ptr<transport::Link> link_;
  const std::shared_ptr<StreamGrants> grants_;
  actors::AnyRef actor_;
  bool is_last_late_ = false;

  base::Mutex mutex_;
  base::NumberMap<Open> open_ TROUPE_GUARDED_BY(mutex_);
  std::array<std::uint32_t, static_cast<std::size_t>(RequestUse::drain) + 1> counts_
      TROUPE_GUARDED_BY(mutex_){};
  ClientIntake intake_ TROUPE_GUARDED_BY(mutex_) = ClientIntake::all;
  base::TimePoint intake_since_ TROUPE_GUARDED_BY(mutex_){};
  LateMessages late_ TROUPE_GUARDED_BY(mutex_);
  std::map<std::uint64_t, Given> at_worker_ TROUPE_GUARDED_BY(mutex_);  ///< by Job::number
  /// The bytes of the link up to the last answer that the drain waits for.
  std::uint64_t owed_bytes_ TROUPE_GUARDED_BY(mutex_) = 0;
  std::uint64_t heard_frames_ TROUPE_GUARDED_BY(mutex_) = 0;
  base::TimePoint heard_at_ TROUPE_GUARDED_BY(mutex_){};
  std::set<std::uint64_t> streams_ TROUPE_GUARDED_BY(mutex_);    ///< by their readers
  bool has_asked_ TROUPE_GUARDED_BY(mutex_) = false;  ///< a user's actor
  bool is_worker_ TROUPE_GUARDED_BY(mutex_) = false;
  bool has_asked_for_work_ TROUPE_GUARDED_BY(mutex_) = false;  ///< while it could get some
  bool was_turned_away_ TROUPE_GUARDED_BY(mutex_) = false;
  bool has_lost_answer_ TROUPE_GUARDED_BY(mutex_) = false;
};

}  // namespace troupe::node
