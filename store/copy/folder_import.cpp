#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <optional>
#include <utility>
#include <vector>

#include "store/copy/store_copy.hpp"
#include "store/format/format.hpp"
#include "store/local_folder.hpp"
#include "store/process_lock.hpp"
#include "store/shared_log.hpp"
#include "store/sqlite/file_list.hpp"
#include "store/sqlite/sqlite_upgrade.hpp"
#include "store/sqlite/state_file.hpp"

namespace troupe::store {

namespace fs = std::filesystem;

using base::Errc;
using base::Error;
using base::Result;

namespace {

Error not_empty(const std::string& folder) {
  return {Errc::refused, folder + " is not empty"};
}

class FolderBuilder final : public StoreBuilder {
 public:
  explicit FolderBuilder(const fs::path& folder)
      : folder_(folder.string()), work_(folder_ + "~import"), draft_(work_ + "/draft~") {
    std::error_code error;
    for (fs::path above = folder.parent_path();
         !above.empty() && !fs::exists(above, error) && !error; above = above.parent_path()) {
      made_.push_back(above);
    }
  }
  ~FolderBuilder() override {
    file_.reset();
    std::error_code ignored;
    if (lock_) {
      fs::remove_all(work_, ignored);
    }
    for (const fs::path& above : made_) {
      fs::remove(above, ignored);  // only if it is empty
    }
  }

  Result<void> begin(const std::string& cluster);
  Result<void> add_state(CopiedState state, std::uint64_t line) override;
  Result<void> add_entry(std::string key, base::Bytes value, std::uint64_t line) override;
  Result<void> finish(base::ByteView names) override;

 private:
  template <class Work>
  static Result<void> guarded(Work work) {
    try {
      return work();
    } catch (const std::runtime_error& error) {
      return Error{Errc::unavailable, error.what()};
    }
  }
  void write_last();

  const std::string folder_;
  const std::string work_;  ///< no cluster has a "~" in its name
  const std::string draft_;
  std::vector<fs::path> made_;
  std::optional<ProcessLock> lock_;
  std::unique_ptr<StateFile> file_;
  CopiedState last_;  ///< is written when its entries are counted
  std::uint64_t entries_ = 0;
};

Result<void> FolderBuilder::begin(const std::string& cluster) {
  return guarded([&]() -> Result<void> {
    if (fs::exists(folder_) && !fs::is_empty(folder_)) {
      return not_empty(folder_);
    }
    TROUPE_RETURN_IF_ERROR(make_private_folder(work_));
    auto lock = ProcessLock::take(work_ + "/import.owner");
    if (!lock) {
      return lock.error().code == Errc::already_exists
                 ? Error{Errc::refused, "another import fills " + folder_}
                 : lock.error();
    }
    lock_.emplace(std::move(lock).value());
    fs::remove_all(draft_);
    TROUPE_RETURN_IF_ERROR(make_private_folder(draft_));
    TROUPE_RETURN_IF_ERROR(upgrade_store_folder(draft_, cluster));
    prepare_state_file(draft_ + "/states", 1);
    file_ = std::make_unique<StateFile>(state_file_path(draft_ + "/states", 1));
    file_->connection().run("PRAGMA journal_mode=MEMORY");  // new pages need no journal
    file_->connection().run("PRAGMA synchronous=FULL");
    file_->connection().run("PRAGMA secure_delete=ON");
    file_->connection().run("PRAGMA cache_size=-16000");
    file_->begin();
    return {};
  });
}

Result<void> FolderBuilder::add_state(CopiedState state, std::uint64_t line) {
  return guarded([&]() -> Result<void> {
    write_last();
    last_ = std::move(state);
    return file_->head(last_.name).row == 0 ? Result<void>{} : given_twice(last_.name, line, false);
  });
}

Result<void> FolderBuilder::add_entry(std::string key, base::Bytes value, std::uint64_t line) {
  return guarded([&]() -> Result<void> {
    ++entries_;
    if (key.starts_with(StateStore::value_prefix)) {
      value = file_->values().add(last_.name, key, value).entry();
    }
    return file_->add_entry(last_.name, key, value) ? Result<void>{}
                                                    : given_twice(last_.name, line, true);
  });
}

void FolderBuilder::write_last() {
  if (last_.state.version > 0) {
    const std::uint64_t entries = std::exchange(entries_, 0);
    file_->write(last_.name, {.holder = last_.epoch, .epoch = last_.epoch, .entries = entries},
                 last_.state);
  }
}

Result<void> FolderBuilder::finish(base::ByteView names) {
  return guarded([&]() -> Result<void> {
    write_last();
    file_->commit();
    file_->connection().use_write_ahead_log();
    file_.reset();
    TROUPE_RETURN_IF_ERROR(SharedLog::begin_with({.folder = draft_ + "/names", .boot = {}}, names));
    if (std::rename(draft_.c_str(), folder_.c_str()) != 0) {
      return errno == ENOTEMPTY || errno == EEXIST ? not_empty(folder_) : system_error(folder_);
    }
    return sync_folder_of(folder_);
  });
}

}  // namespace

Result<std::unique_ptr<StoreBuilder>> import_into_folder(const std::string& folder,
                                                         const std::string& cluster) {
  auto builder = std::make_unique<FolderBuilder>(folder);
  TROUPE_RETURN_IF_ERROR(builder->begin(cluster));
  return std::unique_ptr<StoreBuilder>{std::move(builder)};
}

}  // namespace troupe::store
