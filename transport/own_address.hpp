#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "base/clock.hpp"
#include "transport/address.hpp"
#include "transport/resolve.hpp"

namespace troupe::transport {

/// The address that a node tells others: a fixed one, or one of the machine's, which may change.
/// Not thread-safe.
class OwnAddress {
 public:
  OwnAddress() = default;
  /// A wildcard stands for an address of the machine. That is loopback until followed() finds one.
  explicit OwnAddress(Address given)
      : address_(std::move(given)),
        is_found_(address_.is_wildcard()),
        takes_ipv6_(address_.host.starts_with('[')) {
    if (is_found_) {
      address_.host = "127.0.0.1";
    }
  }

  /// The address on a machine that has these, the best first. It changes only if it must.
  [[nodiscard]] OwnAddress followed(std::vector<InterfaceAddress> all) const {
    std::erase_if(all, [&](const auto& one) { return one.host.starts_with('[') && !takes_ipv6_; });
    OwnAddress next = *this;
    next.better_.clear();
    next.doubted_at_.reset();
    if (!is_found_ || all.empty()) {
      return next;
    }
    if (const auto better = std::ranges::find(all, better_, &InterfaceAddress::host);
        better != all.end()) {
      next.address_.host = better->host;
      next.interface_ = better->interface;
      return next;
    }
    // While its interface has no address, a node may have taken that of a bridge, which nobody
    // reaches. So it returns to its first interface.
    const auto best = std::ranges::min_element(all, {}, [this](const InterfaceAddress& one) {
      return std::tuple{one.interface != interface_, one.host != address_.host};
    });
    next.address_.host = best->host;
    next.interface_ = interface_.empty() ? best->interface : interface_;
    return next;
  }
  /// The same on this machine.
  [[nodiscard]] OwnAddress followed() const {
    return is_found_ ? followed(interface_addresses()) : *this;
  }

  /// A node could not connect back. This one reaches its peers from the hosts `sources`.
  void doubt(const std::set<std::string>& sources, base::TimePoint now) {
    // A cluster that works keeps its addresses: one failure may be a slow machine, and a node that
    // comes from another network must not draw this one away from its peers.
    if (is_found_ && sources.size() == 1 && *sources.begin() != address_.host &&
        std::exchange(doubted_at_, now) > now - doubt_kept) {
      better_ = *sources.begin();
    }
  }
  /// Whether followed() would change the network card for that reason.
  [[nodiscard]] bool is_wrong() const { return !better_.empty(); }
  /// All addresses at which the node listens on a machine that has these.
  [[nodiscard]] std::vector<std::string> candidates(
      const std::vector<InterfaceAddress>& all) const {
    std::vector<std::string> addresses{text()};
    for (const InterfaceAddress& one : all) {
      if (is_found_ && one.host != address_.host && (takes_ipv6_ || !one.host.starts_with('[')) &&
          addresses.size() < candidates_max) {
        addresses.push_back(Address{one.host, address_.port}.text());
      }
    }
    return addresses;
  }

  /// Empty if none was given.
  [[nodiscard]] std::string text() const { return address_.host.empty() ? "" : address_.text(); }

 private:
  static constexpr base::Duration doubt_kept = std::chrono::seconds{15};
  /// A host of containers has a card for each of their networks, and its own ones come first.
  static constexpr std::size_t candidates_max = 8;

  Address address_;
  bool is_found_ = false;
  bool takes_ipv6_ = false;
  std::string interface_;  ///< of the first address that was found
  std::optional<base::TimePoint> doubted_at_;
  std::string better_;  ///< a host
};

}  // namespace troupe::transport
