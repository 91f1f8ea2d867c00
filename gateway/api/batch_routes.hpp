#pragma once

#include <memory>
#include <string>

#include "base/random.hpp"
#include "gateway/api/batch_reads.hpp"
#include "gateway/api/relayed_routes.hpp"
#include "gateway/api/request_json.hpp"
#include "gateway/api/schemas.hpp"

namespace troupe::node::gateway {

/// Answers the routes /v1/batches. Owned by one HTTP thread.
class BatchRoutes : public RelayedRoutes {
 public:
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
      : RelayedRoutes(parts.calls, parts.room, parts.converter),
        run_after_(std::move(parts.run_after)),
        schemas_(parts.schemas),
        reads_(parts.reads),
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
  void use(const Request& request, const control::BatchStatus& status);
  void read(const Request& request, const control::BatchStatus& status);
  void follow(const Request& request, const control::BatchStatus& status);

  const RunAfter run_after_;
  Schemas& schemas_;
  BatchReads& reads_;
  base::Random random_;
};

}  // namespace troupe::node::gateway
