#pragma once

#include <map>
#include <string>

#include "actors/patterns/topic.hpp"
#include "protocol/watch_protocol.hpp"

namespace troupe::node {

/// Lets the clients of a node listen to topics, and publish. Owned by the cluster thread.
class TopicClients {
 public:
  static constexpr std::size_t topics_max = 4'096;
  static constexpr base::Duration unused_max = std::chrono::minutes{1};

  TopicClients(actors::ActorSystem& system, actors::Topics& topics)
      : system_(system), topics_(topics) {}

  // These two throw actors::Refusal before they use `reply`.
  /// `namer` handles NameMessage.
  void listen(control::Listen request, const actors::AnyRef& namer,
              actors::ReplyTo<control::ListenReply>& reply);
  void publish(const control::Publish& request, actors::ReplyTo<control::Published>& reply);

  /// Ends the subscriptions that no client has read for unused_max.
  void drop_unused();
  /// Of a type that this process has, or that a client has published here. Else empty.
  [[nodiscard]] std::string name_of(std::uint32_t type) const;

 private:
  struct Listener {
    actors::AnyRef actor;
    base::TimePoint used_at;
  };

  actors::ActorSystem& system_;
  actors::Topics& topics_;
  std::map<std::string, Listener> listeners_;
  std::map<std::uint32_t, std::string> published_;
};

}  // namespace troupe::node
