#include "clients/cpp/state_pages.hpp"

#include <utility>

#include "actors/state/stored_value.hpp"
#include "base/log.hpp"
#include "clients/cpp/patient_ask.hpp"

namespace troupe::clients {

StatePages::StatePages(Session session, std::string_view pattern, std::string after)
    : session_(std::move(session)),
      failure_("cannot read the states of '" + std::string{pattern} + "'"),
      prefix_(pattern.substr(0, pattern.find('*'))),
      page_{.states = {}, .next = std::move(after)} {
  if (prefix_.size() + 1 != pattern.size()) {
    throw ClientError{failure_, base::Errc::invalid_argument,
                      "a pattern ends in its only *, such as account/*"};
  }
}

std::optional<node::control::StateRow> StatePages::next() {
  while (taken_ == page_.states.size()) {
    if (is_last_) {
      return std::nullopt;
    }
    const node::control::States request{
        .prefix = prefix_, .count_max = 1'000, .after = page_.next, .with_fields = true};
    page_ = PatientAsk{session_, request_of(node::control::actor_name, request, {}, Repeat::always),
                       failure_}
                .get<node::control::StatesReply>();
    taken_ = 0;
    is_last_ = page_.next.empty();
  }
  return std::move(page_.states[taken_++]);
}

void StatePages::report(const std::string& name, const std::string& problem) {
  if (!std::exchange(has_reported_, true)) {
    base::log(base::LogLevel::warn, "client",
              "the state of '{}' cannot be read: {}; see `problem` in each row of this scan", name,
              problem);
  }
}

void StatePages::report_unconverted(const node::control::StateRow& row) {
  if (!std::exchange(has_reported_unconverted_, true)) {
    base::log(base::LogLevel::warn, "client",
              "the state of '{}' has version {}, and is not converted to {} yet, so it may lack "
              "fields; see `is_converted` in each row of this scan",
              row.name, version_of(row), row.hosted_version);
  }
}

int StatePages::version_of(const node::control::StateRow& row) {
  base::WireReader in{row.fields, nullptr, actors::detail::stored_limits};
  std::uint32_t count = 0;
  std::string_view field;
  for (bool ok = in.enter_map(count); ok && count > 0 && in.text(field); --count) {
    int version = 1;
    if (field == "$version") {
      return base::wire_decode(in, version) ? version : 1;
    }
    ok = in.skip();
  }
  return 1;
}

}  // namespace troupe::clients
