#include "actors/state/job_context.hpp"

#include <algorithm>
#include <chrono>

#include "actors/request/coded_reason.hpp"
#include "actors/state/attempt_log.hpp"
#include "base/check.hpp"
#include "base/wire/whole_floats.hpp"

namespace troupe::actors {

namespace {

/// The delay travels as a text, so that errors keep the fields that clients and stores know.
std::string retry_after_text(base::Duration delay, std::string_view why) {
  const auto bounded = std::chrono::ceil<std::chrono::milliseconds>(
      std::clamp<base::Duration>(delay, std::chrono::milliseconds{1}, std::chrono::days{365}));
  std::string text = CodedReason{ReasonCode::retry_after, bounded}.text();
  return text.append(why.empty() ? "" : ": ").append(why);
}

}  // namespace

void detail::JobState::add_output(std::string_view part) {
  constexpr std::size_t bytes_max = AttemptLog::output_bytes_max;
  const base::MutexLock lock{mutex_};
  output_ += part.substr(part.size() - std::min(part.size(), bytes_max));
  output_.erase(0, output_.size() - std::min(output_.size(), bytes_max));
}

std::string detail::JobState::output() const {
  const base::MutexLock lock{mutex_};
  return output_;
}

bool detail::JobState::add_process() {
  const base::MutexLock lock{mutex_};
  const bool may_begin = takes_processes_ && !stop.stop_requested();
  processes_ += may_begin ? 1 : 0;
  return may_begin;
}

void detail::JobState::remove_process() {
  const base::MutexLock lock{mutex_};
  TROUPE_CHECK(processes_ > 0, "a job loses only a process that it has");
  --processes_;
}

bool detail::JobState::close_to_processes() {
  const base::MutexLock lock{mutex_};
  takes_processes_ = false;
  return processes_ > 0;
}

void detail::JobState::set_checkpoint(base::Bytes value) {
  base::compact_beyond(value, checkpoint_bytes_max);
  if (value.size() > checkpoint_bytes_max) {
    throw std::length_error{"a checkpoint may take " + std::to_string(checkpoint_bytes_max) +
                            " bytes, and this one " + std::to_string(value.size()) +
                            ": keep the data in a file, and store its path"};
  }
  {
    const base::MutexLock lock{mutex_};
    checkpoint_ = {checkpoint_.number + 1, std::move(value)};
  }
  if (host) {
    host->on_checkpoint(*this);
  }
}

void detail::JobState::inherit_checkpoint(base::Bytes value) {
  const base::MutexLock lock{mutex_};
  checkpoint_.value = std::move(value);
}

detail::JobState::Checkpoint detail::JobState::checkpoint() const {
  const base::MutexLock lock{mutex_};
  return checkpoint_;
}

std::uint64_t detail::JobState::checkpoint_number() const {
  const base::MutexLock lock{mutex_};
  return checkpoint_.number;
}

detail::JobState* detail::state_of_job(const JobContext& job) {
  return job.state_.get();
}

RetryAfter::RetryAfter(base::WaitTime delay, std::string_view why)
    : std::runtime_error(retry_after_text(delay, why)) {}

}  // namespace troupe::actors
