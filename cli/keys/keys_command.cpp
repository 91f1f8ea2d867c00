#include <fmt/ranges.h>

#include <algorithm>
#include <filesystem>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "cli/commands/commands.hpp"
#include "transport/address.hpp"
#include "transport/keys/key_folder.hpp"

namespace troupe::cli {

namespace {

using transport::AllowedKey;
using transport::AllowList;
using transport::KeyFolder;
using transport::KeyPair;
using transport::Role;
using transport::Rotation;

std::string command_for(const std::string& step) {
  return "troupe keys rotate cluster --step " + step;
}

/// Nodes and clients learn both keys. No node uses the new one yet.
base::Result<void> prepare_rotation(const KeyFolder& folder, const AllowList& allowed,
                                    const std::string& present, std::optional<Rotation> rotation) {
  if (!rotation) {
    const transport::KeyPair next = transport::make_key_pair();
    TROUPE_RETURN_IF_ERROR(folder.begin_rotation(present, next));
    rotation = Rotation{present, next.public_key};
  }
  std::vector<AllowedKey> keys = allowed.keys();
  const AllowedKey* const old = allowed.find(rotation->old_key);
  if (old != nullptr && allowed.find(rotation->new_key) == nullptr) {
    keys.push_back({rotation->new_key, old->role, old->name});
  }
  return folder.write_allowed(AllowList{std::move(keys)});
}

base::Result<void> finish_rotation(const KeyFolder& folder, const AllowList& allowed,
                                   const Rotation& rotation) {
  std::vector<AllowedKey> keys = allowed.keys();
  std::erase_if(keys, [&](const AllowedKey& key) { return key.key == rotation.old_key; });
  auto written = folder.write_allowed(AllowList{std::move(keys)});
  return written.ok() ? folder.end_rotation() : written;
}

/// The first step that has not been completed.
std::string step_due(const std::optional<Rotation>& rotation, const AllowList& allowed,
                     const std::string& present) {
  if (!rotation ||
      (allowed.find(rotation->old_key) != nullptr && allowed.find(rotation->new_key) == nullptr)) {
    return "prepare";
  }
  return present == rotation->new_key ? "finish" : "switch";
}

std::string what_follows(const std::string& step) {
  if (step == "prepare") {
    return "give rotation.pub and allow to all nodes, and rotation.pub to all clients; then run: " +
           command_for("switch");
  }
  if (step == "switch") {
    return "give cluster.key and cluster.pub to one node after the other, and restart it; when "
           "all have restarted, run: " +
           command_for("finish");
  }
  return "give allow to all nodes and cluster.pub to all clients, and remove their rotation.pub";
}

/// Turns the error of a KeyFolder into a problem.
template <class T>
Checked<void> check_keys(const base::Result<T>& result) {
  if (result.ok()) {
    return {};
  }
  const base::Error& error = result.error();
  const bool is_missing = error.code == base::Errc::not_found;
  return Problem{is_missing ? ExitCode::input_file : ExitCode::configuration,
                 error.context,
                 {},
                 is_missing ? "'troupe keys init' makes the keys of a new cluster"
                            : transport::advice_for_keys(error, "")};
}

/// Whether `troupe keys rotate` names a step, or would disturb a rotation that has begun.
bool is_step_of_rotation(const KeysCommand& command, const KeyFolder& folder) {
  const auto rotation = folder.read_rotation();
  return !command.step.empty() ||
         (command.name == KeyFolder::cluster && (!rotation.ok() || rotation->has_value()));
}

/// Takes one step of replacing the cluster's key while its nodes run. A step that was interrupted
/// can be taken again, and one that is out of order changes nothing.
Done rotate_cluster_key(const KeysCommand& command, const KeyFolder& folder,
                        const AllowList& allowed, Output& output) {
  const std::string& step = command.step;
  if (command.name != KeyFolder::cluster) {
    return Problem{ExitCode::usage, "the key of '" + command.name + "' has no steps",
                   "only the key of the cluster needs them",
                   "write it as: troupe keys rotate " + command.name};
  }
  if (!step.empty() && step != "prepare" && step != "switch" && step != "finish") {
    return Problem{ExitCode::usage, "there is no step '" + step + "'",
                   "the steps are prepare, switch and finish",
                   "begin with: " + command_for("prepare")};
  }
  const auto read = folder.read_rotation();
  const auto present = folder.read_key(KeyFolder::cluster);
  TROUPE_RETURN_IF_ERROR(check_keys(read));
  TROUPE_RETURN_IF_ERROR(check_keys(present));
  const std::optional<Rotation>& rotation = *read;
  const std::string due = step_due(rotation, allowed, present->public_key);
  const bool is_repeated =
      (step == "prepare" && due == "switch") || (step == "switch" && due == "finish");
  if (step != due && !is_repeated) {
    return Problem{ExitCode::negative,
                   "the next step of replacing the cluster's key is '" + due + "'",
                   "in another order, nodes would refuse each other", "run: " + command_for(due)};
  }
  if (step == "finish") {
    output.warn_once("this cuts off each node that has not restarted since the step 'switch'");
  }
  const base::Result<void> taken =
      step == "prepare" || !rotation
          ? prepare_rotation(folder, allowed, present->public_key, rotation)
      : step == "switch" ? folder.switch_rotation(*rotation)
                         : finish_rotation(folder, allowed, *rotation);
  TROUPE_RETURN_IF_ERROR(check_keys(taken));
  output.done("took the step '" + step + "' in " + folder.path(), command.name,
              Value::Object{{"name", command.name}, {"step", step}});
  output.note(what_follows(step));
  return ExitCode::done;
}

/// The name in the allow-list. All nodes share the key of the cluster.
std::string listed_name(const std::string& name) {
  return name == KeyFolder::cluster ? std::string{transport::any_name} : name;
}

std::string shown_name(const AllowedKey& key) {
  return key.name == transport::any_name ? std::string{KeyFolder::cluster} : key.name;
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
    TROUPE_RETURN_IF_ERROR(check_keys(key));
    output_.reply(transport::token_of(*key));
    return ExitCode::done;
  }

