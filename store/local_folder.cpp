#include "store/local_folder.hpp"

#include <sys/vfs.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <system_error>

namespace troupe::store {

using base::Errc;
using base::Error;
using base::Result;

bool is_network_file_system(std::uint64_t type) {
  // NFS, SMB (three versions), 9P, FUSE and virtiofs, Ceph, AFS, Lustre, GFS2, OCFS2, VirtualBox.
  constexpr std::array<std::uint64_t, 12> types{0x6969,     0x517B,     0xFF534D42, 0xFE534D42,
                                                0x01021997, 0x65735546, 0x00C36400, 0x5346414F,
                                                0x0BD00BD0, 0x01161970, 0x7461636F, 0x786F4256};
  return std::find(types.begin(), types.end(), type) != types.end();
}

Result<void> require_local_folder(const std::string& folder) {
  struct statfs about {};
  if (TEMP_FAILURE_RETRY(statfs(folder.c_str(), &about)) != 0) {
    return system_error(folder);
  }
  // f_type is signed and may have 32 bits.
  if (is_network_file_system(static_cast<std::uint32_t>(about.f_type))) {
    return Error{Errc::invalid_argument,
                 folder +
                     " is on a network file system or a folder of the host; locks do not hold "
                     "there. Choose a folder on a disk of this machine."};
  }
  return {};
}

Error system_error(const std::string& subject) {
  const int code = errno;
  const std::string reason = std::generic_category().message(code);
  return {code == ENOENT ? Errc::not_found : Errc::unavailable, subject + ": " + reason};
}

}  // namespace troupe::store
