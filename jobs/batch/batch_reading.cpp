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

void BatchReading::begin(actors::Task<> search) {
  search_ = std::move(search);
  search_.start();
  if (search_.done()) {
    search_.take();
  }
}

void BatchReading::take(Values values) {
  TROUPE_CHECK(wanted_.has_value(), "only a search that wants values gets some");
  wanted_.reset();
  values_ = std::move(values);
  waiting_.resume();
  if (search_.done()) {
    search_.take();  // throws what the search has thrown
  }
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

BatchReading::Read BatchReading::read(Query query) {
  wanted_ = std::move(query);
  return {{}, *this};
}

actors::Task<bool> BatchReading::walk(const PagedLog& log, std::uint64_t from, std::uint64_t until,
                                      VisitRecord visit) {
  until = std::min(until, log.end);
  while (from < until) {
    std::vector<PagedLog::Page> pages;
    if (from >= log.paged) {
      pages.push_back({log.end, log.tail});
    } else {
      const Query query = log.query(from, std::min(until - from, pages_a_walk));
      pages = PagedLog::pages_in(co_await read(query));
    }
    const std::uint64_t before = from;
    for (auto page = pages.begin(); page != pages.end() && from < until; ++page) {
      const std::vector<base::ByteView> records = page->records();
      const std::uint64_t first = page->end - records.size();
      for (from = std::max(from, first); from < std::min(page->end, until); ++from) {
        if (!visit(from, records[from - first])) {
          co_return false;
        }
      }
    }
    if (from == before) {
      break;
    }
  }
  co_return true;
}

actors::Task<> BatchReading::walk_ends(std::uint64_t from, std::uint64_t until, VisitEnd visit) {
  for (bool goes_on = true; goes_on && from < std::min(until, batch_.results.end);) {
    const bool has_end = from >= ends_.begin && from < ends_.end;
    std::uint64_t part_end = until;
    if (from < ends_.end) {
      part_end = std::min(until, has_end ? ends_.end : ends_.begin);
    }
    const auto visit_record = [&](std::uint64_t position, base::ByteView record) {
      return visit(has_end ? batch_.ends.read(position, record) : end_in_result(position, record));
    };
    const PagedLog& log = has_end ? ends_ : batch_.results;
    goes_on = co_await walk(log, from, part_end, visit_record);
    from = part_end;
  }
}

bool BatchReading::is_present(const JobStory& story) const {
  return !story.outcome || *story.outcome == JobOutcome::succeeded ||
         batch_.standing_of(story.position, story.failure) != BatchFields::Standing::is_past;
}

actors::Task<std::optional<JobStory>> BatchReading::read_story(std::uint64_t index) {
  std::optional<JobStory> found;
  if (batch_.trouble || batch_.pauses.count > 0) {
    const Query query{.folder = JobStory::folder(batch_.incarnation(), index),
                      .parts = stories_a_job_max,
                      .largest = JobStory::bytes_max};
    const Values values = co_await read(query);
    for (const actors::DeferredValues::Value& value : values) {
      if (JobStory story = base::from_wire<JobStory>(value.bytes).value(); is_present(story)) {
        found = std::move(story);
      }
    }
  }
  co_return found;
}

}  // namespace troupe::node
