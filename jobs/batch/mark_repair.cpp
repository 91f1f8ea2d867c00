#include "jobs/batch/mark_repair.hpp"

#include <algorithm>
#include <bit>
#include <utility>
#include <vector>

#include "base/backoff.hpp"
#include "base/check.hpp"
#include "base/log.hpp"
#include "base/queue_mark.hpp"
#include "base/waiting_list.hpp"
#include "jobs/batch/batch_fields.hpp"

namespace troupe::node {

namespace {

constexpr std::uint32_t refresh_tries_max = 3;
constexpr base::Backoff stragglers_backoff{std::chrono::seconds{2}, std::chrono::minutes{1}};

}  // namespace

template <class Function>
auto MarkRepair::in_step(const Function& function) const {
  return [post = host_.post, function, known = std::weak_ptr{step_}](auto result) {
    post([function, known, kept = std::move(result)] {
      if (const std::shared_ptr<Step> step = known.lock()) {
        function(*step, kept);
      }
    });
  };
}

template <class Take>
auto MarkRepair::on_page(const Take& take) {
  return in_step([this, take](Step& step, const auto& page) {
    if (!page.ok()) {
      step_.reset();  // the next tick reads the same page
      return;
    }
    if (!take(step, page.value())) {
      step.after.phase = static_cast<Phase>(static_cast<int>(step.after.phase) + 1);
      step.after.key = step.after.name = "";
    }
    refresh(step);
  });
}

/// Empty if an earlier release has acted since that pass began.
std::optional<MarkRepair::Progress> MarkRepair::progress_in(const View& view) {
  auto noted = base::from_wire<Progress>(view.progress);
  if (!noted.ok() || noted->revision < view.unmarked_at || noted->phase > Phase::done) {
    return std::nullopt;
  }
  return std::move(noted).value();
}

bool MarkRepair::is_needed(const View& view) {
  return view.unmarked_at != 0 && progress_in(view).value_or(Progress{}).phase != Phase::done;
}

MarkRepair::Progress MarkRepair::start_at(std::uint64_t revision) const {
  return {.revision = revision,
          .began_us = clock_.wall_now().time_since_epoch() / std::chrono::microseconds{1},
          .due_ns = base::WaitingList::first_due.time_since_epoch().count()};
}

void MarkRepair::tick(const View& view) {
  if (!is_needed(view) || !host_.is_in_charge() ||
      (progress_ && progress_->revision < view.unmarked_at)) {
    progress_.reset();
    step_.reset();
    failed_rounds_ = 0;
    goes_on_at_ = clock_.now() + delay;
    return;
  }
  if (!progress_ && clock_.now() >= goes_on_at_) {
    progress_ = progress_in(view).value_or(start_at(view.revision));
  } else if (progress_ && base::to_wire(*progress_) != view.progress) {
    host_.note(base::to_wire(*progress_));
  }
  pages_left_ = pages_a_tick;
  if (step_ && step_->tries > 0 && step_->open == 0) {
    const std::shared_ptr<Step> step = step_;
    refresh(*step);
  }
  go_on();
}

void MarkRepair::go_on() {
  if (!progress_ || progress_->phase == Phase::done || step_ || pages_left_ == 0 ||
      clock_.now() < goes_on_at_) {
    return;
  }
  const auto store = host_.store();
  if (!store) {
    return;
  }
  --pages_left_;
  const auto step = step_ = std::make_shared<Step>(Step{*progress_});
  if (step->after.phase == Phase::marks) {
    read_marks(*store);
  } else if (step->after.phase == Phase::sleepers) {
    read_sleepers(*store);
  } else if (step->after.phase == Phase::failures) {
    read_failures(*store);
  } else {
    TROUPE_CHECK(step->after.phase == Phase::stragglers, "a repair goes on beyond its phases");
    step->names = std::exchange(step->after.stragglers, {});
    refresh(*step);
  }
}

void MarkRepair::read_marks(base::StateStore& store) {
  const auto take = [](Step& step, const base::MarkPage& page) {
    std::optional<base::MarkRow> next = page.next;
    for (const base::MarkRow& row : page.rows) {
      const auto mark = base::QueueMark::parse(row.key);
      if (!mark || mark->turn_us <= step.after.began_us) {
        step.names.insert(row.sender);
      } else if (next) {
        // The rest of this priority is new too, and may grow faster than the pass reads.
        const std::size_t common =
            base::QueueMark::prefix_of(mark->pool, mark->state).size() + base::QueueMark::turn_at;
        next = std::max(*next, base::MarkRow{row.key.substr(0, common) + '~'});
      }
    }
    if (next) {
      step.after.key = next->key;
      step.after.name = next->sender;
    }
    return next.has_value();
  };
  store.list_marks({.after = {step_->after.key, step_->after.name}, .count_max = page_rows},
                   on_page(take));
}

void MarkRepair::read_sleepers(base::StateStore& store) {
  const auto take = [](Step& step, const std::vector<base::StateStore::Due>& page) {
    for (const base::StateStore::Due& due : page) {
      step.names.insert(due.name);
      step.after.due_ns = due.time.time_since_epoch().count();
      step.after.name = due.name;
    }
    return page.size() == page_rows;
  };
  store.list_due({.slots = base::MarkQuery{}.slots,
                  .until = base::WaitingList::last_due,
                  .after = {base::WallTime{base::Duration{step_->after.due_ns}}, step_->after.name},
                  .count_max = page_rows},
                 on_page(take));
}

/// No index leads to them.
void MarkRepair::read_failures(base::StateStore& store) {
  const auto take = [](Step& step, const base::StateStore::Page& page) {
    for (const base::StateStore::Row& row : page.rows) {
      if (const auto batch = base::from_wire<BatchFields>(row.fields);
          batch.ok() && batch->failed_jobs() > 0) {
        step.names.insert(row.name);
      }
    }
    step.after.name = page.next;
    return !page.next.empty();
  };
  store.list_page({control::batch_prefix, step_->after.name, page_rows, true}, on_page(take));
}

void MarkRepair::refresh(Step& step) {
  ++step.tries;
  step.open = step.names.size();
  for (const std::string& name : step.names) {
    host_.refresh(name, in_step([this, name](Step& same, bool has_saved) {
                    const auto store = has_saved ? nullptr : host_.store();
                    if (!store) {
                      note_answer(same, name, has_saved);
                      return;
                    }
                    // An operator may have erased a sender that cannot start.
                    store->read(name, in_step([this, name](Step& still, const auto& state) {
                                  note_answer(
                                      still, name,
                                      !state.ok() && state.error().code == base::Errc::not_found);
                                }));
                  }));
  }
  if (step.names.empty()) {
    end_step(step);
  }
}

void MarkRepair::note_answer(Step& step, const std::string& name, bool is_done) {
  if (is_done) {
    step.names.erase(name);
  }
  if (--step.open == 0 && (step.names.empty() || step.tries >= refresh_tries_max)) {
    end_step(step);
  }
}

/// A sender that never answers holds up no other. But the counts stay partial.
void MarkRepair::end_step(Step& step) {
  Progress next = std::move(step.after);
  if (next.stragglers.size() + step.names.size() <= stragglers_max) {
    next.stragglers.merge(step.names);
  } else {
    next.has_gaps = true;
  }
  if (next.phase == Phase::stragglers && !next.stragglers.empty()) {
    if (std::has_single_bit(++failed_rounds_)) {
      base::log(base::LogLevel::warn, "node",
                "the counts of jobs stay partial, because {} senders do not answer, such as '{}': "
                "start a node that hosts them, or erase their states",
                next.stragglers.size(), *next.stragglers.begin());
    }
    goes_on_at_ = clock_.now() + stragglers_backoff.exact_delay(failed_rounds_);
  } else if (next.phase == Phase::stragglers && next.has_gaps) {
    next = start_at(next.revision);  // those that were not noted may answer now too
  } else if (next.phase == Phase::stragglers) {
    next.phase = Phase::done;
    host_.note(base::to_wire(next));
  }
  progress_ = std::move(next);
  step_.reset();
  go_on();
}

}  // namespace troupe::node
