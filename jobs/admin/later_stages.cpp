#include "jobs/admin/later_stages.hpp"

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "jobs/admin/stored_batches.hpp"

namespace troupe::node {

namespace {

/// For the id of each batch that has followed others, their ids.
using FollowedIds = std::map<std::string, std::vector<std::string>>;

/// Adds the batches that have ever followed one. `found` outlives it.
class FollowerSearch final : public BatchReading {
 public:
  FollowerSearch(BatchFields fields, FollowedIds& found) : BatchReading(std::move(fields)) {
    begin(search(found));
  }

 private:
  actors::Task<> search(FollowedIds& found) {
    const auto take = [this, &found](std::uint64_t /*position*/, base::ByteView record) {
      const std::string name = base::from_wire<std::string>(record).value();
      if (is_batch_name(name)) {
        found[batch_id_of(name)].push_back(batch().status.id);
      }
      return true;
    };
    if (const auto& followers = batch().followers) {
      co_await walk(followers->names, followers->names.begin, followers->names.end, take);
    }
  }
};

/// The first of these batches whose cancel ends this one. Empty if there is none.
std::string cause_of_end(const BatchFields& batch, const std::vector<std::string>& cancelled) {
  if (batch.gate && !batch.gate->is_open && !batch.is_finished() && !batch.status.is_cancelled) {
    for (const std::string& id : cancelled) {
      // The follower may have expired, and another batch may have its id.
      if (batch.gate->follows(id)) {
        return id;
      }
    }
  }
  return {};
}

}  // namespace

actors::Task<> add_later_stages(const StoredValues& store, control::WorkChanged& plan) {
  const auto note_gap = [&plan](const base::Error& error) {
    plan.unknown.push_back("the store has not told all later stages: " + error.context);
  };
  std::set<std::string> ended{plan.batches.begin(), plan.batches.end()};
  FollowedIds causes;
  // Each round reads the followers of the round before.
  for (std::vector<std::string> ids = plan.batches; !ids.empty();) {
    auto round = co_await read_batches(store, ids);
    ids.clear();
    if (!round.ok()) {
      note_gap(round.error());
      co_return;
    }
    FollowedIds followers;
    for (auto& [id, batch] : *round) {
      if (!batch.ok()) {
        note_gap(batch.error());
        continue;
      }
      if (!ended.contains(id)) {
        std::string cause = cause_of_end(*batch, causes[id]);
        if (cause.empty()) {
          continue;
        }
        ended.insert(id);
        plan.later_stages.push_back({id, batch->status.to, batch->status.open(), std::move(cause)});
      }
      FollowerSearch search{std::move(batch).value(), followers};
      if (const auto served = co_await store.serve(id, search); !served.ok()) {
        note_gap(served.error());
        co_return;
      }
    }
    causes = std::move(followers);
    for (const auto& follower : causes) {
      if (!ended.contains(follower.first)) {
        ids.push_back(follower.first);
      }
    }
  }
}

}  // namespace troupe::node
