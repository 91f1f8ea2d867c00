#pragma once

// A shop for the tests of the test kit, with bugs that a test switches on.

#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <stdexcept>
#include <string>
#include <vector>

#include "actors/actor.hpp"
#include "actors/reporting.hpp"
#include "node/node.hpp"

namespace troupe::planted {

enum class Bug : std::uint8_t { none, tell, early_effect, timer, unlisted_field, throws, aborts };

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

inline auto host_shops(Outside& outside) {
  return [&outside](node::Node& node) {
    node.host<Shop>("shop/*", {}, &outside);
    node.host<Till>("till/*", {}, &outside);
  };
}

}  // namespace troupe::planted
