#include "node/process/incarnation.hpp"

#include <algorithm>
#include <filesystem>
#include <fstream>

#include "base/text/classic_locale.hpp"
#include "store/local_folder.hpp"

namespace troupe::node {

base::Result<std::uint64_t> next_incarnation(const std::string& directory, std::uint64_t least) {
  namespace fs = std::filesystem;
  if (directory.empty()) {
    return least;
  }
  const auto refused = [&](const std::string& why) {
    return base::Error{base::Errc::invalid_argument,
                       "the data directory '" + directory + "' cannot be used: " + why +
                           "; name a directory that this user may write, or leave --data out"};
  };
  if (const auto made = store::make_private_folder(directory); !made) {
    return refused(made.error().context);
  }
  const fs::path file = fs::path{directory} / "incarnation";
  std::uint64_t last = 0;
  base::classic_stream<std::ifstream>(file) >> last;
  const std::uint64_t next = std::max(least, last + 1);
  if (const auto written = store::write_file_durably(file, std::to_string(next) + '\n'); !written) {
    return refused(written.error().context);
  }
  return next;
}

}  // namespace troupe::node
