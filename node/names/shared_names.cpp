#include "node/names/shared_names.hpp"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <future>
#include <map>
#include <system_error>
#include <utility>

#include "base/clock.hpp"
#include "base/log.hpp"
#include "base/thread_name.hpp"
#include "base/wire/ids_wire.hpp"
#include "node/names/death_note.hpp"
#include "registry/names/log_entry.hpp"

namespace troupe::node {

using registry::Ending;
using Entry = registry::LogEntry;

namespace {

/// The whole notes in a folder, by their paths.
std::map<std::string, base::ProcessDeath> read_death_notes(const std::string& folder) {
  std::map<std::string, base::ProcessDeath> deaths;
  std::error_code ignored;  // a missing folder has no notes
  for (const auto& file : std::filesystem::directory_iterator{folder, ignored}) {
    DeathNote note;
    if (file.path().extension() == DeathNote::file_ending &&
        std::ifstream{file.path()}.read(reinterpret_cast<char*>(&note), sizeof note)) {
      deaths.emplace(file.path().string(), note.death());
    }
  }
  return deaths;
}

}  // namespace

class SharedNames::State final : public store::StateMachine {
 public:
  State(std::function<bool(const base::NodeId&)> may_act, LossWatch& losses)
      : may_act_(std::move(may_act)), losses_(losses) {}

  void apply(base::ByteView bytes) override {
    if (const auto entry = base::from_wire<Entry>(bytes)) {
      registry::apply_log_entry(names_, *entry);
      if (entry->checked) {
        losses_.on_check(entry->life, *entry->checked);
      }
    }
  }
  [[nodiscard]] base::Bytes snapshot() const override { return names_.snapshot(); }
  [[nodiscard]] bool restore(base::ByteView snapshot) override { return names_.restore(snapshot); }
  void reboot() override { names_.reboot(base::wall_clock_ms() * 1000, may_act_); }
  void on_commits_lost() override { losses_.on_commits_lost(); }
  void on_other_history(std::uint64_t server, bool is_loss_unlikely) override {
    losses_.on_other_history(server, is_loss_unlikely);
  }
  [[nodiscard]] const registry::StoreState& names() const { return names_; }

