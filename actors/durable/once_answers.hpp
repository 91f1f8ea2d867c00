#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "actors/durable/answer_archive.hpp"
#include "actors/durable/stored_answer.hpp"
#include "actors/durable/work_table.hpp"

namespace troupe::actors {

/// An actor's answers to requests with `once`. The newest ones, and those that Troupe itself may
/// still ask for, are in memory and have an entry each, where earlier releases find them too. The
/// others go to an AnswerArchive, or stay in memory if the store defers no entries. That of an open
/// request stays, however many newer ones come.
///
/// Belongs to the actor's turn.
class OnceAnswers {
 public:
  /// So many stay whatever their age.
  static constexpr std::size_t newest_max = 1'000;
  /// Beyond so many, the oldest are forgotten before their time.
  static constexpr std::size_t answers_max = 1'000'000;
  using Found = AnswerArchive::Found;

  explicit OnceAnswers(const WorkContext& context, std::size_t count_max = answers_max)
      : context_(context), count_max_(count_max) {}

  [[nodiscard]] static bool has_key(std::string_view key);
  [[nodiscard]] base::Result<void> load(std::string_view key, const base::Bytes& entry);
  [[nodiscard]] base::Result<void> check_loaded() const;
  /// After the last load(): the ids of the requests that a StoredReplyTo will answer.
  [[nodiscard]] std::vector<std::string> kept_ids() const;

  [[nodiscard]] Found find(const std::string& id);
  /// The ids in memory that differ from this one only in the name of their message.
  [[nodiscard]] std::vector<std::string> under_other_names(std::string_view id) const;
  [[nodiscard]] bool is_reading() const { return archive_ && archive_->is_reading(); }
  /// Replaces an earlier answer with that id.
  void add(StoredAnswer answer);
  /// See StoredAnswer::close(). Does nothing unless this request is open.
  void close(const std::string& id);
  void write(base::StateStore::State& save);
  void on_stored(std::uint64_t version);
  void stop();

  /// When a commit could put many answers away, so that the actor's next start need not load them.
  [[nodiscard]] base::WallTime archive_time() const;
  [[nodiscard]] bool is_empty() const { return answers_.empty(); }

  // For an erased actor, which keeps its answers until the last one has expired (G15).
  /// never_due if there is none.
  [[nodiscard]] base::WallTime kept_until() const;
  void forget_if_expired();

 private:
  [[nodiscard]] static std::string entry_of(const StoredAnswer& answer);
  [[nodiscard]] bool can_archive() const;
  [[nodiscard]] AnswerArchive& archive() { return get_or_make(archive_, context_); }
  [[nodiscard]] std::int64_t leave_time_of(const StoredAnswer& answer) const;
  [[nodiscard]] std::int64_t now_ms() const { return context_.owner.wall_ms(); }
  void keep(StoredAnswer answer);
  StoredAnswer take(std::uint64_t number);
  void retire_older();
  void archive_retired(base::StateStore::State& save);
  [[nodiscard]] bool keep_bound(base::StateStore::State& save);

  const WorkContext& context_;
  const std::size_t count_max_;
  std::map<std::string, std::uint64_t> numbers_;
  std::map<std::uint64_t, StoredAnswer> answers_;
  std::uint64_t last_number_ = 0;
  /// The answers below this number are not among the newest. They are in one of the next two sets.
  std::uint64_t newest_from_ = 0;
  std::set<std::pair<std::int64_t, std::uint64_t>> older_;  ///< by leave_time_of()
  std::set<std::uint64_t> retired_;                         ///< they wait for a whole batch
  std::unique_ptr<AnswerArchive> archive_;
  base::StateStore::Entries unsaved_;
};

}  // namespace troupe::actors
