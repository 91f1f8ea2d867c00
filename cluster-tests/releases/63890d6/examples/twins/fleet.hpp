// The types of the existing code base. They know nothing of Troupe.
#pragma once

#include <telemetry.pb.h>

#include <Eigen/Core>
#include <chrono>
#include <cstdint>
#include <string>
#include <utility>
#include <variant>

namespace fleet {

enum class Mode { idle, driving, charging };
struct Fix {
  double lat = 0;
  double lon = 0;
  std::chrono::system_clock::time_point at;
};
using Attitude = Eigen::Vector4d;
using Value = std::variant<std::int64_t, double, std::string>;
using Range = std::pair<double, double>;

}  // namespace fleet
