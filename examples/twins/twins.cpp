// A twin for each vehicle, and a pool in front of a database whose calls block.
#include "twins.hpp"

#include <sqlite3.h>

#include <condition_variable>
#include <memory>
#include <mutex>
#include <stdexcept>

#include "messages.hpp"

using namespace std::chrono_literals;

struct Insert {
  static constexpr bool idempotent = true;
  std::string vehicle;
  std::string owner;
  std::int64_t sequence = 0;
  TROUPE_MESSAGE(Insert, vehicle, owner, sequence)
};
struct GetOwner {
  using Reply = std::string;
  static constexpr bool idempotent = true;
  std::string vehicle;
  TROUPE_MESSAGE(GetOwner, vehicle)
};
struct Load {
  TROUPE_MESSAGE(Load)
};

class Database : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<GetOwner>;
  using Internal = troupe::Protocol<Insert>;

  explicit Database(const std::string& file) {
    sqlite3* opened = nullptr;
    sqlite3_open(file.c_str(), &opened);  // the first statement reports a failure
    db_.reset(opened);
    sqlite3_busy_timeout(opened, 10'000);
    run("CREATE TABLE IF NOT EXISTS owners(vehicle PRIMARY KEY, owner)");
    run("CREATE TABLE IF NOT EXISTS seen(vehicle, owner, sequence, UNIQUE(vehicle, sequence))");
  }
  void on(const Insert& m) {
    run("INSERT OR IGNORE INTO seen VALUES(%Q, %Q, %lld)", m.vehicle.c_str(), m.owner.c_str(),
        static_cast<long long>(m.sequence));
  }
  std::string on(const GetOwner& m) {
    return run("SELECT owner FROM owners WHERE vehicle = %Q", m.vehicle.c_str());
  }

 private:
  /// Returns the first column of the last row.
  template <class... Values>
  std::string run(const char* format, Values... values) {
    const std::unique_ptr<char, void (*)(void*)> sql{sqlite3_mprintf(format, values...),
                                                     &sqlite3_free};
    const auto on_row = [](void* to, int, char** row, char**) {
      *static_cast<std::string*>(to) = row[0] != nullptr ? row[0] : "";
      return 0;
    };
    std::string result;
    if (sqlite3_exec(db_.get(), sql.get(), on_row, &result, nullptr) != SQLITE_OK) {
      throw std::runtime_error{sqlite3_errmsg(db_.get())};
    }
    return result;
  }

  std::unique_ptr<sqlite3, int (*)(sqlite3*)> db_{nullptr, &sqlite3_close};
};

class Twin : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Report, Desire, GetDesired>;
  using Internal = troupe::Protocol<Load>;
  static constexpr bool restores_on_start = true;

  void on_start() override { handle_first(Load{}); }
  troupe::Task<> on(Load) {
    const GetOwner question{key()};
    owner_ = (co_await find<Database>("db").ask(question, 30s)).value();
  }
  std::int64_t on(const Report& m) {
    if (m.telemetry.sequence() > last_.telemetry.sequence()) {
      last_ = m;
      ++reports_;
      deliver(find<Database>("db"), Insert{key(), owner_, m.telemetry.sequence()});
    }
    return reports_;
  }
  void on(const Desire& m) {
    desired_.merge_patch(m.patch);
    volts_ = m.volts;
  }
  nlohmann::json on(const GetDesired&) const { return desired_; }
  void on(const troupe::Undelivered& m) { troupe::log_error(m.why); }

 private:
  std::string owner_;
  Report last_;
  nlohmann::json desired_;
  fleet::Range volts_;
  std::int64_t reports_ = 0;
  TROUPE_STATE(last_, desired_, volts_, reports_)
};

void host_twins(troupe::Node& node, const std::string& database) {
  node.host<Twin>("twin/*");
  node.host<Database>("db", {.own_thread = true, .workers = 1}, database);
}

void feed_twins(const std::stop_token& stop, troupe::Node& node, int vehicles) {
  Report report{.attitude = {0, 0, 0, 1},
                .fix = {.lat = 52.5, .lon = 13.4},
                .mode = fleet::Mode::driving,
                .tags = {{"driver", "ada"}}};
  std::mutex mutex;
  std::unique_lock lock{mutex};
  std::condition_variable_any pause;
  for (std::int64_t round = 1; !stop.stop_requested();) {
    report.telemetry.set_sequence(round);
    int stored = 0;
    for (int vehicle = 0; vehicle < vehicles && !stop.stop_requested(); ++vehicle) {
      stored += node.find<Twin>("twin", vehicle).ask(report).get().ok() ? 1 : 0;
    }
    if (stored == vehicles) {  // or the round is repeated
      troupe::log_info("round " + std::to_string(round++) + " is stored");
    }
    pause.wait_for(lock, stop, 100ms, [] { return false; });
  }
}
