#include "actors/system/namesakes.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <string>

#include "actors/state/delivery.hpp"
#include "actors/state/job_messages.hpp"
#include "actors/testing/stepped_test.hpp"

namespace troupe::actors::job_board {
namespace {

using namespace std::chrono_literals;
using ::testing::HasSubstr;

struct JobOffer {
  std::string title = "baker";
  TROUPE_MESSAGE(JobOffer, title)
};
struct RunStep {
  int verb = 2;  // the runtime's message could read both
  std::uint64_t run = 5;
  TROUPE_MESSAGE(RunStep, verb, run)
};
struct StoredDelivery {
  std::uint32_t attempts = 3;
  TROUPE_MESSAGE(StoredDelivery, attempts)
};
struct UrgentDelivery {
  std::string street = "High Street";
  TROUPE_MESSAGE(UrgentDelivery, street)
};

struct Parcel {
  bool is_idempotent = true;
  TROUPE_MESSAGE(Parcel, is_idempotent)
};

/// A class that lists the namesakes does not compile, but a sender can still name them.
class Board : public Actor {
 public:
  using Protocol = actors::Protocol<Parcel>;
  void on(const Parcel& /*unused*/) {}
};

class Courier : public Actor {
 public:
  using Protocol = actors::Protocol<StoredDelivery, UrgentDelivery>;
  explicit Courier(int* handled) : handled_(handled) {}
  void on(const StoredDelivery& /*unused*/) { ++*handled_; }
  void on(const UrgentDelivery& /*unused*/) { ++*handled_; }

