#include <fmt/format.h>
#include <toml++/toml.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <stdexcept>
#include <string>
#include <utility>

#include "base/errors.hpp"
#include "base/version.hpp"
#include "cli/problem.hpp"
#include "cli/run.hpp"
#include "cli/store/export_reader.hpp"
#include "store/copy/store_copy.hpp"
#include "store/local_folder.hpp"
#include "transport/address.hpp"

namespace troupe::cli {

namespace {

/// The settings of a node that say where its store is. Each is empty if it is not set.
struct NodeSettings {
  std::string cluster;
  std::string store;
  std::string data;
};

constexpr std::size_t settings_bytes_max = 1U << 20U;
/// toml++ follows the parts of a dotted key by recursion, without a bound.
constexpr std::ptrdiff_t settings_dots_max = 10'000;

Problem unusable_settings(const std::string& path, std::string why) {
  return {ExitCode::configuration, "the file '" + path + "' of TROUPE_CONFIG cannot be used",
          std::move(why), "correct the file or the variable, or give --store and --cluster"};
}

Checked<NodeSettings> settings_in_table(const toml::table& table, const std::string& path) {
  NodeSettings settings;
  for (const auto& [key, value] :
       {std::pair{"cluster", &settings.cluster}, std::pair{"store", &settings.store},
        std::pair{"data", &settings.data}}) {
    const auto in_section = table["node"][key];
    if (in_section && table.contains(key)) {
      return unusable_settings(path, fmt::format("it sets {} twice", key));
    }
    const auto found = in_section ? in_section : table[key];
    if (found && !found.is_string()) {
      return unusable_settings(path, fmt::format("{} must be a string", key));
    }
    if (found && found.as_string()->get().empty()) {
      return unusable_settings(path, fmt::format("{} is empty", key));
    }
    *value = found.value_or(std::string{});
  }
  return settings;
}

/// Reads them from the file of TROUPE_CONFIG. It does not check the other keys, which may be those
/// of another release.
Checked<NodeSettings> read_node_settings(const std::string& path) {
  std::ifstream file{path, std::ios::binary};
  std::string text(settings_bytes_max + 1, '\0');
  file.read(text.data(), static_cast<std::streamsize>(text.size()));
  if (file.fail() && !file.eof()) {
    return unusable_settings(path, "there is no such file, or this user may not read it");
  }
  text.resize(static_cast<std::size_t>(file.gcount()));
  if (text.size() > settings_bytes_max || std::ranges::count(text, '.') > settings_dots_max) {
    return unusable_settings(path, fmt::format("it has more than {} bytes or {} dots",
                                               settings_bytes_max, settings_dots_max));
  }
  try {
    return settings_in_table(toml::parse(text, path), path);
  } catch (const toml::parse_error& error) {
    return unusable_settings(path, fmt::format("line {} is not TOML: {}", error.source().begin.line,
                                               error.description()));
  }
}

/// A private file that gets its name when it is whole and on the disk. So a failed export leaves
/// the backup before it as it is. A pipe or a device is written directly. Not thread-safe.
class ExportFile {
 public:
  ExportFile() = default;
  ~ExportFile() {
    if (!draft_.empty()) {
      ::unlink(draft_.c_str());
    }
  }

  ExportFile(const ExportFile&) = delete;
  ExportFile& operator=(const ExportFile&) = delete;

  base::Result<void> open(const std::string& path) {
    std::error_code error;
    const auto target = std::filesystem::canonical(path, error);  // a link stays a link
    path_ = error ? path : target.string();
    if (!std::filesystem::exists(path, error) || std::filesystem::is_regular_file(path, error)) {
      std::string draft = path_ + ".partXXXXXX";
      const int file = ::mkstemp(draft.data());
      if (file < 0) {
        return store::system_error(path);
      }
      ::close(file);
      draft_ = draft;
    }
    stream_.open(draft_.empty() ? path : draft_, std::ios::binary);
    return stream_ ? base::Result<void>{} : store::system_error(path);
  }

  [[nodiscard]] std::ostream& stream() { return stream_; }
  base::Result<void> finish() {
    stream_.close();
    if (!stream_) {
      return store::system_error(path_);
    }
    if (draft_.empty()) {
      return {};
    }
    TROUPE_RETURN_IF_ERROR(store::sync_path(draft_));
    if (std::rename(draft_.c_str(), path_.c_str()) != 0) {
      return store::system_error(path_);
    }
    draft_.clear();
    return store::sync_folder_of(path_);
  }

