#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string_view>

namespace troupe::base {

/// The memory that one node spends on work in transit. See
/// docs/decisions/waiting-work-lives-in-the-store.md.
///
/// Half of the limit is divided evenly among the uses, and all share the other half. So a use that
/// holds its bytes for hours never stops the one that would free them.
///
/// Thread-safe. Bookings may outlive it. Calls no function under its lock.
class TransitBudget {
  struct Account;

 public:
  enum class Use : std::uint8_t {
    windows,  ///< the jobs that batches have in memory
    offers,   ///< that wait for a worker
    reads,    ///< the pages of batches, from the store until they are used
    bodies,   ///< large messages, from the store until they have arrived
    results,  ///< from their runner until they are stored
    reports,  ///< results that no sender has fetched
    answers,  ///< to HTTP clients
  };
  static constexpr std::array<std::string_view, 7> use_names{
      "windows", "offers", "reads", "bodies", "results", "reports", "answers"};
  /// For a node without a bound of memory.
  static constexpr std::size_t limit_default = std::size_t{512} << 20U;

  /// Bytes that count until it is destroyed. Not thread-safe. An empty one does nothing.
  class Booking {
   public:
    Booking() = default;
    Booking(Booking&& other) noexcept { swap(other); }
    Booking& operator=(Booking&& other) noexcept {
      swap(other);
      return *this;
    }
    ~Booking();

    /// For bytes that are in memory already, so it may pass the limit.
    void resize(std::size_t bytes);
    /// From now on it counts in rivals(). Empty: it does not.
    void set_rank(std::optional<int> rank);

    [[nodiscard]] std::size_t bytes() const { return bytes_; }
    /// The bookings whose rank is at least as high, with this one. Requires a rank.
    [[nodiscard]] std::size_t rivals() const;
    explicit operator bool() const { return account_ != nullptr; }

   private:
    friend class TransitBudget;
    void swap(Booking& other) noexcept;

    std::shared_ptr<Account> account_;
    std::size_t bytes_ = 0;
    std::optional<int> rank_;
    Use use_ = Use::windows;
  };
  /// Runs on any thread, maybe in another actor's turn. It should only post the booking.
  using Granted = std::function<void(std::shared_ptr<Booking>)>;

  TransitBudget();
  /// Drops the functions that wait.
  ~TransitBudget();
  TransitBudget(const TransitBudget&) = delete;
  TransitBudget& operator=(const TransitBudget&) = delete;

  /// The limit for this bound of a node's memory. Most bytes in transit exist in several copies.
  [[nodiscard]] static constexpr std::size_t limit_for(std::uint64_t bound) {
    return bound == 0 ? limit_default : static_cast<std::size_t>(bound / 4);
  }
  void set_limit(std::size_t bytes);

  /// Books bytes before they are read. Calls `granted` once when there is room, maybe at once:
  /// higher priorities first, and otherwise in the order of the calls. A use that has nothing
  /// booked gets any size.
  void book(Use use, std::size_t bytes, int priority, Granted granted);
  /// Books bytes that are in memory already.
  [[nodiscard]] Booking take(Use use, std::size_t bytes = 0);

  /// Whether book() would grant them at once.
  [[nodiscard]] bool has_room(Use use, std::size_t bytes) const;
  /// What this use may have in all, beside the present bookings of the others.
  [[nodiscard]] std::size_t capacity(Use use) const;
  [[nodiscard]] std::size_t used(Use use) const;
  /// The calls of book() that wait.
  [[nodiscard]] std::size_t waiting(Use use) const;
  [[nodiscard]] std::size_t limit() const;

 private:
  const std::shared_ptr<Account> account_;
};

}  // namespace troupe::base
