#pragma once

#include <functional>
#include <string>

#include "base/state_store.hpp"

namespace troupe::actors {

class StateKeeper;

/// Reads the entries of the senders that StateStore::open() has left out, when they are needed. So
/// an actor with very many senders wakes as fast as one with few. Belongs to the actor's turn.
///
/// What the actor has in memory is never older than the store, and Sweeper waits for has_all().
class SenderReader {
 public:
  explicit SenderReader(StateKeeper& state) : state_(state) {}

  /// Whether OnceRequests knows all about this sender. If not, its entry is read first, and then
  /// those of all others.
  [[nodiscard]] bool require(const std::string& sender);
  /// Whether a delivery waits for its sender's entry.
  [[nodiscard]] bool is_awaited() const { return is_awaited_; }
  void read_all();
  [[nodiscard]] bool is_reading_all() const { return has_begun_ && !has_all_; }
  [[nodiscard]] bool has_all() const { return has_all_; }
  void stop() { is_stopped_ = true; }

 private:
  using Query = base::StateStore::EntryQuery;
  using Page = base::Result<base::StateStore::EntryPage>;
  using Then = std::function<void(const std::string& next)>;

  void read_from(const std::string& key);
  void read(const Query& query, const Then& then);
  [[nodiscard]] base::Result<void> load(const Page& page);

  StateKeeper& state_;
  std::string required_;
  bool is_awaited_ = false;
  bool has_begun_ = false;
  bool has_all_ = false;
  bool is_stopped_ = false;
};

}  // namespace troupe::actors
