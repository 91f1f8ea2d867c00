#include "node/monitoring/otlp_settings.hpp"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <ranges>
#include <string_view>
#include <utility>

#include "base/text/classic_locale.hpp"
#include "base/text/percent_encoding.hpp"

namespace troupe::node {

namespace {

/// Reads variables as "SDK Environment Variables" and "OTLP Exporter" of the specification say.
class OtelVariables {
 public:
  OtelVariables(const std::function<const char*(const char*)>& variable,
                std::vector<std::string>& warnings)
      : variable_(variable), warnings_(warnings) {}

  /// An empty variable counts as not set.
  [[nodiscard]] std::string text(const std::string& name) const {
    const char* const value = variable_(name.c_str());
    return value == nullptr ? "" : trimmed(value);
  }

  [[nodiscard]] std::string word(const std::string& name) const {
    std::string value = text(name);
    std::ranges::transform(value, value.begin(), base::ascii_lower);
    return value;
  }

  /// The variable for traces wins over the one for all signals.
  [[nodiscard]] std::string exporter_name(const std::string& option) const {
    const std::string name = "OTEL_EXPORTER_OTLP_TRACES_" + option;
    return text(name).empty() ? "OTEL_EXPORTER_OTLP_" + option : name;
  }

  template <class Number>
  [[nodiscard]] std::optional<Number> number(const std::string& name, Number min, Number max) {
    const std::string value = text(name);
    if (const auto read = base::parse_number<Number>(value); read && *read >= min && *read <= max) {
      return read;
    }
    if (!value.empty()) {
      ignore(name, "it is no number from " + std::to_string(static_cast<std::int64_t>(min)) +
                       " to " + std::to_string(static_cast<std::int64_t>(max)));
    }
    return std::nullopt;
  }

  [[nodiscard]] base::Duration milliseconds(const std::string& name, base::Duration otherwise) {
    const auto count = number(name, 1, 3'600'000);
    return count ? std::chrono::milliseconds{*count} : otherwise;
  }

  /// KEY=VALUE,KEY=VALUE with percent-encoded values. One wrong pair discards all.
  [[nodiscard]] HttpHeaders pairs(const std::string& name) {
    HttpHeaders all;
    for (const std::string& pair : list(text(name))) {
      const std::size_t sign = std::min(pair.find('='), pair.size());
      std::string key = trimmed(pair.substr(0, sign));
      auto value =
          sign < pair.size() ? base::percent_decoded(trimmed(pair.substr(sign + 1))) : std::nullopt;
      const auto is_in_key = [](unsigned char c) { return c > ' ' && c < 0x7F && c != ':'; };
      // A line end would begin another header.
      if (key.empty() || !std::ranges::all_of(key, is_in_key) || !value ||
          std::ranges::any_of(*value, [](unsigned char c) { return c < ' '; }) ||
          pair.size() > pair_bytes_max) {
        ignore(name, "it is no list of KEY=VALUE with commas");
        return {};
      }
      all.emplace_back(std::move(key), std::move(*value));
    }
    return all;
  }

  void ignore(const std::string& name, const std::string& why) {
    warnings_.push_back("the node ignores " + name + ": " + why);
  }

  [[nodiscard]] static std::vector<std::string> list(std::string_view text) {
    std::vector<std::string> parts;
    for (const auto part : std::views::split(text, ',')) {
      parts.push_back(trimmed(std::string_view{part}));
    }
    std::erase(parts, "");
    return parts;
  }

 private:
  static constexpr std::size_t pair_bytes_max = 16'384;

  static std::string trimmed(std::string_view text) {
    text.remove_prefix(std::min(text.find_first_not_of(" \t"), text.size()));
    return std::string{text.substr(0, text.find_last_not_of(" \t") + 1)};
  }

  const std::function<const char*(const char*)>& variable_;
  std::vector<std::string>& warnings_;
};

/// Adds the usual path to a URL of --otlp that has none.
std::string traces_url(const std::string& url) {
  const std::size_t path = url.find('/', std::string_view{"http://"}.size());
  return path >= url.size() - 1 ? url.substr(0, path) + "/v1/traces" : url;
}

/// The URL for traces that the variables name, or empty. Only the common one gets a path appended.
std::string otel_endpoint(const OtelVariables& otel) {
  std::string url = otel.text(otel.exporter_name("ENDPOINT"));
  if (!url.empty() && otel.text("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT").empty()) {
    url += url.ends_with('/') ? "v1/traces" : "/v1/traces";
  }
  return url;
}

/// Empty if there is no export, or the node cannot serve it.
std::string usable_otel_endpoint(OtelVariables& otel) {
  std::string url = otel_endpoint(otel);
  const auto exporters = OtelVariables::list(otel.word("OTEL_TRACES_EXPORTER"));
  if (url.empty() || otel.word("OTEL_SDK_DISABLED") == "true" ||
      (!exporters.empty() && std::ranges::count(exporters, "otlp") == 0)) {
    return "";
  }
  // A port for http/protobuf takes JSON too.
  if (otel.word(otel.exporter_name("PROTOCOL")) == "grpc" || !url.starts_with("http://") ||
      url.find_first_of("@ \r\n") != std::string::npos) {
    otel.ignore(
        otel.exporter_name("ENDPOINT"),
        "it exports to http://HOST:PORT, without TLS or gRPC; set --otlp to such a collector");
    return "";
  }
  return url;
}

/// Each sampler is taken as based on the parent, because the caller's decision always holds.
double otel_trace_ratio(OtelVariables& otel) {
  constexpr std::string_view prefix = "parentbased_";
  std::string sampler = otel.word("OTEL_TRACES_SAMPLER");
  sampler.erase(0, sampler.starts_with(prefix) ? prefix.size() : 0);
  if (sampler == "traceidratio") {
    return otel.number("OTEL_TRACES_SAMPLER_ARG", 0.0, 1.0).value_or(1);
  }
  if (!sampler.empty() && sampler != "always_on" && sampler != "always_off") {
    otel.ignore("OTEL_TRACES_SAMPLER", "it knows always_on, always_off and traceidratio");
  }
  return sampler == "always_on" ? 1 : 0;
}

}  // namespace

OtlpSettings with_otel_variables(OtlpSettings own,
                                 const std::function<const char*(const char*)>& variable) {
  OtelVariables otel{variable, own.warnings};
  own.url = own.url.empty() ? usable_otel_endpoint(otel) : traces_url(own.url);
  if (own.url.empty()) {
    return own;
  }
  // The headers may hold the secret for another collector, which that of --otlp must not get.
  if (const std::string named = otel_endpoint(otel); named.empty() || named == own.url) {
    own.headers = otel.pairs(otel.exporter_name("HEADERS"));
  }
  for (auto& [key, value] : otel.pairs("OTEL_RESOURCE_ATTRIBUTES")) {
    own.resource[key] = std::move(value);
  }
  if (std::string service = otel.text("OTEL_SERVICE_NAME"); !service.empty()) {
    own.resource["service.name"] = std::move(service);
  }
  if (own.trace_ratio == 0) {
    own.trace_ratio = otel_trace_ratio(otel);
  }
  own.timeout = otel.milliseconds(otel.exporter_name("TIMEOUT"), own.timeout);
  own.interval = otel.milliseconds("OTEL_BSP_SCHEDULE_DELAY", own.interval);
  own.batch_spans_max = otel.number<std::size_t>("OTEL_BSP_MAX_EXPORT_BATCH_SIZE", 1, 16'384)
                            .value_or(own.batch_spans_max);
  return own;
}

}  // namespace troupe::node
