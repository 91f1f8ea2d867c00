#include "protocol/audit_log.hpp"

#include <utility>
#include <vector>

#include "base/log.hpp"
#include "base/text/characters.hpp"
#include "protocol/control_protocol.hpp"
#include "protocol/permissions.hpp"
#include "transport/keys/key_folder.hpp"

namespace troupe::node {

namespace {

/// Room for the longest name of an actor, and for some ids of jobs.
constexpr std::size_t audit_field_bytes_max = 1'000;

std::string_view audited_key(std::string_view key) {
  return key == transport::any_name ? transport::KeyFolder::cluster : key;
}

/// All that a client can choose stands in fields, which the log escapes.
void write_audit_line(base::LogLevel level, std::string_view verdict, const Requester& by,
                      const Operation& operation, std::string_view why) {
  base::Log::write(level, "audit", verdict,
                   {{"key", audited_key(by.key)},
                    {"operation", base::abridged(operation.name)},
                    {"target", base::abridged(operation.target, audit_field_bytes_max)},
                    {"detail", base::abridged(operation.detail)},
                    {"client", by.client},
                    {"why", base::abridged(why)}});
}

void write_unlogged(std::string_view key, std::uint64_t count) {
  if (count > 0 && base::Log::enabled(base::LogLevel::warn)) {
    base::Log::write(base::LogLevel::warn, "audit", fmt::format("refused {} more requests", count),
                     {{"key", audited_key(key)}});
  }
}

}  // namespace

void AuditLog::note_admitted(const Requester& by, std::string_view name, std::uint32_t type,
                             base::ByteView body) {
  if (!is_administrative(name, type) || !base::Log::enabled(base::LogLevel::info)) {
    return;
  }
  if (const Operation operation = operation_of(name, type, body); !operation.is_dry_run) {
    write_audit_line(base::LogLevel::info, "allowed", by, operation, {});
  }
}

void AuditLog::note_refused(const Requester& by, const std::function<Operation()>& describe,
                            std::string_view why) {
  std::uint64_t unlogged = 0;
  bool has_line = false;
  {
    const base::MutexLock lock{mutex_};
    transport::RefusalBudget& budget = budgets_[std::string{by.key}];
    unlogged = budget.renew(clock_.now());
    has_line = budget.take();
  }
  write_unlogged(by.key, unlogged);
  if (has_line && base::Log::enabled(base::LogLevel::warn)) {
    write_audit_line(base::LogLevel::warn, "refused", by, describe(), why);
  }
}

actors::AskError AuditLog::refuse(const LimitedRequest& request) {
  std::string why = refusal_of_patterns(request.patterns);
  note_refused(
      {request.key, request.client},
      [&] { return operation_of(control::actor_name, request.type, request.body); }, why);
  return {actors::AskError::Kind::not_run, base::Outcome::refused, std::move(why)};
}

void AuditLog::sum_up() {
  std::vector<std::pair<std::string, std::uint64_t>> unlogged;
  {
    const base::MutexLock lock{mutex_};
    for (auto at = budgets_.begin(); at != budgets_.end();) {
      unlogged.emplace_back(at->first, at->second.renew(clock_.now()));
      at = at->second.is_unused() ? budgets_.erase(at) : std::next(at);
    }
  }
  for (const auto& [key, count] : unlogged) {
    write_unlogged(key, count);
  }
}

}  // namespace troupe::node
