#include "actors/state/job_id.hpp"

#include <fmt/format.h>

#include "base/text/classic_locale.hpp"

namespace troupe::actors {

void append_to_id(std::string& id, std::string_view part) {
  for (const char c : part) {
    if (base::is_ascii_letter_or_digit(c) || std::string_view{"/-._:"}.contains(c)) {
      id += c;
    } else {
      id += fmt::format("%{:02X}", static_cast<unsigned char>(c));
    }
  }
}

std::string job_id(std::string_view sender, DeliverySerial serial, std::uint64_t tag) {
  if (tag != 0 && sender.starts_with(batch_sender_prefix)) {
    return BatchJobId{std::string{sender.substr(batch_sender_prefix.size())}, tag - 1}.text();
  }
  std::string id;
  append_to_id(id, sender);
  return id += fmt::format("@{}.{}", serial.epoch, serial.number);
}

std::optional<BatchJobId> BatchJobId::parse(std::string_view text) {
  const std::size_t slash = text.rfind('/');
  const auto index = base::parse_number<std::uint64_t>(text.substr(slash + 1));
  if (slash == std::string_view::npos || slash == 0 || !index) {
    return std::nullopt;
  }
  return BatchJobId{std::string{text.substr(0, slash)}, *index};
}

}  // namespace troupe::actors
