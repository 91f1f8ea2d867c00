// An auction with a web page that follows the bids, whichever node runs the lot.
//   auction --store state --http 127.0.0.1:8400 --http-pages examples/auction-page
//   curl localhost:8400/v1/ask/lot/vase/Open --json '{"title": "A vase", "lasts": "10m"}'
//   curl -N localhost:8400/v1/topics/lot/vase/bids
//   curl localhost:8400/v1/ask/lot/vase/Bid --json '{"id": "1", "who": "ada", "cents": 500}'
// The page is at http://localhost:8400/pages/.
#include <troupe/troupe.hpp>

using namespace std::chrono_literals;

struct Outbid {
  TROUPE_MESSAGE(Outbid)
};
struct Count {
  using Reply = std::int64_t;
  static constexpr bool idempotent = true;
  TROUPE_MESSAGE(Count)
};

/// Counts how often a person was outbid.
class Bidder : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Count>;
  using Internal = troupe::Protocol<Outbid>;
  void on(const Outbid&) { ++notices_; }
  std::int64_t on(const Count&) const { return notices_; }

 private:
  std::int64_t notices_ = 0;
  TROUPE_STATE(notices_)
};

/// Each change publishes the whole view, so a reader that has missed some needs only the last one.
struct LotView {
  std::string title;
  std::int64_t reserve = 0;
  std::string who;
  std::int64_t cents = 0;
  std::int64_t bids = 0;
  bool is_open = false;
  std::chrono::system_clock::time_point ends;
  TROUPE_MESSAGE(LotView, title, reserve, who, cents, bids, is_open, ends)
};
struct Open {
  std::string title;
  std::int64_t reserve = 0;
  std::chrono::milliseconds lasts = 1h;
  TROUPE_MESSAGE(Open, title, reserve, lasts)
};
struct Bid {
  using Reply = LotView;
  std::optional<std::string> id;
  std::string who;
  std::int64_t cents = 0;
  static constexpr auto once = &Bid::id;  // the header Idempotency-Key fills it
  TROUPE_MESSAGE(Bid, id, who, cents)
};
struct Show {
  using Reply = LotView;
  static constexpr bool idempotent = true;
  TROUPE_MESSAGE(Show)
};
struct Close {
  TROUPE_MESSAGE(Close)
};

class Lot : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Open, Bid, Show>;
  using Internal = troupe::Protocol<Close>;

  void on(const Open& m) {
    require(!view_.is_open && view_.bids == 0, "the lot is open or sold");
    require(m.lasts > 0s && m.lasts <= 30 * 24h, "an auction lasts up to 30 days");
    view_ = {.title = m.title, .reserve = m.reserve, .is_open = true, .ends = wall_now() + m.lasts};
    remind(m.lasts, Close{});
    announce();
  }
  LotView on(const Bid& m) {
    require(view_.is_open, "the lot is not open");
    require(!m.who.empty() && m.who.size() <= 100, "a bidder's name has 1 to 100 bytes");
    require(m.cents >= view_.reserve && m.cents > view_.cents, "the bid is too low");
    if (view_.bids > 0 && view_.who != m.who) {
      deliver(find<Bidder>("bidder", view_.who), Outbid{});
    }
    view_.who = m.who;
    view_.cents = m.cents;
    ++view_.bids;
    announce();
    return view_;
  }
  LotView on(const Show&) const { return view_; }
  void on(const Close&) {
    view_.is_open = false;
    announce();
  }
  void on(const troupe::Undelivered&) {}  // the bid stands without the notice

 private:
  static void require(bool holds, const char* otherwise) {
    if (!holds) {
      throw troupe::Refusal{otherwise};
    }
  }
  void announce() { (void)publish(name() + "/bids", view_); }  // leaves once it is stored

  LotView view_;
  TROUPE_STATE(view_)
};

int main(int argc, char** argv) {
  troupe::Node node{troupe::Config::from_command_line(argc, argv)};
  node.host<Lot>("lot/*");
  node.host<Bidder>("bidder/*");
  return node.run();
}
