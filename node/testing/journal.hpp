#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/ids.hpp"

namespace troupe::harness {

/// Records the messages of all test actors and checks their order. Not thread-safe.
class Journal {
 public:
  /// Keep every number, to find lost and repeated messages.
  bool keep_numbers = false;
  /// Report two actors with one name at once. Switch it off if nodes are frozen or cut off.
  bool one_object_a_name = true;
  /// Report numbers that are lower than earlier ones. Switch it off if names move: a message to the
  /// new holder may overtake one to the old holder.
  bool rising_numbers = true;

  void object_made(const std::string& name, const base::NodeId& node);
  void object_gone(const std::string& name, const base::NodeId& node);
  /// Records a handled message. `previous` is the last number of this client at the same actor.
  void handled(const std::string& name, std::uint64_t client, std::uint64_t number,
               std::uint64_t previous);

  void problem(const std::string& text);
  [[nodiscard]] const std::vector<std::string>& problems() const { return problems_; }
  [[nodiscard]] std::size_t objects(const std::string& name) const;
  [[nodiscard]] std::uint64_t handled_count() const { return handled_; }
  /// How often a number was handled. Needs keep_numbers.
  [[nodiscard]] std::uint32_t times(std::uint64_t client, std::uint64_t number) const;

 private:
  static constexpr std::size_t problems_max = 20;
  std::map<std::string, std::multiset<std::string>> objects_;
  std::map<std::pair<std::uint64_t, std::uint64_t>, std::uint32_t> numbers_;
  std::uint64_t handled_ = 0;
  std::vector<std::string> problems_;
};

}  // namespace troupe::harness
