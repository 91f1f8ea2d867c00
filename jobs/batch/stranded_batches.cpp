#include "jobs/batch/stranded_batches.hpp"

#include <algorithm>
#include <set>
#include <string_view>
#include <utility>

#include "actors/ask.hpp"
#include "base/backoff.hpp"
#include "jobs/batch/batch_fields.hpp"

namespace troupe::node {

StrandedBatches::StrandedBatches(const base::Clock& clock, Host host)
    : clock_(clock), host_(std::move(host)) {}

template <class Function>
auto StrandedBatches::posted(const Function& function) const {
  return [post = host_.post, function](auto result) {
    post([function, kept = std::move(result)] { function(kept); });
  };
}

void StrandedBatches::tick(std::uint64_t unmarked_at, base::ByteView noted) {
  if (base::from_wire<std::uint64_t>(noted).value_or(0) >= unmarked_at) {
    return;
  }
  if (std::exchange(unmarked_at_, unmarked_at) != unmarked_at) {
    due_ = clock_.now() + delay;
  }
  const bool is_passing = has_pages_ || is_busy_;
  if (!is_passing && due_ == base::time_never) {
    host_.note(base::to_wire(unmarked_at_));  // the pass has ended, and nothing has failed
  } else if (!is_passing && due_ <= clock_.now()) {
    // The node in charge may die before it is through, so the others stay ready.
    has_pages_ = host_.is_in_charge();
    due_ = has_pages_ ? base::time_never : clock_.now() + delay;
    after_.clear();
  }
  pages_left_ = pages_a_tick;
  go_on();
}

void StrandedBatches::go_on() {
  if (is_busy_) {
    return;
  }
  if (!suspects_.empty()) {
    is_busy_ = true;
    wake(suspects_.front());
    suspects_.pop_front();
  } else if (has_pages_ && pages_left_ > 0) {
    --pages_left_;
    read_page();
  }
}

void StrandedBatches::read_page() {
  const auto store = host_.store();
  if (!store) {
    return;
  }
  is_busy_ = true;
  store->list_page({control::batch_prefix, after_, page_rows, true},
                   posted([this](const base::Result<base::StateStore::Page>& page) {
                     if (const auto still_open = host_.store(); page.ok() && still_open) {
                       sift(*still_open, page.value());
                     } else {
                       is_busy_ = false;  // the next tick reads the same page
                     }
                   }));
}

void StrandedBatches::add_suspects(const std::string& name, const BatchFields& batch,
                                   std::vector<Suspect>& found) {
  // A schedule follows its batches too, and would skip each occurrence until it hears of the end.
  const bool owes_news = batch.followers && (!batch.followers->standing.is_over ||
                                             batch.followers->told < batch.followers->names.end);
  if (!batch.status.expires || batch.awaits_start() || (batch.is_finished() && owes_news)) {
    found.push_back({name});
  }
  if (!batch.awaits_start() || !batch.gate) {
    return;
  }
  const BatchGate& gate = *batch.gate;
  for (std::size_t at = 0; at < gate.states.size(); ++at) {
    if (gate.states[at] != BatchStanding::State::succeeded &&
        gate.states[at] != BatchStanding::State::expired) {
      found.push_back({control::batch_prefix + gate.plan.after.at(at), name, gate.rounds.at(at)});
    }
  }
}

void StrandedBatches::sift(base::StateStore& store, const base::StateStore::Page& page) {
  after_ = page.next;
  has_pages_ = !after_.empty();
  std::vector<Suspect> found;
  for (const base::StateStore::Row& row : page.rows) {
    const auto read = base::from_wire<BatchFields>(row.fields);
    if (read.ok() && !read->status.id.empty()) {
      add_suspects(row.name, read.value(), found);
    }
  }
  if (found.empty()) {
    end_request(false);
    return;
  }
  std::vector<std::string> names(found.size());
  std::ranges::transform(found, names.begin(), &Suspect::name);
  // A batch that the store knows to have work is left asleep, so that it keeps its position.
  store.keep_due_at_once(
      std::move(names), posted([this, found](const base::Result<std::vector<std::string>>& kept) {
        if (kept.ok()) {
          const std::set<std::string> working{kept->begin(), kept->end()};
          std::ranges::copy_if(found, std::back_inserter(suspects_),
                               [&](const Suspect& one) { return !working.contains(one.name); });
        }
        end_request(!kept.ok());
      }));
}

/// A batch that starts sets its reminder again, and tells its followers.
void StrandedBatches::wake(const Suspect& suspect) {
  const actors::ActorRef<actors::Protocol<control::ShowBatch>> batch{host_.find(suspect.name)};
  batch.ask(control::ShowBatch{})
      .then(posted([this, suspect](const actors::AskResult<control::BatchStatus>& shown) {
        const bool is_gone = !shown.ok() && shown.error().kind == actors::AskError::Kind::refusal;
        if (is_gone && !suspect.follower.empty()) {
          tell_of_expiry(suspect);
        } else {
          end_request(!shown.ok() && !is_gone);
        }
      }));
}

/// Nobody knows how that stage has ended, so the follower must not begin (G23). It ignores this
/// round if it has had real news meanwhile.
void StrandedBatches::tell_of_expiry(const Suspect& suspect) {
  const BatchNews news{suspect.name.substr(std::string_view{control::batch_prefix}.size()),
                       {.state = BatchStanding::State::expired, .round = suspect.round}};
  const actors::ActorRef<actors::Protocol<BatchNews>> follower{host_.find(suspect.follower)};
  follower.ask(news).then(
      posted([this](const actors::AskResult<BatchNewsTaken>& taken) { end_request(!taken.ok()); }));
}

void StrandedBatches::end_request(bool has_failed) {
  // One batch that never answers holds up no other, and causes ever rarer passes.
  if (has_failed && due_ == base::time_never) {
    due_ = clock_.now() + base::Backoff{delay, std::chrono::days{1}}.exact_delay(++failed_passes_);
  }
  is_busy_ = false;
  go_on();
}

}  // namespace troupe::node
