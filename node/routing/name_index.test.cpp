#include "node/routing/name_index.hpp"

#include <gtest/gtest.h>

#include <deque>
#include <string>

#include "base/random.hpp"

namespace troupe::node {
namespace {

class Named {
 public:
  explicit Named(std::string name) : name_(std::move(name)) {}
  [[nodiscard]] std::string_view name() const { return name_; }

 private:
  friend class NameIndex<Named>;
  std::string name_;
  Named* next_ = nullptr;
};

TEST(NameIndex, FindsWhatWasAddedAndNotErased) {
  base::Random random{1};
  std::deque<Named> all;
  for (int i = 0; i < 3'000; ++i) {
    all.emplace_back("account/" + std::to_string(i));
  }
  std::vector<bool> is_in(all.size());
  std::size_t count = 0;
  NameIndex<Named> index;
  for (int step = 0; step < 100'000; ++step) {
    const std::size_t i = random.below(all.size());
    ASSERT_EQ(index.find(all[i].name()), is_in[i] ? &all[i] : nullptr) << step;
    if (is_in[i]) {
      index.erase(all[i]);
    } else {
      index.add(all[i]);
    }
    is_in[i] = !is_in[i];
    count += is_in[i] ? 1 : -1;
    ASSERT_EQ(index.size(), count);
  }
  std::size_t seen = 0;
  index.for_each([&](const Named&) { ++seen; });
  EXPECT_EQ(seen, count);
}

}  // namespace
}  // namespace troupe::node
