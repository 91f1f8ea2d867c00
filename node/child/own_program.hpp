#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/descriptor.hpp"
#include "base/log_level.hpp"
#include "base/mutex.hpp"
#include "base/wire/message.hpp"
#include "node/child/launch.hpp"

namespace troupe::node {

/// What a node tells the process of a worker, on its standard input.
struct WorkerOrder {
  std::string pool{};
  std::string node{};
  base::LogFormat log_format{};
  std::map<std::string, std::string> texts{};  ///< by path; see OwnProgram::keep_text()
  std::map<std::string, int> files{};          ///< descriptors by path; see OwnProgram::pin_file()
  int stack_file = -1;                         ///< the descriptor of its WorkerStack
  TROUPE_MESSAGE(WorkerOrder, pool, node, log_format, texts, files, stack_file)
};

/// How this program was started, so that a worker can start in the same way. It is noted before
/// main() can change its arguments, variables or folder.
///
/// Thread-safe. There is one for each process.
class OwnProgram {
 public:
  /// Leads to the running program, also after its file was replaced.
  static constexpr const char* path = "/proc/self/exe";
  /// The descriptor of a worker's WorkerChannel.
  static constexpr int channel = 3;

  [[nodiscard]] static OwnProgram& get();

  /// Whether a new run of this program would get privileges from its file or its user ids.
  [[nodiscard]] static bool starts_with_privileges();
  /// The value of the variable that makes this process a keeper or a worker, or null. With
  /// privileges it can neither trust that variable nor go on to be a node, so it exits.
  [[nodiscard]] static const char* role_in(const char* variable);

  /// Null unless this process is a worker.
  [[nodiscard]] const WorkerOrder* order();
  [[nodiscard]] const std::vector<std::string>& environment() const { return environment_; }

  /// Workers get this text of a file, whatever becomes of the file.
  void keep_text(const std::string& file, const std::string& text);
  /// The path by which to open a file. A node keeps the file open. Its workers get a path to that
  /// very file, also after it was replaced or deleted.
  [[nodiscard]] std::string pin_file(const std::string& file);

  /// For a worker's process. Completes the order. The descriptors are those from `channel` on.
  [[nodiscard]] Launch launch_of_worker(WorkerOrder& order, int its_channel, int stack_file = -1);

  /// Only the first call counts.
  void note_start(int count, char** arguments);

 private:
  // These four do not change after note_start().
  std::vector<std::string> arguments_;
  std::vector<std::string> environment_;
  std::string folder_;
  std::optional<std::string> encoded_setup_;
  bool has_started_ = false;

  base::Mutex mutex_;
  std::optional<WorkerOrder> order_ TROUPE_GUARDED_BY(mutex_);
  std::map<std::string, std::string> texts_ TROUPE_GUARDED_BY(mutex_);
  std::map<std::string, base::Descriptor> files_ TROUPE_GUARDED_BY(mutex_);
};

}  // namespace troupe::node
