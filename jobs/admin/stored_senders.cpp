#include "jobs/admin/stored_senders.hpp"

#include <algorithm>
#include <map>
#include <utility>

#include "actors/state/unknown_fields.hpp"
#include "base/expiry_list.hpp"
#include "base/waiting_list.hpp"
#include "jobs/batch/job_status.hpp"

namespace troupe::node {

namespace {

using Store = base::StateStore;

constexpr std::size_t names_a_page = 10'000;
constexpr std::size_t entries_a_page = 5'000;

/// One sender, whose pages are read one after the other: first its outbox, then its reminders.
class SenderReading {
 public:
  SenderReading(const StoredSender& sender, WorkFindings empty) : found(std::move(empty)) {
    query.name = sender.name;
    query.prefix = sender.may_have_outbox && selection_.wants_outbox()
                       ? actors::OutboxEntry::prefix
                       : actors::ReminderEntry::prefix;
    query.count_max = entries_a_page;
  }

  /// Returns whether `query` asks for a further page.
  [[nodiscard]] base::Result<bool> take(base::Result<Store::EntryPage>& page);

  Store::EntryQuery query;
  WorkFindings found;

 private:
  [[nodiscard]] base::Result<void> add_message(const base::Bytes& bytes);
  [[nodiscard]] base::Result<void> add_reminder(const base::Bytes& bytes);

  const WorkSelection& selection_ = found.selection();
  BatchFields batch_;  ///< empty for any other sender
};

base::Result<bool> SenderReading::take(base::Result<Store::EntryPage>& page) {
  if (!page.ok()) {
    return page.error().code == base::Errc::not_found ? base::Result<bool>{false} : page.error();
  }
  const bool is_outbox = query.prefix == actors::OutboxEntry::prefix;
  if (is_batch_name(query.name) && query.from.empty()) {
    batch_ = base::from_wire<BatchFields>(page->state.fields).value_or({});
  }
  if (!is_outbox && query.from.empty()) {
    page->state.entries[std::string{actors::ReminderEntry::field}] =
        actors::take_field(page->state.fields, actors::ReminderEntry::field);
  }
  for (const auto& [key, bytes] : page->state.entries) {
    if (bytes.empty()) {
      continue;
    }
    TROUPE_RETURN_IF_ERROR(is_outbox ? add_message(bytes) : add_reminder(bytes));
  }
  query.from = page->next;
  if (query.from.empty() && is_outbox && selection_.wants_reminders_of(query.name)) {
    query.prefix = actors::ReminderEntry::prefix;
    return true;
  }
  return !query.from.empty();
}

base::Result<void> SenderReading::add_message(const base::Bytes& bytes) {
  const auto entry = base::from_wire<actors::ForeignOutboxEntry>(bytes);
  TROUPE_RETURN_IF_ERROR(entry);
  const WorkId id{.sender = query.name, .serial = entry->content.key.serial()};
  const std::string receiver = entry->to.value_or(actors::StoredAddress{}).name;
  if (!found.wants(id)) {
    return {};
  }
  control::WorkRow row = selection_.row_of(id, receiver, *entry);
  note_batch(batch_, entry->terms.tag, selection_.now(), row);
  if (found.offer(id, std::move(row)) && found.wants_body()) {
    found.set_body(entry->content.body, entry->setbacks.attempts);
  }
  return {};
}

base::Result<void> SenderReading::add_reminder(const base::Bytes& bytes) {
  const auto entry = base::from_wire<actors::ReminderEntry>(bytes);
  TROUPE_RETURN_IF_ERROR(entry);
  const WorkId id{.sender = query.name,
                  .part = WorkId::Part::reminder,
                  .reminder = entry->type + "/" + entry->key};
  if (found.wants(id) && found.offer(id, selection_.row_of(id, *entry)) && found.wants_body()) {
    found.set_body(entry->message_body(), entry->runs);
  }
  return {};
}

}  // namespace

void sort_senders(StoredSenders& senders) {
  std::ranges::stable_sort(senders, {}, &StoredSender::name);
  senders.erase(std::ranges::unique(senders, {}, &StoredSender::name).begin(), senders.end());
}

actors::Task<base::Result<StoredSenders>> list_stored_senders(const StoredValues& store,
                                                              base::WallTime until,
                                                              std::string prefix,
                                                              std::size_t count_max) {
  const bool is_bounded = count_max != 0;
  Store::DueQuery query{.until = std::min(until, base::ExpiryList::first_due - base::Duration{1}),
                        .count_max = is_bounded ? std::min(count_max, names_a_page) : names_a_page};
  query.slots.set();
  StoredSenders senders;
  for (bool has_more = true; has_more;) {
    auto page = co_await store.due(query);
    TROUPE_CO_RETURN_IF_ERROR(page);
    has_more = page->size() == query.count_max;
    if (has_more) {
      query.after = page->back();
      query.count_max = std::min(2 * query.count_max, names_a_page);  // few may have the prefix
    } else if (query.until < until && until > base::ExpiryList::last_due) {
      has_more = true;
      query.until = until;
      query.after = {base::ExpiryList::last_due + base::Duration{1}};
    }
    for (Store::Due& due : *page) {
      if (due.name.starts_with(prefix)) {
        senders.push_back({std::move(due.name), base::may_have_outbox(due.time), due.time});
      }
    }
    has_more = has_more && (count_max == 0 || senders.size() < count_max);
  }
  sort_senders(senders);  // a name that is saved between two pages may come twice
  co_return senders;
}

actors::Task<SendersRead> read_stored_senders(
    const StoredValues& store, const StoredSenders& senders, const WorkFindings& findings,
    std::function<void(const StoredSender& sender, WorkFindings&& found)> take) {
  using Answer = std::pair<std::size_t, base::Result<Store::EntryPage>>;
  const StoreAnswers<Answer> answers{store.system(), store.deadline()};
  std::map<std::size_t, SenderReading> open;
  const auto ask = [&](std::size_t at) {
    const auto tell = [at, to = answers.channel](base::Result<Store::EntryPage> page) {
      (void)to.try_send(Answer{at, std::move(page)});
    };
    if (const auto locked = store.lock()) {
      locked->read_entries(open.at(at).query, tell);
    } else {
      tell(closed_store());
    }
  };
  SendersRead outcome;
  for (std::size_t next = 0;;) {
    for (; next < senders.size() && open.size() < open_store_reads_max &&
           findings.wants_sender(senders[next].name);
         ++next) {
      open.try_emplace(next, senders[next], findings.fork());
      ask(next);
    }
    outcome.ended = open.empty() ? next : open.begin()->first;
    if (open.empty()) {
      co_return outcome;
    }
    auto answer = co_await answers.channel.receive();
    if (!answer) {
      outcome.is_late = true;
      co_return outcome;
    }
    const std::size_t at = answer->first;
    const base::Result<bool> has_more = open.at(at).take(answer->second);
    if (has_more.value_or(false)) {
      ask(at);
      continue;
    }
    if (!has_more.ok() && outcome.failed++ == 0) {
      outcome.failure = "'" + senders[at].name + "': " + has_more.error().context;
    }
    take(senders[at], std::move(open.extract(at).mapped().found));
  }
}

}  // namespace troupe::node
