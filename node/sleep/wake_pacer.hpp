#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <set>
#include <string>
#include <vector>

#include "actors/system/load_shedder.hpp"
#include "actors/system/load_sizes.hpp"
#include "node/hosting/catalog.hpp"
#include "node/sleep/evictor.hpp"
#include "node/sleep/page_pacer.hpp"

namespace troupe::node {

/// Lets the actors of patterns start as fast as the memory, the store and the cluster thread can
/// take them. The others wait here, those with messages first, and those with asks in a line of
/// their own. It fails the asks that would wait in vain. At the bound, a few actors still start for
/// stored work, and sleep again at once.
///
/// An actor that loads counts with the size that LoadSizes has measured for its pattern. If it
/// turns out to have large maps, PagePacer holds their pages back.
///
/// Owned by the cluster thread. It is the Catalog's gate.
class WakePacer final : public Catalog::Gate, private HostingParts {
 public:
  /// So many started names begin before other work of the cluster thread has its turn.
  static constexpr std::uint32_t slice = 256;
  /// What an actor may take with the largest fields. So many free bytes are a credit for any actor.
  static constexpr std::uint64_t actor_bytes_max = actors::LoadSizes::unknown_bytes;
  static constexpr std::uint64_t loading_min = 8;
  /// So many actors may load without such credits, if their patterns have had small states. That
  /// fills a request to the store, and limits the harm if the next states are large after all.
  static constexpr std::uint64_t loading_by_size_max = 64;
  /// So many batches with one job load in the place of one actor. Near the bound, each commit would
  /// otherwise serve only `loading_min` jobs.
  static constexpr std::uint64_t small_ones_a_credit = 8;
  /// So many actors run beyond the bound.
  static constexpr std::size_t reserve_max = 8;

  WakePacer(const HostingParts& parts, Evictor& evictor);

  [[nodiscard]] bool admit(const std::string& name, Wanted wanted) override;
  void on_awake(base::ActorId actor) override;
  /// Until the next call, admit() takes this name for that of a batch with one job. May be null.
  void expect_small(const std::string* name) { small_ = name; }

  /// Whether names wait for which messages have come, or whose states are due.
  [[nodiscard]] bool is_backed_up() const { return !demanded_names_.empty(); }
  /// Whether so many wait that a further name would only take memory, or would be turned away.
  [[nodiscard]] bool is_behind_by(std::size_t names) const;
  [[nodiscard]] bool has_much_room() const override { return evictor_.has_room(); }
  /// Why no actor starts, as a sentence. Empty if they do.
  [[nodiscard]] std::string refusal() const;

 private:
  struct Waiting {
    std::string name;
    bool had_messages = false;
    bool is_small = false;
    actors::KindId kind = actors::other_kind;
  };
  /// What may start until the next poll of the memory.
  struct Credit {
    std::uint64_t sure_starts = 0;  ///< of any size
    std::uint64_t starts = 0;
    std::uint64_t bytes = 0;

    [[nodiscard]] bool covers(std::uint64_t size) const {
      return sure_starts > 0 || (starts > 0 && bytes >= size);
    }
    void take(std::uint64_t size);
  };
  using Verdict = std::function<bool(const actors::MessageBlock& ask)>;

  [[nodiscard]] bool has_room(actors::KindId kind, bool is_small);
  // These four go by the last poll of the memory.
  [[nodiscard]] Credit free_credit() const;
  [[nodiscard]] std::uint64_t free_small_credit() const;
  [[nodiscard]] std::uint64_t expected_bytes(actors::KindId kind) const;
  [[nodiscard]] std::uint64_t average_bytes() const;
  [[nodiscard]] bool is_worth_loading(const std::string& name, bool had_messages, bool is_stored);
  [[nodiscard]] bool may_use_reserve(const std::string& name, bool had_messages);
  [[nodiscard]] bool has_request(const std::string& name, const Verdict& fits);
  void poll_reserve();
  void fail_asks(const std::string& name, actors::LoadShedder::Cause cause,
                 const actors::AskError& error, const Verdict& is_lost);
  void serve_after(base::Duration delay);
  void serve();
  [[nodiscard]] std::deque<Waiting>& next_queue();
  void retry(std::deque<Waiting>& queue);

  Evictor& evictor_;
  PagePacer pages_{loop_, system_, evictor_};
  std::deque<Waiting> asked_;
  std::deque<Waiting> demanded_;          ///< by other messages, or because their states are due
  std::set<std::string> demanded_names_;  ///< of both
  std::deque<Waiting> started_;
  const Waiting* served_ = nullptr;  ///< whose turn it is
  Credit credit_;
  std::uint64_t small_credit_ = 0;  ///< of starts of batches with one job
  const std::string* small_ = nullptr;
  std::uint32_t started_in_slice_ = 0;
  std::vector<base::ActorId> reserve_;
  bool is_next_in_reserve_ = false;
  bool will_serve_ = false;
  bool was_asked_served_ = false;
};

}  // namespace troupe::node
