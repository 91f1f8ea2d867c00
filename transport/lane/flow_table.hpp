#pragma once

#include <cstddef>
#include <cstdint>

#include "base/number_map.hpp"
#include "base/outcome.hpp"
#include "base/wire/record.hpp"

namespace troupe::transport {

/// The places that a peer gives to this node, for each of its actors: how many messages may be sent
/// to it. The peer counts in the same way; see "Credit" in docs/wire-protocol.md.
///
/// Not thread-safe. A flow has 16 bytes. Only the peer ends flows.
class FlowTable {
 public:
  /// Fills so many places. Returns false if none is left; one is enough for a message of any size.
  [[nodiscard]] bool take(std::uint64_t target, std::uint32_t places);
  /// Fills them although none may be left.
  void exceed(std::uint64_t target, std::uint32_t places) { flows_[target].filled += places; }
  /// Takes back the last take() or exceed().
  void give_back(std::uint64_t target, std::uint32_t places) { flows_[target].filled -= places; }
  /// Takes a credit of the peer. Returns true if it ends the flow: answer with `done`, and forget
  /// the flow. The next message begins a new one.
  [[nodiscard]] bool hear(const base::Credit& credit);
  void forget(std::uint64_t target) { flows_.erase(target); }

  [[nodiscard]] std::size_t size() const { return flows_.size(); }

 private:
  struct Flow {
    std::uint32_t filled = 0;
    std::uint32_t total = base::first_credit;
  };

  base::NumberMap<Flow> flows_;
};

}  // namespace troupe::transport
