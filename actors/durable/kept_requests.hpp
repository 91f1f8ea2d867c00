#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "actors/reply_right.hpp"
#include "actors/state/work_entries.hpp"
#include "base/state_store.hpp"

namespace troupe::actors {

/// The requests with `once` that a StoredReplyTo will answer, and all that wait for such an answer.
/// Askers wait in memory, and ask again if the actor ends. A delivery waits in the store: its
/// sender may come back long after the answer, which the actor may have forgotten by then.
///
/// Belongs to the actor's turn.
class KeptRequests {
 public:
  static constexpr std::string_view prefix = "awaits/";
  using Askers = std::vector<ReplyRight>;

  /// A sender has at most one, because its later deliveries wait for it.
  struct Delivery {
    RequestKey key;
    std::string id;  ///< of the request inside
    bool wants_reply = false;
    TROUPE_MESSAGE(AwaitingDelivery, key, id, wants_reply)
  };
  /// All that have waited for one request.
  struct Waiting {
    Askers askers;
    std::vector<std::pair<Delivery, Askers>> deliveries;
  };

  [[nodiscard]] base::Result<void> load(const base::Bytes& entry);

  void add(std::string id) { ids_.insert(std::move(id)); }
  [[nodiscard]] const std::set<std::string, std::less<>>& ids() const { return ids_; }
  /// Forgets the request.
  [[nodiscard]] Waiting close(const std::string& id);

  void add_asker(const std::string& id, ReplyRight asker);
  void add_delivery(const Delivery& delivery);
  [[nodiscard]] bool has_delivery(const RequestKey& key) const;
  /// Requires has_delivery().
  void add_sender(const RequestKey& key, ReplyRight sender);
  /// A later delivery of this sender has its answer, so the sender has given the earlier one up.
  void forget_delivery_before(const RequestKey& key);

  [[nodiscard]] bool has_askers() const { return !askers_.empty() || !senders_.empty(); }
  /// Requires has_askers(). By then all of them have given up.
  [[nodiscard]] base::TimePoint last_deadline() const { return last_deadline_; }
  /// Ends the wait of the askers whose deadlines are not after `time`.
  void forget_askers(base::TimePoint time);

  [[nodiscard]] bool has_unsaved() const { return !unsaved_.empty(); }
  void write(base::StateStore::Entries& save) { save.merge(unsaved_); }

 private:
  using AskersByKey = std::map<std::string, Askers>;
  void add_to(AskersByKey& all, const std::string& key, ReplyRight asker);
  [[nodiscard]] static Askers take(AskersByKey& all, const std::string& key);
  [[nodiscard]] std::pair<Delivery, Askers> take_delivery(const std::string& sender);

  std::set<std::string, std::less<>> ids_;
  AskersByKey askers_;                          ///< by id
  std::map<std::string, Delivery> deliveries_;  ///< by sender
  std::set<std::pair<std::string, std::string>> deliveries_by_id_;
  AskersByKey senders_;  ///< the requests that carry those deliveries
  base::TimePoint last_deadline_{};
  base::StateStore::Entries unsaved_;
};

}  // namespace troupe::actors
