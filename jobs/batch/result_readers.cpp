#include "jobs/batch/result_readers.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <map>
#include <optional>
#include <ranges>
#include <utility>

#include "base/check.hpp"
#include "jobs/batch/batch_reading.hpp"

namespace troupe::node {

namespace {

constexpr std::size_t pages_an_answer = 1'000;
constexpr std::uint32_t results_an_answer = 10'000;
/// A single result may be larger.
constexpr std::size_t bytes_an_answer = std::size_t{2} << 20U;
constexpr std::size_t job_id_bytes_max = 512;

std::size_t count_max_of(const control::ReadBatch& request) {
  return request.limit == 0 ? results_an_answer : std::min(request.limit, results_an_answer);
}

/// Passing over so many results costs less than a further read.
constexpr std::uint64_t result_gap_max = 16;

std::size_t bytes_of_result(const control::BatchResult& result) {
  return result.reply.size() + result.why.size();
}

/// Reads the results of a batch in the order of its messages, up to the first job that has none.
///
/// A batch stores its results in the order in which the jobs end. A job's *index* is its place
/// among the messages, and its *position* is its place among the results:
///
///     position  0  1  2  3
///     index     1  0  4  2      job 3 still runs
///
/// Here a request for the indexes from 0 up to 5 returns the results at the positions 1, 0 and 3.
/// Job 4 is left out, so that the reader can continue at index 3 and miss nothing.
///
/// The search has two passes, because a result may have megabytes. The first finds the positions
/// among the small JobEnds, and the second reads the results there. So a page costs about its own
/// size, unless one of its jobs has ended much later than its neighbours.
class OrderedResults final : public BatchReading {
 public:
  /// For the indexes from `from` up to `until`, which the batch has.
  OrderedResults(BatchFields fields, std::uint64_t from, std::uint64_t until)
      : BatchReading(std::move(fields)), from_(from), until_(until) {
    TROUPE_CHECK(from <= until && until <= batch().status.size, "only submitted jobs have results");
    begin(search());
  }

  /// Call it when wanted() is empty. The first has the index `from`, and none is left out.
  [[nodiscard]] std::vector<control::BatchResult> take_results() {
    return results_ | std::views::values | std::views::as_rvalue | std::ranges::to<std::vector>();
  }

 private:
  actors::Task<> search() {
    std::vector<std::optional<std::uint64_t>> positions(until_ - from_);  // by index
    std::size_t found = 0;
    const auto inspect = [&](const JobEnd& end) {
      // A failure that was retried is no result any more.
      if (end.index >= from_ && end.index < until_ && !positions[end.index - from_] &&
          batch().standing_of(end) == BatchFields::Standing::holds) {
        positions[end.index - from_] = end.position;
        ++found;
      }
      return found < positions.size();
    };
    if (from_ < until_) {
      co_await walk_ends(first_position_of(from_), batch().results.end, inspect);
    }
    until_ = from_;
    for (const std::optional<std::uint64_t>& position : positions) {
      if (!position) {
        break;
      }
      unread_.emplace(*position, until_++);
    }
    const VisitRecord visit = std::bind_front(&OrderedResults::take_result, this);
    while (!unread_.empty()) {
      auto last = unread_.begin();
      while (std::next(last) != unread_.end() &&
             std::next(last)->first - last->first <= result_gap_max) {
        ++last;
      }
      const std::size_t count = unread_.size();
      co_await walk(batch().results, unread_.begin()->first, last->first + 1, visit);
      if (unread_.size() == count) {
        PagedLog::throw_missing_page();
      }
    }
  }

  /// Returns false if the page has become shorter, so that the walk has to be planned anew.
  bool take_result(std::uint64_t position, base::ByteView record) {
    const auto wanted = unread_.extract(position);
    if (!wanted) {
      return true;
    }
    auto result = base::from_wire<control::BatchResult>(record).value();
    bytes_ += bytes_of_result(result);
    results_.emplace(wanted.mapped(), std::move(result));
    if (bytes_ <= bytes_an_answer) {
      return true;
    }
    // The page must have no gap, so the highest indexes go. The first result stays however large it
    // is, or the reader could never get past it.
    while (bytes_ > bytes_an_answer && !results_.empty() && results_.rbegin()->first > from_) {
      const auto highest = results_.extract(std::prev(results_.end()));
      bytes_ -= bytes_of_result(highest.mapped());
      until_ = highest.key();
    }
    if (bytes_ > bytes_an_answer) {
      until_ = from_ + 1;
    }
    std::erase_if(unread_, [this](const auto& each) { return each.second >= until_; });
    return false;
  }

