#include "actors/cell/run_permit.hpp"

#include <utility>

#include "actors/cell/actor_cell.hpp"
#include "actors/cell/runtime_requests.hpp"
#include "actors/cell/system_core.hpp"
#include "actors/request/coded_reason.hpp"
#include "actors/state/large_body.hpp"

namespace troupe::actors {

namespace {

/// The sender may have to store the attempt first.
constexpr base::Duration permit_time = std::chrono::seconds{30};

base::Bytes large_body_in(MessageBlock& reply) {
  return reply.type == &message_type<JobBody> ? std::move(reply.as<JobBody>().body)
                                              : value_in<JobBody>(reply).value_or({}).body;
}

}  // namespace

std::uint64_t new_run_number(ActorCell& cell) {
  // Processes may have the same seed.
  const auto time = cell.system().clock().wall_now().time_since_epoch().count();
  return (cell.random().next() ^ static_cast<std::uint64_t>(time)) | RunBook::run_bit;
}

void ask_to_begin(const JobOffer& offer, std::uint64_t run, const AnyRef& runner, OnPermit then) {
  const RunStep step{
      .run = run, .job = offer.job.key.serial(), .runner = runner, .takes_body = true};
  send_request(offer.sender, request_of(step), permit_time,
               [then = std::move(then),
                is_large = LargeBody::is_wrapped_in(offer.job.body)](Envelope&& reply) {
                 if (reply->kind != BlockKind::reply) {
                   const bool is_open =
                       detail::error_of(reply).kind == AskError::Kind::may_have_run;
                   then(is_open ? Permit::unheard : Permit::denied, {});
                   return;
                 }
                 // A sender on a node of an earlier release agrees without the body.
                 base::Bytes body = is_large ? large_body_in(*reply) : base::Bytes{};
                 const Permit permit = is_large && body.empty() ? Permit::unheard : Permit::given;
                 then(permit, std::move(body));
               });
}

std::shared_ptr<EarlyRun> EarlyRun::ask(ActorCell& crew, const JobOffer& offer) {
  auto run = std::make_shared<EarlyRun>(crew);
  crew.system().runs().note_offer(run->number_, offer.receiver);
  ask_to_begin(offer, run->number_, crew.system().root().ref(),
               [run](Permit permit, base::Bytes body) { run->on_permit(permit, std::move(body)); });
  return run;
}

EarlyRun::~EarlyRun() {
  if (is_taken_ || !crew_.exists()) {
    return;
  }
  RunBook& book = crew_.system().runs();
  permit_ == Permit::denied
      ? book.drop(number_)
      : book.note(number_, {RunReport::State::not_begun, text_of(ReasonCode::crew_stays_busy)});
}

void EarlyRun::take(OnPermit then) {
  std::optional<Permit> permit;
  base::Bytes body;
  {
    const base::MutexLock lock{mutex_};
    is_taken_ = true;
    permit = permit_;
    body = std::move(large_body_);
    if (!permit) {
      then_ = std::move(then);
      return;
    }
  }
  then(*permit, std::move(body));
}

void EarlyRun::on_permit(Permit permit, base::Bytes large_body) {
  OnPermit then;
  {
    const base::MutexLock lock{mutex_};
    permit_ = permit;
    then.swap(then_);
    if (!then) {
      large_body_ = std::move(large_body);
      return;
    }
  }
  then(permit, std::move(large_body));
}

}  // namespace troupe::actors
