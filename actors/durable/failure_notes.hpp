#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "actors/durable/work_table.hpp"
#include "actors/state/failure_note.hpp"

namespace troupe::actors {

/// The table of the notes that are on their way to the histories of pools. Each is stored together
/// with the end of its job, so no death loses it, and is deleted when the history has it. Nothing
/// of the actor waits for that.
///
/// Belongs to the actor's turn.
class FailureNotes final : public WorkTable {
 public:
  static constexpr std::size_t table_number = 5;
  static constexpr std::string_view prefix = "failed/";
  /// A history would drop older ones too.
  static constexpr std::size_t notes_max = FailureNote::shelf_notes_max;

  explicit FailureNotes(const WorkContext& context) : context_(context) {}

  [[nodiscard]] static bool has_key(std::string_view key) { return key.starts_with(prefix); }
  /// For the running handler.
  void add(FailureNote note) { noted_.push_back(std::move(note)); }

  [[nodiscard]] base::Result<void> load(std::string_view key, const base::Bytes& entry) override;
  void commit(base::StateStore::State& save) override;
  void write(base::StateStore::State& save) override;
  bool roll_back(const std::string& reason) override;
  void on_stored(std::uint64_t version) override { stored_version_ = version; }
  [[nodiscard]] WorkNeeds needs() const override;
  void go_on(bool has_room) override;

 private:
  struct Kept {
    FailureNote note;
    std::uint64_t version = 0;  ///< that stores it
  };

  void make_room(Entries& save);
  [[nodiscard]] bool waits_for_more();
  void on_answer(const std::vector<std::uint64_t>& numbers, const Envelope& answer);

  const WorkContext& context_;
  std::map<std::uint64_t, Kept> kept_;  ///< by the number in their keys
  std::vector<FailureNote> noted_;
  std::vector<std::string> removed_;
  std::uint64_t last_number_ = 0;
  std::uint64_t stored_version_ = 0;
  base::TimePoint gathers_until_{};
  std::uint32_t failures_ = 0;  ///< of requests, in a row
  bool is_asking_ = false;      ///< or pausing
  bool has_gathering_timer_ = false;
};

}  // namespace troupe::actors
