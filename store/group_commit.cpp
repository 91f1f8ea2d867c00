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

std::size_t bytes_of(const State& state) {
  std::size_t bytes = state.fields.size();
  for (const auto& [key, value] : state.entries) {
    bytes += key.size() + value.size();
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
void move_to_end(std::vector<T>& to, std::vector<T>&& from) {
  to.insert(to.end(), std::move_iterator{from.begin()}, std::move_iterator{from.end()});
}

}  // namespace

GroupCommit::GroupCommit(std::unique_ptr<StateTable> table, const base::Clock& clock,
                         base::Random random, std::function<void()> wake)
    : table_(std::move(table)), clock_(clock), wake_(std::move(wake)), random_(random) {}

GroupCommit::~GroupCommit() {
  Requests left;
  {
    base::MutexLock lock(mutex_);
    std::swap(left, next_);
  }
  for (const auto& callbacks : left.save_callbacks) {
    for (const auto& done : callbacks) {
      done(closed());
    }
  }
  for (const Query& query : left.queries) {
    query(nullptr)();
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
  state.due = std::max(state.due, due_at_once);  // the first page of list_due() begins there
  add([&](Requests& next) {
    std::vector<Callback<void>> callbacks;
    callbacks.push_back(std::move(done));
    next.add({.name = std::move(name), .epoch = epoch, .state = std::move(state)},
             std::move(callbacks));
  });
}

void GroupCommit::read(std::string name, Callback<State> done) {
  ask(std::move(done), [name = std::move(name)](StateTable& table) { return table.read(name); });
}

void GroupCommit::erase(std::string name, Callback<void> done) {
  ask(std::move(done), [name = std::move(name)](StateTable& table) { return table.erase(name); });
}

void GroupCommit::list(std::string prefix, Callback<std::vector<StateStore::Row>> done) {
  ask(std::move(done),
      [prefix = std::move(prefix)](StateTable& table) { return table.list(prefix); });
}

void GroupCommit::list_due(DueQuery query, Callback<std::vector<Due>> done) {
  ask(std::move(done),
      [query = std::move(query)](StateTable& table) { return table.list_due(query); });
}

StateStore::Health GroupCommit::health() const {
  base::MutexLock lock(mutex_);
  return {
      .waiting = next_.size() + under_way_, .problem = problem_, .failing_since = failing_since_};
}

template <class T, class Call>
void GroupCommit::ask(Callback<T> done, Call call) {
  add([&](Requests& next) {
    next.queries.push_back([done = std::move(done), call = std::move(call)](StateTable* table) {
      return Answer{
          [done, result = table != nullptr ? call(*table) : Result<T>{closed()}] { done(result); }};
    });
  });
}

void GroupCommit::add(const std::function<void(Requests&)>& add_to) {
  bool is_first = false;
  {
    base::MutexLock lock(mutex_);
    is_first = next_.size() == 0;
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
    under_way_ = requests.size();
  }
  const Result<void> done = carry_out(requests);
  const std::string problem = done ? "" : done.error().text();
  if (!done && failures_++ == 0) {
    base::log(base::LogLevel::error, "store", "state cannot be stored: {}", problem);
  } else if (done && std::exchange(failures_, 0) > 0) {
    base::log(base::LogLevel::info, "store", "state is stored again");
  }
  {
    base::MutexLock lock(mutex_);
    under_way_ = 0;
    problem_ = problem;
    failing_since_ = done ? base::time_never : std::min(failing_since_, clock_.now());
    if (requests.size() > 0) {  // to be repeated
      requests.append(std::move(next_));
      next_ = std::move(requests);
    }
  }
  return done ? base::Duration{} : between_attempts.delay(failures_, random_);
}

void GroupCommit::answer() {
  for (const Answer& answer : std::exchange(answers_, {})) {
    answer();
  }
}

/// Leaves the requests that have to be repeated. Saves come first, so that whoever opens a name on
/// this node finds what its holder before has saved.
Result<void> GroupCommit::carry_out(Requests& requests) {
  Result<void> result;
  if (!requests.saves.empty()) {
    result = save_all(requests.saves);
    if (result) {
      answers_.push_back(
          [saves = std::move(requests.saves), callbacks = std::move(requests.save_callbacks)] {
            for (std::size_t i = 0; i < saves.size(); ++i) {
              for (const auto& done : callbacks[i]) {
                done(saves[i].is_refused ? Result<void>{refused(saves[i].name)} : Result<void>{});
              }
            }
          });
      requests.saves.clear();
      requests.save_callbacks.clear();
      requests.save_index.clear();
    }
  }
  for (const Query& query : std::exchange(requests.queries, {})) {
    answers_.push_back(query(table_.get()));
  }
  if (result && !requests.opens.empty()) {
    result = table_->open(requests.opens);
    if (result) {
      answers_.push_back(
          [opens = std::move(requests.opens),
           callbacks = std::move(requests.open_callbacks)]() mutable {
            for (std::size_t i = 0; i < opens.size(); ++i) {
              callbacks[i](answer_to(std::move(opens[i])));
            }
          });
      requests.opens.clear();
      requests.open_callbacks.clear();
    }
  }
  return result;
}

Result<void> GroupCommit::save_all(std::span<StateTable::Save> saves) {
  while (!saves.empty()) {
    std::size_t count = 0;
    for (std::size_t bytes = 0; count < saves.size() && bytes < batch_bytes_max; ++count) {
      bytes += bytes_of(saves[count].state);
    }
    if (auto saved = table_->save(saves.first(count)); !saved) {
      return saved;  // all are repeated, which changes nothing for those that are stored
    }
    saves = saves.subspan(count);
  }
  return {};
}

void GroupCommit::Requests::add(StateTable::Save save, std::vector<Callback<void>> done) {
  const auto [at, is_new] = save_index.try_emplace({save.name, save.epoch}, saves.size());
  if (is_new) {
    saves.push_back(std::move(save));
    save_callbacks.push_back(std::move(done));
  } else {
    saves[at->second].state.apply(std::move(save.state));
    move_to_end(save_callbacks[at->second], std::move(done));
  }
}

void GroupCommit::Requests::append(Requests later) {
  for (std::size_t i = 0; i < later.saves.size(); ++i) {
    add(std::move(later.saves[i]), std::move(later.save_callbacks[i]));
  }
  move_to_end(opens, std::move(later.opens));
  move_to_end(open_callbacks, std::move(later.open_callbacks));
  move_to_end(queries, std::move(later.queries));
}

}  // namespace troupe::store
