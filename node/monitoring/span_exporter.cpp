#include "node/monitoring/span_exporter.hpp"

#include <algorithm>
#include <cstdlib>
#include <optional>
#include <utility>

#include "actors/activation.hpp"
#include "actors/system/observer.hpp"
#include "base/backoff.hpp"
#include "base/json/json.hpp"
#include "base/log.hpp"
#include "base/version.hpp"
#include "node/monitoring/otlp_verdict.hpp"

namespace troupe::node {

namespace {

using OtlpValue = base::json::Value;
using OtlpObject = OtlpValue::Object;
using OtlpList = OtlpValue::List;

OtlpValue otlp_attribute(const char* key, std::string_view text) {
  return OtlpObject{{"key", key}, {"value", OtlpObject{{"stringValue", std::string{text}}}}};
}

OtlpValue otlp_attribute(const char* key, base::Duration time) {
  const double seconds = std::chrono::duration<double>(time).count();
  return OtlpObject{{"key", key}, {"value", OtlpObject{{"doubleValue", seconds}}}};
}

OtlpValue otlp_span(const actors::Span& span) {
  constexpr int kind_server = 2;
  constexpr int status_error = 2;
  const base::Duration start = span.arrived.time_since_epoch();
  const base::Duration end = start + span.in_mailbox + span.in_handler + span.in_store;
  OtlpList attributes{otlp_attribute("troupe.actor", span.actor),
                      otlp_attribute("troupe.mailbox_seconds", span.in_mailbox),
                      otlp_attribute("troupe.handler_seconds", span.in_handler),
                      otlp_attribute("troupe.store_seconds", span.in_store)};
  if (!span.job.empty()) {
    attributes.push_back(otlp_attribute("troupe.job", span.job));
    attributes.push_back(otlp_attribute("troupe.attempt", std::to_string(span.attempt)));
  }
  OtlpObject fields{{"traceId", span.context.trace_id()},
                    {"spanId", fmt::format("{:016x}", span.context.span)},
                    {"name", fmt::format("{} {}", span.kind, span.message)},
                    {"kind", kind_server},
                    {"startTimeUnixNano", std::to_string(start.count())},
                    {"endTimeUnixNano", std::to_string(end.count())},
                    {"attributes", std::move(attributes)}};
  if (span.parent != 0) {
    fields.push_back({"parentSpanId", fmt::format("{:016x}", span.parent)});
  }
  if (!span.failure.empty()) {
    fields.push_back({"status", OtlpObject{{"code", status_error}, {"message", span.failure}}});
  }
  return fields;
}

std::string otlp_request(const std::vector<actors::Span>& spans, const OtlpSettings& settings) {
  OtlpList list;
  std::ranges::transform(spans, std::back_inserter(list), otlp_span);
  const OtlpObject scope{
      {"scope", OtlpObject{{"name", "troupe"}, {"version", std::string{base::version}}}},
      {"spans", std::move(list)}};
  OtlpList about;
  for (const auto& [key, value] : settings.resource) {
    about.push_back(otlp_attribute(key.c_str(), value));
  }
  const OtlpObject resource{{"resource", OtlpObject{{"attributes", about}}},
                            {"scopeSpans", OtlpList(1, scope)}};
  return base::json::to_json(OtlpObject{{"resourceSpans", OtlpList(1, resource)}});
}

class SpanExporter final : public actors::Actor {
 public:
  using Protocol = actors::Protocol<>;

  SpanExporter(OtlpSettings settings, std::uint64_t seed)
      : settings_(std::move(settings)), random_(seed) {
    settings_.headers.emplace_back("Content-Type", "application/json");
  }

  void on_start() override { go_on_after(settings_.interval); }

  /// Sends the rest, without a backoff. But a slow collector must not hold up the node's end, and
  /// one that has asked for a pause gets it.
  void on_stop(actors::ExitReason) override {
    const base::TimePoint end = now() + stop_time_max;
    if (post_) {
      post_->wait_for(stop_time_max);
      end_post();
    }
    for (failures_ = 0;
         failures_ == 0 && now() < end && now() >= asked_pause_end_ && begin_post();) {
      post_->wait_for(end - now());
      end_post();
    }
  }

