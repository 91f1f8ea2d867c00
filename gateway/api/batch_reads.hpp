#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <tuple>

#include "gateway/api/answer_room.hpp"
#include "gateway/api/calls.hpp"
#include "gateway/api/shared_asks.hpp"
#include "protocol/batch_protocol.hpp"

namespace troupe::node::gateway {

/// Reads pages of results for HTTP clients, each within a booking. A reader that may find no result
/// books nothing yet: all such readers at one position share a request for the first one, also
/// those on other threads.
///
/// Owned by one HTTP thread.
class BatchReads {
  struct Reader;

 public:
  struct Page {
    control::BatchResults results{};
    std::size_t bytes = 0;          ///< about those of its JSON
    AnswerRoom::Booking booking{};  ///< null for a small page
  };
  using Got = std::function<void(Checked<Page>)>;
  /// By the name of the batch, the order, and the encoded request that the readers share.
  using Polls = SharedAsks<std::tuple<std::string, bool, std::string>,
                           std::pair<BatchReads*, std::shared_ptr<Reader>>>;

  BatchReads(Calls& calls, AnswerRoom& room, Polls& polls, RunAfter run_after)
      : calls_(calls), room_(room), polls_(polls), run_after_(std::move(run_after)) {}

  /// `ended`: the batch is known to have so many results. The wait for room does not count for the
  /// call's deadline. With `is_in_order`, the request is sent as a ReadBatchInOrder.
  void read(Call call, control::ReadBatch request, bool is_in_order, std::uint64_t ended, Got got);

 private:
  struct Reader {
    Call call;
    control::ReadBatch request;
    Got got;  ///< empty: its time is over
    bool is_in_order = false;
    base::Duration timeout{};
  };

  void ask(Call call, control::ReadBatch request, bool is_in_order,
           std::function<void(Checked<control::BatchResults>)> answered);
  void poll_for_first(const std::shared_ptr<Reader>& reader);
  void take_first(Reader reader, const Checked<control::BatchResults>& first);
  void read_page(Reader reader);

  Calls& calls_;
  AnswerRoom& room_;
  Polls& polls_;
  const RunAfter run_after_;
};

}  // namespace troupe::node::gateway
