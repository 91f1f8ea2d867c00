#pragma once

#include <condition_variable>
#include <iostream>
#include <map>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "base/mutex.hpp"
#include "bench/app/load.hpp"

namespace app {

/// Asks at a fixed rate, whatever becomes of the asks, from a thread of its own.
class Offer {
 public:
  struct Terms {
    std::string kind;  ///< nap or account
    double rate = 0;
    double seconds = 0;
    double seconds_skipped = 0;  ///< at the start, in the figures
    double timeout_seconds = 0;
    std::vector<Number> keys{};  ///< they take turns

    static Terms read(std::istream& words) {
      Terms terms;
      words >> terms.kind >> terms.rate >> terms.seconds >> terms.seconds_skipped >>
          terms.timeout_seconds;
      for (Number key = 0; words >> key;) {
        terms.keys.push_back(key);
      }
      return terms;
    }
  };

  Offer(troupe::Node& node, Terms terms)
      : terms_(std::move(terms)),
        thread_([this, &node](const std::stop_token& stop) { run(node, stop); }) {}

  /// Waits for the open asks.
  std::map<std::string, double> end() {
    thread_.request_stop();
    thread_.join();
    const troupe::base::MutexLock lock{mutex_};
    none_open_.wait(mutex_, [this] { return open_ == 0; });
    return figures_;
  }

 private:
  using Seconds = std::chrono::duration<double>;

  void run(troupe::Node& node, const std::stop_token& stop) {
    const auto timeout =
        std::chrono::duration_cast<Clock::duration>(Seconds{terms_.timeout_seconds});
    for (std::size_t sent = 0; !stop.stop_requested(); ++sent) {
      const double due = static_cast<double>(sent) / terms_.rate;
      if (due >= terms_.seconds) {
        return;
      }
      open_at(began_ + std::chrono::duration_cast<Clock::duration>(Seconds{due}));
      const Number key = terms_.keys[sent % terms_.keys.size()];
      if (terms_.kind == "nap") {
        node.find<Napper>("nap", key)
            .ask(Nap{nap_microseconds}, timeout)
            .then(
                [this, due, key](const auto& reply) { note(due, reply, key, reply.value_or(0)); });
      } else {
        node.find<Account>("account", key)
            .ask(Deposit{1}, timeout)
            .then([this, due, key](const auto& reply) { note(due, reply, key, 0); });
      }
    }
  }

  void open_at(Clock::time_point time) {
    const troupe::base::MutexLock lock{mutex_};
    none_open_.wait_until(mutex_, time, [] { return false; });
    ++open_;
  }

  void note(double sent_at, const auto& reply, Number key, Number process) {
    const troupe::base::MutexLock lock{mutex_};
    const double now = Seconds{Clock::now() - began_}.count();
    if (reply.ok() && now >= terms_.seconds_skipped && now < terms_.seconds) {
      figures_["rate"] += 1 / (terms_.seconds - terms_.seconds_skipped);
    }
    if (sent_at >= terms_.seconds_skipped) {
      ++figures_[reply.ok()                                              ? "answered"
                 : reply.error().kind == troupe::AskError::Kind::not_run ? "not_run"
                                                                         : "may_have_run"];
    }
    if (!reply.ok() && sent_at >= terms_.seconds_skipped && ++failed_ <= 3) {
      std::cerr << "guest: the ask to " << key << " at " << sent_at
                << " s has failed: " << reply.error().text() << '\n';
    }
    if (process != 0 &&
        std::exchange(holders_.try_emplace(key, process).first->second, process) != process) {
      ++figures_["moves"];
      figures_["last_move"] = now;
    }
    if (--open_ == 0) {
      none_open_.notify_all();
    }
  }

  const Terms terms_;
  const Clock::time_point began_ = Clock::now();
  troupe::base::Mutex mutex_;
  std::condition_variable_any none_open_;
  Number open_ = 0;
  Number failed_ = 0;
  std::map<std::string, double> figures_{{"rate", 0},         {"answered", 0}, {"not_run", 0},
                                         {"may_have_run", 0}, {"moves", 0},    {"last_move", 0}};
  std::map<Number, Number> holders_;
  std::jthread thread_;
};

}  // namespace app
