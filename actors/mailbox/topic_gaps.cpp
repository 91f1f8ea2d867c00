#include "actors/mailbox/topic_gaps.hpp"

#include <utility>

#include "actors/message/topic_label.hpp"
#include "actors/names.hpp"

namespace troupe::actors {

namespace {

/// The pairs form a balanced tree, because an actor may have thousands of topics.
Envelope as_pairs(std::vector<Envelope> messages) {
  for (std::size_t step = 1; step < messages.size(); step *= 2) {
    for (std::size_t at = 0; at + step < messages.size(); at += 2 * step) {
      const base::ActorId target = messages[at]->target;
      messages[at] =
          Envelope::of(BlockKind::message, local_type<MessagePair>,
                       MessagePair{std::move(messages[at]), std::move(messages[at + step])});
      messages[at]->target = target;
    }
  }
  return std::move(messages.front());
}

}  // namespace

void TopicGaps::add(const MessageBlock& lost) {
  if (const MessagePair* const pair = MessagePair::in(lost)) {
    add(*pair->first);
    add(*pair->second);
  } else if (const std::optional<TopicLabel> label = TopicLabel::of(lost)) {
    const bool is_notice = lost.type == &message_type<Missed> && label->type != lost.type_id;
    add(std::string{label->topic},
        is_notice ? std::launder(detail::value_in<Missed>(lost.value()))->count : 1);
  }
}

void TopicGaps::add(const TopicGaps& other) {
  for (const auto& [topic, count] : other.counts_) {
    add(topic, count);
  }
}

void TopicGaps::add(const std::string& topic, std::uint64_t count) {
  if (const auto [known, is_new] = counts_.try_emplace(topic, count); !is_new) {
    known->second = known->second != 0 && count != 0 ? known->second + count : 0;
  }
}

std::vector<Envelope> TopicGaps::take_notices(base::ActorId subscriber) {
  std::vector<Envelope> notices;
  for (const auto& [topic, count] : std::exchange(counts_, {})) {
    // With a label, because a restart may drop the notice too.
    notices.push_back(TopicLabel{topic}.on_copy_of(
        *Envelope::of(BlockKind::message, message_type<Missed>, Missed{topic, count})));
    notices.back()->target = subscriber;
  }
  return notices;
}

void LaneGaps::note_dropped(const MessageBlock& message, std::uint64_t number,
                            std::uint64_t before) {
  move_gaps(number, before);
  TopicGaps& gaps = behind_[before];
  gaps.add(message);
  if (gaps.is_empty()) {
    behind_.erase(before);
  }
}

void LaneGaps::move_gaps(std::uint64_t from, std::uint64_t to) {
  if (const auto gaps = behind_.extract(from)) {
    behind_[to].add(gaps.mapped());
  }
}

Envelope LaneGaps::with_notices(Envelope message, std::uint64_t number, bool is_last) {
  if (behind_.empty()) {
    return message;
  }
  std::vector<Envelope> all;
  const auto add_due = [&, subscriber = message->target] {
    if (const auto due = behind_.extract(0)) {
      for (Envelope& notice : due.mapped().take_notices(subscriber)) {
        all.push_back(std::move(notice));
      }
    }
  };
  add_due();
  all.push_back(std::move(message));
  move_gaps(number, 0);
  if (is_last) {  // no further message may ever come
    add_due();
  }
  return as_pairs(std::move(all));
}

}  // namespace troupe::actors
