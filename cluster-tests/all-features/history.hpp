#pragma once

#include <cstdint>
#include <functional>
#include <iosfwd>
#include <string>
#include <vector>

#include "base/clock.hpp"

namespace troupe::all_features {

/// Identifies one message of a run. The upper half is the number of the process that made it.
using Id = std::int64_t;

/// One line of a run's history: something has happened to `count` messages from `id` on.
struct Event {
  std::string what;
  Id id = 0;
  Id count = 1;
  std::string actor = "-";
  std::string text = "-";
};
std::ostream& operator<<(std::ostream& out, const Event& event);
std::istream& operator>>(std::istream& in, Event& event);

/// What the clients of all nodes do, in this order.
enum class Phase : std::uint8_t { forming, load, quiet, probe, read_receivers, read_senders };

/// The events of a run in the order of time. It lies outside of the cluster, and no fault hits it.
/// Thread-safe where nodes have threads.
class History {
 public:
  virtual ~History() = default;
  virtual void add(const Event& event) = 0;
  [[nodiscard]] virtual std::vector<Event> events() const = 0;
  virtual void set_phase(Phase phase) = 0;
  [[nodiscard]] virtual Phase phase() const = 0;
  /// By a calendar that is right.
  [[nodiscard]] virtual base::WallTime true_time() const = 0;

  /// The store is away for minutes. Only in a simulation.
  bool is_in_long_outage = false;
  /// The node on which no account starts. Only in a simulation.
  std::string refuses_starts;
};

/// For the nodes of a simulation.
class MemoryHistory final : public History {
 public:
  void add(const Event& event) override { events_.push_back(event); }
  [[nodiscard]] std::vector<Event> events() const override { return events_; }
  void set_phase(Phase phase) override { phase_ = phase; }
  [[nodiscard]] Phase phase() const override { return phase_; }
  [[nodiscard]] base::WallTime true_time() const override { return calendar(); }

  std::function<base::WallTime()> calendar;

 private:
  std::vector<Event> events_;
  Phase phase_ = Phase::forming;
};

/// For processes that share a folder.
class FileHistory final : public History {
 public:
  explicit FileHistory(const std::string& folder);
  ~FileHistory() override;
  FileHistory(const FileHistory&) = delete;
  FileHistory& operator=(const FileHistory&) = delete;

  void add(const Event& event) override;
  [[nodiscard]] std::vector<Event> events() const override;
  void set_phase(Phase phase) override;
  [[nodiscard]] Phase phase() const override;
  [[nodiscard]] base::WallTime true_time() const override { return base::SteadyClock{}.wall_now(); }

 private:
  const std::string path_;
  const int events_file_;
  const int phase_file_;
};

}  // namespace troupe::all_features
