#include "node/config/config.hpp"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <iterator>
#include <utility>

#include "base/log_journal.hpp"
#include "base/text/time_text.hpp"
#include "node/config/config_sources.hpp"
#include "node/config/pool_settings.hpp"
#include "registry/member.hpp"
#include "registry/options.hpp"
#include "transport/address.hpp"
#include "transport/resolve.hpp"

namespace troupe::node {

namespace {

constexpr int exit_usage = 64;
constexpr int exit_configuration = 78;

using detail::Given;
using detail::Mistake;
using detail::Source;

/// The host's name, without characters that a node's name may not have.
std::string host_name() {
  std::array<char, 256> buffer{};
  if (::gethostname(buffer.data(), buffer.size() - 1) != 0 || buffer[0] == '\0') {
    return "node";
  }
  std::string name{buffer.data()};
  std::replace_if(
      name.begin(), name.end(),
      [](char c) {
        return !transport::is_valid_name(std::string_view{&c, 1});
      },
      '-');
  return name.substr(0, 64);
}

/// What the sources say about a setting, the weakest first. All but the last are left out, unless
/// their values add up.
std::vector<Given> sources_of(const detail::Setting& setting, const detail::GivenSettings& in_file,
                              const Config::Environment& environment,
                              const detail::CommandLine& flags) {
  std::vector<Given> sources;
  if (const auto line = in_file.find(setting.key); line != in_file.end()) {
    sources.push_back(line->second);
  }
  // Tools such as docker-compose pass empty variables, so these count as not set. But a node must
  // not run without its store or its keys for that reason.
  const std::string variable = detail::variable_of(setting.key);
  if (const char* const value = environment(variable);
      value != nullptr && (*value != '\0' || setting.kind == detail::ValueKind::place)) {
    sources.push_back({{value}, Source::environment, variable});
  }
  if (const auto flag = flags.given.find(setting.key); flag != flags.given.end()) {
    sources.push_back(flag->second);
  }
  if (setting.kind != detail::ValueKind::lines && !sources.empty()) {
    sources.erase(sources.begin(), sources.end() - 1);
  }
  return sources;
}

Config::Parsed parse_as(const std::string& program, const std::vector<std::string>& arguments,
                        const Config::Environment& environment, Config::Program whose) {
  const auto refuse = [&](Source source, Mistake mistake) {
    if (source == Source::flag && whose == Config::with_arguments) {
      mistake.todo += "; a flag of the program's own with this name belongs behind --";
    }
    return Config::Parsed{.exit_code = source == Source::flag ? exit_usage : exit_configuration,
                          .text = program + ": " + mistake.text() + "\n"};
  };
  auto flags = detail::read_flags(program, arguments, whose);
  if (!flags.ok()) {
    return refuse(Source::flag, flags.error());
  }
  if (flags->text) {
    return {.text = *flags->text};
  }
  detail::GivenSettings in_file;
  for (const Given& path : sources_of(detail::file_setting, {}, environment, *flags)) {
    if (path.values.front().empty()) {
      return refuse(path.source, detail::empty_place(detail::file_setting, path));
    }
    auto read = detail::read_file(path.values.front());
    if (!read.ok()) {
      return refuse(Source::file, read.error());
    }
    in_file = std::move(read).value();
  }

  Config config;
  config.demo = whose == Config::trouped;
  config.default_store = "troupe-data";
  config.check_states = flags->check_states;
  config.arguments = std::move(flags->rest);
  for (const auto& setting : detail::settings()) {
    for (const Given& given : sources_of(setting, in_file, environment, *flags)) {
      if (const auto taken = detail::apply(setting, given, config); !taken.ok()) {
        return refuse(given.source, taken.error());
      }
    }
  }
  if (auto completed = config.complete(); !completed.ok()) {
    return {.exit_code = exit_configuration,
            .text = program + ": " + completed.error().context + "\n"};
  }
  return {.config = std::move(config)};
}

}  // namespace

Config Config::from_command_line(int argc, const char* const* argv, Program whose) {
  std::string program = argc > 0 ? argv[0] : "trouped";
  program = program.substr(program.find_last_of('/') + 1);
  const std::vector<std::string> arguments{argv + std::min(argc, 1), argv + argc};
  const auto environment = [](const std::string& variable) {
    return static_cast<const char*>(std::getenv(variable.c_str()));
  };
  Parsed parsed = parse_as(program, arguments, environment, whose);
  if (!parsed.config) {
    if (parsed.exit_code != 0) {
      parsed.text = base::with_journal_prefix(base::LogLevel::error, parsed.text);
    }
    std::fputs(parsed.text.c_str(), parsed.exit_code == 0 ? stdout : stderr);
    std::exit(parsed.exit_code);
  }
  return *std::move(parsed.config);
}

Config Config::from_environment() {
  return from_command_line(1, &program_invocation_short_name);
}

Config::Parsed Config::parse(const std::vector<std::string>& arguments,
                             const Environment& environment, Program program) {
  return parse_as("trouped", arguments, environment, program);
}

base::Result<void> Config::complete() {
  if (name.empty()) {
    name = host_name();
  }
  const bool is_closed = keys.empty() && !insecure;
  if (listen.empty()) {
    listen = is_closed                    ? "tcp://127.0.0.1:7400"
             : transport::has_only_ipv6() ? "tcp://[::]:7400"
                                          : "tcp://0.0.0.0:7400";
  }
  for (const std::string& list : std::exchange(seeds, {})) {
    std::ranges::move(detail::full_seeds(list), std::back_inserter(seeds));
  }
  const auto refuse = [](const Mistake& mistake) {
    return base::Error{base::Errc::invalid_argument, mistake.text()};
  };
  const auto check = [&](std::string_view key, const std::string& value, const std::string& why) {
    const auto* setting = detail::find_setting(key);
    return why.empty() ? base::Result<void>{}
                       : refuse({fmt::format("{}: '{}' is not allowed", key, value), why,
                                 fmt::format("{} {}", key, setting->example)});
  };
  if (data.find("://") != std::string::npos) {
    data.clear();  // or a Node would make this folder
    return refuse({"data: an address is not allowed", "--data names a folder",
                   "--store postgresql://USER@HOST/DATABASE"});
  }
  std::vector<base::Result<void>> checks{
      check("name", name, detail::why_not_name(name)),
      check("cluster", cluster, detail::why_not_name(cluster)),
      check("listen", listen, detail::why_not_listen(listen)),
      check("advertise", advertise, advertise.empty() ? "" : detail::why_not_advertise(advertise)),
      check("lease", base::exact_text(lease),
            lease >= registry::lease_min && lease <= registry::lease_max
                ? ""
                : "a lease takes from 1s to 1m"),
      check("weight", std::to_string(weight),
            weight >= 1 && weight <= registry::weight_max ? "" : "a weight is from 1 to 100"),
      check("http-threads", std::to_string(http_threads),
            http_threads <= detail::http_threads_max ? "" : "these are too many threads"),
      check("http", http, http.empty() ? "" : detail::why_not_http(http))};
  for (const auto& seed_address : seeds) {
    checks.push_back(check("seeds", seed_address, detail::why_not_seed(seed_address)));
  }
  for (const auto& [key, value] : labels) {
    const std::string pair = key + "=" + value;
    checks.push_back(check("label", pair, detail::why_not_label(pair)));
  }
  for (auto& result : checks) {
    if (!result.ok()) {
      return result;
    }
  }
  if (const auto pools_fit = detail::check_pools(*this); !pools_fit.ok()) {
    return refuse(pools_fit.error());
  }
  if (http.empty() && (gateway || !http_pages.empty())) {
    return refuse({fmt::format("{}: there is no HTTP port", gateway ? "gateway" : "http-pages"),
                   "the gateway listens on the address of --http", "--http 127.0.0.1:8400"});
  }
  if (std::error_code ignored;
      !http_pages.empty() && !std::filesystem::is_directory(http_pages, ignored)) {
    return check("http-pages", http_pages, "there is no such folder");
  }
  if (!is_closed) {
    return {};
  }
  const char* const open_it =
      "make keys with 'troupe keys init --keys DIR' and start all nodes with --keys DIR; or add "
      "--insecure if you trust all machines on this network";
  if (gateway && !http.starts_with("127.") && !http.starts_with("localhost:") &&
      !http.starts_with("[::1]:")) {
    return refuse({fmt::format("gateway: {} is reachable from other machines", http),
                   "every machine that reaches this node could control it without a key", open_it});
  }
  if (!transport::parse_address(listen)->is_loopback()) {
    return refuse({fmt::format("listen: {} is reachable from other machines", listen),
                   "every machine that reaches this node could control it without a key", open_it});
  }
  for (const auto& seed_address : seeds) {
    const auto parsed = transport::parse_address(seed_address);
    if (advertise.empty() && parsed.ok() && !parsed->is_loopback()) {
      return refuse({fmt::format("seeds: {} is on another machine", seed_address),
                     "without keys, this node serves only its own machine, so the other one could "
                     "not connect back",
                     open_it});
    }
  }
  return {};
}

}  // namespace troupe::node
