#pragma once

#include <atomic>
#include <memory>
#include <thread>

#include "base/random.hpp"
#include "base/wake_signal.hpp"
#include "store/group_commit.hpp"

namespace troupe::store {

/// The thread that commits and calls back for a StateStore. Its destructor carries out what was
/// requested before, if the database answers, and joins the thread. Lists have a second thread,
/// if the table has a reader.
class CommitThread {
 public:
  CommitThread(std::unique_ptr<StateTable> table, const base::Clock& clock, base::Random random,
               const char* name = "store-commit");
  ~CommitThread();
  CommitThread(const CommitThread&) = delete;
  CommitThread& operator=(const CommitThread&) = delete;

  [[nodiscard]] StateStore& store() { return commits_; }

 private:
  void run(const base::Clock& clock);
  void let_saves_gather(const base::Clock& clock);

  base::WakeSignal signal_;
  std::atomic<bool> is_stopping_ = false;
  const std::unique_ptr<CommitThread> reader_;
  GroupCommit commits_;
  std::thread thread_;
};

}  // namespace troupe::store
