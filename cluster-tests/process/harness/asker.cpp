#include "cluster-tests/process/harness/asker.hpp"

#include <gtest/gtest.h>
#include <sched.h>

#include <algorithm>
#include <set>
#include <utility>

#include "base/check.hpp"
#include "base/wire/message.hpp"
#include "cli/cluster/client_channel.hpp"

namespace troupe::cluster_tests {

namespace {

constexpr base::Duration ask_max = std::chrono::seconds{60};

cli::Request next_of(const std::string& actor) {
  return {.target = actor,
          .type = base::fnv1a("Next"),
          .body = {std::byte{0x80}},  // a map without fields
          .timeout = ask_max};
}

}  // namespace

Asker::Asker(const Cluster& cluster, const std::string& node, std::string actor)
    : actor_(std::move(actor)),
      thread_([this, settings = cluster.settings_for(node), network = cluster.space(0)] {
        run(settings, network);
      }) {}

Asker::~Asker() {
  if (thread_.joinable()) {
    (void)end();
  }
}

void Asker::run(const cli::Settings& settings, int network) {
  TROUPE_CHECK(network < 0 || ::setns(network, CLONE_NEWNET) == 0, "no network");
  const base::SteadyClock clock;
  const auto client = cli::connect_cluster(settings, clock);
  for (;;) {
    Ask ask{.began = clock.now()};
    const auto answer = client->request(next_of(actor_));
    ask.ended = clock.now();
    if (answer.error) {
      ask.may_have_run = !answer.unsent && answer.error->kind == cli::FailureKind::may_have_run;
    } else {
      ask.ticket = base::from_wire<std::int64_t>(answer.body).value();
    }
    base::MutexLock lock{mutex_};
    asks_.push_back(ask);
    answered_.notify_one();
    if (is_ending_) {
      return;
    }
  }
}

base::Duration Asker::wait_for_answer(base::TimePoint since, base::Duration timeout) {
  const base::TimePoint deadline = since + timeout;
  base::MutexLock lock{mutex_};
  for (;;) {
    const auto first = std::partition_point(asks_.begin(), asks_.end(),
                                            [&](const Ask& ask) { return ask.began < since; });
    const auto answered =
        std::find_if(first, asks_.end(), [](const Ask& ask) { return ask.ticket.has_value(); });
    if (answered != asks_.end()) {
      return answered->ended - since;
    }
    const base::Duration left = deadline - now();
    if (left <= base::Duration::zero()) {
      return timeout;
    }
    answered_.wait_for(lock, left);
  }
}

std::vector<Asker::Ask> Asker::end() {
  {
    base::MutexLock lock{mutex_};
    is_ending_ = true;
  }
  thread_.join();
  base::MutexLock lock{mutex_};
  return std::move(asks_);
}

Books Books::of(const std::vector<std::unique_ptr<Asker>>& askers) {
  Books books;
  std::set<std::int64_t> tickets;
  for (const auto& asker : askers) {
    for (const Asker::Ask& ask : asker->end()) {
      books.longest = std::max(books.longest, ask.ended - ask.began);
      books.replies += ask.ticket ? 1 : 0;
      books.may_have_run += ask.may_have_run ? 1 : 0;
      EXPECT_TRUE(!ask.ticket || tickets.insert(*ask.ticket).second)
          << "ticket " << *ask.ticket << " was given twice";
    }
  }
  return books;
}

}  // namespace troupe::cluster_tests
