#pragma once

#include <set>
#include <string>
#include <vector>

#include "node/hosting/catalog.hpp"

namespace troupe::node {

/// Points each NameSink at the node that holds its slot, and claims a slot that has no holder.
///
/// The functions of NameStarter are thread-safe. The others belong to the cluster thread.
class Locator final : public NameStarter, private HostingParts {
 public:
  Locator(const HostingParts& parts, const Supervision& supervision)
      : HostingParts(parts), supervision_(supervision) {}

  [[nodiscard]] base::Outcome check_start(const std::string& name) const override;
  [[nodiscard]] std::string slot_of(const std::string& name) const override;
  [[nodiscard]] std::vector<std::string> hosted() const override { return hosted_.all(); }
  void start_for_message(const std::string& name) override;
  void find_holder(const std::string& name, const OnHolder& then) override;

  /// Opens the way to the actor of a name: starts it here, finds its node, or claims its slot.
  void reach(const std::string& name);
  /// Lets the names of a slot follow its record. Messages wait while it is not bound.
  /// `is_news`: the record has changed, and nothing else.
  void follow(const registry::Record& slot, bool is_news = false);
  /// Each second. Messages wait on while the store of a name's last holder keeps it from moving.
  void ask_awaited_holders();
  /// See NameCommands::defer_behind_stop().
  using Defer = std::function<bool(const std::string& name, const std::function<void()>& then)>;
  void set_defer_behind_stop(Defer function) { defer_behind_stop_ = std::move(function); }
  /// The node joins again.
  void reset() { followed_.clear(); }
  /// The names of a slot to which this node can send.
  [[nodiscard]] std::vector<std::string> names_of(const std::string& slot) const;

 private:
  void warn_if_no_host_comes(const std::string& name);
  void claim(const NameLocation& location);
  void claim_again(const std::string& slot);

  const Supervision& supervision_;
  base::TimePoint asks_holders_at_{};
  std::set<std::string> claiming_;
  std::set<std::string> pausing_;  ///< slots whose claim has failed, until claim_again()
  std::map<std::string, std::uint64_t> followed_;  ///< the epochs of bound slots
  Defer defer_behind_stop_;
};

}  // namespace troupe::node
