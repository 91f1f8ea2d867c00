#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "actors/message/block_allocator.hpp"
#include "actors/message/envelope.hpp"
#include "actors/request/ask_error.hpp"
#include "base/clock.hpp"
#include "base/transit_budget.hpp"

namespace troupe::actors {

struct JobOffer;
struct RequestKey;

/// Decodes an offer once, although it passes the queues of a pool, a crew and a worker. `context`
/// resolves its references. Refuses it, and returns null, if it cannot be read.
[[nodiscard]] JobOffer* decode_offer(Envelope& offer, const void* context);
/// Answers a decoded offer with not_run. Its sender offers the job again.
void refuse_offer(const Envelope& offer, base::Outcome outcome, std::string why);

/// The offers of jobs that wait for a worker. Higher priorities come first. Within one priority the
/// senders take turns, and each keeps its order. Waiting costs no processor time.
///
/// A new sender goes to the back, whatever its calendar says. Only one that has waited before is
/// placed by its JobOffer::turn_us.
///
/// Not thread-safe. Owns each JobOffer, and answers those that it refuses or drops, also when it is
/// destroyed. Their senders offer them again.
class OfferQueue {
 public:
  /// From half of this on, only a sender's first offer of a priority is taken. So a full queue
  /// still has room for an urgent job, and for another sender.
  static constexpr std::size_t bytes_max_default = std::size_t{512} << 20U;

  explicit OfferQueue(std::size_t bytes_max = bytes_max_default) : bytes_max_(bytes_max) {}
  ~OfferQueue();
  OfferQueue(const OfferQueue&) = delete;
  OfferQueue& operator=(const OfferQueue&) = delete;

  /// From now on the offers count in the node's budget, and take at most half of it. While that has
  /// no room, the queue behaves as if it were half full.
  void set_budget(base::TransitBudget* budget) { budget_ = budget; }
  /// For a decoded offer. With `is_first` it comes before the others of its priority.
  void push(Envelope offer, base::TimePoint now, bool is_first = false);
  /// Requires one. Returns whether the sender of the next offer had stopped waiting for its answer.
  bool drop_first_if_expired(base::TimePoint now);
  /// Requires one. With `are_jobs_tiny`, each of many senders has several jobs in its turn.
  [[nodiscard]] Envelope take_first(bool are_jobs_tiny = false);
  /// In their order. Gives their early runs up.
  [[nodiscard]] std::vector<Envelope> take_all();
  void refuse_all(const std::string& why);
  /// Refuses the offers of this job, or all of its sender; see JobOffer::withdraws.
  void withdraw(const RequestKey& job);
  /// Refuses the offers of this priority that earlier activations of its sender have left.
  void drop_before(const JobOffer& later);

  /// Calls the function with each offer, and the time since which it waits. first() comes first.
  void visit(const std::function<void(JobOffer&, base::TimePoint)>& function) const;
  /// Whether an offer has waited since this time, or longer.
  [[nodiscard]] bool has_one_since(base::TimePoint time) const;
  /// Requires one.
  [[nodiscard]] const JobOffer& first() const;
  /// Since when that offer waits here. Requires one.
  [[nodiscard]] base::TimePoint first_since() const;
  /// That of the next offer. Requires one.
  [[nodiscard]] int first_priority() const { return levels_.begin()->first; }
  [[nodiscard]] bool is_empty() const { return size_ == 0; }
  [[nodiscard]] std::size_t size() const { return size_; }

 private:
  struct Offer {
    Envelope message;
    std::size_t bytes = 0;
    base::TimePoint since{};
  };
  struct Lane {
    std::string sender;
    BlockList<Offer> offers{};
    std::uint64_t epoch = 0;  ///< the lowest JobOffer::sender_epoch that its offers may have
    std::size_t taken = 0;    ///< offers, in its present turn
  };
  /// A time, and a number that orders equal ones.
  using Turn = std::pair<std::int64_t, std::int64_t>;
  using Turns = BlockMap<Turn, Lane>;
  struct Level {
    Turns turns;
    /// The texts are those of the lanes.
    BlockHashMap<std::string_view, Turns::iterator> lanes;
  };

  [[nodiscard]] bool has_room(const JobOffer& offer, std::size_t bytes) const;
  [[nodiscard]] bool displace_for(const JobOffer& offer, std::size_t bytes);
  [[nodiscard]] Turns::iterator lane_for(Level& level, const JobOffer& offer);
  static void move_lane(Level& level, Turns::iterator lane, Turn turn);
  [[nodiscard]] const Offer& front() const;
  template <class IsGone>
  Turns::iterator remove_if(Level& level, Turns::iterator lane, IsGone is_gone);
  void drop_empty_levels();
  void book();
  void drop_expired(base::TimePoint now);

  std::size_t bytes_max_;
  base::TransitBudget* budget_ = nullptr;
  std::optional<base::TransitBudget::Booking> booking_;
  BlockMap<int, Level, std::greater<>> levels_;
  std::int64_t last_turn_ = 0;
  std::size_t size_ = 0;
  std::size_t bytes_ = 0;
  base::TimePoint sweep_at_{};
};

}  // namespace troupe::actors
