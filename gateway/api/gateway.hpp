#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "gateway/api/access.hpp"
#include "gateway/api/calls.hpp"
#include "gateway/api/feed.hpp"
#include "gateway/api/message_body.hpp"
#include "gateway/api/route.hpp"
#include "gateway/api/schemas.hpp"
#include "gateway/http/http.hpp"

namespace troupe::node::gateway {

struct Request;

/// Turns the requests of one HTTP thread into messages, and replies into JSON.
///
/// Owned by that thread. The parts outlive it, and their functions are thread-safe. The routes
/// reach its public members through their Request.
class Gateway {
 public:
  struct Options {
    std::string cluster;
    std::string node;
    std::string address;        ///< HOST:PORT
    std::string pages;          ///< the folder behind /pages/; empty: none
    std::uint32_t threads = 0;  ///< 0: by the cores and `workers`
    std::uint32_t workers = 0;  ///< the node's threads for actors; 0: one a core
    bool has_keys = false;
    bool is_public = false;  ///< other machines may use it
  };

  struct Parts {
    Options options;
    actors::SystemCore& system;
    Calls::Names names;
    Schemas::KindOf kind_of;
    Access::Allowed allowed;
    std::shared_ptr<AuditLog> audit;
    /// Whether the node has joined and does not leave.
    std::function<bool()> is_member;
    HttpServer::Callbacks probes;
  };

  /// What the gateways of one node have in common.
  struct Shared {
    std::shared_ptr<AnswerQueue> answers = std::make_shared<AnswerQueue>();
    Schemas::Cache schemas;
    BatchReads::Polls polls;
    JsonThread json;
  };

  Gateway(Parts parts, Shared& shared, RunAfter thread, base::Random own_random);
  Gateway(const Gateway&) = delete;
  Gateway& operator=(const Gateway&) = delete;

  [[nodiscard]] HttpServer::Callbacks callbacks();
  /// For a route of the batches that give this message to this pool.
  [[nodiscard]] Checked<void> check_batch_key(std::string_view authorization,
                                              const std::string& pool, const std::string& message);
  [[nodiscard]] Checked<void> check_member() const;
  /// Logs the result of a check if it is a refusal, and returns it.
  [[nodiscard]] Checked<void> logged(Checked<void> checked, const Request& request);
  void count(const Schemas::Schema& schema, int status);

  const RunAfter run_after;
  Calls calls;
  Schemas schemas;
  AnswerRoom room;
  BatchReads reads;
  Converter converter;
  /// Chooses the ids of batches that have none, so its seed differs for each process and thread.
  base::Random random;

 private:
  void handle(const std::shared_ptr<HttpExchange>& http);
  [[nodiscard]] Checked<void> admit(Request& request);
  [[nodiscard]] Checked<void> check_key(std::string_view authorization, const Route& route);
  /// For a message to a service, whose body may decide. It may replace the message.
  [[nodiscard]] Checked<void> check_message(const Request& request, Call& message);
  [[nodiscard]] std::size_t body_limit(const HttpExchange& http);

  void send_message(Request&& request);
  void describe_and_encode(const Request& request);
  /// Encodes the message by the request's schema, and sends it.
  void encode(Request&& request, bool is_schema_fresh);
  void call(Request&& request, MessageBody body);
  void read_batch(const Request& request, Call message);
  void answer_reply(Request&& request, base::Bytes reply);
  void publish(const Request& request, const control::TypesReply& types);
  void follow(const Request& request);
  void check_body_and_manage(Request&& request);
  void manage(Request&& request);
  void describe_routes(const Request& request, const control::TypesReply& types);
  [[nodiscard]] Feed::Reader reader_of(const Request& request);

  Parts parts_;
  Access access_;
  std::map<std::string, std::weak_ptr<Feed>> feeds_;  ///< by topic; "" for the cluster's events
};

}  // namespace troupe::node::gateway
