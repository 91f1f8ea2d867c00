#include "store/format/progress_mark.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <array>
#include <utility>

#include "store/format/format.hpp"
#include "store/local_folder.hpp"

namespace troupe::store {

namespace {

std::array<std::uint64_t, 3> words_of(ProgressMark::Point point) {
  return {point.file, point.position, Checksum{}.add(point.file).add(point.position).value()};
}

}  // namespace

ProgressMark::ProgressMark(std::string path) : path_(std::move(path)) {}

ProgressMark::~ProgressMark() {
  if (file_ >= 0) {
    ::close(file_);
  }
}

void ProgressMark::write(Point point) {
  if (file_ < 0) {
    file_ = ::open(path_.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
  }
  if (file_ >= 0) {
    const auto words = words_of(point);
    [[maybe_unused]] const ssize_t written = ::pwrite(file_, words.data(), sizeof words, 0);
  }
}

ProgressMark::Point ProgressMark::read() const {
  return try_read().value_or(Point{});
}

std::optional<ProgressMark::Point> ProgressMark::try_read() const {
  const auto text = read_small_file(path_);
  if (!text) {
    return text.error().code == base::Errc::not_found ? std::optional{Point{}} : std::nullopt;
  }
  std::array<std::uint64_t, 3> words{};
  text->copy(reinterpret_cast<char*>(words.data()), sizeof words);
  const Point point{words[0], words[1]};
  return words == words_of(point) ? point : Point{};
}

}  // namespace troupe::store
