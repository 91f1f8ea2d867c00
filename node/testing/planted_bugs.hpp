#pragma once

// A shop and an auction for the tests of the test kit, with bugs that a test switches on.

#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <map>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include "actors/actor.hpp"
#include "actors/reporting.hpp"
#include "actors/state/stored_reply_to.hpp"
#include "node/node.hpp"

namespace troupe::planted {

enum class Bug : std::uint8_t {
  none,
  tell,
  early_effect,
  timer,
  unlisted_field,
  throws,
  aborts,
  tell_in_notice,
  stale_check,
};

/// What lies outside of the cluster.
struct Outside {
  Bug bug = Bug::none;
  std::vector<std::uint64_t> mailed_codes{};
};

struct Sell {
  using Reply = std::uint64_t;  ///< the ticket's code
  std::string id;
  static constexpr auto once = &Sell::id;
  TROUPE_MESSAGE(Sell, id)
};
struct Book {
  TROUPE_MESSAGE(Book)
};
struct Count {
  using Reply = int;
  static constexpr bool idempotent = true;
  TROUPE_MESSAGE(Count)
};

class Till : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Book, Count>;
  explicit Till(Outside* outside) : outside_(outside) {}

  void on(const Book& /*unused*/) {
    if (outside_->bug == Bug::throws) {
      throw std::out_of_range{"no such\nseat"};
    }
    if (outside_->bug == Bug::aborts) {
      std::abort();
    }
    ++(outside_->bug == Bug::unlisted_field ? unlisted_ : sales_);
  }
  [[nodiscard]] int on(const Count& /*unused*/) const { return sales_ + unlisted_; }

 private:
  Outside* outside_;
  int sales_ = 0;
  int unlisted_ = 0;
  TROUPE_STATE(sales_)
};

class Shop : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Sell, Book>;
  explicit Shop(Outside* outside) : outside_(outside) {}

  std::uint64_t on(const Sell& m) {
    const std::uint64_t code = random().next();
    if (outside_->bug == Bug::early_effect) {
      outside_->mailed_codes.push_back(code);
    }
    actors::log_info("sold " + m.id);
    if (outside_->bug == Bug::timer) {
      after(std::chrono::milliseconds{100}, Book{});
    } else {
      on(Book{});
    }
    return code;
  }
  void on(const Book& m) {
    const auto till = find<Till>("till", key());
    if (outside_->bug == Bug::tell) {
      (void)till.tell(m);
    } else {
      deliver(till, m);
    }
  }
  void on(const actors::Undelivered& /*unused*/) {}

 private:
  Outside* outside_;
  TROUPE_STATE()
};

struct Bid {
  std::string id;
  int cents = 0;
  static constexpr auto once = &Bid::id;
  TROUPE_MESSAGE(Bid, id, cents)
};
struct Hold {
  Bid bid;
  TROUPE_MESSAGE(Hold, bid)
};
struct GetPrice {
  using Reply = int;
  static constexpr bool idempotent = true;
  TROUPE_MESSAGE(GetPrice)
};

class Escrow : public actors::Actor {
 public:
  static constexpr int cents_max = 1'000;
  using Protocol = actors::Protocol<Hold>;

  void on(const Hold& m) {
    if (m.bid.cents > cents_max) {
      stop();
      throw actors::Refusal{"not covered"};
    }
  }

 private:
  TROUPE_STATE()
};

/// Takes a bid when its money is held, and then books it at a till.
class Lot : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Bid, GetPrice>;
  explicit Lot(Outside* outside) : outside_(outside) {}

  void on(const Bid& m, actors::StoredReplyTo<void> asker) {
    if (m.cents <= price_) {
      throw actors::Refusal{"too low"};
    }
    askers_[m.id] = std::move(asker);
    const auto escrow = find<Escrow>("escrow", key());
    deliver(escrow, Hold{m});
    if (m.cents > Escrow::cents_max) {
      watch(escrow);
    }
  }
  void on(const actors::Replied<Hold>& r) {
    const Bid& bid = r.message.bid;
    if (bid.cents <= price_ && outside_->bug != Bug::stale_check) {
      askers_[bid.id].refuse("too low");
    } else {
      price_ = bid.cents;
      book();
      askers_[bid.id].send({});
    }
    askers_.erase(bid.id);
  }
  void on(const actors::Undelivered& u) {
    if (const auto hold = u.message<Hold>()) {
      askers_[hold->bid.id].refuse(u.why);
      askers_.erase(hold->bid.id);
    }
  }
  void on(const actors::Terminated& /*unused*/) {}
  [[nodiscard]] int on(const GetPrice& /*unused*/) const { return price_; }

 private:
  void book() {
    const auto till = find<Till>("till", key());
    if (outside_->bug == Bug::tell_in_notice) {
      (void)till.tell(Book{});
    } else {
      deliver(till, Book{});
    }
  }

  Outside* outside_;
  int price_ = 0;
  std::map<std::string, actors::StoredReplyTo<void>> askers_;
  TROUPE_STATE(price_, askers_)
};

inline auto host_lots(Outside& outside) {
  return [&outside](node::Node& node) {
    node.host<Lot>("lot/*", {}, &outside);
    node.host<Escrow>("escrow/*");
    node.host<Till>("till/*", {}, &outside);
  };
}

inline auto host_shops(Outside& outside) {
  return [&outside](node::Node& node) {
    node.host<Shop>("shop/*", {}, &outside);
    node.host<Till>("till/*", {}, &outside);
  };
}

}  // namespace troupe::planted
