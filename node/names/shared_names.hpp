#pragma once

#include <condition_variable>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "base/errors.hpp"
#include "base/mutex.hpp"
#include "node/names/loss_watch.hpp"
#include "node/names/names_store.hpp"
#include "store/log.hpp"
#include "store/process_lock.hpp"

namespace troupe::node {

/// A store of names that several processes share as a log. Its thread waits for the disk or the
/// database. A failed request is not repeated here. A request that waits is dropped when the next
/// one of its life comes, and a repetition gets the answer of the request under way. An answer
/// waits for a sync only if a power cut could otherwise give out its incarnation or its epochs a
/// second time.
///
/// `life` keeps a file locked until this object is destroyed, or its process ends. So the other
/// processes of its machine can prove that it is dead.
class SharedNames final : public NamesStore {
 public:
  using OpenLog =
      std::function<base::Result<std::unique_ptr<store::Log>>(store::StateMachine& names)>;
  /// Called before a request gets a lease that is longer than the default and than all earlier ones.
  using NoteLease = std::function<base::Result<void>(base::Duration lease)>;

  /// `locks` is a folder that exists, or empty for no locks. `open_log` is called until it succeeds.
  SharedNames(std::string locks, base::NodeId life, OpenLog open_log, NoteLease note_lease = {},
              std::shared_ptr<LossWatch> losses = std::make_shared<LossWatch>());
  ~SharedNames() override;
  SharedNames(const SharedNames&) = delete;
  SharedNames& operator=(const SharedNames&) = delete;

  void ask(const base::NodeId& life, registry::StoreRequest request, Answered done) override;
  void sync(Synced done) override;
  [[nodiscard]] std::string problem() const override;
  [[nodiscard]] bool close() override;

 private:
  class State;
  struct Request {
    base::NodeId life;
    registry::StoreRequest request;
    Answered done;
  };

  void run();
  base::Result<void> open();
  base::Result<void> read_log();
  base::Result<void> append(registry::LogEntry entry);
  base::Result<void> pass_earlier_epochs();
  base::Result<void> refuse_used_life(std::vector<Request>& requests);
  base::Result<void> carry_out(std::vector<Request>& requests);
  base::Result<void> sync_before_answers(const std::vector<Request>& requests);
  void take_repetitions(std::vector<Request>& answered);
  [[nodiscard]] registry::StoreAnswer answer(const Request& asked) const;
  void begin_sync(std::vector<Synced> waiting, const base::Result<void>& read);
  [[nodiscard]] std::string lock_of(const base::NodeId& life) const;

  const std::string locks_;
  const base::NodeId life_;
  const OpenLog open_log_;
  const NoteLease note_lease_;
  const std::shared_ptr<LossWatch> losses_;
  /// Of the thread.
  base::Duration noted_lease_ = registry::lease_default;
  std::uint64_t synced_revision_ = 0;  ///< the disk has at least this one
  bool is_life_new_ = false;           ///< the store has not known `life_` before this object
  bool has_only_looked_ = true;
  std::optional<store::ProcessLock> lock_;
  std::unique_ptr<State> state_;
  std::unique_ptr<store::Log> log_;

  mutable base::Mutex mutex_;
  std::condition_variable_any changed_;
  std::vector<Request> requests_ TROUPE_GUARDED_BY(mutex_);
  std::vector<Synced> syncs_ TROUPE_GUARDED_BY(mutex_);
  std::string problem_ TROUPE_GUARDED_BY(mutex_);
  store::Log* opened_log_ TROUPE_GUARDED_BY(mutex_) = nullptr;  ///< log_, for close()
  bool is_stopping_ TROUPE_GUARDED_BY(mutex_) = false;
  bool has_stopped_ TROUPE_GUARDED_BY(mutex_) = false;
  std::thread thread_;
};

}  // namespace troupe::node
