#pragma once

#include <gtest/gtest.h>

#include <chrono>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "node/testing/batch_fixture.hpp"

namespace troupe::node::testing {

struct SendMail {
  using Reply = int;
  static constexpr bool idempotent = true;
  std::string error{};  ///< until the server is up. "hang": it takes an hour
  TROUPE_MESSAGE(SendMail, error)
};

struct MailServer {
  bool is_up = false;
  std::map<std::string, int> runs;  ///< by the id of the job
};

class Mailer : public actors::Actor {
 public:
  using Protocol = actors::Protocol<SendMail>;
  explicit Mailer(MailServer& server) : server_(server) {}
  actors::Task<int> on(SendMail m, actors::JobContext job) {
    ++server_.runs[job.id()];
    const base::Duration time = std::chrono::milliseconds{m.error == "hang" ? 3'600'000 : 2};
    co_await delay(time);
    if (!server_.is_up && !m.error.empty()) {
      throw actors::Refusal{m.error, base::Errc::limit_exceeded};
    }
    co_return 1;
  }

 private:
  MailServer& server_;
};

/// Simulated nodes with the pools "mail" and "mail/*", whose jobs fail as they are told.
class MailFixture : public BatchFixture {
 protected:
  using BatchFixture::BatchFixture;
  void SetUp() override {
    world.prepare = [this](Node& node) {
      node.host<Mailer>("mail", {.workers = 4}, std::ref(server));
      node.host<Mailer>("mail/*", {.workers = 1}, std::ref(server));
    };
    BatchFixture::SetUp();
  }

  template <class M>
  auto ask(const M& message, const std::string& batch = {}) {
    return BatchFixture::ask(batch.empty() ? control::actor_name : control::batch_prefix + batch,
                             message);
  }
  void submit(const std::string& id, const std::vector<std::string>& errors,
              const control::BatchPlan& plan = {}, const std::string& pool = "mail") {
    control::PlanBatch batch{pool, "SendMail", plan};
    for (const std::string& error : errors) {
      batch.part.messages.push_back(base::to_wire_by_name(SendMail{error}));
    }
    ASSERT_TRUE(ask(batch, id).ok());
  }
  void settle() { world.run_for(std::chrono::seconds{4}); }
  control::ReceiverLoad load(const std::string& pool = "mail") {
    return ask(control::WorkLoad{.receiver = pool}).value().receivers.at(0);
  }

  MailServer server;
};

}  // namespace troupe::node::testing
