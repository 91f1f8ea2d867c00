#include "jobs/batch/ordered_results.hpp"

#include <functional>
#include <iterator>
#include <optional>
#include <utility>

#include "base/check.hpp"

namespace troupe::node {

namespace {

/// Passing over so many results costs less than a further read.
constexpr std::uint64_t result_gap_max = 16;

std::size_t bytes_of_result(const control::BatchResult& result) {
  return result.reply.size() + result.why.size();
}

}  // namespace

OrderedResults::OrderedResults(BatchFields fields, std::uint64_t from, std::uint64_t until)
    : BatchReading(std::move(fields)), from_(from), until_(until) {
  TROUPE_CHECK(from <= until && until <= batch().status.size, "only submitted jobs have results");
  begin(search());
}

actors::Task<> OrderedResults::search() {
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
bool OrderedResults::take_result(std::uint64_t position, base::ByteView record) {
  const auto wanted = unread_.extract(position);
  if (!wanted) {
    return true;
  }
  auto result = base::from_wire<control::BatchResult>(record).value();
  bytes_ += bytes_of_result(result);
  results_.emplace(wanted.mapped(), std::move(result));
  if (bytes_ <= bytes_max) {
    return true;
  }
  // The page must have no gap, so the highest indexes go. The first result stays however large it
  // is, or the reader could never get past it.
  while (bytes_ > bytes_max && !results_.empty() && results_.rbegin()->first > from_) {
    const auto highest = results_.extract(std::prev(results_.end()));
    bytes_ -= bytes_of_result(highest.mapped());
    until_ = highest.key();
  }
  if (bytes_ > bytes_max) {
    until_ = from_ + 1;
  }
  std::erase_if(unread_, [this](const auto& each) { return each.second >= until_; });
  return false;
}

std::vector<control::BatchResult> OrderedResults::take_results() {
  std::vector<control::BatchResult> all;
  all.reserve(results_.size());
  for (auto& [index, result] : results_) {
    all.push_back(std::move(result));
  }
  return all;
}

}  // namespace troupe::node
