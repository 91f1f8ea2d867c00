#include "bench/remote/two_nodes.hpp"

#include <fcntl.h>
#include <spawn.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <ctime>
#include <filesystem>

#include "transport/keys/key_folder.hpp"

namespace troupe::bench {

namespace {

constexpr std::chrono::seconds patience{20};

/// A folder with the key of a cluster.
std::string make_keys() {
  char path[] = "/tmp/troupe-bench-XXXXXX";
  require(mkdtemp(path) != nullptr, "no folder for keys");
  const transport::KeyFolder folder{path};
  const transport::KeyPair key = transport::make_key_pair();
  folder.write_key(transport::KeyFolder::cluster, key).value();
  folder
      .write_allowed(transport::AllowList{{{key.public_key, transport::Role::member,
                                            std::string{transport::any_name}}}})
      .value();
  return path;
}

Config config_of(const char* name, const std::string& keys) {
  Config config;
  config.name = name;
  config.cluster = "bench";
  config.listen = "tcp://127.0.0.1:0";
  config.keys = keys;
  config.log_level = base::LogLevel::error;
  return config;
}

/// Starts this program again and returns its first line.
std::string start_receiver(pid_t& pid, std::string keys) {
  int ends[2];
  require(pipe2(ends, O_CLOEXEC) == 0, "pipe");
  posix_spawn_file_actions_t actions;
  posix_spawn_file_actions_init(&actions);
  posix_spawn_file_actions_adddup2(&actions, ends[1], STDOUT_FILENO);
  std::string program = std::filesystem::read_symlink("/proc/self/exe");  // also under a profiler
  char word[] = "receive";
  char* const arguments[] = {program.data(), word, keys.data(), nullptr};
  require(posix_spawn(&pid, program.c_str(), &actions, nullptr, arguments, environ) == 0, "spawn");
  posix_spawn_file_actions_destroy(&actions);
  close(ends[1]);
  std::string line;
  for (char c = 0; read(ends[0], &c, 1) == 1 && c != '\n';) {
    line += c;
  }
  close(ends[0]);
  require(!line.empty(), "the other node did not start");
  return line;
}

}  // namespace

std::uint64_t used_time() {
  timespec time{};
  require(clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &time) == 0, "clock_gettime");
  return static_cast<std::uint64_t>(time.tv_sec) * 1'000'000'000 +
         static_cast<std::uint64_t>(time.tv_nsec);
}

std::vector<actors::AnyRef> Host::on(const Make& m) {
  std::vector<actors::AnyRef> made;
  for (std::uint64_t i = 0; i < m.count; ++i) {
    made.push_back(
        m.what == "sink" ? actors::AnyRef{spawn<Sink>({.mailbox_messages_max = 40'000}).value()}
        : m.what == "stuck"
            ? actors::AnyRef{spawn<Stuck>({}).value()}
            : actors::AnyRef{spawn<Answerer>({.own_thread = m.what == "own-thread"}).value()});
  }
  return made;
}

std::uint64_t Host::on(const UsedTime&) {
  return bench::used_time();
}

TwoNodes::TwoNodes(Keys keys) : keys_(keys == Keys::with ? make_keys() : "") {
  Config config = config_of("sender", keys_);
  config.seeds = {start_receiver(pid_, keys_)};
  node_ = std::make_unique<Node>(config);
  node_->start().value();
  node_->wait_until_ready(patience).value();
  host_ = node_->find<Host>("host");
}

TwoNodes::~TwoNodes() {
  int status = 0;
  require(host_.ask(Unblock{}, patience).get().ok(), "the other node does not answer");
  node_.reset();
  require(kill(pid_, SIGTERM) == 0 && waitpid(pid_, &status, 0) == pid_ && status == 0,
          "the other node did not leave in order");
  if (!keys_.empty()) {
    std::filesystem::remove_all(keys_);
  }
}

std::vector<actors::AnyRef> TwoNodes::make(const std::string& what, std::uint64_t count) {
  auto made = host_.ask(Make{what, count}, patience).get();
  require(made.ok() && made.value().size() == count, "the other node made no actors");
  return std::move(made).value();
}

std::uint64_t TwoNodes::used_time() {
  const auto theirs = host_.ask(UsedTime{}, patience).get();
  require(theirs.ok(), "the other node does not answer");
  return theirs.value() + bench::used_time();
}

int receive(const std::string& keys) {
  require(prctl(PR_SET_PDEATHSIG, SIGTERM) == 0, "prctl");  // also if this program fails
  Node node{config_of("receiver", keys)};
  node.start().value();
  (void)node.spawn<Host>({.name = "host"}).value();
  std::printf("%s\n", node.address().c_str());
  std::fflush(stdout);
  return node.run();
}

}  // namespace troupe::bench
