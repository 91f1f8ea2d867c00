// Actors that always run, each once in the cluster. The plant starts a sensor for each file of a
// folder, below its own name, so it is their supervisor. Run this program on several machines: if
// one dies, its sensors go on elsewhere. `troupe ls plant/` shows what runs where.
#include <troupe/troupe.hpp>

#include <filesystem>
#include <fstream>
#include <iostream>
#include <map>

using namespace std::chrono_literals;

struct Read {
  TROUPE_MESSAGE(Read)
};
struct Reading {
  std::string sensor;
  double value = 0;
  TROUPE_MESSAGE(Reading, sensor, value)
};
/// Answered when this many sensors have sent a value.
struct GetReadings {
  using Reply = std::map<std::string, double>;
  std::uint64_t sensors = 0;
  TROUPE_MESSAGE(GetReadings, sensors)
};

class Sensor : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<>;
  using Internal = troupe::Protocol<Read>;
  explicit Sensor(std::filesystem::path folder) : folder_(std::move(folder)) {}

  void on_start() override { every(20ms, Read{}); }
  void on(const Read&) {
    std::ifstream file{folder_ / key()};  // of plant/north: north
    double value = 0;
    if (file >> value) {
      (void)publish("readings", Reading{key(), value});
    }
  }

 private:
  std::filesystem::path folder_;
};

class Plant : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<GetReadings>;
  using Internal = troupe::Protocol<Reading>;
  explicit Plant(std::filesystem::path folder) : folder_(std::move(folder)) {}

  void on_start() override {
    subscribe<Reading>("readings");
    for (const auto& file : std::filesystem::directory_iterator{folder_}) {
      start<Sensor>("plant", file.path().filename().string());  // no effect if it runs already
    }
  }
  /// A sensor fails again and again. Without this handler, the plant would fail, too.
  void on(const troupe::Terminated& m) { std::cerr << m.name << " is out of order: " << m.text; }
  void on(const Reading& m) {
    readings_[m.sensor] = m.value;
    unstash_all();
  }
  void on(const GetReadings& m, troupe::ReplyTo<GetReadings::Reply> reply) {
    if (readings_.size() >= m.sensors) {
      reply.send(readings_);
    } else {
      (void)stash(m, std::move(reply));
    }
  }

 private:
  std::filesystem::path folder_;
  std::map<std::string, double> readings_;
};

int main(int argc, char** argv) {
  const auto folder = std::filesystem::temp_directory_path() / "troupe-sensors";
  std::filesystem::create_directories(folder);
  std::ofstream{folder / "north"} << 21.5;
  std::ofstream{folder / "south"} << 23;

  troupe::Node node{troupe::Config::from_command_line(argc, argv)};
  node.host<Sensor>("plant/*", {}, folder);
  node.host<Plant>("plant", {}, folder);

  const auto readings = node.start<Plant>("plant").ask(GetReadings{2}, 10s).get();
  if (!readings.ok()) {
    std::cerr << readings.error().text() << '\n';
    return 1;
  }
  for (const auto& [sensor, value] : *readings) {
    std::cout << sensor << ": " << value << '\n';
  }
  return readings->at("north") == 21.5 && readings->at("south") == 23 ? 0 : 1;
}