  Done rotate(const std::string& name) {
    const auto old = find(name);
    // No node would read a file "*.key".
    if (old == keys_.end() || name == transport::any_name) {
      return unknown(name);
    }
    const AllowedKey before = *old;
    if (name == KeyFolder::cluster) {
      warn("this cuts off all running nodes, so stop all nodes and start them again: old and new "
           "ones refuse each other. With --step, the cluster goes on");
    }
    for (const AllowedKey& key : remove(name)) {
      if (key.role == Role::member && (before.role != Role::member || key.name != before.name)) {
        warn_of_cut(key);
      }
    }
    return give_new_key(name, before.role, before.patterns, "replaced");
  }

  Done revoke(const std::string& name) {
    if (find(name) == keys_.end()) {
      return unknown(name);
    }
    for (const AllowedKey& key : remove(name)) {
      if (key.role != Role::member) {
        continue;
      }
      if (std::ranges::count(keys_, Role::member, &AllowedKey::role) == 0) {
        return Problem{ExitCode::negative, "the key of '" + name + "' is the last one for nodes",
                       "without it, the cluster would break up",
                       "first give each node its own: troupe keys add NODE member"};
      }
      warn_of_cut(key);
    }
    TROUPE_RETURN_IF_ERROR(write_list());
    if (name != KeyFolder::cluster) {  // nodes listen with that one
      folder_.remove_key(name);
    }
    output_.done("revoked the key of " + name, name, Value::Object{{"name", name}});
    return ExitCode::done;
  }

 private:
  /// If the name has several lines, the first one for the key in its file.
  [[nodiscard]] std::vector<AllowedKey>::iterator find(const std::string& name) {
    const std::string listed = listed_name(name);
    const std::string in_file = folder_.read_key(name).value_or({}).public_key;
    const auto own = std::ranges::find_if(
        keys_, [&](const AllowedKey& key) { return key.name == listed && key.key == in_file; });
    return own != keys_.end() ? own : std::ranges::find(keys_, listed, &AllowedKey::name);
  }

  /// Takes out all lines of the name, and all other lines of their keys, which would keep those
  /// valid. The cluster has two keys during a rotation.
  std::vector<AllowedKey> remove(const std::string& name) {
    const std::string listed = listed_name(name);
    std::set<std::string> ending;
    for (const AllowedKey& key : keys_) {
      if (key.name == listed) {
        ending.insert(key.key);
      }
    }
    std::vector<AllowedKey> removed;
    for (AllowedKey& key : std::exchange(keys_, {})) {
      const bool ends = ending.contains(key.key);
      if (ends && key.name != listed) {
        warn("'" + shown_name(key) + "' has the same key, and loses it too");
      }
      (ends ? removed : keys_).push_back(std::move(key));
    }
    return removed;
  }

  Checked<void> write_list() const { return check_keys(folder_.write_allowed(AllowList{keys_})); }

  /// Also with -q, and before the change.
  void warn(const std::string& text) { output_.warn_once(text); }

