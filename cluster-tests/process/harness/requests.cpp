#include "cluster-tests/process/harness/requests.hpp"

#include <gtest/gtest.h>

#include <utility>

#include "base/wire/message.hpp"
#include "cli/cluster/client_channel.hpp"
#include "cli/payload/json.hpp"

namespace troupe::cluster_tests {

cli::Request request_to(const std::string& actor, std::string_view message,
                        const cli::Value::Object& payload) {
  return {.target = actor,
          .type = base::fnv1a(message),
          .body = cli::encode_untyped(payload),
          .timeout = std::chrono::seconds{10}};
}

Requests::Requests(const Cluster& cluster, const std::string& node,
                   std::vector<cli::Request> requests)
    : requests_(std::move(requests)), replies_(requests_.size()) {
  for (std::size_t i = 0; i < threads_count; ++i) {
    threads_.emplace_back([this, settings = cluster.settings_for(node)] { run(settings); });
  }
}

Requests::~Requests() {
  {
    base::MutexLock lock{mutex_};
    is_ending_ = true;
  }
  for (std::thread& thread : threads_) {
    thread.join();
  }
}

void Requests::run(const cli::Settings& settings) {
  const base::SteadyClock clock;
  const auto client = cli::connect_cluster(settings, clock);
  for (;;) {
    std::size_t number = 0;
    {
      base::MutexLock lock{mutex_};
      if (is_ending_ || begun_ == requests_.size()) {
        return;
      }
      number = begun_++;
    }
    for (bool is_answered = false; !is_answered;) {
      const auto answer = client->request(requests_[number]);
      const auto* body = answer.error || answer.receipt ? nullptr : &answer.body;
      const bool is_refused = answer.error && answer.error->kind == cli::FailureKind::refusal;
      EXPECT_FALSE(is_refused) << answer.error->reason;
      base::MutexLock lock{mutex_};
      is_answered = body != nullptr || is_refused;
      if (is_answered) {
        replies_[number] = body != nullptr ? cli::decode_value(*body).value() : cli::Value{};
        ++ended_;
        replied_.notify_one();
      } else if (is_ending_) {
        return;
      } else {
        ++repeated_;
      }
    }
  }
}

bool Requests::wait_for(std::size_t replies, base::Duration timeout) {
  const base::TimePoint deadline = now() + timeout;
  base::MutexLock lock{mutex_};
  while (ended_ < replies) {
    const base::Duration left = deadline - now();
    if (left <= base::Duration::zero()) {
      return false;
    }
    replied_.wait_for(lock, left);
  }
  return true;
}

std::vector<cli::Value> Requests::replies(base::Duration timeout) {
  (void)wait_for(requests_.size(), timeout);
  base::MutexLock lock{mutex_};
  return replies_;
}

std::size_t Requests::repeated() {
  base::MutexLock lock{mutex_};
  return repeated_;
}

}  // namespace troupe::cluster_tests