 private:
  std::string path_;
  std::string draft_;
  std::ofstream stream_;
};

using base::Errc;

constexpr const char* as_the_nodes = "give the same --store or --data, and --cluster, as the nodes";

/// One of `folder` and `url` is set.
struct StoreLocation {
  std::string cluster;
  std::string folder;
  std::string url;
  bool is_cluster_given = false;
};

class ExportEnded : public std::runtime_error {
 public:
  explicit ExportEnded(Problem why) : std::runtime_error(why.what), problem(std::move(why)) {}
  Problem problem;
};

/// A node may have joined a cluster with another store than that in its own folder.
Checked<StoreLocation> location_in_data(const StoreCommand& command,
                                        const std::filesystem::path& data,
                                        const std::string& cluster) {
  std::string folder = "store";
  if (std::ifstream last{data / "last-store"};
      last && command.what != StoreCommand::What::import_lines) {
    std::getline(last, folder);
  }
  if (folder.empty()) {
    return Problem{ExitCode::unknown, "the store of this node is no folder of its machine",
                   (data / "last-store").string() + " says where it is", as_the_nodes};
  }
  return StoreLocation{cluster, (data / folder).string(), {}};
}

/// The first source that names a store or a data folder decides: flags, variables, or the file.
/// The file's cluster belongs to the file's store, so it does not apply to another one.
Checked<NodeSettings> find_node_settings(const StoreCommand& command, const Settings& settings,
                                         const World& world) {
  NodeSettings given{settings.cluster, command.store, command.data};
  if (given.store.empty() && given.data.empty()) {
    // The nodes refuse these too. Going on with the next source could open another store.
    for (const char* variable : {"TROUPE_STORE", "TROUPE_DATA", "TROUPE_CONFIG"}) {
      if (world.environment(variable) == "") {
        return problem_of_empty_variable(variable);
      }
    }
    given.store = world.environment("TROUPE_STORE").value_or("");
    given.data = world.environment("TROUPE_DATA").value_or("");
  }
  const std::string path = world.environment("TROUPE_CONFIG").value_or("");
  if (!given.store.empty() || !given.data.empty() || path.empty()) {
    return given;
  }
  auto in_file = read_node_settings(path);
  if (in_file && !given.cluster.empty()) {
    in_file->cluster = given.cluster;
  }
  return in_file;
}

Checked<StoreLocation> find_location(const StoreCommand& command, const NodeSettings& settings) {
  const std::string cluster = settings.cluster.empty() ? "troupe" : settings.cluster;
  if (!transport::is_valid_name(cluster)) {
    return Problem{ExitCode::usage, "no cluster can be called '" + cluster + "'", {}, as_the_nodes};
  }
  if (settings.store.empty() && settings.data.empty()) {
    return Problem{ExitCode::usage, "no store is given",
                   "this command opens the store itself, and asks no node",
                   std::string{as_the_nodes} +
                       ", or name their file in TROUPE_CONFIG; "
                       "without these, they use --store troupe-data"};
  }
  if (settings.store.empty()) {
    return location_in_data(command, settings.data, cluster);
  }
  if (const auto good = store::check_store_text(settings.store); !good) {
    return wrong_value("--store", good.error().context.substr(0, good.error().context.find('\n')),
                       "write postgresql://USER@HOST/DATABASE; for a folder, put ./ before it");
  }
  return store::is_database_url(settings.store)
             ? StoreLocation{cluster, {}, settings.store}
             : StoreLocation{
                   cluster, (std::filesystem::path{settings.store} / cluster).string(), {}};
}

Problem problem_of_store(const std::string& what, const base::Error& error) {
  switch (error.code) {
    case Errc::not_found: return {ExitCode::unknown, what, error.context, as_the_nodes};
    case Errc::version_mismatch: return {ExitCode::version, what, error.context, {}};
    case Errc::malformed:
    case Errc::already_exists: return {ExitCode::payload, what, error.context, {}};
    case Errc::refused:
      return {ExitCode::negative, what, error.context,
              "import into a new place; or stop all nodes, and move the old store away"};
    default: return {ExitCode::unreachable, what, error.context, {}};
  }
}

Problem unwritable(const base::Error& error) {
  return {ExitCode::input_file, "the export cannot be written", error.context, {}};
}

/// Whether that release understands all that this one stores. The last ".0" may be missing.
bool can_go_back_to(const std::string& release) {
  const auto is = [&](std::string_view known) {
    return release == known || release + ".0" == known;
  };
  return is("0.6.0") || is(base::version);
}

/// One run of `troupe store`.
class StoreRun {
 public:
  StoreRun(const StoreCommand& command, StoreLocation location, const World& world, Output& output)
      : command_(command),
        location_(std::move(location)),
        world_(world),
        output_(output),
        progress_(output.terminal(), world.clock) {}

  Done check() {
    const std::optional<std::string>& release = command_.release;
    if (release && !can_go_back_to(*release)) {
      return wrong_value(
          "--release", "a store can go back only to 0.6.0, not to '" + *release + "'",
          "write 0.6.0; to go further, go back to 0.6.0 and ask its troupe, or restore "
          "an old backup");
    }
    const auto counts = read_store({});
    TROUPE_RETURN_IF_ERROR(counts);
    report(damages_ == 0 ? "no damage in" : "could read", *counts);
    if (release && damages_ == 0) {
      output_.note("nothing in it keeps you from going back to " + *release);
    }
    return damages_ == 0 ? ExitCode::done : ExitCode::negative;
  }

