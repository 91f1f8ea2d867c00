#include "base/wire/schema.hpp"

#include <gtest/gtest.h>

namespace troupe::base {
namespace {

template <class T>
struct Box {
  T value{};
  TROUPE_MESSAGE(Box, value)
};
template <class A, class B>
struct Two {
  A a{};
  B b{};
  TROUPE_MESSAGE(Two, a, b)
};
template <int>
struct Tree {
  std::vector<Tree> children;
  TROUPE_MESSAGE(Tree, children)
};

TEST(SchemaBuilder, TellsNamesakesApartAtAnyDepth) {
  EXPECT_EQ((fingerprint_of<Two<Box<Box<int>>, std::vector<Box<Box<bool>>>>>()),
            fnv1a("Two;Two{a:Box,b:list<Box#3>,};Box{value:Box#2,};Box#2{value:int,};"
                  "Box#3{value:Box#4,};Box#4{value:bool,}"));
}

TEST(SchemaBuilder, KeepsTheShapeOfEqualNamesakes) {
  EXPECT_EQ((fingerprint_of<Two<Tree<1>, Tree<2>>>()),
            fnv1a("Two;Two{a:Tree,b:Tree,};Tree{children:list<Tree>,}"));
}

TEST(SchemaBuilder, ContinuesAList) {
  std::vector<StructSchema> structs;
  EXPECT_EQ(schema_of<Box<Box<int>>>(structs), "Box");
  EXPECT_EQ(schema_of<Box<bool>>(structs), "Box#3");
  EXPECT_EQ(schema_of<Box<int>>(structs), "Box#2");
  EXPECT_EQ(schema_of<Box<Box<int>>>(structs), "Box");
  EXPECT_EQ(structs.size(), 3U);
}

}  // namespace
}  // namespace troupe::base
