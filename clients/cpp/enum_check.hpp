#pragma once

#include <optional>
#include <string>
#include <vector>

#include "actors/message/protocol.hpp"
#include "base/clock.hpp"
#include "base/wire/enum_record.hpp"
#include "clients/cpp/call.hpp"

namespace troupe::clients {

/// For Request::enums, so it is null if there are none. `root` is the path of the message.
[[nodiscard]] const base::EnumUses* keep_enums(std::string_view root,
                                               const actors::detail::DraftMessage& types);
/// Those of a message and its reply. Hidden, so that each plugin keeps its own.
template <class M>
[[nodiscard, gnu::visibility("hidden")]] const base::EnumUses* enums_of_message() {
  static const auto* const uses = keep_enums(M::troupe_message_name(), actors::detail::draft_of<M>);
  return uses;
}
template <class State>
[[nodiscard, gnu::visibility("hidden")]] const base::EnumUses* enums_of_state() {
  static const auto* const uses = keep_enums("state", {actors::detail::drafter_of<State>});
  return uses;
}

/// Keeps a request from leaving if its enums have other numbers than the cluster has recorded.
///
/// Not thread-safe. Belongs to an Exchange, which sends nothing while the record is wanted, so that
/// requests keep their order. A client without enums never asks for it.
class EnumCheck {
 public:
  /// A record that has the receiver, and agrees, serves this long.
  static constexpr base::Duration agreed_age_max = std::chrono::minutes{1};
  /// Any other may change as soon as a node starts.
  static constexpr base::Duration open_age_max = std::chrono::milliseconds{100};

  /// The request is about to wait for its turn.
  void note(const Request& request, base::TimePoint now);
  /// The next node may belong to a cluster that was started anew.
  void note_new_link();
  /// Whether to ask the node for the record now.
  [[nodiscard]] bool take_question(base::TimePoint now);
  void take_answer(const Answer& answer, base::TimePoint now);

  [[nodiscard]] bool wants_record() const { return wants_record_; }
  /// Empty if the request may leave.
  [[nodiscard]] std::string why_refused(const Request& request);

 private:
  struct Verdict {
    std::string owner;
    const base::EnumUses* enums = nullptr;
    std::string why_refused{};
  };
  [[nodiscard]] const Verdict& verdict_on(const Request& request);

  std::optional<base::EnumRecord> record_;
  base::TimePoint answered_at_{};
  base::TimePoint ask_at_{};  ///< time_never while a question is open
  bool wants_record_ = false;
  std::vector<Verdict> verdicts_;  ///< on `record_`
};

}  // namespace troupe::clients