  const std::uint64_t from_;
  std::uint64_t until_;
  std::map<std::uint64_t, std::uint64_t> unread_;          ///< indexes, by position
  std::map<std::uint64_t, control::BatchResult> results_;  ///< by index
  std::size_t bytes_ = 0;
};

}  // namespace

bool ResultReaders::add(actors::DeferredValues& values, Reader reader) {
  const control::ReadBatch& request = reader.request;
  const bool has_results = !reader.is_in_order && request.from < batch_.results.end;
  if (!request.waits || has_results || batch_.status.is_over() || waiting_.size() >= waiting_max) {
    answer(values, std::move(reader));
    return false;
  }
  waiting_.push_back(std::move(reader));
  return true;
}

void ResultReaders::answer_all(actors::DeferredValues& values, bool is_time_over) {
  for (Reader& reader : std::exchange(waiting_, {})) {
    if (reader.is_in_order && !is_time_over && !batch_.status.is_over()) {
      waiting_.push_back(std::move(reader));
    } else {
      answer(values, std::move(reader));
    }
  }
}

std::vector<std::string> ResultReaders::waiting_jobs() const {
  std::vector<std::string> jobs;
  for (const Reader& reader : waiting_) {
    if (!reader.request.job.empty() && reader.request.job.size() <= job_id_bytes_max) {
      jobs.push_back(reader.request.job);
    }
  }
  return jobs;
}

void ResultReaders::answer_in_order(actors::DeferredValues& values, Reader reader) {
  const control::ReadBatch& request = reader.request;
  const std::uint64_t from = request.from;
  // The status is that of the fields which the search copies, so that the two agree.
  control::BatchResults reply{.next = from, .status = status_()};
  if (request.waits && !batch_.status.is_over()) {
    reader.reply.send(std::move(reply));
    return;
  }
  const std::uint64_t until =
      std::max(from, std::min(from + count_max_of(request), batch_.first_input()));
  const auto search = std::make_shared<OrderedResults>(batch_, from, until);
  const auto held = std::make_shared<Reader>(std::move(reader));
  const bool is_torn = batch_.status.replied + batch_.status.failed > batch_.status.size;
  BatchReading::serve(search, values, lifetime_, [=, reply = std::move(reply)]() mutable {
    reply.results = search->take_results();
    // Each client would ask again at once, and for ever.
    if (is_torn && reply.status.is_over() && reply.results.empty() && from < reply.status.size) {
      held->reply.refuse(
          fmt::format("the batch has ended without a result of its job {}, because "
                      "another job has two: run 'troupe store check'",
                      from));
      return;
    }
    reply.next += reply.results.size();
    reply.is_over = reply.status.is_over() && reply.next == reply.status.size;
    held->reply.send(std::move(reply));
  });
}

void ResultReaders::answer(actors::DeferredValues& values, Reader reader) {
  if (reader.is_in_order) {
    answer_in_order(values, std::move(reader));
    return;
  }
  if (reader.request.from >= batch_.results.paged) {
    answer_from(reader, {});
    return;
  }
  const auto held = std::make_shared<Reader>(std::move(reader));
  const std::size_t limit = held->request.limit;
  batch_.results.read(values, held->request.from,
                      limit == 0 ? pages_an_answer : std::min(limit, pages_an_answer), lifetime_,
                      [this, held](const auto& pages) { answer_from(*held, pages); });
}

void ResultReaders::answer_from(Reader& reader, const std::vector<PagedLog::Page>& pages) {
  const PagedLog& results = batch_.results;
  const std::size_t count_max = count_max_of(reader.request);
  control::BatchResults reply{.next = reader.request.from, .status = status_()};
  std::size_t bytes = 0;
  const auto take_all = [&](const PagedLog::Page& page) {
    for (const base::ByteView record : page.records_from(reply.next)) {
      if (reply.results.size() == count_max ||
          (!reply.results.empty() && bytes + record.size() > bytes_an_answer)) {
        return false;
      }
      auto result = base::from_wire<control::BatchResult>(record).value();
      if (result.reason.empty() ||
          batch_.standing_of(reply.next, std::nullopt) == BatchFields::Standing::holds) {
        bytes += record.size();
        reply.results.push_back(std::move(result));
      }
      ++reply.next;
    }
    return true;
  };
  if (std::ranges::all_of(pages, take_all) && reply.next >= results.paged &&
      reply.next < results.end) {
    (void)take_all({results.end, results.tail});
  }
  reply.is_over = batch_.status.is_over() && reply.next == results.end;
  reader.reply.send(std::move(reply));
}

}  // namespace troupe::node
