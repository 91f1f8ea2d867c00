#include "node/child/environment.hpp"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <string_view>

namespace troupe::node {

namespace {

constexpr std::array<std::string_view, 8> harmless_variables{"PATH",   "HOME", "USER", "LOGNAME",
                                                             "TMPDIR", "TZ",   "LANG", "LANGUAGE"};
/// By name, because people send secrets through ssh in variables that begin with LC_.
constexpr std::array<std::string_view, 7> locale_variables{
    "LC_ALL", "LC_COLLATE", "LC_CTYPE", "LC_MESSAGES", "LC_MONETARY", "LC_NUMERIC", "LC_TIME"};

std::string_view name_of_variable(std::string_view variable) {
  return variable.substr(0, variable.find('='));
}

bool is_runnable_file(const std::string& path, const std::string& folder) {
  const std::string from_here =
      folder.empty() || path.starts_with('/') ? path : folder + "/" + path;
  struct stat about{};
  return ::stat(from_here.c_str(), &about) == 0 && S_ISREG(about.st_mode) &&
         ::access(from_here.c_str(), X_OK) == 0;
}

}  // namespace

std::vector<std::string> environment_without_secrets(const std::vector<std::string>& further) {
  std::vector<std::string> all;
  for (char** variable = environ; variable != nullptr && *variable != nullptr; ++variable) {
    const std::string_view name = name_of_variable(*variable);
    if (std::ranges::contains(harmless_variables, name) ||
        std::ranges::contains(locale_variables, name) || std::ranges::contains(further, name)) {
      all.emplace_back(*variable);
    }
  }
  for (const std::string& variable : further) {
    if (const std::string_view name = name_of_variable(variable); name != variable) {
      std::erase_if(all, [&](const std::string& one) { return name_of_variable(one) == name; });
      all.push_back(variable);
    }
  }
  return all;
}

base::Result<std::string> find_program(const std::string& name,
                                       const std::vector<std::string>& environment,
                                       const std::string& folder) {
  if (!folder.empty() && ::access((folder + "/.").c_str(), X_OK) != 0) {
    return base::Error{base::Errc::not_found,
                       "the folder '" + folder + "' is missing, or this user may not enter it"};
  }
  if (name.find('/') != std::string::npos) {
    if (is_runnable_file(name, folder)) {
      return name;
    }
    return base::Error{base::Errc::not_found,
                       "the program '" + name + "' is missing, or is not executable"};
  }
  constexpr std::string_view lead = "PATH=";
  const auto set = std::ranges::find_if(
      environment, [&](const std::string& variable) { return variable.starts_with(lead); });
  const std::string_view folders = set != environment.end()
                                       ? std::string_view{*set}.substr(lead.size())
                                       : std::string_view{"/usr/local/bin:/usr/bin:/bin"};
  for (std::size_t at = 0; at <= folders.size();) {
    const std::size_t end = std::min(folders.find(':', at), folders.size());
    std::string path{end > at ? folders.substr(at, end - at) : std::string_view{"."}};
    path.append("/").append(name);
    if (is_runnable_file(path, folder)) {
      return path;
    }
    at = end + 1;
  }
  return base::Error{base::Errc::not_found,
                     "there is no program '" + name + "' in " + std::string{folders}};
}

}  // namespace troupe::node
