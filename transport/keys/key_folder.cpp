#include "transport/keys/key_folder.hpp"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <utility>

#include "base/descriptor.hpp"
#include "base/text/characters.hpp"

namespace troupe::transport {

namespace {

using base::Errc;
using base::Error;

constexpr const char* secret_suffix = ".key";
constexpr const char* rotation_public = "/rotation.pub";
constexpr const char* rotation_secret = "/rotation.secret";
constexpr const char* edit_lock = "/.troupe-keys-lock";
constexpr std::size_t file_bytes_max = 16U << 20U;
constexpr mode_t secret_mode = 0600;
constexpr mode_t public_mode = 0644;

constexpr mode_t group_may_read = 0040;

/// Nobody has to trust a list that can only take rights away.
enum class Content { secret, open, removals };

/// Of the last system call: "cannot read PATH: Permission denied".
Error cannot(Errc code, const char* verb, const std::string& path) {
  const char* const reason = std::strerror(errno);
  return {code, std::string{"cannot "} + verb + " " + path + ": " + reason};
}

/// Whether the file's content can be trusted. A secret of root may be readable by its group, as in
/// the volumes of container systems.
base::Result<void> check_mode(const std::string& path, const struct stat& file, Content content) {
  const mode_t forbidden = content == Content::open ? 0022
                           : file.st_uid == 0       ? 0077 & ~group_may_read
                                                    : 0077;
  if (content == Content::removals || (file.st_mode & forbidden) == 0) {
    return {};
  }
  return Error{Errc::refused, content == Content::secret
                                  ? "other users can read " + path + "; run: chmod 600 " + path
                                  : "other users can change " + path + "; run: chmod 644 " + path};
}

base::Result<std::string> read_file(const std::string& path, Content content) {
  const base::Descriptor file{::open(path.c_str(), O_RDONLY | O_CLOEXEC)};
  struct stat status {};
  if (!file || ::fstat(file.number(), &status) != 0) {
    return cannot(errno == ENOENT ? Errc::not_found : Errc::refused, "read", path);
  }
  std::string text;
  std::array<char, 4096> buffer{};
  ssize_t got = 0;
  while (text.size() < file_bytes_max &&
         (got = TEMP_FAILURE_RETRY(::read(file.number(), buffer.data(), buffer.size()))) > 0) {
    text.append(buffer.data(), static_cast<std::size_t>(got));
  }
  if (got < 0) {
    return cannot(Errc::malformed, "read", path);
  }
  if (text.size() >= file_bytes_max) {
    return Error{Errc::malformed, path + " is too large: a file of keys has less than 16 MiB; " +
                                      "check whether this is the right file"};
  }
  if (auto allowed = check_mode(path, status, content); !allowed.ok()) {
    return allowed.error();
  }
  return text;
}

struct Owner {
  uid_t user = 0;
  gid_t group = 0;
  bool shares_secrets = false;  ///< with the group
  bool has_only_folder = false;  ///< so no key shows that a node runs as this user
};

/// The owner for a new version of this file, so that its readers can still read it: the first who
/// is not root among those of the file, of cluster.key and of the folder.
Owner owner_for(const std::filesystem::path& path) {
  const std::filesystem::path folder = path.parent_path();
  std::optional<Owner> root;
  for (const std::filesystem::path& model : {path, folder / "cluster.key", folder}) {
    struct stat status {};
    if (::stat(model.c_str(), &status) != 0) {
      continue;
    }
    // The nodes may read the secrets of root through their group; see check_mode().
    const bool is_shared = S_ISREG(status.st_mode) && (status.st_mode & 0077) == group_may_read;
    if (status.st_uid != 0 || is_shared) {
      return {status.st_uid, status.st_gid, status.st_uid == 0, S_ISDIR(status.st_mode)};
    }
    root = root.value_or(Owner{0, status.st_gid});
  }
  return root.value_or(Owner{});
}

/// Only root can give a file away. Returns false, with errno, if a user would lose access by that
/// failure.
bool hand_over(int file, const std::string& path, mode_t mode) {
  if (::geteuid() != 0) {
    return ::fchmod(file, mode) == 0;
  }
  const Owner owner = owner_for(path);
  struct stat own {};
  // Some file systems refuse every chown, and there all files have the same owner.
  const bool is_owned = ::fstat(file, &own) == 0 && own.st_uid == owner.user &&
                        (own.st_gid == owner.group || !owner.shares_secrets);
  return ::fchmod(file, owner.shares_secrets ? mode | group_may_read : mode) == 0 &&
         (::fchown(file, owner.user, owner.group) == 0 || is_owned || mode == public_mode ||
          owner.has_only_folder);
}

base::Result<void> write_file(const std::string& path, const std::string& text, mode_t mode) {
  const std::string fresh = path + ".new";
  (void)::unlink(fresh.c_str());
  const base::Descriptor file{::open(fresh.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode)};
  const bool is_written = file && hand_over(file.number(), path, mode) &&
                          TEMP_FAILURE_RETRY(::write(file.number(), text.data(), text.size())) ==
                              static_cast<ssize_t>(text.size()) &&
                          TEMP_FAILURE_RETRY(::fsync(file.number())) == 0 &&
                          ::rename(fresh.c_str(), path.c_str()) == 0;
  return is_written ? base::Result<void>{} : cannot(Errc::internal, "write", path);
}

/// Creates it if need be. Returns -1 with errno on a failure.
int open_lock_file(const std::string& path) {
  for (;;) {
    int file = ::open(path.c_str(), O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, public_mode);
    if (file >= 0) {
      (void)::fchmod(file, public_mode);  // the owner of the keys may have to wait for root
    }
    if (file >= 0 || errno != EEXIST) {
      return file;
    }
    // NFS locks only a file that is open for writing.
    file = ::open(path.c_str(), O_RDWR | O_NOFOLLOW | O_CLOEXEC);
    if (file < 0 && errno != ENOENT) {
      file = ::open(path.c_str(), O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    }
    if (file >= 0 || errno != ENOENT) {
      return file;
    }
  }
}

/// The text without blanks at its end.
std::string trimmed(std::string text) {
  text.erase(text.find_last_not_of(" \t\r\n") + 1);
  return std::string{base::without_bom(text)};
}

base::Result<KeyPair> read_secret(const std::string& path) {
  auto text = read_file(path, Content::secret);
  if (!text.ok()) {
    return text.error();
  }
  auto pair = pair_of_secret(trimmed(std::move(*text)));
  return pair.ok() ? pair : Error{Errc::malformed, path + ": " + pair.error().context};
}

/// Both halves of a pair have the same encoding.
bool is_public_key(const std::string& text) {
  return pair_of_secret(text).ok();
}

base::Result<void> remove_file(const std::string& path) {
  if (::unlink(path.c_str()) != 0 && errno != ENOENT) {
    return cannot(Errc::internal, "remove", path);
  }
  return {};
}

}  // namespace

std::string KeyFolder::path_of(std::string_view name) const {
  return path_ + "/" + std::string{name} + secret_suffix;
}

base::Result<KeyFolder::Lock> KeyFolder::lock() const {
  // Not the folder itself, which a script may hold with flock(1) while it waits for this command.
  // The file exists only during an edit, so that it is not copied along with the keys.
  const std::string path = path_ + edit_lock;
  if (::faccessat(AT_FDCWD, path_.c_str(), W_OK, AT_EACCESS) != 0 &&
      (errno == EACCES || errno == EROFS)) {
    return Lock{};  // this process can change nothing there
  }
  for (;;) {
    base::Descriptor file{open_lock_file(path)};
    struct stat held {};
    if (!file || TEMP_FAILURE_RETRY(::flock(file.number(), LOCK_EX)) != 0 ||
        ::fstat(file.number(), &held) != 0) {
      const Errc code = errno == ENOENT ? Errc::not_found : Errc::refused;
      const bool is_no_folder = errno == ENOENT || errno == ENOTDIR;
      return is_no_folder ? cannot(code, "read", path_) : cannot(code, "lock", path);
    }
    // Otherwise the editor before this one has removed it.
    if (struct stat present {}; ::lstat(path.c_str(), &present) == 0 &&
                                present.st_dev == held.st_dev && present.st_ino == held.st_ino) {
      return Lock{nullptr, [kept = std::move(file), path](void*) { (void)::unlink(path.c_str()); }};
    }
  }
}

base::Result<void> KeyFolder::create() const {
  std::error_code failure;
  if (std::filesystem::create_directories(path_, failure)) {
    (void)::chmod(path_.c_str(), 0700);
  }
  return failure ? Error{Errc::internal, "cannot write " + path_ + ": " + failure.message()}
                 : base::Result<void>{};
}

bool KeyFolder::has_other_owner() const {
  struct stat status {};
  return ::geteuid() != 0 && ::stat(path_of(cluster).c_str(), &status) == 0 &&
         status.st_uid != ::geteuid();
}

bool KeyFolder::has_key(std::string_view name) const {
  return ::access(path_of(name).c_str(), F_OK) == 0;
}

base::Result<KeyPair> KeyFolder::read_key(std::string_view name) const {
  return read_secret(path_of(name));
}

base::Result<std::string> KeyFolder::read_cluster_public() const {
  const std::string path = path_ + "/cluster.pub";
  auto text = read_file(path, Content::open);
  if (!text.ok()) {
    return text;
  }
  std::string key = trimmed(std::move(*text));
  if (!is_public_key(key)) {
    return Error{Errc::malformed,
                 path + ": it must have one key of 40 letters; copy it again from a node"};
  }
  return key;
}

base::Result<AllowList> KeyFolder::read_allowed() const {
  const std::string path = path_ + "/allow";
  const auto text = read_file(path, Content::open);
  if (!text.ok()) {
    return text.error();
  }
  auto allowed = AllowList::parse(*text);
  return allowed.ok() ? allowed : Error{Errc::malformed, path + ": " + allowed.error().context};
}

AllowList KeyFolder::still_allowed(const AllowList& before) const {
  const auto text = read_file(path_ + "/allow", Content::removals);
  return text.ok() ? before.confirmed_by(*text) : before;
}

base::Result<void> KeyFolder::write_key(std::string_view name, const KeyPair& key) const {
  auto written = create();
  if (written.ok()) {
    written = write_file(path_of(name), key.secret_key + "\n", secret_mode);
  }
  if (written.ok() && name == cluster) {
    written = write_file(path_ + "/cluster.pub", key.public_key + "\n", public_mode);
  }
  return written;
}

base::Result<void> KeyFolder::write_allowed(const AllowList& allowed) const {
  std::string text = "# PUBLIC-KEY ROLE NAME. Nodes read this file again when it changes.\n";
  for (const AllowedKey& key : allowed.keys()) {
    text += key.key + " " + std::string{to_string(key.role)} + " " + key.name;
    if (key.role != Role::work && !key.patterns.empty()) {
      text += " " + std::string{patterns_mark};
    }
    for (const std::string& pattern : key.patterns) {
      text += " " + pattern;
    }
    text += "\n";
  }
  return write_file(path_ + "/allow", text, public_mode);
}

void KeyFolder::remove_key(std::string_view name) const {
  (void)::unlink(path_of(name).c_str());
}

base::Result<void> KeyFolder::hide_secrets_from_git() const {
  const std::string path = path_ + "/.gitignore";
  const std::string title = "# Secret keys of Troupe";
  const std::string rules = title + "\n/*.key\n/*.key.new\n/rotation.secret*\n";
  if (::access(path.c_str(), F_OK) != 0) {
    return write_file(path, rules, public_mode);
  }
  std::ifstream before{path};
  for (std::string line; std::getline(before, line);) {
    if (line.starts_with(title)) {
      return {};
    }
  }
  std::ofstream file{path, std::ios::app};
  file << "\n" << rules;
  return file.flush() ? base::Result<void>{} : Error{Errc::internal, "cannot write " + path};
}

base::Result<std::optional<Rotation>> KeyFolder::read_rotation() const {
  const std::string path = path_ + rotation_public;
  auto text = read_file(path, Content::open);
  if (!text.ok()) {
    if (text.error().code == Errc::not_found) {
      return std::optional<Rotation>{};
    }
    return text.error();
  }
  Rotation rotation;
  std::string more;
  std::istringstream{trimmed(std::move(*text))} >> rotation.old_key >> rotation.new_key >> more;
  if (!is_public_key(rotation.old_key) || !is_public_key(rotation.new_key) || !more.empty()) {
    return Error{Errc::malformed, path + ": it must have two keys of 40 letters; copy it again"};
  }
  return std::optional{std::move(rotation)};
}

base::Result<std::string> KeyFolder::read_other_cluster(const std::string& known) const {
  const auto read = read_rotation();
  if (!read.ok()) {
    return read.error();
  }
  if (const std::optional<Rotation>& rotation = *read) {
    return rotation->new_key == known ? rotation->old_key : rotation->new_key;
  }
  return std::string{};
}

base::Result<void> KeyFolder::begin_rotation(const std::string& old_key,
                                             const KeyPair& next) const {
  auto written = write_file(path_ + rotation_secret, next.secret_key + "\n", secret_mode);
  return written.ok() ? write_file(path_ + rotation_public,
                                   old_key + "\n" + next.public_key + "\n", public_mode)
                      : written;
}

base::Result<void> KeyFolder::switch_rotation(const Rotation& rotation) const {
  const auto present = read_key(cluster);
  const bool is_switched = present.ok() && present->public_key == rotation.new_key;
  const auto next = is_switched ? present : read_secret(path_ + rotation_secret);
  if (!next.ok()) {
    return Error{Errc::refused,
                 next.error().context + "; take this step where the rotation was prepared"};
  }
  if (next->public_key != rotation.new_key) {
    return Error{Errc::malformed, path_ + rotation_secret + " is not the new key of rotation.pub"};
  }
  auto written = write_key(cluster, *next);
  return written.ok() ? remove_file(path_ + rotation_secret) : written;
}

base::Result<void> KeyFolder::end_rotation() const {
  auto removed = remove_file(path_ + rotation_secret);
  return removed.ok() ? remove_file(path_ + rotation_public) : removed;
}

base::Result<KeyPair> KeyFolder::key_of_node(const std::string& name,
                                             const AllowList& allowed) const {
  // By its name first, because the node need not be able to read a client's file.
  const bool is_client_name =
      !allowed.binds(name) && std::ranges::count(allowed.keys(), name, &AllowedKey::name) > 0;
  if (is_client_name || !has_key(name)) {
    return read_key(cluster);
  }
  auto own = read_key(name);
  const AllowedKey* const listed = own.ok() ? allowed.find(own->public_key) : nullptr;
  return listed != nullptr && listed->role != Role::member ? read_key(cluster) : own;
}

base::Result<Keys> KeyFolder::keys_of_node(const std::string& name) const {
  auto allowed = read_allowed();
  if (!allowed.ok()) {
    return allowed.error();
  }
  auto own = key_of_node(name, *allowed);
  if (!own.ok()) {
    return own.error();
  }
  return Keys{std::move(*own), std::move(*allowed)};
}

base::Result<ConnectionKeys> read_client_keys(const std::string& path) {
  namespace fs = std::filesystem;
  std::error_code failure;
  const bool is_folder = fs::is_directory(path, failure);
  if (failure == std::errc::permission_denied) {
    return Error{Errc::refused, "cannot read " + path + ": " + failure.message()};
  }
  const fs::path file{path};
  if (!is_folder && file.extension() != secret_suffix) {
    return Error{Errc::not_found, path + " is neither a folder nor a file NAME.key"};
  }
  const KeyFolder folder{is_folder                ? path
                         : file.has_parent_path() ? file.parent_path().string()
                                                  : "."};
  auto own = folder.read_key(is_folder ? std::string{KeyFolder::admin} : file.stem().string());
  if (!own.ok()) {
    return own.error();
  }
  auto cluster = folder.read_cluster_public();
  if (!cluster.ok()) {
    return cluster.error();
  }
  auto other = folder.read_other_cluster(*cluster);
  if (!other.ok()) {
    return other.error();
  }
  return ConnectionKeys{std::move(*cluster), std::move(*own), std::move(*other)};
}

std::string advice_for_keys(const Error& error, const std::string& otherwise) {
  const auto is_caused_by = [&error](int number) {
    return error.context.ends_with(std::generic_category().message(number));
  };
  if (is_caused_by(EACCES)) {
    return "run this program as the owner of the keys, or give them to its user (uid " +
           std::to_string(::geteuid()) + ") with chown; that user must also reach their folder";
  }
  if (is_caused_by(ENOTDIR)) {
    return "give --keys the folder of the keys, not a file";
  }
  if (error.context.starts_with("other users can ")) {
    return "run that chmod; for a mounted secret, set the mode in its volume";
  }
  return otherwise;
}

}  // namespace troupe::transport
