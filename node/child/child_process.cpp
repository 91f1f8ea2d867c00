#include "node/child/child_process.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <system_error>
#include <utility>

#include "node/child/group_keeper.hpp"
#include "node/child/memory_of_tree.hpp"

namespace troupe::node {

namespace {

constexpr long pidfd_open_call = 434;  // on all architectures; older headers lack it
/// For ends of which no descriptor tells.
constexpr base::Duration end_look_interval = std::chrono::milliseconds{2};
/// A killed process may take so long to give back its memory.
constexpr base::Duration dying_time = std::chrono::seconds{5};
/// About the rate at which a thread can fill new pages.
constexpr std::uint64_t growth_bytes_a_nanosecond = 4;
constexpr base::Duration memory_interval_min = std::chrono::milliseconds{10};
constexpr base::Duration memory_interval_max = std::chrono::milliseconds{250};
constexpr std::size_t read_bytes = std::size_t{64} << 10U;
/// They empty the largest pipe. A process that has left the group may write for ever.
constexpr int last_reads_max = 16;

std::string name_of_signal(int signal) {
  constexpr std::pair<int, const char*> names[] = {
      {SIGABRT, "SIGABRT"}, {SIGALRM, "SIGALRM"}, {SIGBUS, "SIGBUS"},   {SIGFPE, "SIGFPE"},
      {SIGHUP, "SIGHUP"},   {SIGILL, "SIGILL"},   {SIGINT, "SIGINT"},   {SIGKILL, "SIGKILL"},
      {SIGPIPE, "SIGPIPE"}, {SIGQUIT, "SIGQUIT"}, {SIGSEGV, "SIGSEGV"}, {SIGSYS, "SIGSYS"},
      {SIGTERM, "SIGTERM"}, {SIGTRAP, "SIGTRAP"}, {SIGUSR1, "SIGUSR1"}, {SIGUSR2, "SIGUSR2"},
      {SIGXCPU, "SIGXCPU"}, {SIGXFSZ, "SIGXFSZ"}};
  for (const auto& [number, name] : names) {
    if (number == signal) {
      return name;
    }
  }
  return "the signal " + std::to_string(signal);
}

/// A file in memory. Unlike a pipe it takes any size at once, also from a child that reads nothing.
Descriptor file_with(std::string_view text) {
  Descriptor file{::memfd_create("troupe-input", MFD_CLOEXEC)};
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
  return signal != 0 ? "was ended by " + name_of_signal(signal)
                     : "exited with " + std::to_string(exit_code);
}

ChildProcess::Obedience::Obedience(ChildProcess& child, const actors::JobContext& job,
                                   const std::stop_token& node)
    : child_(child),
      job_(actors::detail::state_of_job(job)),
      on_job_(job.stop_token(), Stop{&child}),
      on_node_(node, Stop{&child}) {
  child.job_ = job_;
  if (job_ != nullptr) {
    job_->process_stop_time = child.grace_ + dying_time;
  }
}

ChildProcess::Obedience::~Obedience() {
  child_.job_ = nullptr;
  if (job_ != nullptr) {
    job_->process_stop_time = base::Duration{};
  }
}

base::Result<std::unique_ptr<ChildProcess>> ChildProcess::start(Options options,
                                                                const base::Clock& clock) {
  std::unique_ptr<ChildProcess> child{new ChildProcess{options, clock}};
  if (auto begun = child->begin(std::move(options.launch), options.input); !begun.ok()) {
    return begun.error();
  }
  return child;
}

ChildProcess::ChildProcess(Options& options, const base::Clock& clock)
    : clock_(clock),
      grace_(std::clamp<base::Duration>(options.grace, {}, std::chrono::hours{24})),
      memory_bytes_max_(options.memory_bytes_max),
      on_output_(std::move(options.on_output)),
      output_end_(options.output_bytes_max) {}

base::Result<void> ChildProcess::begin(Launch what, std::string_view input) {
  const base::Result<GroupPlace*> place = GroupKeeper::of_this_process().take_place();
  if (!place.ok()) {
    return place.error();
  }
  place_ = what.place = *place;
  const Descriptor input_file = input.empty() ? Descriptor{} : file_with(input);
  bell_ = Descriptor{::eventfd(0, EFD_CLOEXEC)};
  if (!bell_ || (!input.empty() && !input_file)) {
    return error_of_system("a child process gets no descriptors");
  }
  std::array<Descriptor, 2> write_ends;
  for (std::size_t stream = 0; stream < streams_.size(); ++stream) {
    std::array<int, 2> ends{};
    if (::pipe2(ends.data(), O_CLOEXEC) != 0) {
      return error_of_system("a child process gets no pipe");
    }
    streams_.at(stream) = Descriptor{ends[0]};
    write_ends.at(stream) = Descriptor{ends[1]};
  }
  what.descriptors.insert(what.descriptors.begin(),
                          {input_file.number(), write_ends[0].number(), write_ends[1].number()});
  const base::Result<pid_t> launched = launch(std::move(what));
  if (!launched.ok()) {
    return launched.error();
  }
  id_ = *launched;
  process_ = Descriptor{static_cast<int>(::syscall(pidfd_open_call, id_, 0))};
  plan_memory_look(0);
  return {};
}

ChildProcess::~ChildProcess() {
  if (id_ != 0 && !has_ended_) {
    kill_group();
    reap_leader();
  }
  if (place_ != nullptr) {
    GroupKeeper::of_this_process().give_back(*place_);
  }
}

ChildProcess::Event ChildProcess::wait(base::TimePoint until, int descriptor, short events,
                                       base::TimePoint began) {
  base::TimePoint now = clock_.now();
  // A short job is not killed for what earlier ones have leaked. Its caller looks afterwards.
  const base::TimePoint first_memory_look = std::min(now, began) + memory_interval_min;
  while (!has_ended_) {
    keep_limits(now, first_memory_look);
    const bool is_running = stage_ == Stage::running;
    const base::TimePoint wake_at =
        std::min({until, kill_at_, std::max(memory_look_at_, first_memory_look),
                  process_ ? base::time_never : now + end_look_interval});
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
      // After a stop the others keep their grace, though a shell above them ends at once.
      if (is_running) {
        kill_group();
      }
      reap_leader();
    }
    if (is_reaped_ && is_group_over()) {
      finish();
    } else if (now = clock_.now(); now >= until) {
      return Event::time_over;
    }
  }
  return Event::ended;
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
  if (now >= kill_at_) {
    kill_group();
  } else if (now >= memory_due && has_too_much_memory()) {
    end_.passed_memory_bytes = memory_bytes_max_;
    find_other_groups();
    kill_group();
  }
}

bool ChildProcess::has_too_much_memory() {
  if (memory_look_at_ == base::time_never || clock_.now() < memory_look_at_) {
    return false;
  }
  const std::uint64_t used = memory_of_tree(id_);
  plan_memory_look(used);
  return used > memory_bytes_max_;
}

/// For the time at which the child could reach its bound.
void ChildProcess::plan_memory_look(std::uint64_t used) {
  if (memory_bytes_max_ != 0) {
    const std::uint64_t room = memory_bytes_max_ - std::min(used, memory_bytes_max_);
    const base::Duration time{static_cast<std::int64_t>(room / growth_bytes_a_nanosecond)};
    memory_look_at_ = clock_.now() + std::clamp(time, memory_interval_min, memory_interval_max);
  }
}

/// `timeout` and shells with job control put what they run into a group of its own.
void ChildProcess::find_other_groups() {
  for (const pid_t process : processes_of_tree(id_)) {
    if (process != id_ && ::getpgid(process) == process) {
      other_groups_.push_back(process);
    }
  }
}

void ChildProcess::signal_group(int signal) const {
  for (const pid_t group : other_groups_) {
    ::kill(-group, signal);
  }
  // Where vfork() does not wait, as under ThreadSanitizer, the group may not exist yet.
  if (::kill(-id_, signal) != 0 && !is_reaped_) {
    ::kill(id_, signal);
  }
}

void ChildProcess::kill_group() {
  if (std::exchange(stage_, Stage::killed) != Stage::killed) {
    kill_at_ = memory_look_at_ = base::time_never;
    signal_group(SIGKILL);
  }
}

void ChildProcess::read_output(Stream stream) {
  Descriptor& pipe = streams_.at(static_cast<std::size_t>(stream));
  std::array<char, read_bytes> buffer;
  const ssize_t size = TEMP_FAILURE_RETRY(::read(pipe.number(), buffer.data(), buffer.size()));
  if (size <= 0) {
    pipe.close();
    return;
  }
  const std::string_view part{buffer.data(), static_cast<std::size_t>(size)};
  output_end_.add(part);
  if (job_ != nullptr) {
    job_->add_output(part);
  }
  if (on_output_) {
    on_output_(stream, part);
  }
}

/// Leaves the leader a zombie, so that the number of its group is not given to another process.
bool ChildProcess::has_leader_ended() const {
  siginfo_t info{};
  return ::waitid(P_PID, static_cast<id_t>(id_), &info, WEXITED | WNOHANG | WNOWAIT) != 0 ||
         info.si_pid != 0;
}

void ChildProcess::reap_leader() {
  if (std::exchange(is_reaped_, true)) {
    return;
  }
  process_.close();
  memory_look_at_ = base::time_never;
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
  end_.start_error = place_->start_error;
}

bool ChildProcess::is_group_over() {
  // As process 1 of a container, this process inherits the orphans, and nobody else reaps them.
  while (::waitpid(-id_, nullptr, stage_ == Stage::killed ? 0 : WNOHANG) > 0) {
  }
  // The number of a group that is over may be given to another process.
  std::erase_if(other_groups_, [this](pid_t group) {
    while (::waitpid(-group, nullptr, stage_ == Stage::killed ? 0 : WNOHANG) > 0) {
    }
    return ::kill(-group, 0) != 0;
  });
  return stage_ == Stage::killed || (::kill(-id_, 0) != 0 && other_groups_.empty());
}

void ChildProcess::finish() {
  has_ended_ = true;
  place_->group = 0;
  for (const Stream stream : {Stream::output, Stream::errors}) {
    const Descriptor& pipe = streams_.at(static_cast<std::size_t>(stream));
    for (int reads = 0; pipe && reads < last_reads_max; ++reads) {
      if (pollfd polled{pipe.number(), POLLIN, 0}; TEMP_FAILURE_RETRY(::poll(&polled, 1, 0)) != 1) {
        break;
      }
      read_output(stream);
    }
  }
}

}  // namespace troupe::node
