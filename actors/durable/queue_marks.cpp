#include "actors/durable/queue_marks.hpp"

#include <algorithm>
#include <utility>

namespace troupe::actors {

namespace {

using base::JobState;
using base::QueueMark;

/// For a mark that only keeps a position. It lies in the year 2248, and so fits a base::WallTime.
constexpr std::int64_t no_oldest_ms = std::int64_t{1} << 43U;

bool needs_operator(const QueueMark& mark) {
  return mark.state == JobState::failed || mark.state == JobState::behind_failure;
}

}  // namespace

WorkCounters::Ticket QueueMarks::ticket_for(const QueueMark& mark) const {
  return has_ended(mark.state)
             ? WorkCounters::Ticket{}
             : context_.owner.work_counters().open_marked(mark.pool, mark.state, mark.count);
}

WorkCounters::Ticket QueueMarks::ticket_for(const StoredJobs::Open& jobs) const {
  if (jobs.count == 0) {
    return {};
  }
  WorkCounters& counters = context_.owner.work_counters();
  // Alerts and the autoscaler must not take jobs that may not begin for a backlog.
  if (stored_jobs_.is_unstarted) {
    return counters.open_unstarted(pool_, jobs.state, jobs.count);
  }
  WorkCounters::Ticket ticket = counters.open(pool_, true, stored_jobs_.added_ms, jobs.count);
  ticket.set(jobs.state, jobs.oldest_ms);
  return ticket;
}

/// Whether there is one that can use marks.
bool QueueMarks::has_store() const {
  const base::StateStore* const store = context_.committer.store();
  return store != nullptr && store->reads_marks();
}

base::Result<void> QueueMarks::load(std::string_view key, const base::Bytes& /*entry*/) {
  // Marks follow from the state. So one that cannot be read is just removed.
  Saved& saved = saved_.emplace_back(Saved{
      QueueMark::parse(key).value_or(QueueMark{.priority = no_queue_position}), std::string{key}});
  if (saved.mark.count > 0) {
    saved.marked = ticket_for(saved.mark);
  }
  if (needs_operator(saved.mark)) {
    wanted_.push_back(saved.mark);
  }
  if (const QueueNews* const news = context_.owner.queue_news();
      news != nullptr && has_place(saved.mark)) {
    news->on_awake({saved.key, std::string{context_.owner.label()}});
  }
  return {};
}

void QueueMarks::set_stored_jobs(std::string_view receiver, const StoredJobs& jobs) {
  if (pool_.empty() && !receiver.empty()) {
    pool_ = receiver;
  }
  const StoredJobs before = std::exchange(stored_jobs_, jobs);
  if (before.paged != jobs.paged) {
    paged_ = ticket_for(jobs.paged);
  }
  if (before.in_backoff != jobs.in_backoff) {
    in_backoff_ = ticket_for(jobs.in_backoff);
  }
  wanted_.clear();
  if (jobs.failed > 0 && has_store()) {
    wanted_.push_back({WorkCounters::group_of(pool_, true), JobState::failed, 0,
                       jobs.last_failed_us, jobs.first_failed_ms, jobs.failed});
  }
  if (jobs.paged.state == JobState::behind_failure) {
    add(WorkCounters::group_of(pool_, true), jobs.paged);
  }
  // The other marks can wait for a save that is needed anyway.
  is_changed_ = !std::ranges::all_of(wanted_, std::bind_front(&QueueMarks::is_saved, this)) ||
                std::ranges::any_of(saved_, [this](const Saved& saved) {
                  return needs_operator(saved.mark) && !is_wanted(saved);
                });
}

QueueMark& QueueMarks::wanted(const std::string& pool, JobState state) {
  const auto known = std::ranges::find_if(
      wanted_, [&](const QueueMark& mark) { return mark.state == state && mark.pool == pool; });
  if (known != wanted_.end()) {
    return *known;
  }
  return wanted_.emplace_back(
      QueueMark{.pool = pool,
                .state = state,
                .priority = state == JobState::waiting ? no_queue_position : 0,
                .oldest_ms = no_oldest_ms});
}

void QueueMarks::add(const std::string& pool, const StoredJobs::Open& jobs) {
  if (jobs.count > 0 && jobs.state != JobState::running && has_store()) {
    QueueMark& mark = wanted(pool, jobs.state);
    mark.count += jobs.count;
    mark.oldest_ms = std::min(mark.oldest_ms, jobs.oldest_ms);
  }
}

void QueueMarks::add(const QueuePosition& position) {
  QueueMark& mark = wanted(position.pool, JobState::waiting);
  if (position.rank() < QueuePosition{{}, mark.priority, mark.turn_us}.rank()) {
    mark.priority = position.priority;
    mark.turn_us = position.turn_us;
  }
}

void QueueMarks::stop() {
  has_stopped_ = true;
  const std::string group = WorkCounters::group_of(pool_, true);
  if (stored_jobs_.paged.state != JobState::behind_failure) {
    add(group, stored_jobs_.paged);
  }
  add(group, stored_jobs_.in_backoff);
  is_changed_ = is_outdated() || wanted_.size() != saved_.size();
}

void QueueMarks::end() {
  paged_ = {};
  in_backoff_ = {};
  const QueueNews* const news = context_.owner.queue_news();
  for (Saved& saved : saved_) {
    saved.marked = {};  // its jobs have left the counters
    if (news != nullptr && has_place(saved.mark)) {
      news->on_asleep({saved.key, std::string{context_.owner.label()}});
    }
  }
}

bool QueueMarks::is_wanted(const Saved& saved) const {
  return std::ranges::find(wanted_, saved.mark) != wanted_.end();
}

bool QueueMarks::is_saved(const QueueMark& mark) const {
  return std::ranges::find(saved_, mark, &Saved::mark) != saved_.end();
}

bool QueueMarks::is_outdated() const {
  return !std::ranges::all_of(saved_, std::bind_front(&QueueMarks::is_wanted, this));
}

void QueueMarks::write(base::StateStore::State& save) {
  if (!std::exchange(is_changed_, false) && !is_outdated()) {
    return;
  }
  for (auto at = saved_.begin(); at != saved_.end();) {
    if (is_wanted(*at)) {
      ++at;
      continue;
    }
    save.entries[std::move(at->key)] = base::Bytes{};
    if (at->marked) {
      leaving_.push_back(std::move(at->marked));
    }
    at = saved_.erase(at);
  }
  for (const QueueMark& mark : wanted_) {
    if (!is_saved(mark)) {
      saved_.push_back({mark, mark.key(context_.owner.label())});
      save.entries[saved_.back().key] = base::Bytes{std::byte{1}};
    }
  }
  first_change_ = first_change_ == 0 ? save.version : first_change_;
  last_change_ = save.version;
}

void QueueMarks::on_stored(std::uint64_t version) {
  if (first_change_ == 0 || version < first_change_) {
    return;
  }
  // A batch whose jobs keep failing always has a later change on its way.
  first_change_ = version < last_change_ ? last_change_ : 0;
  leaving_.clear();
  for (Saved& saved : saved_) {
    if (!saved.marked && !has_stopped_) {
      saved.marked = ticket_for(saved.mark);
    }
  }
  context_.owner.work_counters().note_mark_change();
}

}  // namespace troupe::actors
