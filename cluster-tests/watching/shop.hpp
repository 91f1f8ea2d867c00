#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "node/troupe.hpp"

// A shop in which things go wrong on demand. An order goes from cart/* over price/* to stock/*.

namespace troupe::shop {

/// To "load". From now on it sends 50 orders a second, and causes this.
struct Cause {
  std::string
      what;  ///< hot or crash for cart/KEY, slow for stock/KEY, lost for mailer/KEY; or none
  std::int64_t key = 0;
  TROUPE_MESSAGE(Cause, what, key)
};
/// To "load": wakes so many carts, or with `is_lost`, sends to so many names that nobody hosts.
struct Fill {
  using Reply = std::int64_t;
  std::int64_t count = 0;
  bool is_lost = false;
  TROUPE_MESSAGE(Fill, count, is_lost)
};
/// To hop/*, which counts it, and passes it on to the first name of `route`.
struct Pass {
  using Reply = std::int64_t;
  std::vector<std::string> route{};
  std::string by = "ask";  ///< or tell, send, pipe, deliver, job, remind
  std::string end{};       ///< what the last one does: crash, wait, publish, or nothing
  TROUPE_MESSAGE(Pass, route, by, end)
};
/// Published to "sales". No actor handles it.
struct Sold {
  std::int64_t count = 0;
  TROUPE_MESSAGE(Sold, count)
};

void host(Node& node);

}  // namespace troupe::shop
