// bench-awaits COUNT: a handler's helper awaits so many tasks that have their result at once.
// count.py compiles it for each build, because earlier releases lack it.

#include <cstdint>
#include <string>

#include "actors/coroutine/task.hpp"

namespace {

using troupe::actors::Task;

Task<std::int64_t> price(std::int64_t row) {
  co_return row;
}

Task<std::int64_t> total(std::int64_t rows) {
  std::int64_t sum = 0;
  for (std::int64_t row = 0; row < rows; ++row) {
    sum += co_await price(row);
  }
  co_return sum;
}

Task<bool> handler(std::int64_t rows) {
  const std::int64_t sum = co_await total(rows);
  co_return sum == rows*(rows - 1) / 2;
}

}  // namespace

int main(int argc, char** argv) {
  Task<bool> task = handler(argc > 1 ? std::stoll(argv[1]) : 0);
  task.start();
  return task.take() ? 0 : 1;
}
