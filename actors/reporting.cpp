#include "actors/reporting.hpp"

#include <stdexcept>
#include <utility>

#include "actors/message/trace_scope.hpp"
#include "actors/system/handler_scope.hpp"
#include "actors/system/observer.hpp"
#include "actors/system/system_core.hpp"
#include "base/log.hpp"

namespace troupe::actors {

namespace {

void log_for_actor(base::LogLevel level, std::string_view text) {
  if (!base::Log::enabled(level)) {
    return;
  }
  const ActorCell* cell = ActorCell::current();
  const MessageType* message = HandlerScope::current().type;
  const base::TraceContext& trace = TraceScope::current();
  const detail::JobState* const job = cell != nullptr ? cell->job_in_hand() : nullptr;
  base::Log::write(level, "program", text,
                   {{"actor", cell != nullptr ? cell->label() : ""},
                    {"handler", message != nullptr ? message->name : ""},
                    {"trace", trace ? trace.trace_id() : ""},
                    {"job", job != nullptr ? std::string_view{job->id} : ""},
                    {"attempt", job != nullptr ? std::to_string(job->attempt) : ""}});
}

}  // namespace

void log_info(std::string_view text) {
  log_for_actor(base::LogLevel::info, text);
}

void log_warning(std::string_view text) {
  log_for_actor(base::LogLevel::warn, text);
}

void log_error(std::string_view text) {
  log_for_actor(base::LogLevel::error, text);
}

void count_metric(const std::string& name, double amount,
                  std::map<std::string, std::string> labels) {
  const ActorCell* cell = ActorCell::current();
  if (cell == nullptr) {
    throw std::logic_error{"count_metric() is for handlers: only an actor knows its node"};
  }
  if (!labels.emplace("kind", kind_name(cell->kind())).second) {
    throw std::invalid_argument{"Troupe sets the label 'kind' of the metric '" + name +
                                "': give your label another name"};
  }
  cell->system().observer().own_metrics().add(name, amount, std::move(labels));
}

}  // namespace troupe::actors
