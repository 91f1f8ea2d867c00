#pragma once

#include "cli/commands/commands.hpp"
#include "transport/keys/key_folder.hpp"

namespace troupe::cli {

/// For an error of a KeyFolder.
[[nodiscard]] Problem problem_of_keys(const base::Error& error);

/// Whether `troupe keys rotate` names a step, or would disturb a rotation that has begun.
[[nodiscard]] bool is_step_of_rotation(const KeysCommand& command,
                                       const transport::KeyFolder& folder);

/// Takes one step of replacing the cluster's key while its nodes run. A step that was interrupted
/// can be taken again, and one that is out of order changes nothing.
[[nodiscard]] Done rotate_cluster_key(const KeysCommand& command,
                                      const transport::KeyFolder& folder,
                                      const transport::AllowList& allowed, Output& output);

}  // namespace troupe::cli
