#include "node/config/pool_settings.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <filesystem>
#include <utility>

#include "base/text/suggest.hpp"
#include "node/child/command_template.hpp"
#include "transport/keys/key_folder.hpp"

namespace troupe::node::detail {

namespace {

using CommandPool = Config::CommandPool;

bool read_exit_codes(const std::string& text, std::vector<int>& to) {
  to.clear();
  return std::ranges::all_of(split(text), [&](const std::string& code) {
    return read_between(code, 1, 255, to.emplace_back());
  });
}

constexpr Word<actors::Routing> routings[] = {{"on_demand", actors::Routing::on_demand},
                                              {"round_robin", actors::Routing::round_robin},
                                              {"random", actors::Routing::random},
                                              {"least_loaded", actors::Routing::least_loaded},
                                              {"broadcast", actors::Routing::broadcast}};

struct PoolOption {
  std::string_view key;
  std::string_view allowed;  ///< completes "KEY must be …"
  bool (*take)(const std::string& text, CommandPool& pool);
};

constexpr PoolOption pool_options[] = {
    {"workers", "a whole number from 1 to 1024",
     [](const std::string& text, CommandPool& pool) {
       return read_between(text, 1U, 1'024U, pool.options.workers);
     }},
    {"running-jobs-max", "a whole number, or 0 for no limit",
     [](const std::string& text, CommandPool& pool) {
       return read_between(text, 0U, ~0U, pool.options.running_jobs_max);
     }},
    {"jobs-per-second", "a number, or 0 for no limit",
     [](const std::string& text, CommandPool& pool) {
       return read_between(text, 0.0, 1e9, pool.options.jobs_per_second);
     }},
    {"mailbox-messages-max", "a whole number from 1 to 1073741824",
     [](const std::string& text, CommandPool& pool) {
       return read_between(text, 1U, 1U << 30U, pool.options.mailbox_messages_max);
     }},
    {"routing", "on_demand, round_robin, random, least_loaded or broadcast",
     [](const std::string& text, CommandPool& pool) {
       return read_word(text, routings, pool.options.routing);
     }},
    {"blame", "true or false",
     [](const std::string& text, CommandPool& pool) {
       pool.options.blame = text == "true";
       return text == "true" || text == "false";
     }},
    {"memory", "a size of at least 1M, such as 512M or 2G, or off",
     [](const std::string& text, CommandPool& pool) {
       pool.options.process_bytes_max = parse_size(text).value_or(0);
       return text == "off" || pool.options.process_bytes_max >= 1U << 20U;
     }},
    {"grace", "a time up to an hour, such as 500ms or 5s",
     [](const std::string& text, CommandPool& pool) {
       return read_time_between(text, {}, std::chrono::hours{1}, pool.grace);
     }},
    {"folder", "a folder",
     [](const std::string& text, CommandPool& pool) {
       pool.folder = text;
       return true;
     }},
    {"env", "NAME=VALUE, or the NAME of a variable of the node",
     [](const std::string& text, CommandPool& pool) {
       pool.environment.push_back(text);
       const std::string name = text.substr(0, text.find('='));
       return !name.empty() && name.find_first_of(", ") == std::string::npos;
     }},
    {"keys", "the file NAME.key of a client",
     [](const std::string& text, CommandPool& pool) {
       pool.keys = text;
       return true;
     }},
    {"fields", "names with or without a type, such as id,width:int,tags:list<string>",
     [](const std::string& text, CommandPool& pool) {
       const std::vector<std::string> fields = split(text);
       pool.fields.insert(pool.fields.end(), fields.begin(), fields.end());
       return CommandTemplate::parse({"program"}, fields).ok();
     }},
    {"refusal-codes", "exit codes from 1 to 255, such as 64,65",
     [](const std::string& text, CommandPool& pool) {
       return read_exit_codes(text, pool.refusal_codes);
     }},
    {"later-codes", "exit codes from 1 to 255, such as 69,75",
     [](const std::string& text, CommandPool& pool) {
       return read_exit_codes(text, pool.later_codes);
     }},
    {"later-delay", "a time from 1ms to 365d, such as 30s",
     [](const std::string& text, CommandPool& pool) {
       return read_time_between(text, std::chrono::milliseconds{1}, std::chrono::days{365},
                                pool.later_delay);
     }},
    {"wait-for", "command, group or exit",
     [](const std::string& text, CommandPool& pool) {
       pool.waits_for_group = text == "group";
       pool.kills_group_at_exit = text == "exit";
       return text == "group" || text == "command" || text == "exit";
     }},
};

std::string unknown_pool_option(const std::string& key) {
  std::vector<std::string> keys;
  for (const PoolOption& option : pool_options) {
    keys.emplace_back(option.key);
  }
  if (key == "attempts" || key == "timeout" || key == "attempt-timeout" || key == "priority") {
    return "each batch has its own attempts, time limit and priority; see troupe work submit "
           "--help";
  }
  const std::string known = fmt::format("known are {}", fmt::join(keys, ", "));
  keys.emplace_back("command");
  const std::string hint = key != "command" ? base::did_you_mean(key, keys) : "";
  return fmt::format("a pool has no option '{}'; {}", key, hint.empty() ? known : hint);
}

/// A file can have any name, so that counts only if no list knows the key.
bool is_key_of_node(const std::filesystem::path& file, const Config& config) {
  const std::string beside = file.has_parent_path() ? file.parent_path().string() : ".";
  const auto key = transport::KeyFolder{beside}.read_key(file.stem().string());
  for (const std::string& path : {config.keys, beside}) {
    if (!key.ok() || path.empty()) {
      continue;
    }
    const transport::KeyFolder folder{path};
    const auto list = folder.read_allowed();
    if (const auto shared = folder.read_key(transport::KeyFolder::cluster);
        shared.ok() && *shared == *key) {
      return true;
    }
    if (const transport::AllowedKey* const known =
            list.ok() ? list->find(key->public_key) : nullptr) {
      return known->role == transport::Role::member;
    }
  }
  return file.stem() == "cluster" || file.stem() == config.name;
}

/// A command works on the input of clients, so it gets no more rights than were chosen for it.
std::string why_not_keys_of_pool(const CommandPool& pool, const Config& config) {
  if (std::ranges::any_of(pool.environment, [](const std::string& variable) {
        return variable.substr(0, variable.find('=')) == "TROUPE_KEYS";
      })) {
    return "its env has TROUPE_KEYS, but a command gets a key only by the option keys";
  }
  if (pool.keys.empty()) {
    return {};
  }
  const std::filesystem::path file{pool.keys};
  if (file.extension() != ".key") {
    return fmt::format("its keys, '{}', are no file NAME.key", pool.keys);
  }
  if (is_key_of_node(file, config)) {
    return fmt::format("'{}' is the key of a node", pool.keys);
  }
  return {};
}

}  // namespace

std::string take_pool(const std::string& value, Config& config) {
  const std::size_t sign = value.find('=');
  const std::string name = value.substr(0, sign);
  if (sign == std::string::npos || !why_not_name(name).empty()) {
    return "a pool is NAME=COMMAND, and its name has 1 to 64 letters, digits, '.', '_' or '-'";
  }
  auto words = split_command(std::string_view{value}.substr(sign + 1));
  if (!words.ok()) {
    return words.error().context;
  }
  if (const auto command = CommandTemplate::parse(*words); !command.ok()) {
    return command.error().context;
  }
  config.pools[name].command = std::move(words).value();
  return {};
}

std::string take_pool_option(const std::string& value, Config& config) {
  const std::size_t sign = value.find('=');
  const std::size_t dot = value.rfind('.', sign);
  if (sign == std::string::npos || dot == std::string::npos) {
    return "an option of a pool is NAME.KEY=VALUE";
  }
  std::string key = value.substr(dot + 1, sign - dot - 1);
  std::ranges::replace(key, '_', '-');
  const auto* const option = std::ranges::find(pool_options, key, &PoolOption::key);
  if (option == std::end(pool_options)) {
    return unknown_pool_option(key);
  }
  return option->take(value.substr(sign + 1), config.pools[value.substr(0, dot)])
             ? std::string{}
             : fmt::format("{} must be {}", key, option->allowed);
}

base::Result<void, Mistake> check_pools(const Config& config) {
  for (const auto& [name, pool] : config.pools) {
    const std::string what = fmt::format("pool: '{}' is not allowed", name);
    if (pool.command.empty()) {
      return Mistake{fmt::format("pool: '{}' has no command", name),
                     "only its options are set, so its name may be mistyped",
                     fmt::format("--pool '{0}=COMMAND', or command = \"…\" in [pools.{0}]", name)};
    }
    if (std::string why = why_not_name(name); !why.empty()) {
      return Mistake{what, std::move(why), "choose another name"};
    }
    if (const auto command = CommandTemplate::parse(pool.command, pool.fields); !command.ok()) {
      return Mistake{what, command.error().context, "correct its command or its fields"};
    }
    if (std::string why = why_not_keys_of_pool(pool, config); !why.empty()) {
      return Mistake{what, std::move(why),
                     fmt::format("troupe keys add {0} operate --keys FOLDER, and then "
                                 "--pool-option {0}.keys=FOLDER/{0}.key",
                                 name)};
    }
    if (const auto both = std::ranges::find_first_of(pool.refusal_codes, pool.later_codes);
        both != pool.refusal_codes.end()) {
      return Mistake{what, fmt::format("the exit code {} means both a refusal and later", *both),
                     "take it out of refusal-codes or later-codes"};
    }
  }
  return {};
}

}  // namespace troupe::node::detail
