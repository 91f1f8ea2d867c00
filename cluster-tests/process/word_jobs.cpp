// Counts the words of files, on all nodes. Kill what you like: no job is lost.
//   word_jobs --name j1 --listen tcp://127.0.0.1:7401 --seeds tcp://127.0.0.1:7401   # and more
//   troupe -s 127.0.0.1:7401 send jobs CountWords '{"file": "README.md"}'
//   troupe -s 127.0.0.1:7401 ask jobs GetWords
#include <cstdint>
#include <fstream>
#include <iterator>
#include <map>
#include <string>
#include <troupe/troupe.hpp>

using namespace std::chrono_literals;

namespace {

struct CountWords {
  using Reply = std::int64_t;
  static constexpr bool idempotent = true;  // another node may begin it again
  std::string file;
  TROUPE_MESSAGE(CountWords, file)
};
struct GetWords {
  using Reply = std::map<std::string, std::int64_t>;
  TROUPE_MESSAGE(GetWords)
};

class Reader : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<CountWords>;
  std::int64_t on(const CountWords& m) {
    std::ifstream text{m.file};
    return std::distance(std::istream_iterator<std::string>{text}, {});
  }
};

class Jobs : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<CountWords, GetWords>;
  static constexpr bool reentrant = true;  // many jobs are under way at once

  void on_start() override {
    for (const auto& [file, words] : words_) {
      if (words == waiting) {
        after(0s, CountWords{file});
      }
    }
  }
  troupe::Task<std::int64_t> on(CountWords m) {
    words_[m.file] = waiting;  // stored before the job begins
    const auto words = co_await find<Reader>("readers").ask(m, 1h);
    if (!words.ok()) {
      after(1s, m);  // the pool's node has died
    }
    co_return words_[m.file] = words.value_or(waiting);
  }
  [[nodiscard]] GetWords::Reply on(const GetWords& /*unused*/) const { return words_; }

 private:
  static constexpr std::int64_t waiting = -1;
  std::map<std::string, std::int64_t> words_;
  TROUPE_STATE(words_)  // outlives the node
};

}  // namespace

int main(int argc, char** argv) {
  troupe::Node node{troupe::Config::from_command_line(argc, argv)};
  node.host<Reader>("readers", {.own_thread = true, .workers = 8});  // on each node; they may block
  node.host<Jobs>("jobs");
  node.start<Jobs>("jobs");  // one in the cluster
  return node.run();
}
