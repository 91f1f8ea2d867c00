#include "store/sqlite/gathered_frames.hpp"

namespace troupe::store {

namespace {

// See "WAL File Format" in https://www.sqlite.org/fileformat2.html.
constexpr std::size_t frame_header_bytes = 24;
/// SQLite's own file system writes less than 128 KiB at once.
constexpr std::size_t gathered_bytes_max = std::size_t{96} << 10U;

constinit thread_local GatheredFrames* frames_of_thread = nullptr;

bool marks_commit(std::string_view header) {
  return header.substr(4, 4).find_first_not_of('\0') != std::string_view::npos;
}

}  // namespace

GatheredFrames::GatheredFrames() {
  bytes_.reserve(gathered_bytes_max);  // no exception may pass through SQLite
  frames_of_thread = this;
}

GatheredFrames::~GatheredFrames() {
  frames_of_thread = nullptr;
}

int GatheredFrames::write(sqlite3_file* log, const sqlite3_io_methods& plain,
                          std::string_view bytes, sqlite3_int64 offset) {
  GatheredFrames* const own = frames_of_thread;
  const bool is_header = bytes.size() == frame_header_bytes;
  if (own == nullptr || (!is_header && !own->is_gathering_)) {
    return plain.xWrite(log, bytes.data(), static_cast<int>(bytes.size()), offset);
  }
  if (offset != own->offset_ + std::ssize(own->bytes_) ||
      own->bytes_.size() + bytes.size() > gathered_bytes_max) {
    if (const int code = flush(log, plain); code != SQLITE_OK) {
      return code;
    }
    own->offset_ = offset;
  }
  own->bytes_ += bytes;
  own->is_gathering_ = !is_header || !marks_commit(bytes);
  if (!own->is_gathering_ && own->commit_at_ == 0) {
    own->commit_at_ = offset;
  }
  return own->is_gathering_ ? SQLITE_OK : flush(log, plain);
}

int GatheredFrames::sync(sqlite3_file* log, const sqlite3_io_methods& plain, int flags) {
  const int code = plain.xSync(log, flags);
  GatheredFrames* const own = frames_of_thread;
  if (own != nullptr && code == SQLITE_OK) {
    own->commit_at_ = 0;
  } else if (own != nullptr && own->commit_at_ != 0) {
    (void)plain.xTruncate(log, own->commit_at_);
  }
  return code;
}

int GatheredFrames::flush(sqlite3_file* log, const sqlite3_io_methods& plain) {
  GatheredFrames* const own = frames_of_thread;
  if (own == nullptr || own->bytes_.empty()) {
    return SQLITE_OK;
  }
  const int code =
      plain.xWrite(log, own->bytes_.data(), static_cast<int>(own->bytes_.size()), own->offset_);
  own->bytes_.clear();
  return code;
}

}  // namespace troupe::store
