#include <gtest/gtest.h>

#include <filesystem>
#include <string>
#include <troupe/client.hpp>

#include "cluster-tests/places/stage.hpp"
#include "node/node_core.hpp"
#include "transport/keys/key_folder.hpp"

// A client needs sockets, so this row runs on two real nodes in this process.

namespace troupe::places {
namespace {

using namespace std::chrono_literals;

struct Append {
  using Reply = std::string;
  std::string word;
  TROUPE_MESSAGE(Append, word)
};

struct Notebook : actors::Actor {
  using Protocol = actors::Protocol<Append, CountUp>;
  std::string on(const Append& m) {
    if (m.word == "refuse") {
      throw actors::Refusal{"no"};
    }
    if (m.word == "throw") {
      throw std::runtime_error{"a bad word"};
    }
    return text += m.word;
  }
  actors::Task<> on(CountUp m, actors::StreamWriter<int> to) {
    for (int number = 1; number <= m.last; ++number) {
      (void)co_await to.write(number);
    }
    to.finish();
  }
  std::string text;
};
struct StoredNotebook : Notebook {
  TROUPE_STATE(text)
};

void make_keys(const std::string& path) {
  using transport::KeyFolder;
  const KeyFolder folder{path};
  const transport::KeyPair cluster = transport::make_key_pair();
  const transport::KeyPair admin = transport::make_key_pair();
  const transport::AllowList allowed{{{cluster.public_key, transport::Role::member, "*"},
                                      {admin.public_key, transport::Role::admin, "admin"}}};
  ASSERT_TRUE(folder.create().ok() && folder.write_allowed(allowed).ok() &&
              folder.write_key(KeyFolder::admin, admin).ok() &&
              folder.write_key(KeyFolder::cluster, cluster).ok());
}

node::Config config_of(const std::string& name, const std::string& store) {
  node::Config config;
  config.name = name;
  config.listen = "tcp://127.0.0.1:0";
  config.store = store;
  config.keys = store + "/keys";
  config.log_level = base::LogLevel::off;
  return config;
}

std::string seen_by(const ClientRef<Notebook>& book) {
  auto first = book.ask(Append{"a"});
  auto second = book.send(Append{"b"});
  std::string seen = book.ask(Append{"c"}, std::chrono::seconds::max()).get().value_or("lost");
  seen += " " + first.get().value_or("lost") + (second.get().ok() ? " sent " : " lost ");
  auto numbers = book.ask(CountUp{3}).get();
  for (const int number : numbers.value()) {
    seen += std::to_string(number);
  }
  for (const char* word : {"refuse", "throw", ""}) {
    const auto result = book.ask(Append{word}).get();
    seen += " " + (result.ok() ? "ok" : Stage::text_of(result.error()));
  }
  return seen;
}

void check_clients(const std::string& store) {
  make_keys(store + "/keys");
  node::Node home{config_of("home", store)};
  for (const std::string side : {"here", "there"}) {
    home.host<Notebook>(side + "-singleton");
    home.host<StoredNotebook>(side + "-awake/*");
    home.host<StoredNotebook>(side + "-asleep/*", {.idle = 1ms});
    home.host<Notebook>(side + "-pool", {.workers = 1});
  }
  for (const char* name : {"here-spawned", "there-spawned"}) {
    ASSERT_TRUE(home.spawn<Notebook>({.name = name}).ok());
  }
  node::Config config = config_of("door", store);
  config.seeds = {home.core().address()};
  node::Node door{config};
  ASSERT_TRUE(door.wait_for_nodes(2, base::Duration::max()));
  ASSERT_TRUE(door.wait_until_ready(std::chrono::hours::max()).ok());
  for (const std::string side : {"here", "there"}) {
    const Client client{(side == "here" ? home : door).core().address(),
                        {.keys = store + "/keys", .timeout = 60s}};
    for (const char* kind : {"-spawned", "-singleton", "-awake/1", "-asleep/1", "-pool"}) {
      EXPECT_EQ(seen_by(client.find<Notebook>(side + kind)),
                "abc a sent 123 refusal may_have_run ok")
          << side << kind;
    }
  }
}

TEST(ClientsAnywhere, GetRepliesErrorsAndStreamsInOrder) {
  std::string store = ::testing::TempDir() + "places-XXXXXX";
  ASSERT_NE(::mkdtemp(store.data()), nullptr);
  check_clients(store);
  std::filesystem::remove_all(store);
}

}  // namespace
}  // namespace troupe::places
