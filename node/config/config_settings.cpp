#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <limits>
#include <ranges>

#include "base/text/classic_locale.hpp"
#include "base/text/time_text.hpp"
#include "node/config/config_sources.hpp"
#include "node/config/pool_settings.hpp"
#include "registry/member.hpp"
#include "registry/options.hpp"
#include "transport/address.hpp"

namespace troupe::node::detail {

namespace {

constexpr std::uint32_t workers_max = 1024;
constexpr base::Duration drain_timeout_max = std::chrono::hours{1};
constexpr std::uint64_t memory_min = std::uint64_t{32} << 20U;
constexpr std::size_t label_bytes_max = 255;

using std::string_view_literals::operator""sv;

constexpr Word<base::LogLevel> log_levels[] = {{"debug", base::LogLevel::debug},
                                               {"info", base::LogLevel::info},
                                               {"warn", base::LogLevel::warn},
                                               {"error", base::LogLevel::error},
                                               {"off", base::LogLevel::off}};
constexpr Word<base::LogFormat> log_formats[] = {{"text", base::LogFormat::text},
                                                 {"json", base::LogFormat::json}};
constexpr Word<bool> rebalancings[] = {{"load", true}, {"slots", false}};
constexpr Word<bool> discoveries[] = {{"store", true}, {"seeds", false}};
constexpr Word<bool> spin_modes[] = {{"auto", true}, {"off", false}};
constexpr Word<std::uint64_t> memory_modes[] = {{"auto", 0}, {"0", 0}, {"off", ~std::uint64_t{0}}};
constexpr Word<bool> booleans[] = {{"true", true},   {"1", true},  {"yes", true},
                                   {"false", false}, {"0", false}, {"no", false}};

std::string why_not_collector(const std::string& url) {
  constexpr std::string_view scheme = "http://";
  if (url.starts_with("https://")) {
    return "there is no TLS here; run a collector beside the node";
  }
  const bool has_host = url.starts_with(scheme) && url.size() > scheme.size() &&
                        url.find_first_of(":/", scheme.size()) != scheme.size();
  return has_host && url.find_first_of("@ \r\n") == std::string::npos
             ? ""
             : "it is not http://HOST:PORT, with or without a path";
}

/// Stores one value. Returns why it is not allowed, or nothing.
std::string take(const Setting& setting, const std::string& value, Config& config) {
  const std::string_view key = setting.key;
  const auto require = [&](bool is_allowed) {
    return is_allowed ? "" : fmt::format("{} must be {}", key, setting.allowed);
  };
  const auto text = [&](std::string& to, std::string why = {}) {
    to = value;
    return why;
  };
  const auto word = [&](const auto& words, auto& to) {
    return require(read_word(value, words, to));
  };
  const auto number = [&]<class Number>(Number& to, auto min, auto max) {
    return require(read_between<Number>(value, min, max, to));
  };
  if (key == "name") return text(config.name, why_not_name(value));
  if (key == "cluster") return text(config.cluster, why_not_name(value));
  if (key == "listen") return text(config.listen, why_not_listen(value));
  if (key == "advertise") return text(config.advertise, why_not_advertise(value));
  if (key == "seeds") return text(config.seeds.emplace_back(), why_not_seed(value));
  if (key == "discovery") return word(discoveries, config.discovers_by_store);
  if (key == "data") return text(config.data);
  if (key == "store") return text(config.store);
  if (key == "forget-enums") return text(config.forget_enums);
  if (key == "keys") return text(config.keys);
  if (key == "insecure") return word(booleans, config.insecure);
  if (key == "workers") return number(config.workers, 0, workers_max);
  if (key == "http") return text(config.http, why_not_http(value));
  if (key == "gateway") return word(booleans, config.gateway);
  if (key == "http-pages") return text(config.http_pages);
  if (key == "http-threads") return number(config.http_threads, 0, http_threads_max);
  if (key == "log-level") return word(log_levels, config.log_level);
  if (key == "log-format") return word(log_formats, config.log_format);
  if (key == "load") return text(config.plugins.emplace_back());
  if (key == "demo") return word(booleans, config.demo);
  if (key == "otlp") return text(config.otlp, why_not_collector(value));
  if (key == "trace-ratio") return number(config.trace_ratio, 0, 1);
  if (key == "rebalance") return word(rebalancings, config.rebalance_by_load);
  if (key == "spin") return word(spin_modes, config.spin);
  if (key == "pool") return take_pool(value, config);
  if (key == "pool-option") return take_pool_option(value, config);
  if (key == "weight") return number(config.weight, 1, registry::weight_max);
  if (key == "seed") return number(config.seed, 0, std::numeric_limits<std::uint64_t>::max());
  if (key == "lease") {
    return require(
        read_time_between(value, registry::lease_min, registry::lease_max, config.lease));
  }
  if (key == "drain-timeout") {
    return require(read_time_between(value, {}, drain_timeout_max, config.drain_timeout));
  }
  if (key == "label") {
    const std::size_t sign = value.find('=');
    config.labels[value.substr(0, sign)] = value.substr(sign + 1);
    return why_not_label(value);
  }
  TROUPE_CHECK(key == "memory", "a setting without a place in the configuration");
  if (read_word(value, memory_modes, config.memory)) {
    return {};
  }
  const std::optional<std::uint64_t> size = parse_size(value);
  config.memory = size.value_or(0);
  return size && *size < memory_min
             ? "a node needs at least 32M; a number without a unit counts bytes"
             : require(size.has_value());
}

/// The address of a database may be given to the wrong setting, or to none.
std::string without_passwords(std::string text) {
  const std::size_t scheme = text.find("://");
  const std::size_t colon = scheme == std::string::npos ? scheme : text.find(':', scheme + 1);
  if (const std::size_t at = text.rfind('@'); at != std::string::npos && colon < at) {
    text.replace(colon + 1, at - colon - 1, "***");
  }
  if (const std::size_t key = text.find("password="); key != std::string::npos) {
    text.replace(key, std::string::npos, "password=***");
  }
  return text;
}

std::string why_not_address(const std::string& address, bool is_for_connecting) {
  const auto parsed = transport::parse_address(address);
  if (!parsed.ok()) {
    return parsed.error().context;
  }
  if (is_for_connecting && parsed->is_wildcard()) {
    return fmt::format("{} stands for all interfaces; other nodes need one address", parsed->host);
  }
  if (is_for_connecting && parsed->port == 0) {
    return "port 0 is no port to connect to";
  }
  return {};
}

}  // namespace

const std::vector<Setting>& settings() {
  using Kind = ValueKind;
  static const std::vector<Setting> all{
      {"name", Kind::text, "NAME", "1 to 64 letters, digits, '.', '_' or '-'", "n1",
       "this node's name, unique in the cluster [the host's name]"},
      {"listen", Kind::text, "ADDRESS", "tcp://HOST:PORT of this machine (* for all interfaces)",
       "tcp://127.0.0.1:7400",
       "where nodes and clients connect [port 7400 on loopback; with keys, on all interfaces]"},
      {"advertise", Kind::text, "ADDRESS", "tcp://HOST:PORT that the other nodes reach",
       "tcp://10.0.0.7:7400", "address that other nodes use for this one [derived from --listen]"},
      {"seeds", Kind::list, "ADDRESSES",
       "a list with commas of HOST, HOST:PORT, tcp://HOST:PORT, dns://HOST:PORT or file://PATH",
       "tcp://127.0.0.1:7401,tcp://127.0.0.1:7402",
       "nodes to contact first: HOST (port 7400), HOST:PORT, tcp://HOST:PORT, dns://HOST:PORT (all "
       "its addresses), file://PATH (one a line)"},
      {"discovery", Kind::text, "BY", "store or seeds", "seeds",
       "store: nodes find each other through their store and their seeds, and form no second "
       "cluster on one store; seeds: only the seeds count [store]"},
      {"forget-enums", Kind::text, "IDS", "the ids that a refused start has named", "5d0c9a41",
       "let the store forget the old numbers of the enums for which a start was refused [none]"},
      {"data", Kind::place, "DIR", "a folder", "/var/lib/troupe",
       "this node's own folder, which remembers its store. Without --store, a new cluster keeps "
       "its jobs and state here [none]"},
      {"store", Kind::place, "DIR", "a folder, or postgresql://USER@HOST/DATABASE",
       "/var/lib/troupe-state",
       "where jobs and the state of actors are kept: a folder that all nodes of this machine "
       "share, or postgresql://USER@HOST/DATABASE. With temporary:, both are lost when the last "
       "node stops [in --data, else that of --seeds, else troupe-data]"},
      {"cluster", Kind::text, "NAME", "1 to 64 letters, digits, '.', '_' or '-'", "troupe",
       "nodes of different clusters refuse each other [troupe]"},
      {"keys", Kind::place, "DIR", "a folder", "/etc/troupe/keys",
       "folder of the cluster's keys, made by 'troupe keys init'; connections are encrypted then "
       "[none]"},
      {"insecure", Kind::flag, "", "true or false", "true",
       "allow other machines to connect without authentication or encryption"},
      {"workers", Kind::number, "N", "a whole number from 0 to 1024 (0: one a core)", "4",
       "threads that run actors, 0 for one per core. These are not the workers of a pool [0]"},
      {"http", Kind::text, "HOST:PORT", "HOST:PORT, where HOST is a numeric address or localhost",
       "127.0.0.1:9100",
       "serve /livez, /readyz and /metrics for monitoring; on loopback or with the gateway "
       "setting, also the HTTP API and the dashboard [off]"},
      {"gateway", Kind::flag, "", "true or false", "true",
       "serve the HTTP API and the dashboard of --http to other machines"},
      {"http-pages", Kind::text, "DIR", "a folder", "/srv/pages",
       "folder of your own web pages, which the gateway serves below /pages/ [none]"},
      {"http-threads", Kind::number, "N", "a whole number from 0 to 64 (0: one for two cores)", "4",
       "threads that serve --http; 0 for one per two cores, at most 16 [0]"},
      {"otlp", Kind::text, "URL", "http://HOST:PORT", "http://127.0.0.1:4318",
       "send traces to this OpenTelemetry collector [off]"},
      {"trace-ratio", Kind::ratio, "SHARE", "a number from 0 to 1", "0.01",
       "sampling rate, from 0 to 1: the share of messages from outside that begin a trace [0]"},
      {"log-level", Kind::text, "LEVEL", "debug, info, warn, error or off", "info",
       "debug, info, warn, error or off [info]"},
      {"log-format", Kind::text, "FORMAT", "text or json", "json",
       "text or json [text on a terminal, else json]"},
      {"load", Kind::list, "FILE", "the path of a plugin (.so)", "./greeter.so",
       "load a plugin with actor kinds; may be repeated"},
      {"pool", Kind::lines, "NAME=COMMAND", "NAME=COMMAND",
       "thumbs=convert {from} -resize 640 {to}",
       "host a pool that runs the command for each message Run, whose fields fill the "
       "{placeholders}; may be repeated"},
      {"pool-option", Kind::lines, "NAME.KEY=VALUE", "NAME.KEY=VALUE", "thumbs.workers=4",
       "an option of such a pool, such as workers, memory, env or folder; may be repeated"},
      {"label", Kind::pairs, "KEY=VALUE", "KEY=VALUE", "zone=a",
       "label that placement can ask for; may be repeated"},
      {"demo", Kind::flag, "", "true or false", "true",
       "offer the kinds counter, users, echo, square and the pool squares [on in trouped]"},
      {"drain-timeout", Kind::text, "TIME", "a time up to an hour, such as 500ms, 20s or 2m", "20s",
       "time limit of a graceful shutdown; jobs that run longer are stopped [20s]"},
      {"lease", Kind::text, "TIME", "a time from 1s to 1m, such as 1500ms or 10s", "10s",
       "how long a node may be unreachable before its actors fail over; the cluster uses the "
       "longest lease of its nodes [3s]"},
      {"memory", Kind::text, "SIZE", "a size such as 512M or 2G, or auto, or off", "2G",
       "soft memory limit, or off: near it, idle actors sleep. Child processes do not count [80 % "
       "of the cgroup's limit or the rlimit, else off]"},
      {"weight", Kind::number, "N", "a whole number from 1 to 100", "2",
       "this node gets slots (shards of actors) in proportion to its weight [1]"},
      {"rebalance", Kind::text, "BY", "load or slots", "slots",
       "load: an overloaded node also gives busy slots away; slots: only their number counts "
       "[load]"},
      {"spin", Kind::text, "MODE", "auto or off", "off",
       "auto: an idle thread spins briefly between remote asks to lower their latency, but not "
       "under a CPU quota; off: never [auto]"},
      {"seed", Kind::number, "N", "a whole number of at most 64 bits (0: a new one each start)",
       "42", "random seed, 0 for a new one at each start. To join a cluster, see --seeds [0]"},
  };
  return all;
}

const Setting* find_setting(std::string_view key) {
  const auto& all = settings();
  const auto found = std::ranges::find(all, key, &Setting::key);
  return found == all.end() ? nullptr : &*found;
}

std::vector<std::string> setting_keys() {
  return settings() | std::views::transform(&Setting::key) |
         std::ranges::to<std::vector<std::string>>();
}

std::string variable_of(std::string_view key) {
  std::string name = "TROUPE_";
  for (const char c : key) {
    name += c == '-' ? '_' : static_cast<char>(c >= 'a' && c <= 'z' ? c - 'a' + 'A' : c);
  }
  return name;
}

std::string example(const Setting& setting, Source source) {
  const bool is_flag = setting.kind == ValueKind::flag;
  const bool is_bare = setting.kind == ValueKind::number || is_flag;
  const std::string for_shell = setting.example.find(' ') == std::string_view::npos
                                    ? std::string{setting.example}
                                    : fmt::format("'{}'", setting.example);
  switch (source) {
    case Source::flag:
      return is_flag ? fmt::format("--{}", setting.key)
                     : fmt::format("--{} {}", setting.key, for_shell);
    case Source::environment: return fmt::format("{}={}", variable_of(setting.key), for_shell);
    case Source::file: break;
  }
  const std::string quote = is_bare ? "" : "\"";
  return fmt::format("{} = {}{}{}", setting.key, quote, setting.example, quote);
}

std::string Mistake::text() const {
  return without_passwords(what) + "\n  why: " + without_passwords(why) + "\n  try: " + todo;
}

Mistake empty_place(const Setting& setting, const Given& given) {
  return {given.place + " is empty", "a variable of a script may not be set",
          example(setting, given.source) + ", or leave it out"};
}

base::Result<void, Mistake> apply(const Setting& setting, const Given& given, Config& config) {
  const bool has_lines = setting.kind == ValueKind::lines;
  const bool is_split =
      has_lines ? given.source == Source::environment : !given.is_whole && setting.takes_many();
  for (const std::string& list : given.values) {
    for (const std::string& value :
         is_split ? split(list, has_lines ? '\n' : ',') : std::vector{list}) {
      if (value.empty() && setting.kind == ValueKind::place) {
        return empty_place(setting, given);
      }
      if (std::string why = take(setting, value, config); !why.empty()) {
        return Mistake{fmt::format("{}: '{}' is not allowed", given.place, value), std::move(why),
                       example(setting, given.source)};
      }
    }
  }
  return {};
}

std::vector<std::string> split(std::string_view list, char separator) {
  std::vector<std::string> parts;
  while (!list.empty()) {
    const std::size_t comma = std::min(list.find(separator), list.size());
    std::string_view part = list.substr(0, comma);
    while (part.starts_with(' ')) part.remove_prefix(1);
    while (part.ends_with(' ')) part.remove_suffix(1);
    if (!part.empty()) {
      parts.emplace_back(part);
    }
    list.remove_prefix(std::min(comma + 1, list.size()));
  }
  return parts;
}

bool read_time_between(const std::string& text, base::Duration min, base::Duration max,
                       base::Duration& to) {
  to = base::parse_duration(text).value_or(base::Duration{-1});
  return to >= min && to <= max;
}

std::optional<std::uint64_t> parse_size(const std::string& text) {
  double number = 0;
  const auto read = std::from_chars(text.data(), text.data() + text.size(), number);
  std::string unit{read.ptr, text.data() + text.size()};
  std::erase(unit, ' ');
  std::ranges::transform(unit, unit.begin(), base::ascii_lower);
  const std::size_t power = unit.empty() ? std::string::npos : "kmgt"sv.find(unit.front());
  if (power != std::string::npos) {
    number *= static_cast<double>(std::uint64_t{1} << (10 * (power + 1)));
    unit.erase(0, unit.starts_with(std::string{unit.front()} + "i") ? 2 : 1);
  }
  if (read.ec != std::errc{} || !(unit.empty() || unit == "b") || !(number < 1e18)) {
    return std::nullopt;
  }
  return static_cast<std::uint64_t>(std::max(number, 0.0));
}

std::string why_not_name(const std::string& name) {
  return transport::is_valid_name(name) ? std::string{}
                                        : "a name is 1 to 64 letters, digits, '.', '_' or '-'";
}

std::string why_not_listen(const std::string& address) {
  return why_not_address(address, false);
}
std::string why_not_advertise(const std::string& address) {
  return why_not_address(address, true);
}

std::string why_not_seed(const std::string& seed) {
  if (seed.starts_with("file://")) {
    return seed.size() > "file://"sv.size() ? "" : "file:// needs the path of a file";
  }
  if (seed.starts_with("dns://")) {
    return why_not_address("tcp://" + seed.substr("dns://"sv.size()), true);
  }
  if (!seed.empty() && seed.find_first_not_of("0123456789") == std::string::npos) {
    return "a port needs its host, as in 127.0.0.1:7400";
  }
  if (transport::parse_node_address(seed).ok()) {
    return {};
  }
  if (seed.starts_with("tcp://")) {
    return why_not_address(seed, true);
  }
  return "a seed is HOST, HOST:PORT or [IPV6]:PORT of one machine, or begins with tcp://, dns:// "
         "or file://";
}

std::vector<std::string> full_seeds(const std::string& list) {
  std::vector<std::string> seeds = split(list);
  if (seeds.empty() || list.starts_with("file://")) {  // a path may have commas
    return {list};
  }
  for (std::string& seed : seeds) {
    if (why_not_seed(seed).empty() && !transport::parse_address(seed).ok()) {
      seed = transport::parse_node_address(seed).value_or(seed);
    }
  }
  return seeds;
}

std::string why_not_http(const std::string& address) {
  const std::size_t colon = address.rfind(':');
  if (colon == std::string::npos || colon == 0) {
    return "it must be HOST:PORT";
  }
  const std::string host = address.substr(0, colon);
  const bool is_bracketed = host.size() > 2 && host.front() == '[' && host.back() == ']';
  const bool is_numeric =
      !host.empty() && host.find_first_not_of("0123456789.") == std::string::npos;
  if (!is_bracketed && !is_numeric && host != "localhost") {
    return "the host must be a numeric address of this machine, or localhost";
  }
  std::uint32_t port = 0;
  return read_between(address.substr(colon + 1), 0U, 65'535U, port)
             ? ""
             : "the port must be a number from 0 to 65535";
}

std::string why_not_label(const std::string& pair) {
  const std::size_t sign = pair.find('=');
  if (sign == std::string::npos) {
    return "a label is KEY=VALUE";
  }
  if (!transport::is_valid_name(pair.substr(0, sign))) {
    return "a label's key is 1 to 64 letters, digits, '.', '_' or '-'";
  }
  const std::size_t value_bytes = pair.size() - sign - 1;
  return value_bytes >= 1 && value_bytes <= label_bytes_max
             ? ""
             : fmt::format("a label's value has 1 to {} bytes", label_bytes_max);
}

}  // namespace troupe::node::detail
