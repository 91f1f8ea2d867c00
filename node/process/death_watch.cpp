#include "node/process/death_watch.hpp"

#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <memory>
#include <utility>

#include "actors/activation.hpp"
#include "actors/message/trace_scope.hpp"
#include "base/log.hpp"
#include "base/log_hook.hpp"
#include "base/thread_name.hpp"
#include "protocol/control_protocol.hpp"

namespace troupe::node {

namespace {

constexpr base::Duration report_wait_max = std::chrono::seconds{2};
constexpr const char* code_outside_of_actors = "code outside of any actor";

/// One for each node of this process. Further nodes are not watched.
struct WatchSlot {
  std::atomic<const actors::SystemCore*> system{nullptr};
  std::atomic<DeathWatch*> watch{nullptr};
};
std::array<WatchSlot, 64> watch_slots;

/// The watch to which this thread has reported its end.
constinit thread_local DeathWatch* reported_to = nullptr;

}  // namespace

DeathWatch::DeathWatch(Parts parts)
    : parts_(std::move(parts)),
      process_(parts_.system.node().text()),
      file_(process_ + DeathNote::file_ending) {
  ::sem_init(&wake_, 0, 0);
  thread_ = std::thread{[this] { run(); }};
  if (!parts_.catches_signals) {
    return;
  }
  for (WatchSlot& slot : watch_slots) {
    if (DeathWatch* none = nullptr; slot.watch.compare_exchange_strong(none, this)) {
      slot.system = &parts_.system;
      break;
    }
  }
  catch_fatal_signals(&on_end);
}

DeathWatch::~DeathWatch() {
  for (WatchSlot& slot : watch_slots) {
    if (slot.watch == this) {
      slot.system = nullptr;
      slot.watch = nullptr;
    }
  }
  is_stopping_ = true;
  ::sem_post(&wake_);
  thread_.join();
  ::sem_destroy(&wake_);
  set_folder({});
}

void DeathWatch::set_folder(const std::string& folder) {
  note_path_ = folder.empty() ? "" : folder + "/" + file_;
  const int before = folder_.exchange(::open(folder.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC));
  if (before >= 0) {
    ::close(before);
  }
}

// On the dying thread, only what is safe in a signal handler.

void DeathWatch::on_end(const ProcessEnd& end) {
  auto actor = actors::Activation::current();
  actor = actor && !actor.identity().type_name.empty() ? actor : actors::Activation{};
  if (reported_to != nullptr) {
    return;
  }
  for (WatchSlot& slot : watch_slots) {
    if (actor && slot.system == &actor.system()) {
      slot.watch.load()->report(actor, end);
      return;
    }
  }
  // Elsewhere no handler's end would tell that the program has recovered, as a JVM does all the
  // time.
  for (WatchSlot& slot : watch_slots) {
    if (DeathWatch* const watch = slot.watch; watch != nullptr && end.is_certain) {
      watch->report({}, end);
      return;
    }
  }
}

void DeathWatch::describe(actors::Activation actor) {
  const actors::Lineage lineage = actor.lineage();
  const actors::HandledMessage message = actors::HandlerScope::current();
  note_.actor.set(lineage.actor);
  note_.child.set(lineage.child);
  note_.message.set(message.type != nullptr ? message.type->name : "");
  note_.fingerprint = message.fingerprint;
  note_.is_own = message.is_own ? 1 : 0;
  // Only the program starts an actor without a name, and may let it call exit() on each run.
  counts_ = lineage.is_named ? lineage.actor != control::actor_name
                             : message.type != nullptr && signal_ != 0;
}

void DeathWatch::report(actors::Activation actor, const ProcessEnd& end) {
  if (Stage alive = Stage::alive; !stage_.compare_exchange_strong(alive, Stage::dying)) {
    wait_until_done();  // another thread was first
    return;
  }
  reported_to = this;
  note_.process.set(process_);
  note_.cause.set(end.cause);
  signal_ = end.signal;
  trace_ = actors::TraceScope::current();
  is_in_actor_ = static_cast<bool>(actor);
  counts_ = false;
  if (actor) {
    actors::HandlerScope::on_next_end(&on_recovery);
    describe(actor);
  }
  if (counts_) {
    write_note();
  }
  stack_.capture(end.context);  // after the note, which matters more
  stage_ = Stage::noted;
  ::sem_post(&wake_);
  wait_until_done();
  if (stage_.exchange(Stage::done) == Stage::noted) {
    write_plain_line();
    stack_.write_plain(STDERR_FILENO);
  }
}

void DeathWatch::write_note() const {
  const int file = ::openat(folder_, file_.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
  if (file >= 0) {
    (void)TEMP_FAILURE_RETRY(::write(file, &note_, sizeof note_));
    ::close(file);
  }
}

/// For when the log does not work any more.
void DeathWatch::write_plain_line() const {
  using Words = std::array<std::string_view, 7>;
  const Words parts =
      is_in_actor_
          ? Words{"the message '",         note_.message.view(), "' to '", note_.actor.view(),
                  "' ends this process: ", note_.cause.view(),   "\n"}
          : Words{code_outside_of_actors, " ends this process: ", note_.cause.view(), "\n"};
  std::array<char, sizeof note_> line{};
  std::size_t size = 0;
  for (const std::string_view part : parts) {
    for (const char letter : part) {
      line[size++] = static_cast<unsigned char>(letter) < ' ' ? '?' : letter;
    }
  }
  line[size - 1] = '\n';
  if (pollfd log{STDERR_FILENO, POLLOUT, 0}; ::poll(&log, 1, 0) == 1 && log.revents == POLLOUT) {
    (void)TEMP_FAILURE_RETRY(::write(STDERR_FILENO, line.data(), size));
  }
}

void DeathWatch::wait_until_done() const {
  const base::Clock& clock = parts_.system.clock();
  const base::TimePoint deadline = clock.now() + report_wait_max;
  while (stage_ != Stage::done && stage_ != Stage::alive && clock.now() < deadline) {
    (void)::poll(nullptr, 0, 1);
  }
}

// Outside of the signal handler.

void DeathWatch::run() {
  base::name_this_thread("death-watch");
  sigset_t all{};
  ::sigfillset(&all);
  ::pthread_sigmask(SIG_BLOCK, &all, nullptr);
  while (TEMP_FAILURE_RETRY(::sem_wait(&wake_)) == 0 && !is_stopping_) {
    base::ProcessDeath death = note_.death();
    const bool counts = counts_;
    const CrashStack stack = stack_;
    base::Log::write(base::LogLevel::error, "node",
                     (is_in_actor_ ? actors::culprit_of(death) : code_outside_of_actors) +
                         " ends this process: " + death.cause,
                     {{"trace", trace_ ? trace_.trace_id() : ""}});
    // The store works meanwhile, because the names of a large program take their time.
    const auto finish = [this, open = std::make_shared<std::atomic<int>>(counts ? 2 : 1)] {
      if (Stage logged = Stage::logged; --*open == 0) {
        stage_.compare_exchange_strong(logged, Stage::done);
      }
    };
    if (counts && stage_ == Stage::noted) {
      parts_.record(std::move(death), [this, finish] {
        ::unlinkat(folder_, file_.c_str(), 0);
        finish();
      });
    }
    stack.log();
    base::LogHook::flush_all(report_wait_max / 4);
    Stage noted = Stage::noted;
    stage_.compare_exchange_strong(noted, Stage::logged);
    finish();
  }
}

void DeathWatch::on_recovery() {
  DeathWatch& watch = *std::exchange(reported_to, nullptr);
  base::log(base::LogLevel::info, "node", "the program has handled its {}; the process goes on",
            watch.note_.cause.view());
  note_recovery(watch.signal_);
  ::unlinkat(watch.folder_, watch.file_.c_str(), 0);
  watch.parts_.pardon(watch.process_);
  watch.stage_ = Stage::alive;
}

}  // namespace troupe::node
