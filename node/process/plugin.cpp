#include "node/process/plugin.hpp"

#include <dlfcn.h>
#include <fmt/format.h>

#include <cstring>
#include <exception>
#include <filesystem>
#include <fstream>
#include <sstream>

#include "node/child/own_program.hpp"

namespace troupe::node {

namespace {

base::Error no_plugin(const std::string& path, const std::string& why) {
  return {
      base::Errc::malformed,
      fmt::format(
          "'{}' is not a plugin: {}\n"
          "  why: a plugin is a shared library (.so) with TROUPE_PLUGIN(kinds) {{ … }} in it\n"
          "  try: build it with this Troupe's headers and compiler, and see examples/plugin.cpp",
          path, why)};
}

std::string_view text_of(const PluginStamp::Text& text) {
  return {text.data(), ::strnlen(text.data(), text.size())};
}

/// Empty if there is none.
std::string difference_to(const PluginStamp& theirs) {
  if (theirs.release != plugin_stamp.release || theirs.headers != plugin_stamp.headers) {
    return fmt::format("it has the headers {} of Troupe {}, this node has {} of {}",
                       text_of(theirs.headers), text_of(theirs.release),
                       text_of(plugin_stamp.headers), text_of(plugin_stamp.release));
  }
  return theirs.sizes == plugin_stamp.sizes
             ? ""
             : "its types have other sizes, as with another standard library or -D_GLIBCXX_DEBUG";
}

/// Reads the file without loading it. Loading runs the constructors of its static objects, and fails
/// for a symbol that has gone. Empty if the layout fits, or if this is no plugin at all.
std::string why_other_layout(const std::string& path) {
  std::ostringstream read;
  if (std::error_code ignored; std::filesystem::is_regular_file(path, ignored)) {
    read << std::ifstream{path, std::ios::binary}.rdbuf();
  }
  const std::string_view file = read.view();
  const std::string_view mark{plugin_stamp.mark.data(), plugin_stamp.mark.size()};
  bool has_stamp = false;
  // A plugin that links the library has that one's stamp, too.
  for (std::size_t at = file.find(mark);
       at != std::string_view::npos && file.size() - at >= sizeof(PluginStamp);
       at = file.find(mark, at + 1)) {
    PluginStamp stamp;
    std::memcpy(&stamp, file.data() + at, sizeof stamp);
    if (stamp.sizes == ~stamp.sizes_inverted) {
      has_stamp = true;
      if (std::string difference = difference_to(stamp); !difference.empty()) {
        return difference;
      }
    }
  }
  const bool is_plugin = file.starts_with("\177ELF") &&
                         file.find("troupe_plugin_register") != std::string_view::npos;
  return is_plugin && !has_stamp ? "it has the headers of an earlier release of Troupe" : "";
}

/// Explains why dlopen() has just failed.
base::Error not_loaded(const std::string& path) {
  const char* text = ::dlerror();
  const std::string why = text != nullptr ? text : "the loader gives no reason";
  if (why.find("undefined symbol") == std::string::npos) {
    return no_plugin(path, why);
  }
  return {base::Errc::malformed,
          fmt::format("plugin '{}' cannot be loaded: {}\n"
                      "  why: trouped gives a plugin Troupe's own library, but no other\n"
                      "  try: link the plugin with each library that it uses, as with "
                      "$(pkg-config --libs spdlog)",
                      path, why)};
}

}  // namespace

base::Result<void> load_plugin(const std::string& path, Kinds& kinds) {
  std::error_code ignored;
  // A worker with a process of its own loads what its node has loaded, also if it was replaced.
  const std::string file = OwnProgram::get().pin_file(path);
  if (path.empty() || !std::filesystem::exists(file, ignored)) {
    return base::Error{base::Errc::not_found,
                       fmt::format("no plugin '{}': there is no such file\n"
                                   "  why: a plugin is named by its path, here relative to {}\n"
                                   "  try: the path of the .so file to --load",
                                   path, std::filesystem::current_path(ignored).string())};
  }
  if (const std::string why = why_other_layout(file); !why.empty()) {
    return base::Error{
        base::Errc::version_mismatch,
        fmt::format("plugin '{}' was built for another layout of actors in memory\n"
                    "  why: {}\n"
                    "  try: build the plugin again with the headers and the compiler of this Troupe",
                    path, why)};
  }
  // dlopen() does not look into the working folder for a name without a slash.
  const std::string loaded = file.contains('/') ? file : "./" + file;
  // Never closed, because its code may be in use until the process ends.
  void* library = ::dlopen(loaded.c_str(), RTLD_NOW | RTLD_LOCAL);
  if (library == nullptr) {
    return not_loaded(path);
  }
  const auto register_kinds =
      reinterpret_cast<void (*)(Kinds&)>(::dlsym(library, "troupe_plugin_register"));
  if (register_kinds == nullptr) {
    return no_plugin(path, "it lacks troupe_plugin_register");
  }
  try {
    register_kinds(kinds);
  } catch (const std::exception& failure) {
    return base::Error{base::Errc::refused,
                       fmt::format("plugin '{}' failed to register its kinds: {}\n"
                                   "  why: some of its kinds may be missing\n"
                                   "  try: correct the plugin, or start without it",
                                   path, failure.what())};
  }
  return {};
}

}  // namespace troupe::node
