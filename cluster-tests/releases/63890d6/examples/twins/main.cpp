// A daemon that had its own arguments, logger, signals and loop before it got a node.
//
//   TROUPE_NAME=n1 twins LOG DATABASE [VEHICLES]
//
// With VEHICLES, a thread feeds so many twins. SIGHUP is the daemon's own; SIGTERM drains the node.
#include <poll.h>
#include <spdlog/sinks/basic_file_sink.h>
#include <sys/eventfd.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <iostream>
#include <thread>
#include <troupe/spdlog.hpp>
#include <troupe/troupe.hpp>

#include "twins.hpp"

namespace {

int open_signals() {
  sigset_t wanted{};
  sigemptyset(&wanted);
  for (const int number : {SIGTERM, SIGINT, SIGHUP}) {
    sigaddset(&wanted, number);
  }
  pthread_sigmask(SIG_BLOCK, &wanted, nullptr);
  return signalfd(-1, &wanted, SFD_NONBLOCK | SFD_CLOEXEC);
}

}  // namespace

int main(int argc, char** argv) {
  if (argc < 3) {
    std::cerr << "usage: twins LOG DATABASE [VEHICLES]\n";
    return 64;
  }
  const int signals = open_signals();
  const auto logger = spdlog::basic_logger_mt("fleet", argv[1]);
  logger->flush_on(spdlog::level::info);

  const troupe::LogHook hook{troupe::to_spdlog(logger)};
  auto config = troupe::Config::from_environment();
  config.handle_signals = false;
  troupe::Node node{config};
  host_twins(node, argv[2]);
  if (const auto started = node.start(); !started.ok()) {
    logger->error(started.error().text());
    return 1;
  }

  std::jthread feed;
  if (argc > 3) {
    feed = std::jthread{feed_twins, std::ref(node), std::stoi(argv[3])};
  }

  const int left = eventfd(0, EFD_CLOEXEC);
  node.when_left([left] { eventfd_write(left, 1); });
  std::array<pollfd, 2> sources{{{signals, POLLIN, 0}, {left, POLLIN, 0}}};
  while (!node.has_left()) {
    poll(sources.data(), sources.size(), -1);
    for (signalfd_siginfo got{}; read(signals, &got, sizeof got) > 0;) {
      if (got.ssi_signo == SIGHUP) {
        logger->info("got SIGHUP, and goes on");
      } else {
        feed.request_stop();
        node.begin_leave();
      }
    }
  }
  feed = {};
  return node.leave().lost == 0 ? 0 : 2;
}
