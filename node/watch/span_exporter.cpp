#include "node/watch/span_exporter.hpp"

#include <utility>

#include "actors/cell/observer.hpp"
#include "base/json/json.hpp"
#include "base/log.hpp"
#include "base/version.hpp"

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
  OtlpObject fields{
      {"traceId", span.context.trace_id()},
      {"spanId", fmt::format("{:016x}", span.context.span)},
      {"name", fmt::format("{} {}", span.kind, span.message)},
      {"kind", kind_server},
      {"startTimeUnixNano", std::to_string(start.count())},
      {"endTimeUnixNano", std::to_string(end.count())},
      {"attributes", OtlpList{otlp_attribute("troupe.actor", span.actor),
                              otlp_attribute("troupe.mailbox_seconds", span.in_mailbox),
                              otlp_attribute("troupe.handler_seconds", span.in_handler),
                              otlp_attribute("troupe.store_seconds", span.in_store)}}};
  if (span.parent != 0) {
    fields.push_back({"parentSpanId", fmt::format("{:016x}", span.parent)});
  }
  if (!span.failure.empty()) {
    fields.push_back({"status", OtlpObject{{"code", status_error}, {"message", span.failure}}});
  }
  return fields;
}

std::string otlp_request(const std::vector<actors::Span>& spans, const std::string& service,
                         const std::string& node) {
  OtlpList list;
  std::ranges::transform(spans, std::back_inserter(list), otlp_span);
  const OtlpObject scope{
      {"scope", OtlpObject{{"name", "troupe"}, {"version", std::string{base::version}}}},
      {"spans", std::move(list)}};
  const OtlpList about{otlp_attribute("service.name", service),
                       otlp_attribute("service.instance.id", node)};
  const OtlpObject resource{{"resource", OtlpObject{{"attributes", about}}},
                            {"scopeSpans", OtlpList(1, scope)}};
  return base::json::to_json(OtlpObject{{"resourceSpans", OtlpList(1, resource)}});
}

class SpanExporter final : public actors::Actor {
 public:
  using Protocol = actors::Protocol<>;

  explicit SpanExporter(Collector collector) : collector_(std::move(collector)) {}

  void on_start() override { send_later(); }
  void on_stop(actors::ExitReason) override { send_some(); }

 private:
  static constexpr std::size_t batch_max = 512;
  static constexpr base::Duration interval = std::chrono::milliseconds{500};

  void send_later() {
    (void)cell().call_later(has_problem_ ? 4 * interval : interval, [this] {
      send_some();
      send_later();
    });
  }
  void send_some() {
    for (const base::TimePoint end = now() + interval; send_batch() && now() < end;) {
    }
  }
  /// Returns whether the next one can follow at once.
  bool send_batch() {
    actors::SpanBook& book = system().core().observer().spans();
    const actors::SpanBook::Batch batch = book.read(next_, batch_max);
    book.count_unexported(batch.dropped);
    next_ += batch.dropped;
    if (batch.spans.empty()) {
      return false;
    }
    const auto answer =
        collector_.post(otlp_request(batch.spans, collector_.service, system().node().name));
    const int status = answer.value_or(503);
    const bool is_taken = status / 100 == 2;
    if (!std::exchange(has_problem_, !is_taken) && !is_taken) {
      base::log(base::LogLevel::warn, "node", "the collector of --otlp takes no spans: {}",
                answer.ok() ? fmt::format("HTTP status {}", status) : answer.error().context);
    }
    // OTLP allows another attempt only after these.
    if (status != 429 && (status < 502 || status > 504)) {
      next_ = batch.next;
      book.count_unexported(is_taken ? 0 : batch.spans.size());
    }
    return is_taken && batch.spans.size() == batch_max;
  }

  Collector collector_;
  std::uint64_t next_ = 0;
  bool has_problem_ = false;
};

}  // namespace

std::string traces_url(const std::string& url) {
  const std::size_t path = url.find('/', std::string_view{"http://"}.size());
  return path >= url.size() - 1 ? url.substr(0, path) + "/v1/traces" : url;
}

void export_spans(actors::ActorSystem& system, Collector collector) {
  const auto spawned = system.spawn<SpanExporter>({.name = "system/traces", .own_thread = true},
                                                  std::move(collector));
  if (!spawned.ok()) {
    base::log(base::LogLevel::error, "node", "no spans are exported: {}", spawned.error().text());
  }
}

}  // namespace troupe::node
