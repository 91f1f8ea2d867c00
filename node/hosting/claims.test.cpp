#include "node/hosting/claims.hpp"

#include "node/hosting/testing/lone_node.hpp"

namespace troupe::node::lone {
namespace {

class ClaimsTest : public WithCatalog {
 protected:
  std::vector<base::Errc> errors;
  const Claims::Done note_error = [this](const auto& result) {
    errors.push_back(result.error().code);
  };
};

TEST_F(ClaimsTest, RefuseNamesThatCanHaveNoRecord) {
  for (const char* name : {"", "a b", "system/x", "job/1"}) {
    claims.claim({.name = name}, note_error);
  }
  EXPECT_EQ(errors, std::vector(4, base::Errc::invalid_argument));
}

TEST_F(ClaimsTest, FreeANameThatIsGrantedTooLate) {
  is_registry_away = true;
  claims.claim({.name = "own", .placement = "local"}, note_error, [](const auto&) { FAIL(); });
  run_for(Claims::grant_wait_max);
  is_registry_away = false;
  run_for(2s);
  EXPECT_EQ(errors, std::vector{base::Errc::timed_out});
  EXPECT_EQ(claims.record_of("own"), nullptr);
}

TEST_F(ClaimsTest, EndOnceWhenTheNodeEnds) {
  claims.withdraw("solo", note_error);
  claims.close();
  claims.withdraw("solo", note_error);
  run_for(10ms);
  EXPECT_EQ(errors, std::vector(2, base::Errc::closed));
}

TEST_F(ClaimsTest, DoNotTakeAKeyForTheRecordOfASlot) {
  ASSERT_EQ(add("job/1"), 1);
  EXPECT_FALSE(claims.location_of(claims.location_of("job/1").slot).is_single);
}

}  // namespace
}  // namespace troupe::node::lone
