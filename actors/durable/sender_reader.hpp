#pragma once

#include <string>

#include "actors/durable/entry_reader.hpp"
#include "actors/durable/senders.hpp"

namespace troupe::actors {

/// Reads the entries of the senders that StateStore::open() has left out, when they are needed.
/// Belongs to the actor's turn.
///
/// What the actor has in memory is never older than the store, and Sweeper waits for has_all().
class SenderReader {
 public:
  SenderReader(const WorkContext& context, Senders& senders)
      : reader_(context), senders_(senders) {}

  /// Whether Senders knows all about this sender. If not, its entry is read first, and then those
  /// of all others.
  [[nodiscard]] bool require(const std::string& sender);
  /// Whether a delivery waits for its sender's entry.
  [[nodiscard]] bool is_awaited() const { return is_awaited_; }
  void read_all();
  [[nodiscard]] bool is_reading_all() const { return has_begun_ && !has_all_; }
  [[nodiscard]] bool has_all() const { return has_all_; }
  void stop() { reader_.cancel(); }

 private:
  [[nodiscard]] base::Result<void> load(const std::string& key, const base::Bytes& entry);

  EntryReader reader_;
  Senders& senders_;
  std::string required_;
  bool is_awaited_ = false;
  bool has_begun_ = false;
  bool has_all_ = false;
};

}  // namespace troupe::actors
