// A thread feeds texts through a channel and a pipeline into a table. A stream reads them back.
#include <iostream>
#include <optional>
#include <string>
#include <troupe/troupe.hpp>
#include <utility>
#include <vector>

using namespace std::chrono_literals;

struct Insert {
  int row = 0;
  TROUPE_MESSAGE(Insert, row)
};
struct GetRows {
  using Reply = troupe::Stream<int>;
  TROUPE_MESSAGE(GetRows)
};
struct GetSum {
  using Reply = int;
  TROUPE_MESSAGE(GetSum)
};

class Table : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Insert, GetRows>;

  void on(const Insert& m) { rows_.push_back(m.row); }

  troupe::Task<> on(GetRows /*unused*/, troupe::StreamWriter<int> out) {
    for (const int row : rows_) {
      const troupe::Outcome outcome = co_await out.write(row);  // waits for the reader
      if (outcome != troupe::Outcome::accepted) {
        co_return;  // the reader has gone
      }
    }
    out.finish();
  }

 private:
  std::vector<int> rows_;
};

class Report : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<GetSum>;
  explicit Report(troupe::ActorRef<Table> table) : table_(std::move(table)) {}

  troupe::Task<int> on(GetSum /*unused*/) {
    const auto opened = co_await table_.ask(GetRows{}, 1min);
    troupe::StreamReader<int> rows{opened.value(), {.item_max = 1min}};
    for (int sum = 0;;) {
      const auto next = co_await rows.next();
      const std::optional<int>& row = next.value();  // throws if the stream has failed
      if (!row) {
        co_return sum;
      }
      sum += *row;
    }
  }

 private:
  troupe::ActorRef<Table> table_;
};

int main(int argc, char** argv) {
  troupe::Node node{troupe::Config::from_command_line(argc, argv)};
  const auto table = node.spawn<Table>().value();
  const auto report = node.spawn<Report>({}, table).value();

  const troupe::Channel<std::string> texts{100};
  const auto parse = [](const std::string& text) { return Insert{std::stoi(text)}; };
  const auto store = [table](Insert insert) { return table.ask(insert, 1min); };
  const auto run = troupe::pipeline_from(node.system(), texts)
                       .then(parse, {.name = "parse", .workers = 4})
                       .into(store);

  for (int number = 1; number <= 1000; ++number) {
    const auto sent = texts.send_blocking(std::to_string(number), 1min);
    if (sent.value) {  // the channel has given it back
      std::cerr << *sent.value << " was not taken: " << troupe::to_string(sent.outcome) << '\n';
      break;
    }
  }
  texts.close();
  const troupe::PipelineEnd end = run.value().wait();

  const int sum = report.ask(GetSum{}, 1min).get().value();
  std::cout << (end.ok() ? "imported" : end.error) << ": " << end.count << " rows, sum " << sum
            << '\n';
  return end.ok() && sum == 500'500 ? 0 : 1;
}