  /// The command sees no node, so it cannot tell whether one runs with the key.
  void warn_of_cut(const AllowedKey& removed) {
    std::set<std::string> nodes;
    for (const AllowedKey& key : keys_) {
      if (key.role == Role::member) {
        nodes.insert(key.name);
      }
    }
    const std::string cure = "'troupe keys add NODE member' lets a node in again";
    if (removed.name != transport::any_name) {
      warn(nodes.contains(std::string{transport::any_name})
               ? fmt::format("this cuts off the node {0} if it runs, until its folder has no "
                             "{0}.key; it then uses the cluster's key",
                             removed.name)
               : fmt::format("this cuts off the node {} if it runs; {}", removed.name, cure));
    } else if (nodes.empty()) {
      warn("this cuts off all running nodes, because none has a key of its own; " + cure);
    } else {
      warn(fmt::format("this cuts off each running node but {}; {}", fmt::join(nodes, ", "), cure));
    }
  }

  static Problem unknown(const std::string& name) {
    return {
        ExitCode::unknown, "there is no key of '" + name + "'", {}, "'troupe keys ls' lists them"};
  }

  Done give_new_key(const std::string& name, Role role, const std::vector<std::string>& patterns,
                    const std::string& how) {
    const KeyPair key = transport::make_key_pair();
    keys_.push_back({key.public_key, role, listed_name(name), patterns});
    if (role == Role::member && folder_.has_other_owner()) {
      return Problem{ExitCode::not_allowed, "the other keys belong to another user",
                     "a node that cannot read its new key would be cut off",
                     "run this as that user, or as root"};
    }
    const auto write_key = [&] { return check_keys(folder_.write_key(name, key)); };
    // A node must not miss its key when it reads the list. But only the list tells it that a file
    // with its name is a client's.
    TROUPE_RETURN_IF_ERROR(role == Role::member ? write_key() : write_list());
    TROUPE_RETURN_IF_ERROR(role == Role::member ? write_list() : write_key());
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

/// Writing through the link would let whoever owns the folder direct root to any file.
std::optional<Problem> problem_of_linked_list(const KeyFolder& folder) {
  const std::string path = folder.path() + "/allow";
  std::error_code failure;
  const std::filesystem::path target = std::filesystem::read_symlink(path, failure);
  if (failure) {
    return std::nullopt;
  }
  return Problem{ExitCode::configuration, path + " is a link to " + target.string(),
                 "a change would replace the link, and nodes that read its target would not see it",
                 "give --keys the folder of that file"};
}

Done init(const KeyFolder& folder, Output& output) {
  if (!folder.has_key(KeyFolder::cluster)) {
    std::error_code ignored;
    if (folder.has_key(KeyFolder::admin) || std::filesystem::exists(folder.path() + "/allow", ignored)) {
      return Problem{ExitCode::negative, folder.path() + " has keys, but no cluster.key",
                     "new keys would replace them, and cut off all who use them",
                     "bring cluster.key back, or name an empty folder"};
    }
    const KeyPair cluster = transport::make_key_pair();
    const KeyPair admin = transport::make_key_pair();
    const AllowList allowed{{{cluster.public_key, Role::member, std::string{transport::any_name}},
                             {admin.public_key, Role::admin, std::string{KeyFolder::admin}}}};
    TROUPE_RETURN_IF_ERROR(check_keys(folder.write_key(KeyFolder::admin, admin)));
    TROUPE_RETURN_IF_ERROR(check_keys(folder.hide_secrets_from_git()));
    TROUPE_RETURN_IF_ERROR(check_keys(folder.write_allowed(allowed)));
    // The key of the cluster last: it says that the others are there.
    TROUPE_RETURN_IF_ERROR(check_keys(folder.write_key(KeyFolder::cluster, cluster)));
  } else {
    (void)folder.hide_secrets_from_git();  // an older folder, which may be mounted read-only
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
  std::set<std::string> seen;
  for (const AllowedKey& key : keys) {
    const std::string name = shown_name(key);
    if (!seen.insert(key.key).second) {
      output.warn_once("the key of '" + name + "' has several lines, and only the first counts");
    }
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
    TROUPE_RETURN_IF_ERROR(check_keys(folder.create()));
  }
  // Without it, one of two commands would write back a key that the other has revoked.
  const bool edits = command.what != What::list && command.what != What::token;
  const auto lock = edits ? folder.lock() : KeyFolder::Lock{};
  TROUPE_RETURN_IF_ERROR(check_keys(lock));
  if (command.what == What::init) {
    return init(folder, output);
  }
  const auto allowed = folder.read_allowed();
  TROUPE_RETURN_IF_ERROR(check_keys(allowed));
  if (const auto problem = edits ? problem_of_linked_list(folder) : std::nullopt) {
    return *problem;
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
