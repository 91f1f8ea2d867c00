#include "store/group_commit.hpp"

#include <algorithm>
#include <functional>
#include <iterator>
#include <optional>
#include <string_view>

#include "base/check.hpp"
#include "base/log.hpp"
#include "store/format/format.hpp"

namespace troupe::store {

using base::Errc;
using base::Error;
using base::Result;

namespace {

constexpr base::Backoff between_attempts{.min = std::chrono::milliseconds{10},
                                         .max = std::chrono::seconds{1}};

/// A database refuses a request of some GB, and so much may gather while it does not answer.
constexpr std::size_t batch_bytes_max = std::size_t{16} << 20U;
/// A slow commit of large states says little about the time of small ones.
constexpr std::size_t bytes_like_a_request = std::size_t{16} << 10U;
/// Saves that are stored do not wait longer for the further commits of a large batch.
constexpr base::Duration answer_wait_max = std::chrono::milliseconds{100};
constexpr std::size_t requests_reserved_max = 512;
constexpr std::size_t damages_max = 1'000;
constexpr base::Duration slow_commit_min = std::chrono::milliseconds{250};
constexpr std::uint32_t slow_commits_min = 3;
constexpr base::Duration slow_commit_kept = std::chrono::seconds{2};
constexpr std::uint32_t skipped_tidies_max = 5;
/// Of the large bodies of an outbox.
constexpr std::string_view body_prefix = "~value/to/";

std::size_t bytes_left_of(const StateTable::Save& save) {
  std::size_t bytes = save.state.fields.size() + save.state.packed.size();
  for (const auto& [key, value] : save.state.entries) {
    bytes += key.size() + (save.ahead.contains(key) ? 0 : value.size());
  }
  return bytes;
}

Error closed() {
  return {Errc::closed, "the store was closed"};
}
Error refused(const StateTable::Save& save) {
  if (!save.is_damaged) {
    return other_holder(save.name);
  }
  return {Errc::refused, "the store of '" + save.name + "' is damaged; run 'troupe store check'"};
}

void call_back(const StateTable::Save& save, const Result<void>& result) {
  save.done(result);
  for (const auto& done : save.joined) {
    done(result);
  }
}

Result<State> take_answer(StateTable::Open& open) {
  if (open.is_refused) {
    return other_holder(open.name);
  }
  if (!open.damage.empty()) {
    return Error{Errc::malformed, std::move(open.damage)};
  }
  return std::move(open.state);
}

template <class T>
std::vector<T> take_first(std::vector<T>& from, std::size_t count) {
  if (count == from.size()) {
    return std::exchange(from, {});
  }
  const auto end = from.begin() + static_cast<std::ptrdiff_t>(count);
  std::vector<T> first{std::move_iterator{from.begin()}, std::move_iterator{end}};
  from.erase(from.begin(), end);
  return first;
}

/// They stand before all other opens.
std::size_t count_unfinished(const CommitRequests& requests) {
  const auto end = std::ranges::find(requests.opens, false, &StateTable::Open::is_unfinished);
  return static_cast<std::size_t>(end - requests.opens.begin());
}

}  // namespace

GroupCommit::GroupCommit(std::unique_ptr<StateTable> table, const base::Clock& clock,
                         base::Random random, std::function<void()> wake, GroupCommit* reader)
    : table_(std::move(table)),
      clock_(clock),
      wake_(std::move(wake)),
      reader_(reader),
      random_(random) {}

GroupCommit::~GroupCommit() {
  Requests left = pipeline_.release_all();
  left.append(large_.release_all());
  {
    base::MutexLock lock(mutex_);
    for (EntryRead& read : early_reads_) {
      left.queries.push_back(query_for(std::move(read)));
    }
    left.append(std::exchange(next_, {}));
  }
  for (const StateTable::Save& each : left.saves) {
    call_back(each, closed());
  }
  for (const Requests::Query& query : left.queries) {
    query.run(nullptr)();
  }
  for (const StateTable::Open& each : left.opens) {
    each.done(closed());
  }
}

void GroupCommit::open(std::string name, std::uint64_t epoch, Callback<State> done) {
  add(bit_of(name), [&](Requests& next) {
    next.opens.push_back(
        {.name = std::move(name), .epoch = epoch, .state = {}, .done = std::move(done)});
  });
}

void GroupCommit::save(std::string name, std::uint64_t epoch, State state, Callback<void> done) {
  // The first page of list_due() begins with due_at_once.
  state.due = state.due == unsaved_due ? never_due : std::max(state.due, due_at_once);
  const bool can_wait = std::exchange(state.can_wait, false);
  const auto add_save = [&](Requests& next) {
    next.add({.name = std::move(name),
              .epoch = epoch,
              .state = std::move(state),
              .done = std::move(done)});
  };
  add(bit_of(name), add_save, can_wait);
}

void GroupCommit::read(std::string name, Callback<State> done) {
  auto call = with_second_try([name](StateTable& table) { return table.read(name); });
  ask(std::move(name), std::move(done), std::move(call));
}

void GroupCommit::erase(std::string name, Callback<void> done) {
  ask(name, std::move(done), [this, name](StateTable& table) {
    auto erased = table.erase(name);
    if (erased) {
      damages_->note(name, "");
    }
    return erased;
  });
}

void GroupCommit::set_fields(std::string name, base::Bytes fields, Callback<void> done) {
  ask(name, std::move(done), [this, name, fields = std::move(fields)](StateTable& table) {
    auto set = table.set_fields(name, fields);
    if (set) {
      damages_->note(name, "");
    }
    return set;
  });
}

void GroupCommit::list(std::string prefix, Callback<std::vector<StateStore::Row>> done) {
  ask_reader(std::move(done),
             [prefix = std::move(prefix)](StateTable& table) { return table.list(prefix); });
}

void GroupCommit::list_page(PageQuery query, Callback<Page> done) {
  query.count_max = std::max<std::size_t>(query.count_max, 1);
  ask_reader(std::move(done),
             [query = std::move(query)](StateTable& table) { return table.list_page(query); });
}

void GroupCommit::read_entries(EntryQuery query, Callback<EntryPage> done) {
  query.count_max = std::max<std::size_t>(query.count_max, 1);
  // A holder reads the rest of its open, and damage there keeps the actor from starting too.
  if (query.epoch != 0) {
    done = [damages = damages_, name = query.name, next = std::move(done)](Result<EntryPage> page) {
      next(damages->noted(std::move(page), name));
    };
  }
  if (reader_ == nullptr) {
    ask(query.name, std::move(done),
        with_second_try([query](StateTable& table) { return table.read_entries(query); }));
    return;
  }
  // A body never changes, and is read only after its save was confirmed. Behind the later saves of
  // a batch that is being submitted, it would keep its worker waiting.
  if (query.prefix.starts_with(body_prefix)) {
    reader_->gather({std::move(query), std::move(done)});
    return;
  }
  const std::size_t bit = bit_of(query.name);
  EntryRead read{std::move(query), std::move(done)};
  std::optional<EntryRead> free;
  bool is_first = false;
  {
    base::MutexLock lock(mutex_);
    // It sees all earlier calls of its name, and is answered after them.
    if (next_names_[bit]) {
      next_.since = std::min(next_.since, clock_.now());
      next_.queries.push_back(query_for(std::move(read)));
    } else if (names_under_way_[bit]) {
      early_reads_.push_back(std::move(read));
    } else {
      free = std::move(read);
    }
    is_first = !free && end_gathering();
  }
  if (free) {
    reader_->gather(std::move(*free));
  } else if (is_first) {
    wake_();
  }
}

/// Without a reader, all requests have one order, and no name needs a bit.
std::size_t GroupCommit::bit_of(const std::string& name) const {
  return reader_ == nullptr ? 0 : std::hash<std::string>{}(name) % Names{}.size();
}

/// Passes the read on when the earlier requests of its name have their answers.
CommitRequests::Query GroupCommit::query_for(EntryRead read) {
  std::string name = read.query.name;
  auto run = [this, read = std::move(read)](StateTable*) {
    return Answer{[this, read] { reader_->gather(read); }};
  };
  return {std::move(name), std::move(run)};
}

/// Begins a commit with these requests. Returns the reads that need not wait for it.
std::vector<EntryRead> GroupCommit::take_free_reads(Requests& requests) {
  std::vector<EntryRead> reads = std::exchange(early_reads_, {});
  if (is_settled_) {
    names_under_way_.reset();
  } else {
    // The request that they follow may be one that is held back, or repeated.
    const auto later = requests.queries.begin() + static_cast<std::ptrdiff_t>(queries_left_);
    std::vector<Requests::Query> queries;
    for (EntryRead& read : std::exchange(reads, {})) {
      queries.push_back(query_for(std::move(read)));
    }
    requests.queries.insert(later, queries.begin(), queries.end());
  }
  names_under_way_ |= std::exchange(next_names_, {});
  for (const EntryRead& read : reads) {
    names_under_way_[bit_of(read.query.name)] = true;  // so that no later read passes it
  }
  return reads;
}

/// One request in each turn, so that its answers leave before the next ones are read, and no other
/// call waits for more than one.
template <class Calls>
void GroupCommit::serve_in_turns(Calls& calls) {
  add_query([this, &calls](StateTable* table) {
    bool has_more = false;
    Answer answer = calls.serve(table, has_more);
    while (has_more && hurries_) {
      answers_.push_back(std::exchange(answer, calls.serve(table, has_more)));
    }
    if (has_more) {
      serve_in_turns(calls);
    }
    return answer;
  });
}

void GroupCommit::gather(EntryRead read) {
  if (gathered_reads_.add(std::move(read))) {
    serve_in_turns(gathered_reads_);
  }
}

void GroupCommit::list_due(DueQuery query, Callback<std::vector<Due>> done) {
  if (query.after.time != unsaved_due) {
    query.until = std::min(query.until, unsaved_due - base::Duration{1});
  }
  ask("", std::move(done), [this, query = std::move(query)](StateTable& table) {
    return damages_->noted(table.list_due(query));
  });
}

void GroupCommit::list_expired(DueQuery query, Callback<std::vector<base::ExpiredState>> done) {
  ask("", std::move(done), [this, query = std::move(query)](StateTable& table) {
    return damages_->noted(table.list_expired(query));
  });
}

/// A query without a name is never held back or repeated, and runs before the opens of its commit.
/// So an actor that starts after this call finds its state either gone or safe.
void GroupCommit::remove_unchanged(std::vector<base::StateRemoval> removals,
                                   Callback<std::size_t> done) {
  std::ranges::sort(removals, {}, [](const base::StateRemoval& each) -> const std::string& {
    return each.due.name;
  });
  ask("", std::move(done), [this, removals = std::move(removals)](StateTable& table) {
    const base::TimePoint began = clock_.now();
    auto removed = table.remove_unchanged(removals);
    if (removed) {
      note_commit(began);
    }
    return removed;
  });
}

void GroupCommit::keep_due_at_once(std::vector<std::string> names,
                                   Callback<std::vector<std::string>> done) {
  if (reader_ != nullptr) {
    reader_->keep_due_at_once(std::move(names), std::move(done));
  } else if (due_lookups_.add({std::move(names), std::move(done)})) {
    serve_in_turns(due_lookups_);
  }
}

void GroupCommit::sum_marks(const Callback<base::MarkSums>& done) {
  (reader_ != nullptr ? reader_ : this)->count_marks({}, done);
}

/// One part in each turn, because jobs wait for the reader's other answers.
void GroupCommit::count_marks(StateTable::MarkCount so_far, const Callback<base::MarkSums>& done) {
  Callback<StateTable::MarkCount> go_on = [this, done](Result<StateTable::MarkCount> count) {
    if (!count) {
      done(count.error());
    } else if (count->next.empty()) {
      done(std::move(count->sums));
    } else {
      count_marks(std::move(count).value(), done);
    }
  };
  ask_reader(std::move(go_on),
             [so_far = std::move(so_far)](StateTable& table) { return table.count_marks(so_far); });
}

void GroupCommit::list_marks(const base::MarkQuery& query, const Callback<base::MarkPage>& done) {
  TROUPE_CHECK(query.prefix.starts_with(base::QueueMark::key_prefix) && query.count_max > 0,
               "a page of marks needs their prefix, and room");
  (reader_ != nullptr ? reader_ : this)->ask_reader(done, [query](StateTable& table) {
    return table.list_marks(query);
  });
}

base::TimePoint GroupCommit::next_turn() const {
  return std::min({large_.next_turn(), pipeline_.receive_at(), pipeline_.send_at()});
}

bool GroupCommit::tidy() {
  if (pipeline_.size() == 0) {
    if (reader_ != nullptr) {  // a reader itself commits nothing
      pipeline_.measure();
    }
    return tidy_table();
  }
  if (++skipped_tidies_ % skipped_tidies_max == 0) {  // a query empties the pipeline
    add_query([this](StateTable* table) {
      if (table != nullptr) {
        tidy_table();
      }
      return Answer{[] {}};
    });
  }
  return false;
}

bool GroupCommit::tidy_table() {
  const bool has_more = table_->tidy();
  base::MutexLock lock(mutex_);
  old_snapshot_ = table_->old_snapshot();
  return has_more;
}

StateStore::Health GroupCommit::health() const {
  base::MutexLock lock(mutex_);
  Damages& damages = *damages_;
  base::MutexLock damages_lock(damages.mutex);
  return {.waiting = next_.size() + under_way_,
          .problem = problem_,
          .failing_since = failing_since_,
          .oldest_since = std::min(next_.since, under_way_since_),
          .damaged = damages.by_name.size(),
          .damage = damages.by_name.empty() ? "" : damages.by_name.begin()->second,
          .commits = commits_,
          .slow_commit = clock_.now() < slow_until_ ? last_commit_ : base::Duration{},
          .old_snapshot = old_snapshot_};
}

void GroupCommit::note_commit(base::TimePoint began) {
  const base::TimePoint now = clock_.now();
  base::MutexLock lock(mutex_);
  last_commit_ = now - began;
  commits_.add(last_commit_);
  slow_commits_ = last_commit_ >= slow_commit_min ? slow_commits_ + 1 : 0;
  slow_until_ = slow_commits_ >= slow_commits_min ? now + slow_commit_kept : base::TimePoint{};
}

void GroupCommit::note_pace(const Requests& left) {
  commit_time_.store(saves_pace_.commit_time(), std::memory_order_relaxed);
  base::MutexLock lock(mutex_);
  time_a_save_ = saves_pace_.time_a_request();
  time_an_open_ = opens_pace_.time_a_request();
  saves_under_way_ = left.saves.size();
  opens_under_way_ = left.opens.size();
  update_backlog();
}

void GroupCommit::update_backlog() {
  const auto saves = static_cast<std::int64_t>(saves_under_way_ + next_.saves.size());
  const auto opens = static_cast<std::int64_t>(opens_under_way_ + next_.opens.size());
  const base::Duration backlog = saves * time_a_save_ + opens * time_an_open_;
  // Each ask reads it, so a healthy store leaves it in their caches.
  if (backlog != backlog_.load(std::memory_order_relaxed)) {
    backlog_.store(backlog, std::memory_order_relaxed);
  }
}

template <class T, class Call>
void GroupCommit::ask(std::string name, Callback<T> done, Call call) {
  auto run = [done = std::move(done), call = std::move(call)](StateTable* table) {
    auto result = table != nullptr ? call(*table) : Result<T>{closed()};
    return Answer{[done, result = std::move(result)]() mutable { done(std::move(result)); }};
  };
  add(bit_of(name), [&](Requests& next) {
    next.queries.push_back({std::move(name), std::move(run)});
  });
}

template <class T, class Call>
void GroupCommit::ask_reader(Callback<T> done, Call call) {
  if (reader_ == nullptr) {
    ask("", std::move(done), with_second_try(std::move(call)));
    return;
  }
  add_query([this, done = std::move(done), call = std::move(call)](StateTable*) {
    return Answer{[this, done, call] { reader_->ask_reader(done, call); }};
  });
}

void GroupCommit::add_query(std::function<Answer(StateTable*)> run) {
  add(0, [&](Requests& next) { next.queries.push_back({"", std::move(run)}); });
}

template <class Add>
void GroupCommit::add(std::size_t bit, Add add_to, bool can_wait) {
  bool is_first = false;
  {
    base::MutexLock lock(mutex_);
    if (next_.size() == 0) {
      next_.since = clock_.now();
    }
    if (!can_wait) {
      is_first = end_gathering();
    } else if (!std::exchange(is_woken_, true)) {
      is_first = true;
      gathers_until_ = next_.since + gathering_time;
    }
    add_to(next_);
    next_names_[bit] = true;
    update_backlog();
  }
  if (is_first) {
    wake_();
  }
}

bool GroupCommit::end_gathering() {
  const bool has_gathered = std::exchange(gathers_until_, {}) != base::TimePoint{};
  return !std::exchange(is_woken_, true) || has_gathered;
}

base::TimePoint GroupCommit::gathers_until() const {
  base::MutexLock lock(mutex_);
  return is_settled_ ? gathers_until_ : base::TimePoint{};
}

base::Duration GroupCommit::commit() {
  Requests requests;
  std::vector<EntryRead> free_reads;
  {
    base::MutexLock lock(mutex_);
    std::swap(requests, next_);
    free_reads = take_free_reads(requests);
    // Large batches and small ones take turns. A caller that lacks room allocates with the lock.
    reserved_ = std::min(std::max(2 * requests.size(), reserved_ * 7 / 8), requests_reserved_max);
    next_.saves.reserve(reserved_);
    next_.save_index.reserve(reserved_);
    next_.opens.reserve(reserved_);
    is_woken_ = false;
    gathers_until_ = {};
    under_way_ += requests.size();
    saves_under_way_ = requests.saves.size();
    opens_under_way_ = requests.opens.size();
    under_way_since_ = requests.since = std::min(under_way_since_, requests.since);
  }
  for (EntryRead& read : free_reads) {
    reader_->gather(std::move(read));
  }
  last_batch_ = requests.size();
  const std::size_t saves = requests.saves.size();
  const bool overlaps =
      !hurries_ && failures_ == 0 && large_.size() == 0 && pipeline_.fits(requests);
  const Result<void> done = overlaps ? overlap(requests) : take_turn(requests);
  const bool has_more = done && ((!overlaps && requests.size() > 0) || next_turn() <= clock_.now());
  const std::size_t held = large_.size() + pipeline_.size();
  if (done) {
    requests.since = clock_.now();  // the table works; they only wait for their turn
  }
  const std::string problem = done ? "" : done.error().text();
  if (!done && failures_++ == 0) {
    base::log(base::LogLevel::error, "store", "state cannot be stored: {}", problem);
  } else if (done && std::exchange(failures_, 0) > 0) {
    base::log(base::LogLevel::info, "store", "state is stored again");
  }
  {
    base::MutexLock lock(mutex_);
    under_way_ = held;
    is_settled_ = held + requests.size() == 0;
    queries_left_ = requests.queries.size();
    under_way_since_ = held > 0 ? requests.since : base::time_never;
    // New requests do not shorten the pause.
    is_woken_ = is_woken_ || (!done && requests.size() + held > 0);
    problem_ = problem;
    failing_since_ = done ? base::time_never : std::min(failing_since_, clock_.now());
    // They count until answer(). In a simulation, that is when the commit's time has passed.
    saves_under_way_ = saves - std::min(saves, requests.saves.size());
    if (requests.size() > 0) {  // to be repeated
      requests.append(std::move(next_));
      next_ = std::move(requests);
    }
    opens_under_way_ = 0;
    update_backlog();
  }
  if (has_more) {
    wake_();
  }
  return done ? base::Duration{} : between_attempts.delay(failures_, random_);
}

void GroupCommit::answer() {
  if (backlog_.load(std::memory_order_relaxed) != base::Duration{}) {
    base::MutexLock lock(mutex_);
    saves_under_way_ = 0;
    update_backlog();
  }
  for (const Answer& answer : std::exchange(answers_, {})) {
    answer();
  }
}

/// Leaves the requests that have to wait, or to be repeated.
Result<void> GroupCommit::overlap(Requests& requests) {
  if (pipeline_.receive_at() <= clock_.now()) {
    if (auto received = receive(requests); !received) {
      return received;
    }
  }
  refuse_later_saves(requests);
  pipeline_.send(requests);
  return {};
}

Result<void> GroupCommit::receive(Requests& requests) {
  auto batch = pipeline_.receive(requests);
  if (!batch) {
    return batch.error();
  }
  if (const std::size_t saves = batch->requests.saves.size(); saves > 0) {
    note_commit(batch->sent_at);
    saves_pace_.note(saves, clock_.now() - batch->sent_at, clock_.now(), pipeline_.round_trip());
    confirm_saves(batch->requests, saves);
  } else {
    confirm_opens(batch->requests, batch->requests.opens.size(), batch->sent_at);
  }
  return {};
}

/// As overlap(), but the table has one request at a time.
Result<void> GroupCommit::take_turn(Requests& requests) {
  while (pipeline_.size() > 0) {
    if (auto received = receive(requests); !received) {
      return received;
    }
    answer();
  }
  const Result<void> chosen = choose(requests);
  const Result<void> carried_out = carry_out(requests);
  requests.append(large_.end_commit());
  return carried_out ? chosen : carried_out;
}

/// Leaves the requests of this commit. Fails if values cannot be written ahead.
Result<void> GroupCommit::choose(Requests& requests) {
  if (!hurries_) {
    large_.hold_back(requests);
    return large_.take_turn(requests);
  }
  Requests all = large_.release_all();
  all.since = requests.since;
  all.append(std::move(requests));
  requests = std::move(all);
  return {};
}

/// Leaves the requests that have to be repeated. Saves come first, so that whoever opens a name on
/// this node finds what its holder before has saved.
Result<void> GroupCommit::carry_out(Requests& requests) {
  refuse_later_saves(requests);
  const Result<void> saved = save_all(requests);
  if (reader_ != nullptr && (!requests.queries.empty() || !requests.opens.empty())) {
    answer();  // each of them takes another round trip
  }
  for (const Requests::Query& query : std::exchange(requests.queries, {})) {
    answers_.push_back(query.run(table_.get()));
  }
  return saved && !requests.opens.empty() ? open_some(requests) : saved;
}

Result<void> GroupCommit::save_all(Requests& requests) {
  Result<void> result;
  std::size_t saved = 0;
  base::TimePoint answered_at = clock_.now();
  while (result && saved < requests.saves.size()) {
    const base::TimePoint began = clock_.now();
    if (saved > 0 && began - answered_at >= answer_wait_max) {
      confirm_saves(requests, std::exchange(saved, 0));
      answer();
      answered_at = began;
    }
    const auto left = std::span{requests.saves}.subspan(saved);
    const std::size_t count_max = std::min(left.size(), saves_pace_.batch_size());
    std::size_t count = 0;
    std::size_t bytes = 0;
    for (; count < count_max && bytes < batch_bytes_max; ++count) {
      bytes += bytes_left_of(left[count]);
    }
    const bool opens_follow = count == left.size() && requests.queries.empty();
    result = table_->save_before(
        left.first(count), opens_follow ? next_opens(requests) : std::span<StateTable::Open>{});
    if (result) {
      note_commit(began);
      const base::TimePoint now = clock_.now();
      saves_pace_.note(count + bytes / bytes_like_a_request, now - began, now, pipeline_.round_trip());
      saved += count;
    } else {
      std::ranges::for_each(left, [](StateTable::Save& each) { each.ahead.clear(); });
      saves_pace_.note_failure(count);
    }
  }
  if (saved > 0) {
    confirm_saves(requests, saved);
  }
  return result;
}

/// Call it right before saves go to the table. A holder has at most one save among the requests,
/// and that never leaves while an earlier one is under way.
void GroupCommit::refuse_later_saves(Requests& requests) {
  if (refused_.is_empty()) {
    return;
  }
  if (Requests later = refused_.take_saves(requests); !later.saves.empty()) {
    answer_saves(std::move(later.saves));
  }
}

void GroupCommit::answer_saves(std::vector<StateTable::Save> saves) {
  answers_.push_back([saves = std::move(saves)] {
    for (const StateTable::Save& each : saves) {
      call_back(each, each.is_refused ? Result<void>{refused(each)} : Result<void>{});
    }
  });
}

/// Takes the first saves, which are stored or refused.
void GroupCommit::confirm_saves(Requests& requests, std::size_t count) {
  for (const StateTable::Save& each : std::span{requests.saves}.first(count)) {
    if (each.is_refused) {
      refused_.note_refused(each);
    }
  }
  answer_saves(take_first(requests.saves, count));
  requests.save_index = {};
  for (std::size_t i = 0; i < requests.saves.size(); ++i) {
    requests.index_of(requests.saves[i], i);
  }
  note_pace(requests);
}

/// One batch only, so that running actors can save while many others start.
std::span<StateTable::Open> GroupCommit::next_opens(Requests& requests) const {
  const auto fresh = std::span{requests.opens}.subspan(count_unfinished(requests));
  return fresh.first(std::min(fresh.size(), opens_pace_.batch_size()));
}

Result<void> GroupCommit::open_some(Requests& requests) {
  // The unfinished ones take no place in the batch, or small states would wait for large ones.
  const auto batch =
      std::span{requests.opens}.first(count_unfinished(requests) + next_opens(requests).size());
  const base::TimePoint began = clock_.now();
  const Result<void> result = table_->open_in_turns(batch);
  if (!result) {
    for (StateTable::Open& each : batch) {
      each.is_unfinished = false;  // so that smaller batches can find the one that fails
    }
    opens_pace_.note_failure(batch.size());
    if (batch.size() == 1) {  // a bad block in its state must not keep others from starting
      const std::string name = batch.front().name;
      std::ranges::stable_partition(requests.opens,
                                    [&](const auto& each) { return each.name != name; });
    }
    return result;
  }
  const auto unfinished =
      std::ranges::stable_partition(batch, std::not_fn(&StateTable::Open::is_unfinished));
  if (unfinished.size() < batch.size()) {
    confirm_opens(requests, batch.size() - unfinished.size(), began);
  }
  return result;
}

/// Takes the first opens, which have their answers.
void GroupCommit::confirm_opens(Requests& requests, std::size_t count, base::TimePoint began) {
  const base::TimePoint now = clock_.now();
  opens_pace_.note(count, now - began, now, pipeline_.round_trip());
  for (const StateTable::Open& each : std::span{requests.opens}.first(count)) {
    damages_->note(each.name, each.damage);
    refused_.note_opened(each);
  }
  answers_.push_back([opens = take_first(requests.opens, count)]() mutable {
    for (StateTable::Open& each : opens) {
      each.done(take_answer(each));
    }
  });
  note_pace(requests);
}

void GroupCommit::Damages::note(const std::string& name, const std::string& damage) {
  base::MutexLock lock(mutex);
  if (damage.empty()) {
    by_name.erase(name);
  } else if (by_name.size() < damages_max) {
    by_name[name] = damage;
  }
}

}  // namespace troupe::store
