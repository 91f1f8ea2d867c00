#include "clients/cpp/enum_check.hpp"

#include <algorithm>

#include "actors/message/used_enums.hpp"
#include "protocol/control_protocol.hpp"

namespace troupe::clients {

const base::EnumUses* keep_enums(std::string_view root, const actors::detail::DraftMessage& types) {
  base::EnumUses uses;
  actors::add_enum_uses(uses, root, types);
  return uses.empty() ? nullptr : new base::EnumUses(std::move(uses));
}

void EnumCheck::note(const Request& request, base::TimePoint now) {
  if (request.enums == nullptr || wants_record_) {
    return;
  }
  const Verdict& verdict = verdict_on(request);
  const bool is_agreed = !verdict.owner.empty() && verdict.why_refused.empty();
  wants_record_ = !record_ || now - answered_at_ > (is_agreed ? agreed_age_max : open_age_max);
}

void EnumCheck::note_new_link() {
  wants_record_ = wants_record_ || record_;
  ask_at_ = {};
}

bool EnumCheck::take_question(base::TimePoint now) {
  const bool asks = wants_record_ && now >= ask_at_;
  ask_at_ = asks ? base::time_never : ask_at_;
  return asks;
}

void EnumCheck::take_answer(const Answer& answer, base::TimePoint now) {
  const auto& error = answer.error;
  // The node has not read its store yet, or is too busy. It would handle the request later.
  if (error && (error->kind == actors::AskError::Kind::refusal
                    ? error->code == base::Errc::unavailable
                    : error->outcome == base::Outcome::mailbox_full)) {
    ask_at_ = now + open_age_max;
    return;
  }
  // After any other error the last record stands. A node of 0.6.0 has none.
  if (auto reply = base::from_wire<node::control::EnumsReply>(answer.body); !error && reply.ok()) {
    record_ = std::move(reply->record);
  } else if (!record_) {
    record_.emplace();
  }
  verdicts_.clear();
  ask_at_ = now;
  answered_at_ = error ? now + agreed_age_max : now;  // such a node logs each question as refused
  wants_record_ = false;
}

std::string EnumCheck::why_refused(const Request& request) {
  return request.enums == nullptr ? "" : verdict_on(request).why_refused;
}

const EnumCheck::Verdict& EnumCheck::verdict_on(const Request& request) {
  const base::EnumRecord none;
  const base::EnumRecord& record = record_ ? *record_ : none;
  const std::string& receiver = request.receiver.empty() ? request.target : request.receiver;
  // As for hosting, the longest pattern counts.
  std::string_view owner;
  for (const auto& entry : record) {
    if (base::covers_name(entry.first, receiver) && owner != receiver &&
        (entry.first == receiver || entry.first.size() > owner.size())) {
      owner = entry.first;
    }
  }
  const auto known = std::ranges::find_if(verdicts_, [&](const Verdict& one) {
    return one.enums == request.enums && one.owner == owner;
  });
  if (known != verdicts_.end()) {
    return *known;
  }
  Verdict& verdict = verdicts_.emplace_back(Verdict{std::string{owner}, request.enums});
  const base::EnumConflicts conflicts =
      owner.empty() ? base::conflicts_with_any(record, *request.enums)
                    : base::conflicts_with_owner(record, verdict.owner, *request.enums);
  for (const base::EnumConflict& conflict : conflicts) {
    verdict.why_refused += verdict.why_refused.empty()
                               ? "an enum of this client has other numbers than in the cluster: "
                               : "; ";
    verdict.why_refused += conflict.why() + " here; " + conflict.cure();
  }
  return verdict;
}

}  // namespace troupe::clients
