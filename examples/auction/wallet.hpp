// The money of one person. It comes from a card, and moves only by deliveries.
#pragma once

#include <string>
#include <troupe/actor.hpp>

#include "cashier.hpp"

struct Balance {
  Cents free = 0;
  Cents held = 0;  ///< for bids
  bool operator==(const Balance&) const = default;
  TROUPE_MESSAGE(Balance, free, held)
};
struct GetBalance {
  using Reply = Balance;
  static constexpr bool idempotent = true;
  TROUPE_MESSAGE(GetBalance)
};
struct TopUp {
  using Reply = Balance;
  std::string id;
  std::string card;  ///< the provider's token for it
  Cents cents = 0;
  static constexpr auto once = &TopUp::id;
  TROUPE_MESSAGE(TopUp, id, card, cents)
};

// A lot follows each successful Hold with one Release or one Settle.
struct Hold {
  std::string bid;  ///< its id
  std::string who;
  Cents cents = 0;
  TROUPE_MESSAGE(Hold, bid, who, cents)
};
struct Release {
  Cents cents = 0;
  TROUPE_MESSAGE(Release, cents)
};
struct Settle {
  std::string seller;
  Cents cents = 0;
  TROUPE_MESSAGE(Settle, seller, cents)
};
struct Credit {
  Cents cents = 0;
  TROUPE_MESSAGE(Credit, cents)
};

inline void require(bool holds, const char* otherwise) {
  if (!holds) {
    throw troupe::Refusal{otherwise};
  }
}

class Wallet : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<GetBalance, TopUp>;
  using Internal = troupe::Protocol<Hold, Release, Settle, Credit>;

  Balance on(const GetBalance&) const { return balance_; }

  // A job outlives the request, so each charge is booked, also if the asker has given up.
  // And the wallet serves bids while the provider is slow.
  void on(const TopUp& m, const troupe::StoredReplyTo<Balance>& asker) {
    require(m.cents > 0 && m.cents <= 1'000'000, "a top-up has 1 to 1,000,000 cents");
    askers_[m.id] = asker;
    deliver(find<Cashier>("cashier"), Charge{m.id, m.card, m.cents});
  }
  void on(const troupe::Replied<Charge>& r) { book(r.message); }

  void on(const Hold& m) {
    require(m.cents <= balance_.free, "the wallet does not cover the bid");
    balance_.free -= m.cents;
    balance_.held += m.cents;
  }
  void on(const Release& m) {
    balance_.held -= m.cents;
    balance_.free += m.cents;
  }
  void on(const Settle& m) {
    balance_.held -= m.cents;
    deliver(find<Wallet>("wallet", m.seller), Credit{m.cents});
  }
  void on(const Credit& m) { balance_.free += m.cents; }

  void on(const troupe::Undelivered& u) {
    using enum troupe::Undelivered::Reason;
    const auto charge = u.message<Charge>();
    if (!charge.ok()) {
      balance_.free += u.message<Credit>().value().cents;  // an operator has recalled it
    } else if (u.reason == reply_dropped) {
      book(charge.value());
    } else {
      if (u.reason == refused) {  // a cancelled job may have charged, so that gives may_have_run
        askers_[charge.value().top_up].refuse(u.why);
      }
      askers_.erase(charge.value().top_up);
    }
  }

 private:
  void book(const Charge& charge) {
    balance_.free += charge.cents;
    askers_[charge.top_up].send(balance_);
    askers_.erase(charge.top_up);
  }

  Balance balance_;
  troupe::StoredMap<std::string, troupe::StoredReplyTo<Balance>> askers_;
  TROUPE_STATE(balance_, askers_)
};
