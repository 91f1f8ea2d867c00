#include <fmt/format.h>
#include <sys/stat.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <filesystem>
#include <fstream>
#include <system_error>

#include "base/version.hpp"
#include "cli/commands/commands.hpp"
#include "cli/commands/work_text.hpp"
#include "cli/new/project_files.hpp"

namespace troupe::cli {

namespace {

constexpr std::size_t project_name_bytes_max = 50;
constexpr std::string_view lower_case = "abcdefghijklmnopqrstuvwxyz";

/// CMake's generators have targets of these names.
constexpr auto build_targets = std::to_array<std::string_view>(
    {"all", "clean", "cmake_check_build_system", "cmake_force", "default_target", "depend",
     "edit_cache", "help", "install", "list_install_components", "package", "package_source",
     "preinstall", "rebuild_cache", "test"});

/// The name must suit CMake, a Docker image and a cluster.
std::string why_not_project_name(const std::string& name) {
  const auto is_joint = [](char sign) { return sign == '-' || sign == '_'; };
  const auto are_joints = [&](char left, char right) { return is_joint(left) && is_joint(right); };
  if (name.find_first_of(lower_case) != 0 || name.size() > project_name_bytes_max ||
      name.find_first_not_of(std::string{lower_case} + "0123456789-_") != std::string::npos ||
      is_joint(name.back()) || std::ranges::adjacent_find(name, are_joints) != name.end()) {
    return fmt::format(
        "it also names the program and its image, so it begins with a-z and has at most {} of "
        "a-z and 0-9, with single '-' or '_' between them",
        project_name_bytes_max);
  }
  if (std::ranges::count(build_targets, name) > 0) {
    return "CMake keeps this name for a target of its own";
  }
  const bool is_ours = name == "troupe" || name == "trouped" || name.starts_with("troupe_");
  return is_ours ? "Troupe keeps this name for its own programs and libraries" : "";
}

std::string replaced(std::string text, std::string_view from, std::string_view to) {
  for (auto at = text.find(from); at != std::string::npos; at = text.find(from, at + to.size())) {
    text.replace(at, from.size(), to);
  }
  return text;
}

std::error_code write_project(const std::filesystem::path& folder, const std::string& name) {
  using std::filesystem::perms;
  std::error_code error;
  for (const EmbeddedFile& file : project_files()) {
    std::ofstream out{folder / file.name, std::ios::binary};
    out << replaced(replaced(std::string{file.content}, "@NAME@", name), "@VERSION@",
                    base::version);
    out.close();
    if (!out) {
      return {errno != 0 ? errno : EIO, std::generic_category()};
    }
    if (file.content.starts_with("#!")) {
      // The folder's mode follows the user's umask.
      const perms mode = std::filesystem::status(folder, error).permissions() & perms::all;
      std::filesystem::permissions(folder / file.name, mode, error);
    }
    if (error) {
      break;
    }
  }
  return error;
}

Problem folder_exists(const std::string& folder) {
  return {ExitCode::negative, "'" + folder + "' exists already",
          "'troupe new' makes a new folder, so that it overwrites nothing",
          "name a folder that is not there yet, as in: troupe new shop"};
}

Problem folder_unwritable(const std::string& folder, std::error_code error) {
  return {ExitCode::input_file, "cannot write the project '" + folder + "'", error.message(),
          error == std::errc::no_such_file_or_directory
              ? "make the folder above it first"
              : "choose a place that you may write to, and that has room"};
}

}  // namespace

Done run_new(const NewCommand& command, Output& output) {
  const std::filesystem::path folder =
      command.folder.substr(0, command.folder.find_last_not_of('/') + 1);
  const std::string name = folder.filename();
  std::error_code ignored;
  if (std::filesystem::exists(command.folder, ignored)) {
    return folder_exists(command.folder);
  }
  if (const std::string why = why_not_project_name(name); !why.empty()) {
    return Problem{ExitCode::usage, "a project cannot be called '" + name + "'", why,
                   "choose a name such as shop or my-shop2"};
  }
  if (::mkdir(folder.c_str(), 0777) != 0) {
    const std::error_code error{errno, std::generic_category()};
    return error == std::errc::file_exists ? folder_exists(command.folder)
                                           : folder_unwritable(command.folder, error);
  }
  if (const std::error_code error = write_project(folder, name)) {
    std::filesystem::remove_all(folder, ignored);
    return folder_unwritable(command.folder, error);
  }
  output.done("wrote the project " + name + "; its README.md says more", name,
              Value::Object{{"name", name}, {"folder", folder.string()}});
  if (output.options().has_tables() && !output.options().quiet) {
    // No program takes it for an option.
    const std::string path = (folder.string().starts_with('-') ? "./" : "") + folder.string();
    output.text(
        fmt::format("\n  cd {}\n  cmake -B build && cmake --build build -j2\n"
                    "  ctest --test-dir build --output-on-failure\n  troupe dev ./build/{}\n",
                    shell_word(path), name));
  }
  return ExitCode::done;
}

}  // namespace troupe::cli
