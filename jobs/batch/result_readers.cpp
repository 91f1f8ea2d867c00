#include "jobs/batch/result_readers.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "jobs/batch/ordered_results.hpp"

namespace troupe::node {

namespace {

constexpr std::size_t pages_an_answer = 1'000;
constexpr std::uint32_t results_an_answer = 10'000;
constexpr std::size_t bytes_an_answer = std::size_t{2} << 20U;
constexpr std::size_t job_id_bytes_max = 512;

std::size_t count_max_of(const control::ReadBatch& request) {
  return request.limit == 0 ? results_an_answer : std::min(request.limit, results_an_answer);
}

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
