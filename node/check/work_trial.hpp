#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "actors/durable/deferred_values.hpp"
#include "actors/durable/stored_answer.hpp"
#include "actors/state/work_entries.hpp"
#include "node/check/batch_jobs.hpp"
#include "node/check/check_report.hpp"
#include "node/check/state_trial.hpp"

namespace troupe::node {

/// Reads stored work as a program's handlers would get it, and reports what they could not handle:
/// deliveries, jobs, their notices, reminders, batches, schedules, and the answers of `once`.
///
/// It keeps one large value at a time, and a note for each large message of one outbox. All else in
/// its memory has a fixed bound. Not thread-safe.
class WorkTrial {
 public:
  /// The first three outlive it. Answers that have expired at `now` do not count.
  WorkTrial(const Kinds& kinds, StateTrial& reader, CheckReport& report, base::WallTime now)
      : kinds_(kinds),
        reader_(reader),
        report_(report),
        now_ms_(actors::StoredAnswer::ms_of(now)) {}

  void add_state(const std::string& name, const base::Bytes& fields);
  /// Of the last state, in the order of their keys.
  void add_entry(const std::string& key, base::ByteView value);
  /// After the last entry of the store.
  void finish();

 private:
  using Decoder = actors::detail::Decoder;
  using Verdict = CheckReport::WorkVerdict;

  /// A message, and the handlers that will read it.
  struct Work {
    std::string_view sort;  ///< such as "reminder"
    std::string type;
    std::string pattern;  ///< under which the report lists it
    const Decoder* of_receiver = nullptr;
    const Decoder* of_notice = nullptr;
  };
  /// A reply that its sender could not read. That matters only if the sender still waits for it.
  struct BadReply {
    std::size_t place = 0;  ///< in awaited_
    std::string pattern;
    std::string sender;
    std::string why;
  };

  static constexpr std::size_t awaited_indexes = std::size_t{1} << 24U;
  static constexpr std::size_t bad_replies_max = 10'000;

  void try_reminder(base::ByteView entry);
  void try_outbox_entry(base::ByteView bytes);
  [[nodiscard]] bool find_notice(const actors::ForeignOutboxEntry& entry, Work& work);
  [[nodiscard]] bool find_receiver(const std::string& name, std::uint32_t type_id, Work& work);
  void try_batch_job(base::ByteView message);
  void try_value(const actors::DeferredValues::Value& value);
  void try_body(const Work& work, base::ByteView body);
  void try_answer(const actors::StoredAnswer& answer);
  void try_reply(const actors::StoredAnswer& answer);
  void refuse(const Work& work, const std::string& why);
  [[nodiscard]] std::optional<std::string> why_unreadable(const Decoder* decoder,
                                                          base::ByteView body);
  [[nodiscard]] const std::vector<std::uint32_t>& messages_of(const Kind& kind);
  [[nodiscard]] static std::size_t place_of(const actors::RequestKey& key, std::uint32_t type_id);

  const Kinds& kinds_;
  StateTrial& reader_;
  CheckReport& report_;
  const std::int64_t now_ms_;
  std::map<const Kind*, std::vector<std::uint32_t>> messages_;
  /// A reply lies with the receiver, which may come before or after its sender. So this has a bit
  /// for the hash of each delivery whose sender wants one.
  std::vector<bool> awaited_ = std::vector<bool>(awaited_indexes);
  std::vector<BadReply> bad_replies_;

  // Of the last state.
  std::string name_;
  std::shared_ptr<const Kind> kind_;  ///< null unless the program hosts it with a state
  std::optional<BatchJobs> batch_;
  std::map<std::string, Work> large_;  ///< by the keys of their bodies
  actors::DeferredValues::Assembly values_;
};

}  // namespace troupe::node
