#include "store/local_folder.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <system_error>

namespace troupe::store {

using base::Errc;
using base::Error;
using base::Result;

base::Descriptor open_to_read(const std::string& path) {
  return base::Descriptor{
      static_cast<int>(TEMP_FAILURE_RETRY(::open(path.c_str(), O_RDONLY | O_CLOEXEC)))};
}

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

Result<void> make_private_folder(const std::string& folder) {
  std::filesystem::path path;
  for (const auto& part : std::filesystem::path{folder}) {
    path /= part;
    if (::mkdir(path.c_str(), 0700) == 0) {
      if (auto synced = sync_folder_of(path.string()); !synced) {
        return synced;
      }
      continue;
    }
    errno = errno == EEXIST ? ENOTDIR : errno;
    const Error failure = system_error(path.string());
    if (std::error_code ignored; !std::filesystem::is_directory(path, ignored)) {
      return failure;
    }
  }
  return {};
}

Result<void> write_file_durably(const std::string& path, std::string_view text) {
  std::string draft = path + ".newXXXXXX";
  const base::Descriptor file{::mkostemp(draft.data(), O_CLOEXEC)};
  if (!file) {
    return system_error(path);
  }
  if (!(std::ofstream{draft} << text << std::flush) ||
      TEMP_FAILURE_RETRY(::fsync(file.number())) != 0 ||
      std::rename(draft.c_str(), path.c_str()) != 0) {
    const Error failure = system_error(path);
    ::unlink(draft.c_str());
    return failure;
  }
  return sync_folder_of(path);
}

Result<std::string> read_small_file(const std::string& path) {
  const base::Descriptor file = open_to_read(path);
  std::string text;
  std::array<char, 512> part{};
  ssize_t size = -1;
  while (file && (size = TEMP_FAILURE_RETRY(::read(file.number(), part.data(), part.size()))) > 0) {
    text.append(part.data(), static_cast<std::size_t>(size));
  }
  return size == 0 ? Result<std::string>{std::move(text)} : system_error(path);
}

Result<std::vector<std::string>> names_in_folder(const std::string& folder) {
  std::vector<std::string> names;
  std::error_code error;
  for (std::filesystem::directory_iterator at{folder, error}, end; !error && at != end;
       at.increment(error)) {
    const std::string& path = at->path().native();
    names.push_back(path.substr(path.rfind('/') + 1));
  }
  if (error) {
    errno = error.value();
    return system_error(folder);
  }
  return names;
}

Result<void> sync_path(const std::string& path) {
  const base::Descriptor file = open_to_read(path);
  return file && TEMP_FAILURE_RETRY(::fsync(file.number())) == 0 ? Result<void>{}
                                                                 : system_error(path);
}

Result<void> sync_folder_of(const std::string& path) {
  const std::string folder = std::filesystem::path{path}.parent_path().string();
  return sync_path(folder.empty() ? "." : folder);
}

void drop_cached_pages(const std::string& path) {
  // It opens no descriptor of its own: closing that would release SQLite's locks of the file.
  std::error_code ignored;
  for (const auto& open : std::filesystem::directory_iterator{"/proc/self/fd", ignored}) {
    if (std::filesystem::equivalent(open.path(), path, ignored)) {
      (void)::posix_fadvise(std::stoi(open.path().filename()), 0, 0, POSIX_FADV_DONTNEED);
      return;
    }
  }
}

Error system_error(const std::string& subject) {
  const int code = errno;
  const std::string reason = std::generic_category().message(code);
  return {code == ENOENT ? Errc::not_found : Errc::unavailable, subject + ": " + reason};
}

}  // namespace troupe::store
