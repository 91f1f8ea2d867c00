// The tutorial of jobs: count the words of files, and add the counts up.
#include <algorithm>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <troupe/client.hpp>
#include <troupe/troupe.hpp>

struct Count {
  using Reply = std::int64_t;
  static constexpr bool idempotent = true;  // running it twice does no harm
  std::string file;
  TROUPE_MESSAGE(Count, file)
};

struct Counter : troupe::Actor {
  using Protocol = troupe::Protocol<Count>;

  std::int64_t on(const Count& m) {
    if (!m.file.ends_with(".txt")) {
      throw troupe::Refusal{m.file + " is no text"};  // fails permanently
    }
    std::ifstream text{m.file};
    if (!text) {
      throw std::runtime_error{"cannot open " + m.file};  // is retried
    }
    return std::distance(std::istream_iterator<std::string>{text}, {});
  }
};

struct Sum {
  using Reply = std::int64_t;
  static constexpr bool idempotent = true;
  std::string batch;
  TROUPE_MESSAGE(Sum, batch)
};
struct Survey {
  static constexpr bool idempotent = true;
  std::string folder;
  TROUPE_MESSAGE(Survey, folder)
};

struct Reporter : troupe::Actor {
  using Protocol = troupe::Protocol<Sum, Survey>;

  std::int64_t on(const Sum& m, const troupe::JobContext& job) {
    auto counts = job.client().batch<Count>(m.batch);
    std::int64_t total = 0;
    for (const std::int64_t words : counts.replies()) {
      total += words;
    }
    std::ofstream{"report"} << total << " words\n";
    return total;
  }

  void on(const Survey& m, const troupe::JobContext& job) {
    std::vector<Count> files;
    for (const auto& entry : std::filesystem::directory_iterator{m.folder}) {
      files.push_back({entry.path()});
    }
    std::ranges::sort(files, {}, &Count::file);  // the same messages in each attempt

    auto cluster = job.client();
    const std::string counts = job.id() + "/counts";
    cluster.submit<Counter>("counters", files, {.id = counts, .attempts = 3});
    cluster.submit<Reporter>("reporters", Sum{counts},
                             {.id = job.id() + "/sum", .attempts = 3, .after = {counts}});
  }
};

int main(int argc, char** argv) {
  troupe::Node node{troupe::Config::from_command_line(argc, argv)};
  node.host<Counter>("counters", {.workers = 4, .own_process = true});
  node.host<Reporter>("reporters", {.own_thread = true, .workers = 1});
  return node.run();
}
