#include "store/format/progress_mark.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <array>

#include "store/format/format.hpp"
#include "store/local_folder.hpp"

namespace troupe::store {

namespace {

std::array<std::uint64_t, 3> words_of(ProgressMark::Point point) {
  return {point.file, point.position, Checksum{}.add(point.file).add(point.position).value()};
}

}  // namespace

void ProgressMark::write(Point point) {
  if (!file_) {
    file_ = base::Descriptor{::open(path_.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600)};
  }
  if (file_) {
    const auto words = words_of(point);
    [[maybe_unused]] const ssize_t written =
        ::pwrite(file_.number(), words.data(), sizeof words, 0);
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
