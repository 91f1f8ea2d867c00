#include "node/sleep/page_pacer.hpp"

#include <algorithm>
#include <limits>
#include <utility>

#include "base/check.hpp"
#include "node/hosting/run_after.hpp"

namespace troupe::node {

namespace {

constexpr base::Duration page_room_poll_interval = std::chrono::milliseconds{5};
constexpr std::uint64_t followers_share = 8;
/// Growth by less than this part of the bound is taken for noise.
constexpr std::uint64_t forced_share = 64;

}  // namespace

PagePacer::PagePacer(ClusterLoop& loop, actors::ActorSystem& system, Evictor& evictor)
    : system_(system), evictor_(evictor) {
  system.core().set_page_gate(loop.posting(std::bind_front(&PagePacer::on_request, this)));
}

void PagePacer::on_request(actors::PageRequest request) {
  using Step = actors::PageRequest::Step;
  auto load = std::ranges::find(loads_, request.actor, &Load::actor);
  if (load == loads_.end()) {
    load = loads_.emplace(loads_.end());
    load->actor = request.actor;
  }
  load->bytes = request.bytes;
  if (request.step == Step::read) {
    load->state = Load::State::waiting;
    load->go = std::move(request.go);
  } else if (request.step == Step::decode) {
    load->state = Load::State::decoding;
    load->granted = request.bytes;
    load->decodes_since = system_.clock().now();
  } else {
    loads_.erase(load);
  }
  serve();
}

void PagePacer::serve() {
  const auto has_waiting = [this] {
    return std::ranges::find(loads_, Load::State::waiting, &Load::state) != loads_.end();
  };
  if (!has_waiting()) {
    full_since_ = base::time_never;
    return;
  }
  evictor_.poll();
  const std::uint64_t bound = evictor_.bound();
  const std::uint64_t room = bound == 0 ? std::numeric_limits<std::uint64_t>::max()
                                        : bound - std::min(bound, evictor_.used());
  // A constructor or an on_start() that hangs must not keep all other maps from loading.
  const auto leader = std::ranges::find_if(loads_, [now = system_.clock().now()](const Load& each) {
    return each.state != Load::State::decoding || now < each.decodes_since + patience;
  });
  if (leader->state == Load::State::waiting && may_lead_on(*leader, room)) {
    full_since_ = base::time_never;
    grant(*leader);
  }
  serve_followers(&*leader, bound == 0 ? room : std::min(room, bound / followers_share));
  if (has_waiting() && !std::exchange(will_serve_, true)) {
    run_after(system_, page_room_poll_interval, [this] {
      will_serve_ = false;
      serve();
    });
  }
}

bool PagePacer::may_lead_on(Load& leader, std::uint64_t room) {
  if (room > 0) {
    patience_ = patience;
    used_when_forced_ = 0;
  }
  if (room > 0 || leader.is_forced) {
    return true;
  }
  // The state may be larger than the bound, or its actor may be the one that others wait for (G19).
  // If the earlier actors beyond the bound have slept again, this one need not wait as they did.
  const bool has_forced = used_when_forced_ != 0;
  if (!has_forced || evictor_.used() > used_when_forced_ + (evictor_.bound() / forced_share)) {
    const base::TimePoint now = system_.clock().now();
    full_since_ = std::min(full_since_, now);
    if (now < full_since_ + patience_) {
      return false;
    }
    // They are still awake, and each forced load nears the hard limit. So the wait doubles.
    patience_ = has_forced ? std::min(2 * patience_, patience_max) : patience;
    used_when_forced_ = evictor_.used();
  }
  leader.is_forced = true;
  return true;
}

void PagePacer::serve_followers(const Load* leader, std::uint64_t room) {
  std::size_t reading = 0;
  std::uint64_t granted = 0;
  for (const Load& each : loads_) {
    if (&each != leader) {
      reading += each.state == Load::State::reading ? 1 : 0;
      granted += each.granted;
    }
  }
  for (auto each = loads_.begin(); each != loads_.end() && reading < reading_max; ++each) {
    const std::uint64_t of_others = granted - std::min(granted, each->granted);
    // Half of what is left, so that small maps pass the large ones that wait for the lead.
    if (&*each != leader && each->state == Load::State::waiting &&
        each->bytes <= (room - std::min(room, of_others)) / 2) {
      granted = of_others + each->bytes;
      ++reading;
      grant(*each);
    }
  }
}

void PagePacer::grant(Load& load) {
  TROUPE_CHECK(load.state == Load::State::waiting, "a page is granted that nobody waits for");
  load.state = Load::State::reading;
  load.granted = load.bytes;
  std::exchange(load.go, {})();
}

}  // namespace troupe::node
