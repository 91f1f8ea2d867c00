#include "clients/cpp/batch_link.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <stdexcept>
#include <typeinfo>
#include <utility>

#include "base/log.hpp"
#include "clients/cpp/batch_keep_alive.hpp"
#include "clients/cpp/batch_parts.hpp"
#include "clients/cpp/connection.hpp"
#include "clients/cpp/patient_ask.hpp"
#include "clients/cpp/simulation.hpp"
#include "protocol/work_protocol.hpp"

namespace troupe::clients {

namespace control = node::control;

namespace {

constexpr base::Duration stuck_warning_interval = std::chrono::minutes{1};
/// For the reply to a part, once those before it are answered. Then it is sent again.
constexpr base::Duration part_time = std::chrono::seconds{20};

std::string batch_failure(const std::string& id, std::string_view verb) {
  return fmt::format("cannot {} the batch '{}'", verb, id);
}

template <class M>
Request batch_request(const std::string& id, const M& message, Repeat repeat = Repeat::always) {
  if (id.empty() || id.size() > control::batch_id_bytes_max) {
    throw ClientError{batch_failure(id, "name"), base::Errc::invalid_argument,
                      fmt::format("an id has 1 to {} bytes", control::batch_id_bytes_max)};
  }
  return request_of(control::batch_prefix + id, message, {}, repeat);
}

template <class M>
typename M::Reply ask_batch(const Session& session, const std::string& id, const M& message,
                            const std::string& failure, Repeat repeat = Repeat::always) {
  return PatientAsk{session, batch_request(id, message, repeat), failure}
      .template get<typename M::Reply>();
}

SharedCall start_part(const Session& session, const std::string& id,
                      const control::SubmitBatch& part, base::Duration timeout) {
  Request request = batch_request(id, part);
  request.timeout = timeout;
  session.mark(request);
  return session.connection->start(std::move(request));
}

control::PlanBatch with_batch_options(control::SubmitBatch first, const BatchOptions& options) {
  control::BatchPlan plan{
      .delay = options.delay, .start_at = options.start_at, .after = options.after};
  control::set_job_options(first, plan, control::copy_job_options(options));
  first.is_typed = true;
  return {.plan = std::move(plan), .part = std::move(first)};
}

/// Only these types have nothing but their text, so that a copy with another text loses nothing.
template <class... Standard>
void throw_with_note(const std::exception& error, const std::string& note) {
  const auto throw_if_same = [&]<class One>() {
    if (typeid(error) == typeid(One)) {
      throw One{error.what() + ("; " + note)};
    }
  };
  (throw_if_same.template operator()<Standard>(), ...);
}

/// A wait without a timeout must not hang a test, which has no operator to mend its cause.
void limit_simulated_wait(const Session& session, base::TimePoint since,
                          const BatchStatus& status) {
  const Connection& connection = *session.connection;
  if (connection.is_simulated() && connection.clock().now() - since >= std::chrono::hours{1}) {
    connection.simulation().fail(
        fmt::format("the test has waited for the batch '{}' for an hour of simulated time, and {} "
                    "of its {} jobs "
                    "have ended{}{}. If it needs longer, let that time pass before you wait",
                    status.id, status.ended(), status.size, status.failure.empty() ? "" : ": ",
                    status.failure));
  }
}

}  // namespace

std::string read_job_output(const Session& session, const control::ReadOutput& request) {
  const auto output =
      ask_control(session, request, "cannot read the output of the job '" + request.id + "'");
  std::string text;
  const auto end_line = [&text] { text += text.empty() || text.ends_with('\n') ? "" : "\n"; };
  for (const control::OutputPart& part : output.parts) {
    if (part.is_first || !part.gap.empty()) {
      end_line();
    }
    if (!part.gap.empty()) {
      text += fmt::format("[attempt {}: {}]\n", part.attempt, part.gap);
    }
    text += part.text;
  }
  for (const std::string& silent : output.unanswered) {
    end_line();
    text += fmt::format("[no answer from {}]\n", silent);
  }
  return text;
}

StuckWarning::StuckWarning(const Session& session)
    : warns_from_(base::later(session.connection->clock().now(), session.timeout)) {}

void StuckWarning::note(const Session& session, const BatchStatus& status, bool has_news) {
  const base::TimePoint now = session.connection->clock().now();
  if (has_news) {
    warns_from_ = std::max(warns_from_, base::later(now, session.timeout));
    return;
  }
  const std::string why = !status.is_closed && status.ended() == status.size
                              ? "it is open; if its submitter has ended, submit it again with its "
                                "id, or cancel it"
                              : status.failure;
  if (now >= warns_from_ && !why.empty() && std::exchange(last_warning_, why) != why) {
    warns_from_ = now + stuck_warning_interval;
    base::log(base::LogLevel::warn, "client", "the batch '{}' has no new result: {}", status.id,
              why);
  }
}

BatchLink::BatchLink(Session session, const BatchStatus& status, std::uint64_t position,
                     bool was_over)
    : session_(std::move(session)),
      id_(status.id),
      to_(status.to),
      message_(status.message),
      created_(status.created),
      was_over_(was_over),
      position_(position),
      page_{.next = position},
      warning_(session_) {}

std::shared_ptr<BatchLink> BatchLink::find(const Session& session, const std::string& id,
                                           const actors::MessageType& message,
                                           std::uint64_t position) {
  const std::string failure = batch_failure(id, "follow");
  const auto status = PatientAsk{session, batch_request(id, control::ShowBatch{}), failure, false}
                          .get<BatchStatus>();
  if (!message.has_id(base::fnv1a(status.message))) {
    throw ClientError{failure, base::Errc::invalid_argument,
                      fmt::format("its messages are {}, not {}", status.message, message.name)};
  }
  return std::make_shared<BatchLink>(session, status, position);
}

std::optional<control::BatchResult> BatchLink::next(base::Duration timeout,
                                                    const std::stop_token& stop) {
  is_over_ = false;
  if (taken_ == page_.results.size()) {
    const base::TimePoint since = session_.connection->clock().now();
    const base::TimePoint until = base::later(since, timeout);
    do {
      position_ = page_.next;
      // A retry makes a last page an ordinary one.
      if (std::exchange(page_.is_over, false) && retries_before_page_ == retries_) {
        is_over_ = true;
        return std::nullopt;
      }
      // It is dropped if it throws, so that the next call has its patience anew.
      std::unique_ptr<PatientAsk> reading = std::move(reading_);
      if (!reading) {
        retries_before_page_ = retries_;
        const control::ReadBatch read{
            .to = to_, .message = message_, .from = page_.next, .waits = true, .job = session_.job};
        reading = std::make_unique<PatientAsk>(session_, batch_request(id_, read),
                                               batch_failure(id_, "read"));
      }
      auto page = reading->wait<control::BatchResults>(until, stop);
      if (!page) {
        reading_ = std::move(reading);
        return std::nullopt;
      }
      page_ = std::move(*page);
      taken_ = 0;
      warning_.note(session_, page_.status, !page_.results.empty() || page_.is_over);
      if (until == base::time_never && page_.results.empty() && !page_.is_over) {
        limit_simulated_wait(session_, since, page_.status);
      }
    } while (page_.results.empty());
  }
  position_ = page_.results[taken_].position + 1;
  return std::move(page_.results[taken_++]);
}

control::BatchResults BatchLink::read_in_order(std::uint64_t index, std::uint32_t limit,
                                               bool waits) const {
  const std::string failure = batch_failure(id_, "read");
  const control::ReadBatchInOrder read{to_, message_, index, limit, waits, session_.job};
  auto page = ask_batch(session_, id_, read, failure);
  // Otherwise a slow reader would join the replies of two batches.
  if (page.status.created != created_) {
    throw ClientError{failure, base::Errc::not_found,
                      "it has expired, and its id now names another batch"};
  }
  return page;
}

std::vector<control::BatchResult> BatchLink::page_in_order(std::uint64_t index) const {
  const base::TimePoint since = session_.connection->clock().now();
  for (StuckWarning warning{session_};;) {
    control::BatchResults page = read_in_order(index, 0, true);
    if (!page.results.empty() || (page.status.is_over() && index >= page.status.size)) {
      return std::move(page.results);
    }
    warning.note(session_, page.status, false);
    limit_simulated_wait(session_, since, page.status);
  }
}

control::BatchResult BatchLink::result(std::uint64_t index) const {
  StuckWarning warning{session_};
  const base::TimePoint since = session_.connection->clock().now();
  // A read that waits gives nothing before the end of the whole batch, so the two take turns.
  for (bool waits = false;; waits = !waits) {
    control::BatchResults page = read_in_order(index, 1, waits);
    if (!page.results.empty()) {
      return std::move(page.results.front());
    }
    if (page.status.is_closed && index >= page.status.size) {
      throw ClientError{"cannot read the job '" + job_id(index) + "'", base::Errc::invalid_argument,
                        fmt::format("the batch has {} jobs", page.status.size)};
    }
    warning.note(session_, page.status, false);
    limit_simulated_wait(session_, since, page.status);
  }
}

BatchStatus BatchLink::progress() const {
  return ask_batch(session_, id_, control::ShowBatch{}, batch_failure(id_, "read"));
}

BatchStatus BatchLink::cancel() const {
  return ask_batch(session_, id_, control::CancelBatch{to_, message_},
                   batch_failure(id_, "cancel"));
}

BatchStatus BatchLink::retry() {
  auto status = ask_batch(session_, id_, control::RetryBatch{to_, message_},
                          batch_failure(id_, "retry"), Repeat::if_not_run);
  ++retries_;
  is_over_ = false;
  return status;
}

BatchStatus BatchLink::accept() const {
  return ask_batch(session_, id_, control::AcceptBatch{to_, message_},
                   batch_failure(id_, "accept"));
}

std::string BatchLink::logs(std::uint64_t index) const {
  return read_job_output(session_, {to_, message_, job_id(index)});
}

BatchStatus BatchLink::pause(bool resumes) const {
  return ask_batch(session_, id_, control::PauseBatch{to_, message_, resumes},
                   batch_failure(id_, resumes ? "resume" : "pause"));
}

control::JobStatus BatchLink::job(std::uint64_t index) const {
  return ask_batch(session_, id_, control::ShowJob{to_, message_, index},
                   "cannot read the job '" + job_id(index) + "'");
}

bool BatchLink::cancel_job(std::uint64_t index) const {
  return ask_batch(session_, id_, control::SteerJob{to_, message_, index, true},
                   "cannot cancel the job '" + job_id(index) + "'")
      .is_changed;
}

bool BatchLink::retry_job(std::uint64_t index) {
  // A repeat would give the job new attempts again, if it has failed since the first request.
  const auto steered =
      ask_batch(session_, id_, control::SteerJob{to_, message_, index},
                "cannot retry the job '" + job_id(index) + "'", Repeat::if_not_run);
  if (steered.is_changed) {
    ++retries_;
    is_over_ = false;
  }
  return steered.is_changed;
}

void BatchLink::check_follow() const {
  session_.connection->require_threads("follow()", "loop over the batch, or call next()");
}

std::string BatchLink::job_id(std::uint64_t index) const {
  return fmt::format("{}/{}", id_, index);
}

BatchWriter::BatchWriter(Session session, control::SubmitBatch first, const BatchOptions& options)
    : BatchWriter(std::move(session), options.id, with_batch_options(std::move(first), options)) {}

BatchWriter::BatchWriter(Session session, std::string id, control::PlanBatch terms)
    : session_(std::move(session)),
      id_(std::move(id)),
      plan_(std::move(terms.plan)),
      parts_(std::make_unique<BatchParts>(
          std::move(terms.part), fmt::format("{:016x}", session_.connection->unique_number()))) {
  if (id_.empty()) {
    id_ = fmt::format("{:016x}", session_.connection->unique_number());
  }
}

BatchWriter::~BatchWriter() = default;

std::string BatchWriter::failure() const {
  const std::uint64_t stored = parts_->count_stored();
  return batch_failure(id_, "store") +
         (stored == 0 ? "" : fmt::format(" beyond its first {} jobs", stored));
}

void BatchWriter::add(base::CompactValue job) {
  const base::Bytes& message = job.bytes;
  is_adding_ = true;
  if (message.size() > control::batch_value_bytes_max) {
    settle();  // so that the error says what is stored
    throw ClientError{failure(), base::Errc::limit_exceeded,
                      fmt::format("message {} takes {} bytes, and may take {}: keep the data in a "
                                  "file or an object store, and pass its path or URL",
                                  count_added_, message.size(), control::batch_value_bytes_max)};
  }
  if (!parts_->has_room_for(message)) {
    send_part(false, false);
    keep_alive();
  }
  parts_->add(std::move(job));
  ++count_added_;
  is_adding_ = false;
}

void BatchWriter::flush() {
  if (parts_->count_held() > 0) {
    send_part(false, true);
    keep_alive();
  }
}

void BatchWriter::keep_alive() {
  // In a simulation, no time passes while the submitter makes its messages.
  if (!keep_alive_ && parts_->count_stored() > 0 && !session_.connection->is_simulated()) {
    keep_alive_ = std::make_unique<BatchKeepAlive>(parts_->terms(), [this](const auto& part) {
      (void)session_.connection->wait(*start_part(session_, id_, part, part_time));
    });
  }
}

void BatchWriter::rethrow_naming_batch() {
  // The errors of add() name the batch, and before the first part there is no batch.
  if (is_adding_ || !status_) {
    throw;
  }
  try {
    settle();  // so that the text says what is stored
  } catch (const ClientError& error) {
    base::log(base::LogLevel::warn, "client", "{}", error.what());
  }
  const std::string note = fmt::format(
      "the batch '{}' stays open, and its first {} jobs run: submit it again with this id, or "
      "cancel it",
      id_, parts_->count_stored());
  base::log(base::LogLevel::error, "client", "an exception has ended a submit; {}", note);
  try {
    throw;
  } catch (const std::exception& error) {
    throw_with_note<std::runtime_error, std::range_error, std::overflow_error, std::underflow_error,
                    std::logic_error, std::invalid_argument, std::domain_error, std::length_error,
                    std::out_of_range>(error, note);
    throw;
  }
}

void BatchWriter::send_part(bool is_last, bool waits) {
  const control::SubmitBatch& part = parts_->cut(is_last);
  // A part that is awaited by itself needs no early attempt, which would delay its error.
  if (parts_->may_send_ahead() && !(waits && calls_.empty())) {
    calls_.push_back(
        start_part(session_, id_, part, static_cast<int>(BatchParts::open_parts_max) * part_time));
  }
  // After a failure, each later part names one that the batch may not know. So all are sent again.
  while (parts_->must_wait() || calls_.size() < parts_->open().size() ||
         (!calls_.empty() && (waits || calls_.front()->is_done))) {
    await_part();
  }
}

std::optional<control::BatchSubmitted> BatchWriter::reply_to_call() {
  if (calls_.empty()) {
    return std::nullopt;
  }
  const SharedCall call = std::move(calls_.front());
  calls_.pop_front();
  Connection& connection = *session_.connection;
  const base::Duration time = std::max(std::min(part_time, session_.patience), session_.timeout);
  if (connection.wait(*call, base::later(connection.clock().now(), time)) && !call->answer.error) {
    if (auto reply = read_value<control::BatchSubmitted>(call->answer.body); reply.ok()) {
      return std::move(*reply);
    }
  }
  calls_.clear();
  return std::nullopt;
}

control::BatchSubmitted BatchWriter::store_first_open_part() const {
  const control::SubmitBatch& part = parts_->open().front();
  // A lent client knows by itself when its job is cancelled.
  const std::string job = session_.stop.stop_possible() ? "" : session_.job;
  if (status_ || (plan_ == control::BatchPlan{} && job.empty())) {
    return PatientAsk{session_, batch_request(id_, part), failure(), status_.has_value()}
        .get<control::BatchSubmitted>();
  }
  return PatientAsk{session_,
                    batch_request(id_, control::PlanBatch{part.to, part.message, plan_, part, job}),
                    failure(), false}
      .get<control::BatchSubmitted>();
}

/// A part that has failed in any way is sent again by itself. Only that error counts.
void BatchWriter::await_part() {
  std::optional<control::BatchSubmitted> reply = reply_to_call();
  if (!reply) {
    reply = store_first_open_part();
  }
  if (!status_) {
    was_over_ = reply->was_over;
  }
  parts_->note_stored(*reply);
  status_ = std::move(reply->status);
}

void BatchWriter::settle() {
  if (calls_.empty()) {
    return;
  }
  while (!parts_->open().empty()) {
    await_part();
  }
}

std::shared_ptr<BatchLink> BatchWriter::finish() {
  send_part(true, true);
  keep_alive_.reset();
  return std::make_shared<BatchLink>(session_, status_.value_or(BatchStatus{}), 0, was_over_);
}

}  // namespace troupe::clients
