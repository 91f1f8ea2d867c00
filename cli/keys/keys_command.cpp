#include "cli/keys/keys_command.hpp"

#include <fmt/ranges.h>

#include <algorithm>
#include <fstream>
#include <functional>
#include <optional>
#include <utility>

#include "cli/keys/cluster_rotation.hpp"
#include "transport/address.hpp"
#include "transport/keys/key_folder.hpp"

namespace troupe::cli {

namespace {

using transport::AllowedKey;
using transport::AllowList;
using transport::KeyFolder;
using transport::KeyPair;
using transport::Role;

/// The name in the allow-list. All nodes share the key of the cluster.
std::string listed_name(const std::string& name) {
  return name == KeyFolder::cluster ? std::string{transport::any_name} : name;
}

std::optional<Problem> problem_of_patterns(Role role, const std::vector<std::string>& patterns) {
  if (role == Role::work) {
    const auto wrong = std::ranges::find_if_not(patterns, transport::is_work_pattern);
    if (!patterns.empty() && wrong == patterns.end()) {
      return std::nullopt;
    }
    return Problem{ExitCode::usage,
                   patterns.empty() ? "the names that this key may work for are missing"
                                    : "this key cannot work for '" + *wrong + "'",
                   "the role work takes names, each of which may end in *",
                   "write it as: troupe keys add gpu work renderers 'resize/*'"};
  }
  for (const std::string& pattern : patterns) {
    if (!transport::is_key_pattern(pattern) || (role != Role::operate && role != Role::admin)) {
      return Problem{ExitCode::usage, "this key cannot have the pattern '" + pattern + "'",
                     "a pattern is NAMES:MESSAGE, and limits the role operate or admin; "
                     "a * must come last in NAMES, or be the whole MESSAGE",
                     "write it as: troupe keys add shop operate 'account/*:Transfer'"};
    }
  }
  return std::nullopt;
}

/// Changes the list and the key of one entry.
class KeyEditor {
 public:
  KeyEditor(KeyFolder folder, std::vector<AllowedKey> keys, Output& output)
      : folder_(std::move(folder)), keys_(std::move(keys)), output_(output) {}

  Done add(const std::string& name, const std::string& role_text,
           const std::vector<std::string>& patterns) {
    const auto role = transport::parse_role(role_text);
    if (!role || !transport::is_valid_name(name) || name == KeyFolder::cluster) {
      return Problem{
          ExitCode::usage,
          role ? "'" + name + "' cannot be the name of a key"
               : "there is no role '" + role_text + "'",
          role ? "a name has 1 to 64 letters, digits, '.', '_' or '-', and 'cluster' is taken"
               : "the roles are observe, operate, admin, work for workers, and member for nodes",
          "write it as: troupe keys add ada operate"};
    }
    if (auto problem = problem_of_patterns(*role, patterns)) {
      return *std::move(problem);
    }
    if (find(name) != keys_.end()) {
      return Problem{ExitCode::negative,
                     "'" + name + "' has a key already",
                     {},
                     "'troupe keys rotate " + name + "' replaces it"};
    }
    return give_new_key(name, *role, patterns, "made");
  }

  Done token(const std::string& name) {
    const auto listed = find(name);
    if (listed == keys_.end()) {
      return unknown(name);
    }
    if (listed->role == Role::member) {
      return Problem{ExitCode::negative, "the key of '" + name + "' has no token",
                     "the gateway refuses the keys of nodes",
                     "make one for a client: troupe keys add shop operate"};
    }
    const auto key = folder_.read_key(name);
    if (!key.ok()) {
      return problem_of_keys(key.error());
    }
    output_.reply(transport::token_of(*key));
    return ExitCode::done;
  }

  Done rotate(const std::string& name) {
    const auto old = find(name);
    if (old == keys_.end()) {
      return unknown(name);
    }
    const AllowedKey before = *old;
    keys_.erase(old);
    const Done done = give_new_key(name, before.role, before.patterns, "replaced");
    if (done.ok() && name == KeyFolder::cluster) {
      output_.note("stop all nodes and start them again: old and new ones refuse each other");
    }
    return done;
  }

  Done revoke(const std::string& name) {
    const auto old = find(name);
    if (old == keys_.end()) {
      return unknown(name);
    }
    // During a rotation, the cluster has two.
    std::erase_if(keys_, [listed = old->name](const auto& key) { return key.name == listed; });
    if (const auto written = folder_.write_allowed(AllowList{keys_}); !written.ok()) {
      return problem_of_keys(written.error());
    }
    if (name != KeyFolder::cluster) {  // nodes listen with that one
      folder_.remove_key(name);
    }
    output_.done("revoked the key of " + name, name, Value::Object{{"name", name}});
    return ExitCode::done;
  }

 private:
  [[nodiscard]] std::vector<AllowedKey>::iterator find(const std::string& name) {
    return std::find_if(keys_.begin(), keys_.end(), [listed = listed_name(name)](const auto& key) {
      return key.name == listed;
    });
  }

