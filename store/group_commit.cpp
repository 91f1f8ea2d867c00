#include "store/group_commit.hpp"

#include <algorithm>
#include <iterator>

#include "base/log.hpp"

namespace troupe::store {

using base::Errc;
using base::Error;
using base::Result;

namespace {

constexpr base::Backoff between_attempts{.min = std::chrono::milliseconds{10},
                                         .max = std::chrono::seconds{1}};

/// A database refuses a request of some GB, and so much may gather while it does not answer.
constexpr std::size_t batch_bytes_max = std::size_t{16} << 20U;
constexpr std::size_t saves_reserved_max = 512;
constexpr std::size_t damages_max = 1'000;
constexpr base::Duration slow_commit_min = std::chrono::milliseconds{250};
constexpr std::uint32_t slow_commits_min = 3;
constexpr base::Duration slow_commit_kept = std::chrono::seconds{2};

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
Error refused(const std::string& name) {
  return {Errc::refused, "'" + name + "' has another holder, or its state was erased"};
}

Result<State> answer_to(StateTable::Open open) {
  if (open.is_refused) {
    return refused(open.name);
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

/// A server may have closed an idle connection. The table then makes a new one.
template <class Call>
auto with_second_try(Call call) {
  return [call = std::move(call)](StateTable& table) {
    auto result = call(table);
    if (!result && result.error().code == Errc::unavailable) {
      return call(table);
    }
    return result;
  };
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
  Requests left = large_.release_all();
  {
    base::MutexLock lock(mutex_);
    left.append(std::exchange(next_, {}));
  }
  for (const auto& done : left.save_callbacks) {
    done(closed());
  }
  for (const Requests::Query& query : left.queries) {
    query.run(nullptr)();
  }
  for (const auto& done : left.open_callbacks) {
    done(closed());
  }
}

void GroupCommit::open(std::string name, std::uint64_t epoch, Callback<State> done) {
  add([&](Requests& next) {
    next.opens.push_back({.name = std::move(name), .epoch = epoch, .state = {}});
    next.open_callbacks.push_back(std::move(done));
  });
}

void GroupCommit::save(std::string name, std::uint64_t epoch, State state, Callback<void> done) {
  // The first page of list_due() begins with due_at_once.
  state.due = state.due == unsaved_due ? never_due : std::max(state.due, due_at_once);
  add([&](Requests& next) {
    next.add({.name = std::move(name), .epoch = epoch, .state = std::move(state)},
             {std::move(done)});
  });
}

void GroupCommit::read(std::string name, Callback<State> done) {
  auto call = with_second_try([name](StateTable& table) { return table.read(name); });
  ask(std::move(name), std::move(done), std::move(call));
}

void GroupCommit::erase(std::string name, Callback<void> done) {
  ask(name, std::move(done), [this, name](StateTable& table) {
    auto erased = table.erase(name);
    if (erased) {
      note_damage(name, "");
    }
    return erased;
  });
}

void GroupCommit::set_fields(std::string name, base::Bytes fields, Callback<void> done) {
  ask(name, std::move(done), [this, name, fields = std::move(fields)](StateTable& table) {
    auto set = table.set_fields(name, fields);
    if (set) {
      note_damage(name, "");
    }
    return set;
  });
}

void GroupCommit::list(std::string prefix, Callback<std::vector<StateStore::Row>> done) {
  ask_reader("", std::move(done),
             [prefix = std::move(prefix)](StateTable& table) { return table.list(prefix); });
}

void GroupCommit::list_page(PageQuery query, Callback<Page> done) {
  query.count_max = std::max<std::size_t>(query.count_max, 1);
  ask_reader("", std::move(done),
             [query = std::move(query)](StateTable& table) { return table.list_page(query); });
}

void GroupCommit::read_entries(EntryQuery query, Callback<EntryPage> done) {
  query.count_max = std::max<std::size_t>(query.count_max, 1);
  std::string name = query.name;
  ask_reader(std::move(name), std::move(done),
             [query = std::move(query)](StateTable& table) { return table.read_entries(query); });
}

void GroupCommit::list_due(DueQuery query, Callback<std::vector<Due>> done) {
  if (query.after.time != unsaved_due) {
    query.until = std::min(query.until, unsaved_due - base::Duration{1});
  }
  ask("", std::move(done), [this, query = std::move(query)](StateTable& table) {
    auto page = table.list_due(query);
    if (!page && page.error().code == Errc::malformed) {
      note_damage("", page.error().context);  // no start of an actor would report it
    }
    return page;
  });
}

StateStore::Health GroupCommit::health() const {
  base::MutexLock lock(mutex_);
  return {.waiting = next_.size() + under_way_,
          .problem = problem_,
          .failing_since = failing_since_,
          .oldest_since = std::min(next_.since, under_way_since_),
          .damaged = damages_.size(),
          .damage = damages_.empty() ? "" : damages_.begin()->second,
          .commits = commits_,
          .slow_commit = clock_.now() < slow_until_ ? last_commit_ : base::Duration{}};
}

void GroupCommit::note_commit(base::TimePoint began) {
  const base::TimePoint now = clock_.now();
  base::MutexLock lock(mutex_);
  last_commit_ = now - began;
  commits_.add(last_commit_);
  slow_commits_ = last_commit_ >= slow_commit_min ? slow_commits_ + 1 : 0;
  slow_until_ = slow_commits_ >= slow_commits_min ? now + slow_commit_kept : base::TimePoint{};
}

template <class T, class Call>
void GroupCommit::ask(std::string name, Callback<T> done, Call call) {
  auto run = [done = std::move(done), call = std::move(call)](StateTable* table) {
    auto result = table != nullptr ? call(*table) : Result<T>{closed()};
    return Answer{[done, result = std::move(result)]() mutable { done(std::move(result)); }};
  };
  add([&](Requests& next) { next.queries.push_back({std::move(name), std::move(run)}); });
}

template <class T, class Call>
void GroupCommit::ask_reader(std::string name, Callback<T> done, Call call) {
  if (reader_ == nullptr) {
    ask(std::move(name), std::move(done), with_second_try(std::move(call)));
    return;
  }
  auto run = [this, done = std::move(done), call = std::move(call)](StateTable*) {
    return Answer{[this, done, call] { reader_->ask_reader("", done, call); }};
  };
  add([&](Requests& next) { next.queries.push_back({std::move(name), std::move(run)}); });
}

template <class Add>
void GroupCommit::add(Add add_to) {
  bool is_first = false;
  {
    base::MutexLock lock(mutex_);
    is_first = !std::exchange(is_woken_, true);
    if (next_.size() == 0) {
      next_.since = clock_.now();
    }
    add_to(next_);
  }
  if (is_first) {
    wake_();
  }
}

base::Duration GroupCommit::commit() {
  Requests requests;
  {
    base::MutexLock lock(mutex_);
    std::swap(requests, next_);
    next_.saves.reserve(std::min(2 * requests.saves.size(), saves_reserved_max));
    next_.save_callbacks.reserve(next_.saves.capacity());
    next_.save_index.reserve(next_.saves.capacity());
    is_woken_ = false;
    under_way_ += requests.size();
    under_way_since_ = requests.since = std::min(under_way_since_, requests.since);
  }
  last_batch_ = requests.size();
  const Result<void> chosen = choose(requests);
  const Result<void> carried_out = carry_out(requests);
  const Result<void> done = carried_out ? chosen : carried_out;
  requests.append(large_.end_commit());
  const bool has_more = done && (requests.size() > 0 || next_turn() <= clock_.now());
  const std::size_t held = large_.size();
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
    under_way_since_ = held > 0 ? requests.since : base::time_never;
    // New requests do not shorten the pause.
    is_woken_ = is_woken_ || (!done && requests.size() + held > 0);
    problem_ = problem;
    failing_since_ = done ? base::time_never : std::min(failing_since_, clock_.now());
    if (requests.size() > 0) {  // to be repeated
      requests.append(std::move(next_));
      next_ = std::move(requests);
    }
  }
  if (has_more) {
    wake_();
  }
  return done ? base::Duration{} : between_attempts.delay(failures_, random_);
}

void GroupCommit::answer() {
  for (const Answer& answer : std::exchange(answers_, {})) {
    answer();
  }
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
  const Result<void> saved = save_all(requests);
  for (const Requests::Query& query : std::exchange(requests.queries, {})) {
    answers_.push_back(query.run(table_.get()));
  }
  return saved && !requests.opens.empty() ? open_some(requests) : saved;
}

Result<void> GroupCommit::save_all(Requests& requests) {
  Result<void> result;
  std::size_t saved = 0;
  while (result && saved < requests.saves.size()) {
    const auto left = std::span{requests.saves}.subspan(saved);
    const std::size_t count_max = std::min(left.size(), saves_size_.count);
    std::size_t count = 0;
    for (std::size_t bytes = 0; count < count_max && bytes < batch_bytes_max; ++count) {
      bytes += bytes_left_of(left[count]);
    }
    const base::TimePoint began = clock_.now();
    result = table_->save(left.first(count));
    if (result) {
      note_commit(began);
    } else {
      std::ranges::for_each(left, [](StateTable::Save& each) { each.ahead.clear(); });
    }
    saves_size_.adapt(count, !result);
    saved += result ? count : 0;
  }
  if (saved == 0) {
    return result;
  }
  answers_.push_back([saves = take_first(requests.saves, saved),
                      callbacks = take_first(requests.save_callbacks, saved)] {
    for (std::size_t i = 0; i < saves.size(); ++i) {
      callbacks[i](saves[i].is_refused ? Result<void>{refused(saves[i].name)} : Result<void>{});
    }
  });
  requests.save_index = {};
  for (std::size_t i = 0; i < requests.saves.size(); ++i) {
    requests.index_of(requests.saves[i], i);
  }
  return result;
}

/// One batch only, so that running actors can save while many others start.
Result<void> GroupCommit::open_some(Requests& requests) {
  const auto batch =
      std::span{requests.opens}.first(std::min(requests.opens.size(), opens_size_.count));
  const Result<void> result = table_->open(batch);
  opens_size_.adapt(batch.size(), !result);
  if (!result) {
    return result;
  }
  for (const StateTable::Open& each : batch) {
    note_damage(each.name, each.damage);
  }
  answers_.push_back([opens = take_first(requests.opens, batch.size()),
                      callbacks = take_first(requests.open_callbacks, batch.size())]() mutable {
    for (std::size_t i = 0; i < opens.size(); ++i) {
      callbacks[i](answer_to(std::move(opens[i])));
    }
  });
  return result;
}

void GroupCommit::note_damage(const std::string& name, const std::string& damage) {
  base::MutexLock lock(mutex_);
  if (damage.empty()) {
    damages_.erase(name);
  } else if (damages_.size() < damages_max) {
    damages_[name] = damage;
  }
}

void GroupCommit::BatchSize::adapt(std::size_t tried, bool has_failed) {
  if (has_failed) {
    *this = {.count = std::max<std::size_t>(tried / 2, 1)};
  } else if (++successes == 2) {
    *this = {.count = std::min(count * 2, max)};
  }
}

}  // namespace troupe::store
