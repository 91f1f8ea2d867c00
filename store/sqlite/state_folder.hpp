#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "store/sqlite/state_file.hpp"

namespace troupe::store {

/// The newest of what all files know about a name.
struct NewestCopy {
  StateHead head;
  StateFile* file = nullptr;
  std::uint64_t holder = 0;  ///< the highest of all files
  std::size_t rows = 0;      ///< how many files have one
  std::size_t tombstones = 0;

  void merge(StateFile& from, const StateHead& other);
};

/// Reads the files of states in a folder as one table.
///
/// Not thread-safe. Functions throw as those of StateFile do. Call close() after an exception.
class StateFolder {
 public:
  using Complain = std::function<void(const std::string& damage)>;
  /// `damage` is empty unless a row of the name is damaged. Returns whether to go on.
  using VisitName =
      std::function<bool(const std::string& name, const NewestCopy&, const std::string& damage)>;

  /// With `salvage`, it reads what is left of damaged files, and tells that function of them. It
  /// then skips damaged rows.
  explicit StateFolder(std::string folder, Complain salvage = {}, bool skips_unreadable = false);

  /// A failed read may pass, so it counts as damage only with `skips_unreadable`.
  void skip_or_throw(const SqliteError& failed_read) const;

  /// Connects to the files that are new. Throws if one is missing, cut, or not of this folder.
  void connect();
  void close();

  /// Within `work`, no file changes but `written`, which only the caller writes. It sees
  /// each row that was committed before the call, or a newer one of that name.
  void view(const std::function<void()>& work, const StateFile* written = nullptr);
  /// The same after a commit of saves. It reads the folder only if a file has come or gone, so a
  /// file that is not listed is noticed by the next view() or connect().
  void view_listed(const std::function<void()>& work, const StateFile& written);
  /// Call these three within view().
  [[nodiscard]] NewestCopy newest(const std::string& name);
  /// In the order of the names, beginning with `from`.
  void visit_names(const std::string& from, const VisitName& visit);
  /// The value of an entry, given what its file has. If the state has moved while the view began,
  /// this may throw DamagedState although nothing is damaged.
  [[nodiscard]] base::Bytes value_of(const std::string& name, const std::string& key,
                                     base::Bytes entry);

  /// Since the last connect().
  [[nodiscard]] bool has_new_file() const;
  [[nodiscard]] StateFile& file(const std::string& path);
  [[nodiscard]] const std::vector<StateFile*>& files() const { return files_; }

 private:
  struct Connected {
    std::unique_ptr<StateFile> file;  ///< null: nothing of it can be salvaged
    std::uint64_t removals = 0;       ///< as of the last view
  };

  struct HeadCursor;

  bool advance(HeadCursor& cursor) const;
  void add(const std::string& path);
  void check(StateFile& file) const;
  void complain(const std::string& damage) const;
  [[nodiscard]] bool has_same_files() const;
  bool try_view(const std::function<void()>& work, const StateFile* written);

  const std::string folder_;
  const Complain salvage_;
  const bool skips_unreadable_;
  const std::string list_;
  std::uintmax_t list_bytes_ = 0;  ///< before the last connect()
  std::map<std::string, Connected> connected_;
  std::vector<StateFile*> files_;
};

}  // namespace troupe::store
