#include "store/log_file.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstring>
#include <string_view>
#include <utility>

#include "store/local_folder.hpp"

namespace troupe::store {

using base::ByteView;
using base::Errc;
using base::Error;
using base::Result;

namespace {

/// The file begins with this text and its mark. The last letter is the version of the layout.
constexpr std::string_view magic = "trouped2";
constexpr std::string_view old_magic = "trouped1";  // the same layout
constexpr std::size_t head_bytes = 16;

/// In front of each entry. Only processes of one machine read it, so its layout is the compiler's.
struct Frame {
  std::uint64_t mark = 0;
  std::uint64_t checksum = 0;
  EntryKind kind = EntryKind::entry;
  std::uint32_t bytes = 0;
};
static_assert(sizeof(Frame) == 24);
/// A cut write lacks its last bytes. If the next entry's mark happens to begin with these, both
/// entries are whole, and share so many bytes at most.
constexpr std::size_t shared_bytes_max = sizeof(Frame::mark) - 1;

/// Of the frame's last fields and the body; eight bytes at a time.
std::uint64_t checksum(const Frame& frame, ByteView body) {
  std::uint64_t sum = (std::uint64_t{frame.bytes} << 32U) | static_cast<std::uint32_t>(frame.kind);
  while (!body.empty()) {
    std::uint64_t word = 0;
    const std::size_t size = std::min(body.size(), sizeof word);
    std::memcpy(&word, body.data(), size);
    sum = (sum ^ word) * 0x9E3779B97F4A7C15U;
    sum ^= sum >> 32U;
    body = body.subspan(size);
  }
  return sum;
}

void add_frame(base::Bytes& to, std::uint64_t mark, EntryKind kind, ByteView body) {
  Frame frame{.mark = mark, .kind = kind, .bytes = static_cast<std::uint32_t>(body.size())};
  frame.checksum = checksum(frame, body);
  base::append(to, std::as_bytes(std::span{&frame, 1}));
  base::append(to, body);
}

bool write_all(int file, ByteView bytes) {
  while (!bytes.empty()) {
    const ssize_t written = TEMP_FAILURE_RETRY(::write(file, bytes.data(), bytes.size()));
    if (written <= 0) {
      return false;
    }
    bytes = bytes.subspan(static_cast<std::size_t>(written));
  }
  return true;
}

}  // namespace

Result<void> LogFile::make(const std::string& path, std::uint64_t mark, const std::string& boot,
                           ByteView state, Draft how) {
  base::Bytes content;
  base::append(content, base::as_bytes(magic));
  base::append(content, std::as_bytes(std::span{&mark, 1}));
  add_frame(content, mark, EntryKind::boot, base::as_bytes(boot));
  add_frame(content, mark, EntryKind::state, state);
  const std::string draft = path + ".new" + std::to_string(mark);
  const base::Descriptor file{::open(draft.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600)};
  if (!file) {
    return system_error(draft);
  }
  Result<void> made;
  // Whoever links first wins. ENOENT: the winner has removed this draft.
  if (!write_all(file.number(), content) ||
      (how == Draft::synced && TEMP_FAILURE_RETRY(::fdatasync(file.number())) != 0) ||
      (::link(draft.c_str(), path.c_str()) != 0 && errno != EEXIST && errno != ENOENT)) {
    made = system_error(path);
  }
  ::unlink(draft.c_str());
  return made;
}

Result<std::unique_ptr<LogFile>> LogFile::open(const std::string& path) {
  const int descriptor = ::open(path.c_str(), O_RDWR | O_APPEND | O_CLOEXEC);
  if (descriptor < 0) {
    return system_error(path);
  }
  std::unique_ptr<LogFile> file{new LogFile{path, descriptor}};
  if (auto loaded = file->load(); !loaded) {
    return loaded.error();
  }
  const std::string_view content = base::as_text(file->loaded_);
  const std::string_view name = magic.substr(0, magic.size() - 1);
  if (content.size() < head_bytes || !content.starts_with(name)) {
    return std::unique_ptr<LogFile>{};
  }
  if (!content.starts_with(magic) && !content.starts_with(old_magic)) {
    return Error{Errc::version_mismatch, path + " was written by another version of this program"};
  }
  std::memcpy(&file->mark_, content.data() + magic.size(), sizeof file->mark_);
  file->position_ = head_bytes;
  return file;
}

Result<void> LogFile::upgrade(const std::string& path) {
  const int descriptor = ::open(path.c_str(), O_RDWR | O_CLOEXEC);
  if (descriptor < 0) {
    return system_error(path);
  }
  LogFile file{path, descriptor};
  if (auto loaded = file.load(); !loaded || !base::as_text(file.loaded_).starts_with(old_magic)) {
    return loaded;
  }
  return write_all(descriptor, base::as_bytes(magic)) ? file.sync() : system_error(path);
}

Result<std::uint64_t> LogFile::append(EntryKind kind, ByteView body) {
  base::MutexLock lock(appending_);
  frame_.clear();
  add_frame(frame_, mark_, kind, body);
  errno = ENOSPC;  // for a write that ends early
  if (TEMP_FAILURE_RETRY(::write(file_.number(), frame_.data(), frame_.size())) !=
      static_cast<ssize_t>(frame_.size())) {
    return system_error(path_);
  }
  // After a write with O_APPEND, the descriptor stands behind what it wrote.
  return static_cast<std::uint64_t>(::lseek(file_.number(), 0, SEEK_CUR)) - frame_.size();
}

Result<void> LogFile::load() {
  struct stat about {};
  if (::fstat(file_.number(), &about) != 0) {
    return system_error(path_);
  }
  is_removed_ = about.st_nlink == 0;
  if (static_cast<std::uint64_t>(about.st_size) < position_) {
    return Error{Errc::unavailable, path_ + " was shortened; start this node again"};
  }
  const auto bytes = static_cast<std::uint64_t>(about.st_size);
  // A new entry may begin within the last one.
  loaded_at_ = position_ - (position_ == 0 || position_ == bytes ? 0 : shared_bytes_max);
  loaded_.resize(bytes - loaded_at_);
  for (std::size_t done = 0; done < loaded_.size();) {
    const ssize_t size =
        TEMP_FAILURE_RETRY(::pread(file_.number(), loaded_.data() + done, loaded_.size() - done,
                                   static_cast<off_t>(loaded_at_ + done)));
    if (size <= 0) {
      loaded_.clear();
      return system_error(path_);
    }
    done += static_cast<std::size_t>(size);
  }
  return {};
}

std::optional<LogFile::Entry> LogFile::next() {
  const std::string_view content = base::as_text(loaded_);
  const std::string_view mark{reinterpret_cast<const char*>(&mark_), sizeof mark_};
  // A whole entry behind a part proves that nobody will finish the part. A part at the end may
  // still be in the making.
  std::uint64_t damaged_at = damaged_at_;
  std::size_t index = position_ - loaded_at_;
  if (index < content.size() && !content.substr(index).starts_with(mark)) {
    index = std::min(index, content.find(mark, index - shared_bytes_max));
  }
  while (index < content.size()) {
    if (const auto entry = entry_at(index)) {
      position_ = entry->at + sizeof(Frame) + entry->body.size();
      damaged_at_ = damaged_at;
      return entry;
    }
    const std::size_t end = content.find(mark, index + 1);
    if (damaged_at == 0 && !is_part_of_entry(base::as_bytes(content.substr(index, end - index)))) {
      damaged_at = loaded_at_ + index;
    }
    index = end;
  }
  return std::nullopt;
}

bool LogFile::is_part_of_entry(ByteView bytes) const {
  Frame frame;
  if (bytes.size() < sizeof frame) {
    return true;
  }
  std::memcpy(&frame, bytes.data(), sizeof frame);
  const ByteView body = bytes.subspan(sizeof frame);
  if (frame.mark != mark_ || frame.bytes <= body.size()) {
    return false;
  }
  frame.bytes = static_cast<std::uint32_t>(body.size());
  return checksum(frame, body) != frame.checksum;  // else only the length is wrong
}

std::optional<LogFile::Entry> LogFile::entry_at(std::size_t index) const {
  const ByteView rest = ByteView{loaded_}.subspan(index);
  Frame frame;
  if (rest.size() < sizeof frame) {
    return std::nullopt;
  }
  std::memcpy(&frame, rest.data(), sizeof frame);
  if (frame.mark != mark_ || rest.size() - sizeof frame < frame.bytes) {
    return std::nullopt;
  }
  const ByteView body = rest.subspan(sizeof frame, frame.bytes);
  if (checksum(frame, body) != frame.checksum) {
    return std::nullopt;
  }
  return Entry{frame.kind, loaded_at_ + index, body};
}

Result<void> LogFile::sync() {
  if (has_failed_sync_) {
    return Error{Errc::unavailable, path_ + ": an earlier sync has failed"};
  }
  Result<void> synced;
  if (TEMP_FAILURE_RETRY(::fdatasync(file_.number())) != 0) {
    synced = system_error(path_);
  } else if (!std::exchange(is_name_synced_, true)) {
    synced = sync_folder_of(path_);
  }
  has_failed_sync_ = !synced;
  return synced;
}

}  // namespace troupe::store