  static Problem unknown(const std::string& name) {
    return {
        ExitCode::unknown, "there is no key of '" + name + "'", {}, "'troupe keys ls' lists them"};
  }

  Done give_new_key(const std::string& name, Role role, const std::vector<std::string>& patterns,
                    const std::string& how) {
    const KeyPair key = transport::make_key_pair();
    keys_.push_back({key.public_key, role, listed_name(name), patterns});
    // The key first: a node must not miss it when it reads the list.
    for (const auto& written :
         {folder_.write_key(name, key), folder_.write_allowed(AllowList{keys_})}) {
      if (!written.ok()) {
        return problem_of_keys(written.error());
      }
    }
    const std::string path = folder_.path() + "/" + name + ".key";
    output_.done(
        how + " " + path + " with the role " + std::string{to_string(role)}, name,
        Value::Object{{"name", name}, {"role", std::string{to_string(role)}}, {"file", path}});
    return ExitCode::done;
  }

  const KeyFolder folder_;
  std::vector<AllowedKey> keys_;
  Output& output_;
};

/// Names only the secrets, because the folder may be a project's own. Adds to a file that is there.
base::Result<void> hide_secrets_from_git(const KeyFolder& folder) {
  const std::string path = folder.path() + "/.gitignore";
  const std::string title = "# Secret keys of Troupe";
  std::ifstream before{path};
  for (std::string line; std::getline(before, line);) {
    if (line.starts_with(title)) {
      return {};
    }
  }
  std::ofstream file{path, std::ios::app};
  file << (before.is_open() ? "\n" : "") << title << "\n/*.key\n/*.key.new\n/rotation.secret*\n";
  return file.flush() ? base::Result<void>{}
                      : base::Error{base::Errc::internal, "cannot write " + path};
}

Done init(const KeyFolder& folder, Output& output) {
  if (!folder.has_key(KeyFolder::cluster)) {
    const KeyPair cluster = transport::make_key_pair();
    const KeyPair admin = transport::make_key_pair();
    const AllowList allowed{{{cluster.public_key, Role::member, std::string{transport::any_name}},
                             {admin.public_key, Role::admin, std::string{KeyFolder::admin}}}};
    // The key of the cluster last: it says that the others are there.
    for (const auto& write : std::vector<std::function<base::Result<void>()>>{
             [&] { return folder.write_key(KeyFolder::admin, admin); },
             [&] { return hide_secrets_from_git(folder); },
             [&] { return folder.write_allowed(allowed); },
             [&] { return folder.write_key(KeyFolder::cluster, cluster); }}) {
      if (const auto written = write(); !written.ok()) {
        return problem_of_keys(written.error());
      }
    }
  } else {
    (void)hide_secrets_from_git(folder);  // an older folder, which may be mounted read-only
  }
  output.done(
      "the keys are in " + folder.path() + "; start nodes with: trouped --keys " + folder.path(),
      folder.path(), Value::Object{{"folder", folder.path()}});
  return ExitCode::done;
}

Done list(const std::vector<AllowedKey>& keys, Output& output) {
  Report report;
  const bool are_unlimited =
      std::ranges::all_of(keys, [](const AllowedKey& key) { return key.patterns.empty(); });
  report.columns = {
      {"NAME"}, {"ROLE"}, {"PUBLIC KEY"}, {.title = "PATTERNS", .is_wide = are_unlimited}};
  Value::List values;
  for (const AllowedKey& key : keys) {
    const std::string name =
        key.name == transport::any_name ? std::string{KeyFolder::cluster} : key.name;
    const std::string role{to_string(key.role)};
    report.rows.push_back({name, role, key.key, fmt::format("{}", fmt::join(key.patterns, ","))});
    report.names.push_back(name);
    values.push_back(
        Value::Object{{"name", name},
                      {"role", role},
                      {"key", key.key},
                      {"patterns", Value::List(key.patterns.begin(), key.patterns.end())}});
  }
  report.value = std::move(values);
  output.report(report);
  return ExitCode::done;
}

}  // namespace

Done run_keys(const KeysCommand& command, const Settings& settings, Output& output) {
  using What = KeysCommand::What;
  if (settings.keys.empty()) {
    return Problem{ExitCode::usage,
                   "the folder of the keys is missing",
                   {},
                   "name it with --keys DIR or TROUPE_KEYS"};
  }
  const KeyFolder folder{settings.keys};
  if (command.what == What::init) {
    return init(folder, output);
  }
  const auto allowed = folder.read_allowed();
  if (!allowed.ok()) {
    return problem_of_keys(allowed.error());
  }
  if (command.what == What::rotate && is_step_of_rotation(command, folder)) {
    return rotate_cluster_key(command, folder, *allowed, output);
  }
  KeyEditor editor{folder, allowed->keys(), output};
  switch (command.what) {
    case What::add: return editor.add(command.name, command.role, command.patterns);
    case What::token: return editor.token(command.name);
    case What::revoke: return editor.revoke(command.name);
    case What::rotate: return editor.rotate(command.name);
    default: return list(allowed->keys(), output);
  }
}

}  // namespace troupe::cli
