#include "jobs/batch/batch_reading.hpp"

#include <algorithm>
#include <memory>
#include <utility>

#include "base/check.hpp"

namespace troupe::node {

namespace {

constexpr std::uint64_t pages_a_walk = 64;
/// A job has one, and more only if a node of 0.2.0 has retried it.
constexpr std::size_t stories_a_job_max = 100;

JobEnd end_in_result(std::uint64_t position, base::ByteView record) {
  const auto result = base::from_wire<control::BatchResult>(record).value();
  JobEnd end{.position = position, .index = result.index};
  if (result.reason == to_string(actors::Undelivered::Reason::cancelled)) {
    end.outcome = JobOutcome::cancelled;
  } else if (!result.reason.empty()) {
    end.outcome = JobOutcome::failed;
  }
  return end;
}

}  // namespace

BatchReading::BatchReading(BatchFields batch)
    : batch_(std::move(batch)), ends_(batch_.ends.named_log(batch_.incarnation())) {}

void BatchReading::take(Values values) {
  TROUPE_CHECK(wanted_.has_value(), "only a search that wants values gets some");
  wanted_.reset();
  std::exchange(then_, {})(std::move(values));
}

void BatchReading::serve(const std::shared_ptr<BatchReading>& search,
                         actors::DeferredValues& values, std::weak_ptr<void> lifetime,
                         std::function<void()> then) {
  const std::optional<Query>& query = search->wanted();
  if (!query) {
    then();
    return;
  }
  values.read(*query, [search, &values, lifetime = std::move(lifetime),
                       then = std::move(then)](Values found) {
    if (!lifetime.expired()) {
      search->take(std::move(found));
      serve(search, values, lifetime, then);
    }
  });
}

void BatchReading::read(Query query, std::function<void(Values)> then) {
  wanted_ = std::move(query);
  then_ = std::move(then);
}

void BatchReading::walk(const PagedLog& log, std::uint64_t from, std::uint64_t until,
                        const VisitRecord& visit, const Then& then) {
  until = std::min(until, log.end);
  if (from >= until) {
    then();
    return;
  }
  const auto take_pages = [this, &log, from, until, visit,
                           then](const std::vector<PagedLog::Page>& pages) {
    std::uint64_t next = from;
    bool goes_on = !pages.empty();
    for (auto page = pages.begin(); goes_on && page != pages.end() && next < until; ++page) {
      const std::vector<base::ByteView> records = page->records();
      const std::uint64_t first = page->end - records.size();
      for (next = std::max(next, first); goes_on && next < std::min(page->end, until); ++next) {
        goes_on = visit(next, records[next - first]);
      }
    }
    if (goes_on && next > from) {
      walk(log, next, until, visit, then);
    } else {
      then();
    }
  };
  if (from >= log.paged) {
    take_pages({{log.end, log.tail}});
    return;
  }
  read(log.query(from, std::min(until - from, pages_a_walk)),
       [take_pages](Values values) { take_pages(PagedLog::pages_in(std::move(values))); });
}

void BatchReading::walk_ends(std::uint64_t from, std::uint64_t until, const VisitEnd& visit,
                             const Then& then) {
  if (from >= std::min(until, batch_.results.end)) {
    then();
    return;
  }
  const bool has_end = from >= ends_.begin && from < ends_.end;
  std::uint64_t part_end = until;
  if (from < ends_.end) {
    part_end = std::min(until, has_end ? ends_.end : ends_.begin);
  }
  const auto goes_on = std::make_shared<bool>(true);
  walk(
      has_end ? ends_ : batch_.results, from, part_end,
      [this, has_end, visit, goes_on](std::uint64_t position, base::ByteView record) {
        *goes_on =
            visit(has_end ? batch_.ends.read(position, record) : end_in_result(position, record));
        return *goes_on;
      },
      [this, part_end, until, visit, then, goes_on] {
        walk_ends(*goes_on ? part_end : until, until, visit, then);
      });
}

bool BatchReading::is_present(const JobStory& story) const {
  return !story.outcome || *story.outcome == JobOutcome::succeeded ||
         batch_.standing_of(story.position, story.failure) != BatchFields::Standing::is_past;
}

void BatchReading::read_story(std::uint64_t index,
                              const std::function<void(std::optional<JobStory>)>& then) {
  if (!batch_.trouble && batch_.pauses.count == 0) {
    then(std::nullopt);
    return;
  }
  read({.folder = JobStory::folder(batch_.incarnation(), index),
        .parts = stories_a_job_max,
        .largest = JobStory::bytes_max},
       [this, then](const Values& values) {
         std::optional<JobStory> found;
         for (const actors::DeferredValues::Value& value : values) {
           if (JobStory story = base::from_wire<JobStory>(value.bytes).value(); is_present(story)) {
             found = std::move(story);
           }
         }
         then(std::move(found));
       });
}

}  // namespace troupe::node
