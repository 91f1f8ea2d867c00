#include "actors/state/in_place.hpp"

#include <gtest/gtest.h>

#include <array>
#include <list>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

namespace troupe::actors {
namespace {

struct Book {
  std::map<std::string, std::list<int>> pages;
  std::optional<std::unordered_map<int, double>> rates;
  std::vector<Book> parts;
  std::set<int> tags;
  std::vector<bool> flags;
  std::array<std::string, 2> names;
  bool operator==(const Book&) const = default;
  TROUPE_MESSAGE(Book, pages, rates, parts, tags, flags, names)
};

bool undo(Book& book, const Book& good) {
  const base::Bytes bytes =
      detail::stored_bytes([&](base::WireWriter& out) { base::wire_encode(out, good); });
  base::WireReader in{bytes, nullptr, detail::stored_limits};
  return detail::read_in_place(in, book) && in.at_end();
}

TEST(InPlace, GivesEachValueBack) {
  const Book empty;
  const Book full{{{"a", {1, 2}}}, {{{-1, 2.0}, {3, 0.5}}}, {empty}, {4}, {true}, {"x", "y"}};
  const Book other{{{"a", {7}}, {"b", {}}}, {{{3, 1.5}}}, {full, full}, {5}, {false, true}, {}};
  for (const Book* const good : {&empty, &full, &other}) {
    for (Book book : {empty, full, other}) {
      ASSERT_TRUE(undo(book, *good));
      EXPECT_TRUE(book == *good);
    }
  }
}

TEST(InPlace, KeepsTheItemsThatHaveStayed) {
  const Book good{{{"b", {1}}, {"c", {2}}}, {}, {}, {4}, {}, {}};
  Book book = good;
  const int* const page = &book.pages.at("b").front();
  const int* const tag = &*book.tags.begin();
  book.pages["a"].push_back(9);
  book.pages["b"].push_back(9);
  ASSERT_TRUE(undo(book, good));
  EXPECT_EQ(page, &book.pages.at("b").front());
  EXPECT_EQ(tag, &*book.tags.begin());
}

TEST(InPlace, GivesAKeyItsSpellingBack) {
  struct ByLength {
    bool operator()(const std::string& a, const std::string& b) const {
      return a.size() < b.size();
    }
  };
  const base::Bytes good = detail::stored_bytes([](base::WireWriter& out) {
    base::wire_encode(out, std::map<std::string, int>{{"ada", 5}});
  });
  std::map<std::string, int, ByLength> map{{"Ada", 6}};
  base::WireReader in{good, nullptr, detail::stored_limits};
  ASSERT_TRUE(detail::read_in_place(in, map));
  ASSERT_EQ(map.size(), 1);
  EXPECT_EQ(map.begin()->first, "ada");
  EXPECT_EQ(map.begin()->second, 5);
}

}  // namespace
}  // namespace troupe::actors
