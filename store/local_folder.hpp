#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/descriptor.hpp"
#include "base/errors.hpp"

namespace troupe::store {

/// None after a failure; see system_error().
[[nodiscard]] base::Descriptor open_to_read(const std::string& path);

/// Whether locks and appends of several machines, or of a machine and its virtual machines, may
/// contradict each other. `type` is what statfs(2) calls f_type.
[[nodiscard]] bool is_network_file_system(std::uint64_t type);

/// Succeeds if the folder exists and lies on a file system of this machine.
[[nodiscard]] base::Result<void> require_local_folder(const std::string& folder);

/// Makes the folder and those above it that are missing, for this user only. They outlive a power
/// cut. A folder that exists keeps its rights.
[[nodiscard]] base::Result<void> make_private_folder(const std::string& folder);

/// Replaces a file, whole or not at all, also in a power cut. Only this user can read it.
[[nodiscard]] base::Result<void> write_file_durably(const std::string& path, std::string_view text);

/// Waits until a file, or the list of a folder's files, is on the disk.
[[nodiscard]] base::Result<void> sync_path(const std::string& path);
[[nodiscard]] base::Result<void> sync_folder_of(const std::string& path);

/// Call it after a failed sync, if the file's pages will be written again. Linux takes them for
/// written, and ext4 then stores nothing into their blocks as long as they stay in memory. Reads
/// show what is on the disk afterwards. Only for a file that this process has open.
void drop_cached_pages(const std::string& path);

/// The error of the last system call, with what it was about: "names.1: No space left on device".
[[nodiscard]] base::Error system_error(const std::string& subject);

/// These two give all or an error, and never a part. `not_found`: the path does not exist.
[[nodiscard]] base::Result<std::string> read_small_file(const std::string& path);
[[nodiscard]] base::Result<std::vector<std::string>> names_in_folder(const std::string& folder);

}  // namespace troupe::store