  Done export_lines() {
    ExportFile file;
    if (const auto opened = has_file() ? file.open(command_.file) : base::Result<void>{}; !opened) {
      return unwritable(opened.error());
    }
    std::ostream& out = has_file() ? file.stream() : world_.data;
    const auto counts = read_store([&](const std::string& line) {
      if (!(out << line)) {
        throw ExportEnded{unwritable(store::system_error(command_.file))};
      }
    });
    TROUPE_RETURN_IF_ERROR(counts);
    if (const auto finished = has_file() ? file.finish() : base::Result<void>{}; !finished) {
      return unwritable(finished.error());
    }
    if (has_file()) {
      report("exported", *counts);
    } else if (out.flush()) {
      output_.note(summary("exported", *counts));
    }
    return damages_ == 0 ? ExitCode::done : ExitCode::partly_done;
  }

  Done import_lines() {
    std::ifstream file;
    if (has_file()) {
      file.open(command_.file, std::ios::binary);
      if (!file) {
        return Problem{ExitCode::input_file, store::system_error(command_.file).context, {}, {}};
      }
    }
    const auto builder = location_.url.empty()
                             ? store::import_into_folder(location_.folder, location_.cluster)
                             : store::import_into_postgres({location_.url, location_.cluster});
    const auto counts =
        builder ? read_export(has_file() ? file : world_.input, **builder, progress_, world_.clock,
                              location_.is_cluster_given ? "" : location_.cluster)
                : builder.error();
    progress_.clear();
    if (!counts) {
      const bool is_unsure = builder && counts.error().code == Errc::unavailable;
      return problem_of_store(is_unsure ? "the import failed" : "nothing was imported",
                              counts.error());
    }
    report("imported", *counts);
    output_.note("this is a new store: remove the file last-store from the --data of each node");
    return ExitCode::done;
  }

 private:
  [[nodiscard]] bool has_file() const { return command_.file != "-"; }

  Checked<ExportCounts> read_store(std::function<void(const std::string&)> write) {
    ExportWriter writer{{location_.cluster, world_.clock.wall_now(), std::move(write),
                         [this](const std::string& damage) { on_damage(damage); }},
                        progress_};
    try {
      const auto read =
          location_.url.empty()
              ? store::export_folder(location_.folder, writer.names(), writer,
                                     command_.skips_damaged)
              : store::export_postgres({location_.url, location_.cluster}, writer.names(), writer,
                                       [this](const auto& text) { output_.warn_once(text); });
      progress_.clear();
      if (!read) {
        return problem_of_store("the store cannot be read", read.error());
      }
      if (writer.names().state().revision() == 0 && damages_ == 0) {
        return Problem{ExitCode::unknown, "no node has used this store",
                       "nodes without --store use the --data of the node that came first",
                       "'troupe status' shows where the store is"};
      }
      return writer.finish();
    } catch (const ExportEnded& ended) {
      progress_.clear();
      return ended.problem;
    }
  }

  void on_damage(const std::string& damage) {
    if (command_.what == StoreCommand::What::export_lines && !command_.skips_damaged) {
      throw ExportEnded{{ExitCode::negative, "the store is damaged, and was not exported", damage,
                         "'troupe store check' lists all damage"}};
    }
    ++damages_;
    progress_.clear();
    output_.problem({ExitCode::negative, damage, {}, {}});
  }

  [[nodiscard]] std::string summary(const char* verb, const ExportCounts& counts) const {
    return fmt::format("{} {} states, {} entries and {} records of names{}", verb, counts.states,
                       counts.entries, counts.records,
                       damages_ == 0 ? "" : "; others may be missing or older");
  }

  void report(const char* verb, const ExportCounts& counts) {
    Value::Object result{{"states", counts.states},
                         {"entries", counts.entries},
                         {"records", counts.records},
                         {"damages", damages_}};
    if (command_.release) {
      result.push_back({"obstacles", Value::List{}});
    }
    output_.done(summary(verb, counts), location_.cluster, result);
  }

  const StoreCommand& command_;
  const StoreLocation location_;
  const World& world_;
  Output& output_;
  ProgressBar progress_;
  std::uint64_t damages_ = 0;
};

}  // namespace

Done run_store(const StoreCommand& command, const Settings& settings, const World& world,
               Output& output) {
  const auto of_nodes = find_node_settings(command, settings, world);
  TROUPE_RETURN_IF_ERROR(of_nodes);
  auto location = find_location(command, *of_nodes);
  TROUPE_RETURN_IF_ERROR(location);
  location->is_cluster_given = !of_nodes->cluster.empty();
  StoreRun run{command, std::move(location).value(), world, output};
  switch (command.what) {
    case StoreCommand::What::export_lines: return run.export_lines();
    case StoreCommand::What::import_lines: return run.import_lines();
    case StoreCommand::What::check: break;
  }
  return run.check();
}

}  // namespace troupe::cli