 private:
  int* handled_;
};

class Depot : public Actor {
 public:
  using Protocol = actors::Protocol<Parcel>;
  void on(const Parcel& /*unused*/) { ++parcels; }
  int parcels = 0;
  TROUPE_STATE(parcels)
};

template <class M>
Envelope by_name_as(std::uint32_t type_id, const M& message) {
  return Envelope::encoded(BlockKind::message, type_id, 0, base::to_wire_by_name(message));
}

class NamesakeOfAJobMessage : public testing::SteppedTest {
 protected:
  /// As it comes from this process, from another node, and from a client.
  template <class M, class A = Board>
  void expect_refusals(const std::string& name) {
    const ActorRef<Protocol<M>> board{AnyRef{spawn<A>({})}};
    const std::string advice = "Troupe uses the name '" + name + "' itself";
    auto asked = board.ask(M{}, 1min);
    EXPECT_EQ(board.tell(M{}), base::Outcome::accepted);
    const MessageType& type = message_type<M>;
    for (const bool by_name : {false, true}) {
      const base::Bytes body = by_name ? base::to_wire_by_name(M{}) : base::to_wire(M{});
      EXPECT_EQ(AnyRef{board}.pass_on(Envelope::encoded(BlockKind::message, type.id,
                                                        by_name ? 0 : type.shape(), body)),
                base::Outcome::accepted);
    }
    run();
    ASSERT_TRUE(asked.is_ready());
    const AskError error = asked.get().error();
    EXPECT_EQ(error.kind, AskError::Kind::not_run);
    EXPECT_THAT(error.reason, HasSubstr(advice));
    ASSERT_EQ(system.recent_dead_letters().size(), 4U);
    for (const DeadLetter& letter : system.recent_dead_letters()) {
      EXPECT_THAT(letter.cause, HasSubstr(advice));
    }
  }
};

TEST_F(NamesakeOfAJobMessage, IsNoOfferAndTellsWhatToDo) {
  expect_refusals<JobOffer>("JobOffer");
}

TEST_F(NamesakeOfAJobMessage, IsNoStepOfARunAndTellsWhatToDo) {
  expect_refusals<RunStep>("RunStep");
}

TEST_F(NamesakeOfAJobMessage, IsNoDeliveryToAnActorWithState) {
  expect_refusals<StoredDelivery, Depot>("StoredDelivery");
}

TEST_F(NamesakeOfAJobMessage, IsNoUrgentDeliveryToAnActorWithState) {
  expect_refusals<UrgentDelivery, Depot>("UrgentDelivery");
}

TEST_F(NamesakeOfAJobMessage, OfADeliveryReachesTheHandlerOfAnActorWithoutState) {
  int handled = 0;
  const ActorRef<Courier> courier = spawn<Courier>({}, &handled);
  EXPECT_TRUE(ask(courier, StoredDelivery{}).ok());
  EXPECT_TRUE(ask(courier, UrgentDelivery{}).ok());
  EXPECT_EQ(handled, 2);
}

TEST_F(NamesakeOfAJobMessage, IsNoJobForAnActorWithoutState) {
  const ActorRef<Board> board = spawn<Board>({});
  EXPECT_EQ(AnyRef{board}.pass_on(by_name_as(message_type<StoredDelivery>.id, Parcel{})),
            base::Outcome::accepted);
  run();
  ASSERT_EQ(system.recent_dead_letters().size(), 1U);
  EXPECT_THAT(system.recent_dead_letters().front().cause, HasSubstr("Troupe uses the name"));
}

TEST_F(NamesakeOfAJobMessage, GetsNoneOfTheRuntimesDeliveriesIntoItsHandler) {
  int handled = 0;
  const AnyRef courier = spawn<Courier>({}, &handled);
  const actors::StoredDelivery job{.key = {"sender", 1, 1}, .type_id = 7, .is_idempotent = true};
  const auto plain = ask(ActorRef<Protocol<actors::StoredDelivery>>{courier}, job);
  const auto urgent = ask(ActorRef<Protocol<actors::UrgentDelivery>>{courier},
                          actors::UrgentDelivery{.delivery = job});
  EXPECT_EQ(handled, 0);
  ASSERT_FALSE(plain.ok());
  ASSERT_FALSE(urgent.ok());
  EXPECT_EQ(plain.error().code, takes_jobs_code);
  EXPECT_EQ(urgent.error().code, takes_jobs_code);
}

TEST_F(NamesakeOfAJobMessage, IsADeadLetterIfItsActorEndsFirst) {
  int handled = 0;
  const ActorRef<Protocol<JobOffer>> board{AnyRef{spawn<Board>({})}};
  const ActorRef<Courier> courier = spawn<Courier>({}, &handled);
  run();
  system.stop(board);
  system.stop(courier);
  EXPECT_EQ(board.tell(JobOffer{}), base::Outcome::accepted);
  EXPECT_EQ(courier.tell(UrgentDelivery{}), base::Outcome::accepted);
  run();
  EXPECT_EQ(handled, 0);
  EXPECT_EQ(dead(base::Outcome::stopped), 2U);
}

struct OfferOfAnAgency {
  std::string job = "baker";
  std::string sender = "an agency";
  TROUPE_MESSAGE(OfferOfAnAgency, job, sender)
};
struct FirstOffer {
  actors::StoredDelivery job;
  AnyRef sender;
  TROUPE_MESSAGE(FirstOffer, job, sender)
};

TEST(Namesakes, AreToldFromTheMessagesOfAnotherReleaseByTheirFields) {
  const auto is_foreign = []<class M>(const M& message) {
    return is_namesake(*by_name_as(message_type<M>.id, message), nullptr);
  };
  const actors::StoredDelivery job{.key = {"sender", 1, 1}, .type_id = 7};
  EXPECT_FALSE(is_foreign(actors::JobOffer{.job = job, .sender = {}}));
  EXPECT_FALSE(is_foreign(actors::RunStep{.job = {1, 1}}));
  EXPECT_FALSE(is_foreign(job));
  EXPECT_FALSE(is_foreign(actors::UrgentDelivery{.delivery = job}));
  EXPECT_TRUE(is_foreign(actors::JobOffer{}));
  EXPECT_TRUE(is_foreign(actors::UrgentDelivery{}));
  EXPECT_FALSE(is_foreign(OfferOfAnAgency{})) << "it has a name of its own";
  EXPECT_FALSE(is_namesake(*by_name_as(message_type<JobOffer>.id, FirstOffer{job, {}}), nullptr));
  EXPECT_TRUE(is_namesake(*by_name_as(message_type<JobOffer>.id, OfferOfAnAgency{}), nullptr));
}

}  // namespace
}  // namespace troupe::actors::job_board
