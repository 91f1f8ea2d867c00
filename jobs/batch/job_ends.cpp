#include "jobs/batch/job_ends.hpp"

#include <algorithm>
#include <stdexcept>

namespace troupe::node {

namespace {

/// The last page is written again with each save.
constexpr std::size_t ends_page_bytes = 1'024;
constexpr std::uint32_t plain_end_fields = 4;
constexpr std::uint32_t all_end_fields = 7;

}  // namespace

std::string_view to_string(JobOutcome outcome) {
  switch (outcome) {
    case JobOutcome::succeeded: return "succeeded";
    case JobOutcome::cancelled: return "cancelled";
    case JobOutcome::failed: break;
  }
  return "failed";
}

PagedLog JobEnds::named_log(const std::string& incarnation) const {
  PagedLog named = log;
  named.name = "ends-" + incarnation;
  named.page_bytes = ends_page_bytes;
  return named;
}

void JobEnds::append(actors::DeferredValues& values, const std::string& incarnation,
                     const JobEnd& end) {
  if (log.name.empty()) {
    log = named_log(incarnation);
  }
  // A node of 0.2.0 has ended jobs meanwhile. Those before stay known by their results.
  if (log.end != end.position) {
    log.begin = log.paged = log.end = end.position;
    log.tail.clear();
  }
  lead = std::max(lead, end.index - std::min(end.index, end.position));
  const bool is_plain = end.outcome == JobOutcome::succeeded && !end.has_story;
  base::WireWriter out;
  out.array(is_plain ? plain_end_fields : all_end_fields);
  out.signed_integer(static_cast<std::int64_t>(end.index - end.position));
  base::wire_encode(out, end.ended_ms);
  out.signed_integer(end.ran_ms);
  const auto number = static_cast<std::size_t>(std::ranges::find(nodes, end.node) - nodes.begin());
  if (number == nodes.size() && number < nodes_max) {
    nodes.push_back(end.node);
  }
  if (number < nodes.size()) {
    out.unsigned_integer(number);
  } else {
    out.text(end.node);
  }
  if (!is_plain) {
    base::wire_encode(out, end.outcome);
    base::wire_encode(out, end.failure);
    out.boolean(end.has_story);
  }
  log.append(values, out.written());
}

JobEnd JobEnds::read(std::uint64_t position, base::ByteView record) const {
  JobEnd end{.position = position};
  base::WireReader in{record};
  std::uint32_t count = 0;
  std::int64_t ahead = 0;
  bool is_read = in.enter_array(count) && base::wire_decode(in, ahead) &&
                 base::wire_decode(in, end.ended_ms) && base::wire_decode(in, end.ran_ms);
  if (std::size_t number = 0; in.peek() == base::WireReader::Kind::text) {
    is_read = is_read && base::wire_decode(in, end.node);
  } else if (base::wire_decode(in, number) && number < nodes.size()) {
    end.node = nodes[number];
  }
  if (count >= all_end_fields) {
    is_read = is_read && base::wire_decode(in, end.outcome) && base::wire_decode(in, end.failure) &&
              base::wire_decode(in, end.has_story);
  }
  if (!is_read) {
    throw std::runtime_error{"the history of this batch is damaged: " + in.error().context};
  }
  end.index = position + static_cast<std::uint64_t>(ahead);
  return end;
}

}  // namespace troupe::node

namespace troupe::base {

void WireCodec<node::JobEnds>::encode(WireWriter& out, const node::JobEnds& ends) {
  const node::PagedLog& log = ends.log;
  out.array(7);
  for (const std::uint64_t number :
       {log.begin, log.paged, log.end, std::uint64_t{log.largest}, ends.lead}) {
    out.unsigned_integer(number);
  }
  wire_encode(out, ends.nodes);
  out.binary(log.tail);
}

bool WireCodec<node::JobEnds>::decode(WireReader& in, node::JobEnds& ends) {
  ends = {};
  node::PagedLog& log = ends.log;
  std::uint32_t count = 0;
  bool is_read = in.enter_array(count) && (count >= 7 || in.fail("the ends of a batch")) &&
                 wire_decode(in, log.begin) && wire_decode(in, log.paged) &&
                 wire_decode(in, log.end) && wire_decode(in, log.largest) &&
                 wire_decode(in, ends.lead) && wire_decode(in, ends.nodes) &&
                 wire_decode(in, log.tail);
  for (; is_read && count > 7; --count) {
    is_read = in.skip();
  }
  if (is_read) {
    in.leave();
  }
  return is_read;
}

}  // namespace troupe::base
