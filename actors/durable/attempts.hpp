#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "actors/durable/senders.hpp"

namespace troupe::actors {

/// How often a receiver with state has begun the deliveries that have a limit. An attempt is stored
/// before its handler runs, so it also counts if the handler ends the process. Belongs to the
/// actor's turn.
class Attempts {
 public:
  static constexpr std::string_view prefix = "begun/";
  using Entries = base::StateStore::Entries;
  enum class Verdict : std::uint8_t { store_first, begin, used_up };

  [[nodiscard]] base::Result<void> load(const base::Bytes& entry);
  /// For a delivery without an answer. After store_first, ask again when the state is stored.
  [[nodiscard]] Verdict judge(const StoredDelivery& delivery);
  /// The handler could not begin after all.
  void take_back(const std::string& sender);
  /// The same for an attempt that was counted, and not asked for again.
  void take_back_unused();

  [[nodiscard]] bool is_empty() const { return counts_.empty(); }
  [[nodiscard]] bool has_noted() const { return !unsaved_.empty(); }
  /// Also forgets the deliveries that have an answer now.
  [[nodiscard]] Entries keep_noted(const Senders& senders);

 private:
  struct Count {
    RequestKey key;
    std::uint32_t begun = 0;
    TROUPE_MESSAGE(Count, key, begun)
  };

  std::map<std::string, Count> counts_;  ///< by sender, whose deliveries come one after the other
  RequestKey unused_;
  Entries unsaved_;
};

}  // namespace troupe::actors
