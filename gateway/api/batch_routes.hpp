#pragma once

#include <functional>
#include <memory>
#include <string>

#include "base/random.hpp"
#include "gateway/api/batch_reads.hpp"
#include "gateway/api/calls.hpp"
#include "gateway/api/converter.hpp"
#include "gateway/api/request_json.hpp"
#include "gateway/api/route.hpp"
#include "gateway/api/schemas.hpp"

namespace troupe::node::gateway {

/// Answers the routes /v1/batches. Owned by one HTTP thread.
class BatchRoutes {
 public:
  /// One whose key has the role for its route.
  struct Request {
    std::shared_ptr<HttpExchange> http;
    Route route;
    /// Whether it may, now, use the batches that give this message to this pool.
    std::function<Checked<void>(const std::string& pool, const std::string& message)> check;
    /// Called with the status of the answer.
    std::function<void(int)> answered;
    std::string key{};  ///< its name
  };

  struct Parts {
    RunAfter run_after;
    Calls& calls;
    Schemas& schemas;
    AnswerRoom& room;
    BatchReads& reads;
    Converter& converter;
  };

  /// `random` chooses the ids of batches that have none, so its seed differs for each process and
  /// thread.
  BatchRoutes(Parts parts, base::Random random)
      : run_after_(std::move(parts.run_after)),
        calls_(parts.calls),
        schemas_(parts.schemas),
        room_(parts.room),
        reads_(parts.reads),
        converter_(parts.converter),
        random_(random) {}

  void handle(Request request);

 private:
  /// A request that submits a batch, with the parts that are not stored yet.
  struct Upload {
    Request request;
    Schemas::Schema fresh_schema{};  ///< null unless the pool was asked for this request
    std::string pool{};
    std::string id{};
    std::string after{};
    PostedParts parts{};
    control::BatchPlan plan{};
    bool has_begun = false;
  };

  void submit(const std::shared_ptr<Upload>& upload);
  void encode(const std::shared_ptr<Upload>& upload, PostedBatch batch);
  void send_part(const std::shared_ptr<Upload>& upload);
  /// Adds what has become of the batch.
  [[nodiscard]] static Problem problem_of_upload(Problem problem, const Upload& upload);
  void cancel_prefix(const Request& request);
  void find(const Request& request);
  void use(const Request& request, const control::BatchStatus& status);
  void read(const Request& request, const control::BatchStatus& status);
  void answer(const Request& request, std::string json, AnswerRoom::Booking booking = nullptr);
  void follow(const Request& request, const control::BatchStatus& status);
  /// The reply is the answer.
  template <class Message>
  void relay(const Request& request, Call call, const Message& message);
  [[nodiscard]] Call call_to(const Request& request, const std::string& id, bool may_repeat) const;

  const RunAfter run_after_;
  Calls& calls_;
  Schemas& schemas_;
  AnswerRoom& room_;
  BatchReads& reads_;
  Converter& converter_;
  base::Random random_;
};

}  // namespace troupe::node::gateway