 private:
  const std::function<bool(const base::NodeId&)> may_act_;
  LossWatch& losses_;
  registry::StoreState names_;
};

SharedNames::SharedNames(std::string locks, base::NodeId life, OpenLog open_log,
                         NoteLease note_lease, std::shared_ptr<LossWatch> losses)
    : locks_(std::move(locks)),
      life_(std::move(life)),
      open_log_(std::move(open_log)),
      note_lease_(std::move(note_lease)),
      losses_(std::move(losses)),
      thread_([this] { run(); }) {}

SharedNames::~SharedNames() {
  (void)close();
  thread_.join();
}

bool SharedNames::close() {
  base::MutexLock lock{mutex_};
  is_stopping_ = true;
  if (opened_log_ != nullptr) {
    opened_log_->abandon();
  }
  changed_.notify_all();
  return changed_.wait_for(mutex_, std::chrono::milliseconds{100},
                           [this]() TROUPE_REQUIRES(mutex_) { return has_stopped_; });
}

void SharedNames::ask(const base::NodeId& life, registry::StoreRequest request, Answered done) {
  Request next{life, std::move(request), std::move(done)};
  {
    base::MutexLock lock{mutex_};
    const auto waiting =
        std::ranges::find_if(requests_, [&](const Request& each) { return each.life == life; });
    if (waiting == requests_.end()) {
      requests_.push_back(std::move(next));
    } else {
      std::swap(*waiting, next);
    }
  }
  changed_.notify_one();
}

void SharedNames::sync(Synced done) {
  {
    base::MutexLock lock{mutex_};
    syncs_.push_back(std::move(done));
  }
  changed_.notify_one();
}

std::string SharedNames::problem() const {
  base::MutexLock lock{mutex_};
  return problem_;
}

void SharedNames::run() {
  base::name_this_thread("names");
  for (;;) {
    std::vector<Request> requests;
    std::vector<Synced> syncs;
    {
      base::MutexLock lock{mutex_};
      while (requests_.empty() && syncs_.empty() && !is_stopping_) {
        changed_.wait(lock);
      }
      if (is_stopping_) {
        // Only the end of a life in the store would remove its file.
        if (std::error_code ignored; lock_ && has_only_looked_) {
          std::filesystem::remove(lock_of(life_), ignored);
        }
        lock_.reset();
        has_stopped_ = true;
        changed_.notify_all();
        return;
      }
      requests.swap(requests_);
      syncs.swap(syncs_);
    }
    const auto done = carry_out(requests);
    if (!syncs.empty()) {
      begin_sync(std::move(syncs), done);
    }
    std::string problem = done ? "" : done.error().text();
    bool is_new = false;
    {
      base::MutexLock lock{mutex_};
      is_new = problem != problem_ && !is_stopping_;
      problem_ = problem;
    }
    if (is_new && !problem.empty()) {
      base::log(base::LogLevel::error, "node", "the store of names does not work: {}", problem);
    }
  }
}

std::string SharedNames::lock_of(const base::NodeId& life) const {
  return locks_ + "/" + life.name + "." + std::to_string(life.incarnation) + ".lock";
}

base::Result<void> SharedNames::open() {
  if (log_ == nullptr) {
    // The log may take a new container for a reboot. A node of another machine has its lease then.
    state_ = std::make_unique<State>(
        [this](const base::NodeId& life) { return !store::is_owner_dead(lock_of(life)); },
        *losses_);
    state_->reboot();  // a new store begins with epochs above those of a deleted one
    auto log = open_log_(*state_);
    if (!log) {
      return log.error();
    }
    log_ = std::move(log).value();
    base::MutexLock lock{mutex_};
    opened_log_ = log_.get();
  }
  // Not earlier: an upgrade of the store takes each lock for that of an old node.
  if (!lock_ && !locks_.empty()) {
    auto lock = store::ProcessLock::take(lock_of(life_));
    if (!lock) {
      return lock.error();
    }
    lock_.emplace(std::move(lock).value());
  }
  return {};
}

/// No request is answered from a log that went back before the log says so.
base::Result<void> SharedNames::read_log() {
  for (;;) {
    if (auto read = log_->read(); !read) {
      return read;
    }
    const base::WallTime now{std::chrono::milliseconds{base::wall_clock_ms()}};
    const std::optional<Entry> report = losses_->on_read(state_->names(), life_, now);
    if (!report) {
      if (losses_->is_settled()) {
        log_->settle(state_->names().boot());
      }
      return {};
    }
    if (auto added = log_->append(base::to_wire(*report)); !added) {
      return added;
    }
    losses_->on_reported();
  }
}

/// A loss goes into the log first, because the other nodes take a renewal as proof of none.
base::Result<void> SharedNames::append(Entry entry) {
  const auto add = [&] {
    // A node that asks through this one has not seen the server.
    entry.checked = entry.life.name == life_.name ? losses_->new_server() : std::nullopt;
    return log_->append(base::to_wire(entry));
  };
  if (!losses_->has_news()) {
    if (auto added = add(); added || !losses_->has_news()) {
      return added;
    }
  }
  const base::Result<void> read = read_log();
  return read ? add() : read;
}

void SharedNames::begin_sync(std::vector<Synced> waiting, const base::Result<void>& read) {
  const std::uint64_t boot = read ? state_->names().boot() : 0;
  const auto tell = [boot, waiting = std::move(waiting)](const base::Result<void>& synced) {
    for (const Synced& done : waiting) {
      done(synced ? base::Result<std::uint64_t>{boot} : synced.error());
    }
  };
  if (read) {
    log_->sync(tell);
  } else {
    tell(read);
  }
}

base::Result<void> SharedNames::sync_before_answers(const std::vector<Request>& requests) {
  // The next process of a node has to learn of this incarnation, also after a power cut.
  const bool has_new_life =
      std::ranges::any_of(requests, [](const Request& each) { return each.request.number == 1; });
  if (!has_new_life && !state_->names().has_outrun(synced_revision_)) {
    return {};
  }
  const auto result = std::make_shared<std::promise<base::Result<void>>>();
  log_->sync([result](const base::Result<void>& synced) { result->set_value(synced); });
  base::Result<void> synced = result->get_future().get();
  synced_revision_ = synced ? state_->names().revision() : synced_revision_;
  return synced;
}

/// A calendar that went back may give a process the incarnation of a dead one. The store would take
/// its requests for repetitions.
base::Result<void> SharedNames::refuse_used_life(std::vector<Request>& requests) {
  const auto own = std::ranges::find(requests, life_, &Request::life);
  if (is_life_new_ || own == requests.end() || own->request.number != 1) {
    return {};
  }
  if (auto read = read_log(); !read) {
    return read;
  }
  is_life_new_ = !state_->names().knows(life_);
  if (!is_life_new_) {
    own->done(state_->names().refusal(life_, own->request));
    requests.erase(own);
    return {};
  }
  const base::Result<void> passed = pass_earlier_epochs();
  is_life_new_ = passed.ok();
  return passed;
}

/// The store may be a backup that was restored while no node ran. The epochs that were given out
/// after the backup are still below the clock's, and must not come again (G10).
base::Result<void> SharedNames::pass_earlier_epochs() {
  const std::uint64_t epoch_min = base::wall_clock_ms() * 1000;
  // With the store's own boot, this entry would end all lives.
  if (state_->names().revision() >= epoch_min || state_->names().boot() == 0) {
    return {};
  }
  return append({life_, {.boot = 0, .epoch_min = epoch_min}, true});
}

registry::StoreAnswer SharedNames::answer(const Request& asked) const {
  registry::StoreAnswer answer = state_->names().answer(asked.life, asked.request);
  for (const registry::Life& life : answer.lives) {
    if (asked.request.is_look() && !locks_.empty() && store::is_owner_dead(lock_of(life.id))) {
      answer.gone.push_back(life.id);
    }
  }
  return answer;
}

/// A repetition renews nothing. In a turn of its own it would hold up the next renewal, whose lease
/// counts from its sending, and would be over before a distant store has answered.
void SharedNames::take_repetitions(std::vector<Request>& answered) {
  const base::MutexLock lock{mutex_};
  for (auto next = requests_.begin(); next != requests_.end();) {
    const auto is_same = [&](const Request& each) {
      return each.life == next->life && each.request.number == next->request.number;
    };
    // All looks have the number 0, and each may report something else.
    if (next->request.is_look() || std::ranges::none_of(answered, is_same)) {
      ++next;
      continue;
    }
    // It gets the answer too, because a node that asks through this one has given up the first.
    answered.push_back(std::move(*next));
    next = requests_.erase(next);
  }
}

base::Result<void> SharedNames::carry_out(std::vector<Request>& requests) {
  has_only_looked_ = has_only_looked_ && std::ranges::all_of(requests, &registry::StoreRequest::is_look,
                                                             &Request::request);
  if (auto opened = open(); !opened) {
    return opened;
  }
  if (auto looked = refuse_used_life(requests); !looked) {
    return looked;
  }
  std::vector<base::NodeId> dead;
  std::map<std::string, base::ProcessDeath> notes;
  for (Request& each : requests) {
    if (each.request.only_reads && !each.request.reports_waiting()) {
      continue;
    }
    if (note_lease_ && each.request.lease > noted_lease_) {
      if (auto noted = note_lease_(each.request.lease); !noted) {
        return noted;
      }
      noted_lease_ = each.request.lease;
    }
    // A process that is dead stays so. Therefore, this proof holds for all that apply the entry.
    std::erase_if(each.request.endings, [&](const Ending& ending) {
      return ending.how == Ending::How::if_dead &&
             (locks_.empty() || !store::is_owner_dead(lock_of(ending.life)));
    });
    for (const Ending& ending : each.request.endings) {
      if (ending.how == Ending::How::if_dead) {
        dead.push_back(ending.life);
      }
    }
    // A note counts before the names of its process start elsewhere.
    if (each.request.number == 1 || !each.request.endings.empty()) {
      notes = read_death_notes(locks_);
      for (const auto& [path, death] : notes) {
        each.request.deaths.push_back(death);
      }
    }
    if (auto added = append({each.life, each.request}); !added) {
      return added;
    }
  }
  if (auto read = read_log(); !read) {
    return read;
  }
  if (auto synced = sync_before_answers(requests); !synced) {
    return synced;
  }
  take_repetitions(requests);
  for (const Request& each : requests) {
    each.done(answer(each));
  }
  for (const auto& [path, death] : notes) {
    if (std::error_code ignored; state_->names().knows_death_of(death.process)) {
      std::filesystem::remove(path, ignored);
    }
  }
  for (const base::NodeId& life : dead) {
    std::error_code ignored;  // if it stays, it is only in the way of a person
    std::filesystem::remove(lock_of(life), ignored);
  }
  return {};
}

}  // namespace troupe::node
