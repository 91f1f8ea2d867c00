#include "cli/keys/cluster_rotation.hpp"

#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace troupe::cli {

namespace {

using transport::AllowedKey;
using transport::AllowList;
using transport::KeyFolder;
using transport::Rotation;

std::string command_for(const std::string& step) {
  return "troupe keys rotate cluster --step " + step;
}

/// Nodes and clients learn both keys. No node uses the new one yet.
base::Result<void> prepare_rotation(const KeyFolder& folder, const AllowList& allowed,
                                    const std::string& present, std::optional<Rotation> rotation) {
  if (!rotation) {
    const transport::KeyPair next = transport::make_key_pair();
    if (auto begun = folder.begin_rotation(present, next); !begun.ok()) {
      return begun;
    }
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

}  // namespace

Problem problem_of_keys(const base::Error& error) {
  const bool is_missing = error.code == base::Errc::not_found;
  return {is_missing ? ExitCode::input_file : ExitCode::configuration,
          error.context,
          {},
          is_missing ? "'troupe keys init' makes the keys of a new cluster"
                     : transport::advice_for_keys(error, "")};
}

bool is_step_of_rotation(const KeysCommand& command, const KeyFolder& folder) {
  const auto rotation = folder.read_rotation();
  return !command.step.empty() ||
         (command.name == KeyFolder::cluster && (!rotation.ok() || rotation->has_value()));
}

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
  if (!read.ok() || !present.ok()) {
    return problem_of_keys(read.ok() ? present.error() : read.error());
  }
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
    output.warn_once({"this cuts off each node that has not restarted since the step 'switch'"});
  }
  const base::Result<void> taken =
      step == "prepare" || !rotation
          ? prepare_rotation(folder, allowed, present->public_key, rotation)
      : step == "switch" ? folder.switch_rotation(*rotation)
                         : finish_rotation(folder, allowed, *rotation);
  if (!taken.ok()) {
    return problem_of_keys(taken.error());
  }
  output.done("took the step '" + step + "' in " + folder.path(), command.name,
              Value::Object{{"name", command.name}, {"step", step}});
  output.note(what_follows(step));
  return ExitCode::done;
}

}  // namespace troupe::cli
