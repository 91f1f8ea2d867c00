#include "node/names/death_note.hpp"

#include <filesystem>
#include <fstream>

namespace troupe::node {

base::ProcessDeath DeathNote::death() const {
  return {.process = std::string{process.view()},
          .cause = std::string{cause.view()},
          .actor = std::string{actor.view()},
          .child = std::string{child.view()},
          .message = std::string{message.view()},
          .fingerprint = fingerprint,
          .is_own = is_own != 0};
}

std::map<std::string, base::ProcessDeath> read_death_notes(const std::string& folder) {
  std::map<std::string, base::ProcessDeath> deaths;
  std::error_code ignored;  // a missing folder has no notes
  for (const auto& file : std::filesystem::directory_iterator{folder, ignored}) {
    DeathNote note;
    if (file.path().extension() == DeathNote::file_ending &&
        std::ifstream{file.path()}.read(reinterpret_cast<char*>(&note), sizeof note)) {
      deaths.emplace(file.path().string(), note.death());
    }
  }
  return deaths;
}

}  // namespace troupe::node