 private:
  /// It waits for the collector in such slices, so that it can be stopped between them.
  static constexpr base::Duration slice = std::chrono::milliseconds{100};
  static constexpr base::Duration stop_time_max = std::chrono::seconds{2};
  static constexpr base::Backoff backoff{std::chrono::seconds{1}, std::chrono::seconds{30}};

  actors::SpanBuffer& buffer() { return system().core().observer().spans(); }

  void go_on_after(base::Duration pause) {
    (void)actors::Activation{*this}.call_later(pause, [this, life = std::weak_ptr{life_}] {
      if (!life.expired()) {  // after a restart, the next object has its own timer
        go_on_after(step());
      }
    });
  }

  /// Returns the pause before the next step.
  base::Duration step() {
    if (!post_ && !begin_post()) {
      return settings_.interval;
    }
    return post_->wait_for(slice) || now() >= post_deadline_ ? end_post() : base::Duration{};
  }

  /// Returns false if no span waits.
  bool begin_post() {
    const actors::SpanBuffer::Batch batch = buffer().read(next_, settings_.batch_spans_max);
    buffer().count_unexported(batch.dropped);
    next_ += batch.dropped;
    if (batch.spans.empty()) {
      return false;
    }
    post_ = std::make_unique<HttpPost>(settings_.url, settings_.headers,
                                       otlp_request(batch.spans, settings_));
    post_spans_ = batch.spans.size();
    post_deadline_ = now() + settings_.timeout;
    return true;
  }

  /// Returns the pause before the next post.
  base::Duration end_post() {
    const OtlpVerdict verdict = otlp_verdict(std::exchange(post_, nullptr)->answer(), post_spans_);
    // One line when a problem begins, and one when waiting spans turn into lost ones.
    const auto problem =
        verdict.problem.empty() ? std::nullopt : std::optional{verdict.rejected_spans > 0};
    if (std::exchange(logged_problem_, problem) != problem && problem) {
      base::log(base::LogLevel::warn, "node", "the collector of traces {}", verdict.problem);
    }
    if (verdict.may_retry) {
      const base::Duration asked = verdict.retry_after.value_or(base::Duration{});
      asked_pause_end_ = now() + asked;
      return std::max(asked, backoff.delay(++failures_, random_));
    }
    failures_ = 0;
    next_ += post_spans_;
    buffer().count_unexported(verdict.rejected_spans);
    return post_spans_ == settings_.batch_spans_max ? base::Duration{} : settings_.interval;
  }

  OtlpSettings settings_;
  base::Random random_;
  std::uint64_t next_ = 0;  ///< the first span that the collector has not answered for good
  std::unique_ptr<HttpPost> post_;
  std::shared_ptr<bool> life_ = std::make_shared<bool>();
  std::uint64_t post_spans_ = 0;
  base::TimePoint post_deadline_{};
  base::TimePoint asked_pause_end_{};
  std::uint32_t failures_ = 0;
  std::optional<bool> logged_problem_;  ///< whether it loses spans
};

}  // namespace

void export_spans(actors::ActorSystem& system, OtlpSettings own, std::uint64_t seed) {
  // NOLINTNEXTLINE(concurrency-mt-unsafe): as for the node's own variables
  const auto variable = [](const char* name) { return std::getenv(name); };
  OtlpSettings settings = with_otel_variables(std::move(own), variable);
  for (const std::string& warning : settings.warnings) {
    base::log(base::LogLevel::warn, "node", "{}", warning);
  }
  if (settings.url.empty()) {
    return;
  }
  system.core().observer().spans().set_ratio(settings.trace_ratio);
  const auto spawned = system.spawn<SpanExporter>({.name = "system/traces", .own_thread = true},
                                                  std::move(settings), seed);
  if (!spawned.ok()) {
    base::log(base::LogLevel::error, "node", "no spans are exported: {}", spawned.error().text());
  }
}

}  // namespace troupe::node
