#include "jobs/admin/work_id.hpp"

#include <fmt/format.h>

#include <utility>

#include "actors/state/job_id.hpp"
#include "base/text/classic_locale.hpp"
#include "base/text/percent_encoding.hpp"

namespace troupe::node {

std::string WorkId::text() const {
  std::string id;
  actors::append_to_id(id, sender);
  id += '@';
  switch (part) {
    case Part::outbox: id += fmt::format("{}.{}", serial.epoch, serial.number); break;
    case Part::reminder: actors::append_to_id(id, reminder); break;
    case Part::end: id += "end"; break;
  }
  return id;
}

std::optional<WorkId> WorkId::parse(std::string_view text) {
  const std::size_t at = text.find('@');
  auto name = base::percent_decoded(text.substr(0, at));
  if (at == std::string_view::npos || !name || name->empty()) {
    return std::nullopt;
  }
  WorkId id{.sender = std::move(*name)};
  const std::string_view rest = text.substr(at + 1);
  if (rest == "end") {
    id.part = Part::end;
    return id;
  }
  if (auto key = base::percent_decoded(rest); key && key->find('/') != std::string::npos) {
    id.part = Part::reminder;
    id.reminder = std::move(*key);
    return id;
  }
  const std::size_t dot = rest.find('.');
  const auto epoch = base::parse_number<std::uint64_t>(rest.substr(0, dot));
  const auto number = base::parse_number<std::uint64_t>(rest.substr(dot + 1));
  if (dot == std::string_view::npos || !epoch || !number) {
    return std::nullopt;
  }
  id.serial = {*epoch, *number};
  return id;
}

}  // namespace troupe::node
