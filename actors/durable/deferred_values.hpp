#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "actors/durable/booking_queue.hpp"
#include "actors/durable/entry_reader.hpp"
#include "actors/durable/work_table.hpp"

namespace troupe::actors {

/// The table of values that stay in the store until they are read. A value may be large, and is
/// written once, in parts. It has no meaning of its own: an entry or a field of the actor names it.
///
/// Belongs to the actor's turn. Needs a store that defers entries.
class DeferredValues final : public WorkTable {
 public:
  static constexpr std::size_t table_number = 4;
  static constexpr std::size_t part_bytes = std::size_t{512} << 10U;

  struct Value {
    std::string key;
    base::Bytes bytes;
  };
  struct Query {
    std::string folder;       ///< the keys begin with it and a slash, or are equal to it
    std::string from{};       ///< the lowest key
    std::size_t parts = 4;    ///< so many are read at a time
    std::size_t largest = 0;  ///< no value has more bytes; 0 if that is not known
    int priority = 0;         ///< in the node's budget
  };
  /// Gets the first values in the order of their keys: at least one if there is one, and otherwise
  /// about 2 MiB at most. Runs like a handler.
  using Take = std::function<void(std::vector<Value>)>;

  /// Puts the parts of values together. A value that lacks one is left out.
  class Assembly {
   public:
    /// In the order of the keys.
    void add(std::string_view entry_key, const base::Bytes& entry);

    std::vector<Value> whole;

   private:
    Value open_;
    std::size_t parts_ = 0;
  };

  explicit DeferredValues(const WorkContext& context)
      : context_(context), reader_(context), bookings_(context, base::TransitBudget::Use::reads) {}

  // For a table that keeps such values together with its own entries.
  static void put(Entries& save, std::string_view key, base::ByteView value);
  static void remove(Entries& save, std::string_view key, std::size_t bytes);
  /// Does not see what is not stored yet.
  static void read(EntryReader& reader, const TurnPort& port, const Query& query, Take take);

  /// For the first entries of these values, in the state of any name.
  [[nodiscard]] static base::StateStore::EntryQuery entry_query(std::string name,
                                                                const Query& query);

  // For the running handler.
  void put(std::string_view key, base::ByteView value) { put(changes_, key, value); }
  void remove(std::string_view key, std::size_t bytes) { remove(changes_, key, bytes); }
  /// Reads when the handler's changes are stored, and the node's budget has room.
  void read(Query query, Take take);
  /// The actor does not sleep on a waiting list while the result lives, as during a read.
  [[nodiscard]] std::shared_ptr<void> pin() const { return reading_; }
  /// While values are work that waits, the state is due at once. So the cluster starts the actor
  /// after a death, whatever its calendars say. on_start() has to tell this again.
  void set_has_work(bool has_work) { has_work_ = has_work; }
  /// That work may not begin yet. The same holds for on_start().
  void set_unstarted(bool is_unstarted) { is_unstarted_ = is_unstarted; }
  /// The values only wait for the reminder that erases them. The same holds for on_start().
  void set_only_expires(bool only_expires) { only_expires_ = only_expires; }

  [[nodiscard]] base::Result<void> load(std::string_view /*key*/,
                                        const base::Bytes& /*entry*/) override {
    return {};
  }
  void commit(base::StateStore::State& save) override;
  bool roll_back(const std::string& reason) override;
  [[nodiscard]] WorkNeeds needs() const override {
    return {.due = has_work_ ? base::StateStore::due_at_once : base::StateStore::never_due,
            .is_changed = !changes_.empty() || has_work_ != had_work_,
            .has_pending_commands = !changes_.empty(),
            .only_expires = only_expires_};
  }
  /// The values go on when the outbox or a reminder does.
  [[nodiscard]] bool describe_wait(SenderWait& wait) const override;

 private:
  const WorkContext& context_;
  EntryReader reader_;
  BookingQueue bookings_;
  const std::shared_ptr<void> reading_ = std::make_shared<int>();  ///< each open read shares it
  Entries changes_;
  bool only_expires_ = false;
  bool is_unstarted_ = false;
  bool has_work_ = false;
  bool had_work_ = false;  ///< before the running handler
};

}  // namespace troupe::actors
