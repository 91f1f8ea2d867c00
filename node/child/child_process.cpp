#include "node/child/child_process.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstring>
#include <iterator>
#include <system_error>
#include <utility>

#include "actors/jobs/run_outputs.hpp"
#include "base/text/time_text.hpp"
#include "node/child/group_keeper.hpp"
#include "node/child/process_tree.hpp"

namespace troupe::node {

namespace {

/// For ends of which no descriptor tells.
constexpr base::Duration end_poll_interval_min = std::chrono::milliseconds{1};
constexpr base::Duration end_poll_interval_max = std::chrono::milliseconds{50};
/// A child that another thread is just starting holds all pipes for a moment.
constexpr base::Duration output_grace_min = std::chrono::seconds{1};
/// Children leave so many descriptors to the node's links and its store.
constexpr rlim_t descriptors_left_to_node = 64;
/// A killed process may take so long to give back its memory.
constexpr base::Duration dying_time = std::chrono::seconds{5};
/// About the rate at which a thread can fill new pages.
constexpr std::uint64_t growth_bytes_a_nanosecond = 4;
constexpr base::Duration memory_interval_min = std::chrono::milliseconds{10};
constexpr base::Duration memory_interval_max = std::chrono::milliseconds{250};
/// A poll of gigabytes of shared pages is slow, so the next one waits so many times as long.
constexpr int memory_rest_factor = 4;
constexpr base::Duration memory_rest_max = std::chrono::seconds{2};
/// Most jobs end before the first poll of their processor time.
constexpr base::Duration first_processor_poll = std::chrono::seconds{1};
constexpr base::Duration processor_poll_interval = std::chrono::seconds{10};
/// A program that only polls for something uses less in an interval.
constexpr base::Duration computing_time_min = processor_poll_interval / 100;
constexpr std::size_t read_bytes = std::size_t{64} << 10U;
/// They empty the largest pipe. A process that has left the group may write for ever.
constexpr int last_reads_max = 16;

std::string name_of_signal(int signal) {
  const char* const name = ::sigabbrev_np(signal);
  return name != nullptr ? std::string{"SIG"} + name : "the signal " + std::to_string(signal);
}

/// A file in memory. Unlike a pipe it takes any size at once, also from a child that reads nothing.
base::Descriptor file_with(std::string_view text) {
  base::Descriptor file{::memfd_create("troupe-input", MFD_CLOEXEC)};
  for (std::size_t at = 0; file && at < text.size();) {
    const ssize_t written =
        ::pwrite(file.number(), text.data() + at, text.size() - at, static_cast<off_t>(at));
    if (written <= 0) {
      return {};
    }
    at += static_cast<std::size_t>(written);
  }
  return file;
}

/// A new descriptor gets the lowest free number, so all below `newest` are in use.
bool is_short_of_descriptors(int newest) {
  rlimit open{};
  return ::getrlimit(RLIMIT_NOFILE, &open) == 0 &&
         static_cast<rlim_t>(newest) + std::min(descriptors_left_to_node, open.rlim_cur / 8) >=
             open.rlim_cur;
}

int poll_timeout_ms(base::TimePoint now, base::TimePoint until) {
  if (until == base::time_never) {
    return -1;
  }
  const base::Duration left = std::clamp<base::Duration>(until - now, {}, std::chrono::hours{1});
  return static_cast<int>(std::chrono::ceil<std::chrono::milliseconds>(left).count());
}

}  // namespace

std::string ChildProcess::End::text() const {
  if (start_error != 0) {
    const bool is_script = start_error == ENOEXEC || start_error == ENOENT;
    return "could not start: " + std::generic_category().message(start_error) +
           (is_script ? " (the first line of a script names its interpreter, as in #!/bin/sh, "
                        "and must not end in CR LF)"
                      : "");
  }
  if (passed_memory_bytes != 0) {
    return fmt::format("used more than its {:g} MiB of memory, and was ended by SIGKILL",
                       static_cast<double>(passed_memory_bytes) / (1U << 20U));
  }
  if (exit_code < 0) {
    return "has ended, but its exit code is lost: this program must neither ignore SIGCHLD nor "
           "wait for any child";
  }
  std::string how = signal != 0 ? "was ended by " + name_of_signal(signal)
                                : "exited with " + std::to_string(exit_code);
  how += is_oom_kill ? base::OomWatch::explanation : "";
  if (cut_off == CutOff::group) {
    how += ", but processes that it had started were killed after the grace of ";
  } else if (cut_off == CutOff::output) {
    how += ", but the output of a process that had left its group was cut off after the grace of ";
  }
  return cut_off == CutOff::nothing ? how
                                    : how + base::exact_text(grace) +
                                          (is_grace_cut ? " that its time limit had left" : "");
}

bool ChildProcess::End::is_shortage() const {
  return start_error == EMFILE || start_error == ENFILE || start_error == EAGAIN;
}

ChildProcess::RunHold::RunHold(const actors::JobContext& job)
    : job_(actors::detail::state_of_job(job)),
      is_refused_(job_ != nullptr && !job_->add_process()) {}

ChildProcess::RunHold::~RunHold() {
  if (job_ != nullptr && !is_refused_) {
    job_->remove_process();
  }
}

ChildProcess::Obedience::Obedience(ChildProcess& child, const actors::JobContext& job,
                                   const std::stop_token& node)
    : child_(child),
      job_(actors::detail::state_of_job(job)),
      on_job_(job.stop_token(), Stop{&child}),
      on_node_(node, Stop{&child}) {
  child.job_ = job_;
  child.show_as(job);
  if (job_ != nullptr) {
    job_->process_stop_time = child.grace_ + dying_time;
  }
}

ChildProcess::Obedience::~Obedience() {
  child_.job_ = nullptr;
  child_.show_as({});
  if (job_ != nullptr) {
    job_->process_stop_time = base::Duration{};
  }
}

base::Result<std::unique_ptr<ChildProcess>> ChildProcess::start(Options options,
                                                                const base::Clock& clock) {
  std::unique_ptr<ChildProcess> child{new ChildProcess{std::move(options), clock}};
  TROUPE_RETURN_IF_ERROR(child->begin());
  return child;
}

ChildProcess::ChildProcess(Options options, const base::Clock& clock)
    : clock_(clock), options_(std::move(options)) {}

base::Result<void> ChildProcess::begin() {
  Launch what = std::move(options_.launch);
  const std::string_view input = std::exchange(options_.input, {});
  const base::Result<GroupSlot*> group_slot = GroupKeeper::of_this_process().take_slot();
  TROUPE_RETURN_IF_ERROR(group_slot);
  group_slot_ = what.group_slot = *group_slot;
  const base::Descriptor input_file = input.empty() ? base::Descriptor{} : file_with(input);
  bell_ = base::Descriptor{::eventfd(0, EFD_CLOEXEC)};
  if (!bell_ || (!input.empty() && !input_file)) {
    return error_of_system("a child process gets no descriptors");
  }
  std::array<base::Descriptor, 2> write_ends;
  for (std::size_t stream = 0; stream < streams_.size(); ++stream) {
    std::array<int, 2> ends{};
    if (::pipe2(ends.data(), O_CLOEXEC) != 0) {
      return error_of_system("a child process gets no pipe");
    }
    streams_.at(stream) = base::Descriptor{ends[0]};
    write_ends.at(stream) = base::Descriptor{ends[1]};
  }
  if (is_short_of_descriptors(write_ends[1].number())) {
    errno = EMFILE;
    return error_of_system("the node needs its last descriptors itself");
  }
  what.descriptors.insert(what.descriptors.begin(),
                          {input_file.number(), write_ends[0].number(), write_ends[1].number()});
  const base::Result<pid_t> launched = launch(std::move(what));
  TROUPE_RETURN_IF_ERROR(launched);
  id_ = *launched;
  process_ = base::Descriptor{static_cast<int>(::syscall(SYS_pidfd_open, id_, 0))};
  last_change_at_ = clock_.now();
  plan_memory_poll(0, {});
  return {};
}

ChildProcess::~ChildProcess() {
  if (id_ != 0 && !has_ended_) {
    kill_group();
    reap_leader();
  }
  if (group_slot_ != nullptr) {
    GroupKeeper::of_this_process().give_back(*group_slot_);
  }
}

ChildProcess::Event ChildProcess::wait(base::TimePoint until, int descriptor, short events,
                                       base::TimePoint began) {
  base::TimePoint now = clock_.now();
  // A short job is not killed for what earlier ones have leaked. Its caller polls afterwards.
  const base::TimePoint first_memory_poll = std::min(now, began) + memory_interval_min;
  while (!has_ended_) {
    keep_limits(now, first_memory_poll);
    poll_processor(now);
    oom_.poll(id_, now);
    const bool is_running = stage_ == Stage::running;
    const base::TimePoint wake_at =
        std::min({until, kill_at_, processor_poll_at_, std::max(memory_poll_at_, first_memory_poll),
                  next_end_poll(now), oom_.next_poll()});
    std::array<pollfd, 5> polled{{{streams_[0].number(), POLLIN, 0},
                                  {streams_[1].number(), POLLIN, 0},
                                  {descriptor, events, 0},
                                  {process_.number(), POLLIN, 0},
                                  {is_running ? bell_.number() : -1, POLLIN, 0}}};
    (void)::poll(polled.data(), polled.size(), poll_timeout_ms(now, wake_at));
    for (const Stream stream : {Stream::output, Stream::errors}) {
      if (polled.at(static_cast<std::size_t>(stream)).revents != 0) {
        read_output(stream);
      }
    }
    if (polled[2].revents != 0) {
      return Event::ready;
    }
    // The end of the output is not the end: a grandchild may hold the pipes, or the child close
    // them.
    if (!is_reaped_ && (process_ ? polled[3].revents != 0 : has_leader_ended())) {
      on_leader_ended();
    }
    // What `timeout` has run is in another group, and may still print.
    const bool awaits_output = stage_ == Stage::running && (streams_[0] || streams_[1]);
    if (is_reaped_ && is_group_over() && !awaits_output) {
      finish();
    } else if (now = clock_.now(); now >= until) {
      return Event::time_over;
    }
  }
  return Event::ended;
}

base::TimePoint ChildProcess::next_end_poll(base::TimePoint now) const {
  if (process_ && stage_ != Stage::terminated) {
    return base::time_never;
  }
  return now +
         std::clamp((now - last_change_at_) / 8, end_poll_interval_min, end_poll_interval_max);
}

void ChildProcess::on_leader_ended() {
  last_change_at_ = clock_.now();
  const bool is_own_kill = stage_ == Stage::killed;
  // After a stop the others keep their grace, though a shell above them ends at once.
  if (stage_ == Stage::running && options_.rest == Rest::is_killed) {
    kill_group();
  }
  const int status = reap_leader();
  end_.is_oom_kill = !is_own_kill && oom_.explains(status, last_change_at_);
  if (stage_ == Stage::running && options_.rest == Rest::gets_grace) {
    begin_grace();
  }
}

/// The leader has ended in time, so what it has left behind causes no timeout.
void ChildProcess::begin_grace() {
  const bool is_alone = reap_groups().empty();
  end_.grace = is_alone ? std::max(grace_, output_grace_min) : grace_;
  base::Duration left = options_.rest_until - last_change_at_;
  auto* const host = actors::ProcessHost::of(shown_job_);
  if (host != nullptr && (!is_alone || streams_[0] || streams_[1])) {
    if (const std::optional<base::Duration> of_job = host->time_left(*shown_job_)) {
      left = std::min(left, *of_job);
      has_told_grace_ = true;
      host->on_grace(*shown_job_, true);
    }
  }
  if (left < end_.grace) {
    end_.grace = std::chrono::floor<std::chrono::milliseconds>(std::max(left, base::Duration{}));
    end_.is_grace_cut = true;
  }
  kill_at_ = last_change_at_ + end_.grace;
}

void ChildProcess::stop() {
  if (!was_stopped_.exchange(true)) {
    (void)::eventfd_write(bell_.number(), 1);
  }
}

void ChildProcess::keep_limits(base::TimePoint now, base::TimePoint memory_due) {
  if (stage_ == Stage::running && was_stopped_) {
    stage_ = Stage::terminated;
    kill_at_ = now + grace_;
    find_other_groups();
    signal_group(SIGTERM);
  }
  if (now >= kill_at_ || (stage_ == Stage::terminated && job_ != nullptr && job_->is_grace_over)) {
    // A cleanup may have made further groups, and these would run beside the retry.
    find_other_groups();
    if (stage_ == Stage::running) {
      note_cut_off();
    }
    kill_group();
  } else if (now >= memory_due && has_too_much_memory()) {
    end_.passed_memory_bytes = options_.memory_bytes_max;
    if (is_reaped_) {  // the leader's success is not that of the work
      end_.signal = SIGKILL;
      end_.exit_code = 128 + SIGKILL;
    }
    find_other_groups();
    kill_group();
  }
}

void ChildProcess::show_as(const actors::JobContext& job) {
  shown_job_ = actors::detail::state_of_job(job);
  processor_time_.reset();
  processor_poll_at_ =
      shown_job_ != nullptr ? clock_.now() + first_processor_poll : base::time_never;
}

/// Tells a program that computes in silence from one that hangs.
void ChildProcess::poll_processor(base::TimePoint now) {
  if (now < processor_poll_at_) {
    return;
  }
  processor_poll_at_ = now + processor_poll_interval;
  const base::Duration used = processor_time_of(processes());
  const std::optional<base::Duration> before = std::exchange(processor_time_, used);
  if (auto* const host = actors::ProcessHost::of(shown_job_);
      host != nullptr && (!before || used - *before >= computing_time_min)) {
    host->on_processor_use(*shown_job_);
  }
}

void ChildProcess::note_cut_off() {
  const auto has_writer = [](const base::Descriptor& pipe) {
    pollfd polled{pipe.number(), 0, 0};  // so only a hang-up counts
    return pipe && ::poll(&polled, 1, 0) == 0;
  };
  if (!is_group_over()) {
    end_.cut_off = End::CutOff::group;
  } else if (std::ranges::any_of(streams_, has_writer)) {
    end_.cut_off = End::CutOff::output;
  }
}

bool ChildProcess::has_too_much_memory() {
  if (memory_poll_at_ == base::time_never || clock_.now() < memory_poll_at_) {
    return false;
  }
  const base::TimePoint began = clock_.now();
  const std::uint64_t used = memory_of_processes(processes(), options_.memory_bytes_max);
  plan_memory_poll(used, clock_.now() - began);
  return used > options_.memory_bytes_max;
}

/// For the time at which the child could reach its bound.
void ChildProcess::plan_memory_poll(std::uint64_t used, base::Duration cost) {
  if (options_.memory_bytes_max != 0) {
    const std::uint64_t room =
        options_.memory_bytes_max - std::min(used, options_.memory_bytes_max);
    const base::Duration time{static_cast<std::int64_t>(room / growth_bytes_a_nanosecond)};
    memory_poll_at_ =
        clock_.now() + std::max(std::clamp(time, memory_interval_min, memory_interval_max),
                                std::min(memory_rest_factor * cost, memory_rest_max));
  }
}

std::vector<pid_t> ChildProcess::processes() const {
  if (is_own_group_over_) {
    return processes_of_trees(survivors_);
  }
  return processes_of_trees(is_reaped_ ? processes_of_groups({id_}) : std::vector{id_});
}

/// `timeout` and shells with job control put what they run into a group of its own.
void ChildProcess::find_other_groups() {
  // An orphan is nobody's descendant. Only its group or its output shows whose work it does.
  std::vector<pid_t> roots = processes_that_print_to({streams_[0].number(), streams_[1].number()});
  std::ranges::copy(is_own_group_over_ ? survivors_ : processes_of_groups({id_}),
                    std::back_inserter(roots));
  if (!is_reaped_) {
    roots.push_back(id_);
  }
  for (const pid_t process : processes_of_trees(std::move(roots))) {
    if (process != id_ && ::getpgid(process) == process &&
        std::ranges::count(other_groups_, process) == 0) {
      other_groups_.push_back(process);
    }
  }
}

void ChildProcess::signal_group(int signal) const {
  for (const pid_t group : other_groups_) {
    ::kill(-group, signal);
  }
  // Where vfork() does not wait, as under ThreadSanitizer, the group may not exist yet.
  if (!is_own_group_over_ && ::kill(-id_, signal) != 0 && !is_reaped_) {
    ::kill(id_, signal);
  }
}

void ChildProcess::kill_group() {
  if (std::exchange(stage_, Stage::killed) != Stage::killed) {
    kill_at_ = memory_poll_at_ = base::time_never;
    last_change_at_ = clock_.now();
    signal_group(SIGKILL);
  }
}

void ChildProcess::read_output(Stream stream) {
  base::Descriptor& pipe = streams_.at(static_cast<std::size_t>(stream));
  std::array<char, read_bytes> buffer;
  const ssize_t size = TEMP_FAILURE_RETRY(::read(pipe.number(), buffer.data(), buffer.size()));
  if (size <= 0) {
    pipe.close();
    last_change_at_ = clock_.now();
    return;
  }
  const std::string_view part{buffer.data(), static_cast<std::size_t>(size)};
  output_end_.add(part);
  if (stream == Stream::errors) {
    errors_end_.add(part);
  }
  if (job_ != nullptr) {
    job_->add_output(part);
  }
  if (auto* const host = actors::ProcessHost::of(shown_job_)) {
    host->on_output(*shown_job_, part);
  }
  if (options_.on_output) {
    options_.on_output(stream, part);
  }
}

/// Leaves the leader a zombie, so that the number of its group is not given to another process.
bool ChildProcess::has_leader_ended() const {
  siginfo_t info{};
  return ::waitid(P_PID, static_cast<id_t>(id_), &info, WEXITED | WNOHANG | WNOWAIT) != 0 ||
         info.si_pid != 0;
}

/// Returns the status of waitpid(), or 0 if there is none.
int ChildProcess::reap_leader() {
  if (std::exchange(is_reaped_, true)) {
    return 0;
  }
  process_.close();
  int status = 0;
  if (TEMP_FAILURE_RETRY(::waitpid(id_, &status, 0)) != id_) {
    end_.exit_code = -1;
  } else if (WIFSIGNALED(status)) {
    end_.signal = WTERMSIG(status);
    end_.exit_code = 128 + end_.signal;
  } else {
    end_.exit_code = WEXITSTATUS(status);
    end_.passed_memory_bytes = 0;  // it was done before the signal came
  }
  end_.start_error = group_slot_->start_error;
  return status;
}

/// Returns the groups that still have a process, or a zombie.
std::vector<pid_t> ChildProcess::reap_groups() {
  const auto is_empty = [](pid_t group) {
    if (::kill(-group, 0) != 0) {
      return true;
    }
    // As process 1 of a container, this process inherits the orphans, and nobody else reaps them.
    while (::waitpid(-group, nullptr, WNOHANG) > 0) {
    }
    return ::kill(-group, 0) != 0;
  };
  // The number of a group that is over may be given to another process.
  std::erase_if(other_groups_, is_empty);
  std::vector<pid_t> groups = other_groups_;
  if (is_own_group_over_ || is_empty(id_)) {
    is_own_group_over_ = true;
    group_slot_->group = 0;
  } else {
    groups.push_back(id_);
  }
  return groups;
}

/// A child that has left nothing behind costs one system call here.
bool ChildProcess::is_group_over() {
  const std::vector<pid_t> groups = reap_groups();
  const auto is_at_work = [&](pid_t process) {
    return std::ranges::count(groups, ::getpgid(process)) > 0 && !is_zombie(process);
  };
  if (groups.empty()) {
    survivors_.clear();
    return true;
  }
  // Orphans stay zombies until process 1 reaps them, which in some containers is never. One may
  // have forked just before its end, so only a search that finds no new process is the last.
  while (std::ranges::none_of(survivors_, is_at_work)) {
    const std::vector<pid_t> ended = std::exchange(survivors_, processes_of_groups(groups));
    if (survivors_ == ended) {
      // If /proc hides the processes, only SIGKILL is proof of their end.
      return reap_groups().empty() || !survivors_.empty() || stage_ == Stage::killed;
    }
  }
  return false;
}

void ChildProcess::finish() {
  has_ended_ = true;
  if (auto* const host = actors::ProcessHost::of(shown_job_); host != nullptr && has_told_grace_) {
    host->on_grace(*shown_job_, false);
  }
  memory_poll_at_ = base::time_never;
  group_slot_->group = 0;
  for (const Stream stream : {Stream::output, Stream::errors}) {
    const base::Descriptor& pipe = streams_.at(static_cast<std::size_t>(stream));
    for (int reads = 0; pipe && reads < last_reads_max; ++reads) {
      if (pollfd polled{pipe.number(), POLLIN, 0}; TEMP_FAILURE_RETRY(::poll(&polled, 1, 0)) != 1) {
        break;
      }
      read_output(stream);
    }
  }
}

}  // namespace troupe::node
