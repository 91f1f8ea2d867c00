#pragma once

#include <string>

#include "base/descriptor.hpp"
#include "protocol/witness_protocol.hpp"

namespace troupe::node {

/// Tells the witness of this process what it needs to report the node's death.
///
/// Not thread-safe. Never waits: a witness that is dead or stands still only costs a lease.
class WitnessLink {
 public:
  /// `socket` is the value of control::witness_variable.
  explicit WitnessLink(std::string socket);

  /// Sends nothing if the witness has this note already.
  void tell(const control::WitnessNote& note);

 private:
  const std::string socket_;
  const base::Descriptor descriptor_;
  control::WitnessNote told_;
  bool has_warned_ = false;
};

}  // namespace troupe::node
