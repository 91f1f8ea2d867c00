#include "jobs/admin/work_id.hpp"

#include <fmt/format.h>

#include <charconv>
#include <utility>

#include "actors/state/job_id.hpp"

namespace troupe::node {

namespace {

/// False unless the whole text is a number.
template <class Number>
bool read_id_number(std::string_view text, Number& number, int base = 10) {
  const auto [end, error] = std::from_chars(text.begin(), text.end(), number, base);
  return error == std::errc{} && end == text.end();
}

std::optional<std::string> read_id_part(std::string_view text) {
  std::string part;
  for (std::size_t i = 0; i < text.size(); ++i) {
    auto byte = static_cast<unsigned char>(text[i]);
    if (byte == '%') {
      if (i + 2 >= text.size() || !read_id_number(text.substr(i + 1, 2), byte, 16)) {
        return std::nullopt;
      }
      i += 2;
    }
    part += static_cast<char>(byte);
  }
  return part;
}

}  // namespace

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
  auto name = read_id_part(text.substr(0, at));
  if (at == std::string_view::npos || !name || name->empty()) {
    return std::nullopt;
  }
  WorkId id{.sender = std::move(*name)};
  const std::string_view rest = text.substr(at + 1);
  if (rest == "end") {
    id.part = Part::end;
    return id;
  }
  if (auto key = read_id_part(rest); key && key->find('/') != std::string::npos) {
    id.part = Part::reminder;
    id.reminder = std::move(*key);
    return id;
  }
  const std::size_t dot = rest.find('.');
  if (dot == std::string_view::npos || !read_id_number(rest.substr(0, dot), id.serial.epoch) ||
      !read_id_number(rest.substr(dot + 1), id.serial.number)) {
    return std::nullopt;
  }
  return id;
}

}  // namespace troupe::node
