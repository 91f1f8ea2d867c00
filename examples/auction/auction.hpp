// A lot takes bids. The leading one holds its money in the bidder's wallet, until it is outbid or
// the lot closes.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <troupe/actor.hpp>

#include "cashier.hpp"
#include "wallet.hpp"

/// Each change publishes the whole view, so a reader that has missed some needs only the last one.
struct LotView {
  std::string title;
  std::string seller;  ///< empty until the lot opens
  Cents reserve = 0;
  troupe::WallTime ends;
  bool is_open = false;
  std::string who;  ///< of the leading bid
  Cents cents = 0;
  std::int64_t bids = 0;
  TROUPE_MESSAGE(LotView, title, seller, reserve, ends, is_open, who, cents, bids)
};
struct Open {
  std::string id;
  std::string title;
  std::string seller;
  Cents reserve = 0;
  std::chrono::milliseconds lasts = std::chrono::hours{1};
  static constexpr auto once = &Open::id;
  TROUPE_MESSAGE(Open, id, title, seller, reserve, lasts)
};
struct Bid {
  using Reply = LotView;
  std::string id;
  std::string who;
  Cents cents = 0;
  static constexpr auto once = &Bid::id;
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

  void on_start() override { announce(); }  // its last node may have died before it could publish
  LotView on(const Show&) const { return view_; }

  void on(const Open& m) {
    require(view_.seller.empty(), "the lot has been opened before");
    // Or the seller would have no wallet, and only the sale would show that.
    require(!m.seller.empty() && m.seller.size() <= 100, "a seller's name has 1 to 100 bytes");
    require(m.title.size() <= 1000, "a title has up to 1,000 bytes");
    require(m.lasts.count() > 0 && m.lasts <= std::chrono::days{30}, "a lot lasts up to 30 days");
    view_ = {.title = m.title, .seller = m.seller, .reserve = m.reserve, .is_open = true};
    view_.ends = wall_now() + m.lasts;
    remind(view_.ends, Close{});
    announce();
  }

  void on(const Bid& m, const troupe::StoredReplyTo<LotView>& asker) {
    if (const char* why = objection_to(m.cents)) {
      throw troupe::Refusal{why};
    }
    askers_[m.id] = asker;
    deliver(find<Wallet>("wallet", m.who), Hold{m.id, m.who, m.cents});
  }
  void on(const troupe::Replied<Hold>& r) { decide(r.message); }
  void on(const troupe::Undelivered& u) {
    const auto hold = u.message<Hold>();
    if (!hold.ok()) {
      troupe::log_error("money stays held in a wallet: " + u.why);  // an operator has recalled it
    } else {
      askers_[hold.value().bid].refuse(u.why);
      askers_.erase(hold.value().bid);
    }
  }

  void on(const Close&) {
    view_.is_open = false;
    if (view_.bids > 0) {
      deliver(find<Wallet>("wallet", view_.who), Settle{view_.seller, view_.cents});
    }
    announce();
  }

 private:
  /// Null if a bid of this amount would lead now.
  [[nodiscard]] const char* objection_to(Cents cents) const {
    if (!view_.is_open || wall_now() >= view_.ends) {
      return "the lot is not open";
    }
    return cents < view_.reserve || cents <= view_.cents ? "the bid is too low" : nullptr;
  }

  void decide(const Hold& hold) {
    // While the wallet took the hold, a rival may have bid more, or the lot may have closed.
    if (const char* why = objection_to(hold.cents)) {
      deliver(find<Wallet>("wallet", hold.who), Release{hold.cents});
      askers_[hold.bid].refuse(why);
    } else {
      if (view_.bids > 0) {
        deliver(find<Wallet>("wallet", view_.who), Release{view_.cents});
      }
      view_.who = hold.who;
      view_.cents = hold.cents;
      ++view_.bids;
      askers_[hold.bid].send(view_);
      announce();
    }
    askers_.erase(hold.bid);
  }

  void announce() { (void)publish(name() + "/bids", view_); }  // leaves once it is stored

  LotView view_;
  troupe::StoredMap<std::string, troupe::StoredReplyTo<LotView>> askers_;
  TROUPE_STATE(view_, askers_)
};

/// For a troupe::Node, or the TestSystem.
void host_auction(auto& node, const Provider& provider) {
  node.template host<Lot>("lot/*", {.fails_over = true});
  node.template host<Wallet>("wallet/*");
  node.template host<Cashier>("cashier", {.workers = 8}, provider);
}
