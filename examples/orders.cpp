// A saga: an order reserves an item, and gives it back unless it is paid in time.
//   orders --store state
//   troupe ask stock/tea Give '{"amount": 10}'
//   troupe ask order/1 Place '{"item": "tea", "buyer": "ada", "keep": "30s"}'
//   troupe why order/1
//   troupe state ls order/ --where step=expired
#include <troupe/troupe.hpp>

using namespace std::chrono_literals;

struct Take {
  std::int64_t amount = 0;
  TROUPE_MESSAGE(Take, amount)
};
struct Give {
  using Reply = std::int64_t;
  std::int64_t amount = 0;
  TROUPE_MESSAGE(Give, amount)
};

/// The pieces of an item, or the cents of a buyer.
class Supply : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Give>;
  using Internal = troupe::Protocol<Take>;
  void on(const Take& m) {
    if (m.amount > left_) {
      throw troupe::Refusal{"not enough"};
    }
    left_ -= m.amount;
  }
  std::int64_t on(const Give& m) { return left_ += m.amount; }

 private:
  std::int64_t left_ = 0;
  TROUPE_STATE(left_)
};

struct Place {
  using Reply = std::string;
  static constexpr bool idempotent = true;
  std::string item;
  std::string buyer;
  std::chrono::milliseconds keep = 30min;
  TROUPE_MESSAGE(Place, item, buyer, keep)
};
struct Pay {
  using Reply = std::string;
  static constexpr bool idempotent = true;
  TROUPE_MESSAGE(Pay)
};
struct Expire {
  TROUPE_MESSAGE(Expire)
};

class Order : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Place, Pay>;
  using Internal = troupe::Protocol<Expire>;

  std::string on(const Place& m) {
    if (step_ == "new") {
      order_ = m;
      step_ = "reserving";
      deliver(find<Supply>("stock", m.item), Take{1});
    }
    return step_;
  }
  std::string on(const Pay&) {
    if (step_ == "reserved") {
      step_ = "paying";
      cancel_reminder<Expire>();
      deliver(find<Supply>("wallet", order_.buyer), Take{100});
    }
    return step_;
  }
  void on(const troupe::Replied<Take>&) {
    if (step_ == "paying") {
      step_ = "paid";
    } else {
      step_ = "reserved";
      remind(order_.keep, Expire{});  // outlives the node; the order may sleep meanwhile
    }
  }
  void on(const troupe::Undelivered&) {
    if (step_ == "paying") {
      release("declined");
    } else {
      step_ = "sold out";
    }
  }
  void on(const Expire&) { release("expired"); }

 private:
  void release(const char* why) {
    step_ = why;
    deliver(find<Supply>("stock", order_.item), Give{1});
  }

  std::string step_ = "new";
  Place order_;
  TROUPE_STATE(step_, order_)
};

int main(int argc, char** argv) {
  troupe::Node node{troupe::Config::from_command_line(argc, argv)};
  node.host<Order>("order/*");
  node.host<Supply>("stock/*");
  node.host<Supply>("wallet/*");
  return node.run();
}
