#include "actors/observe/span_buffer.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace troupe::actors {

std::optional<base::TraceContext> SpanBuffer::draw_trace(std::uint32_t weight) {
  if (ratio_ <= 0) {
    return std::nullopt;
  }
  const base::MutexLock lock{mutex_};
  if (!random_.chance(ratio_ * weight)) {
    return std::nullopt;
  }
  return base::TraceContext{random_.next() | 1U, random_.next()};
}

std::uint64_t SpanBuffer::new_span_id() {
  const base::MutexLock lock{mutex_};
  return random_.next() | 1U;
}

void SpanBuffer::add(Span span) {
  const base::MutexLock lock{mutex_};
  spans_.push_back(std::move(span));
  if (spans_.size() > spans_max) {
    spans_.pop_front();
    ++first_;
  }
}

std::vector<Span> SpanBuffer::of_trace(const base::TraceContext& trace) const {
  std::vector<Span> found;
  const base::MutexLock lock{mutex_};
  std::ranges::copy_if(spans_, std::back_inserter(found), [&](const Span& span) {
    return span.context.trace_high == trace.trace_high && span.context.trace_low == trace.trace_low;
  });
  return found;
}

SpanBuffer::Batch SpanBuffer::read(std::uint64_t from, std::size_t count_max) const {
  const base::MutexLock lock{mutex_};
  Batch batch;
  batch.next = std::max(from, first_);
  batch.dropped = batch.next - from;
  while (batch.next < first_ + spans_.size() && batch.spans.size() < count_max) {
    batch.spans.push_back(spans_[batch.next++ - first_]);
  }
  return batch;
}

}  // namespace troupe::actors
