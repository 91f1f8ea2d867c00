#pragma once

#include <algorithm>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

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
    if (!is_found_ || all.empty()) {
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

  /// Empty if none was given.
  [[nodiscard]] std::string text() const { return address_.host.empty() ? "" : address_.text(); }

 private:
  Address address_;
  bool is_found_ = false;
  bool takes_ipv6_ = false;
  std::string interface_;  ///< of the first address that was found
};

}  // namespace troupe::transport
