#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "actors/ask.hpp"
#include "base/random.hpp"
#include "cluster-tests/transactions/judge.hpp"

namespace troupe::transactions {

/// The way into a simulated or a real cluster, from a node that meets no fault.
struct Caller {
  std::function<actors::ActorRef<Party>(const std::string& kind, const std::string& key)> find;
  /// Runs a simulation until an ask has ended. With real nodes, Ask::get() waits by itself.
  std::function<void(const std::function<bool()>& has_ended)> run_until{};
};

/// Each pair of shape and way, without a mishap.
[[nodiscard]] std::vector<Run> all_pairs();
/// The same, but about `percent` of them have a mishap.
[[nodiscard]] std::vector<Run> all_pairs_with_mishaps(base::Random& random, unsigned percent);

/// Runs that begin at the same moment, so that one fault hits them all. Not thread-safe.
class Round {
 public:
  /// `name` begins the keys of its actors.
  Round(Caller caller, const std::string& name, const std::vector<Run>& runs, bool is_disturbed);

  /// Starts the actors, and then sends each message. The waits of the handlers take 2 s from now.
  void begin();
  /// After the fault: repeats the requests with `once`, and waits for the stored work.
  void settle();
  /// Reads each end again, and returns a line for each run that breaks a promise.
  [[nodiscard]] std::vector<std::string> problems();

  struct Entry {
    Run run;
    std::string key;
    End end{};
    std::optional<actors::Ask<int>> ask{};
  };
  [[nodiscard]] const std::vector<Entry>& entries() const { return entries_; }

 private:
  [[nodiscard]] actors::ActorRef<Party> account(const Entry& entry) const;
  void send_payment(Entry& entry);
  void take_answers();
  void repeat_requests();
  /// Reads the ends that the judge does not accept yet, or all of them.
  void read_ends(bool reads_all);
  [[nodiscard]] bool is_right(const Entry& entry) const;

  Caller caller_;
  std::vector<Entry> entries_;
  bool is_disturbed_;
};

}  // namespace troupe::transactions
