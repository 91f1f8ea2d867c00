// Messages whose fields have the program's own types.
#pragma once

#include <array>
#include <map>
#include <troupe/actor.hpp>
#include <troupe/codec.hpp>
#include <troupe/json.hpp>
#include <troupe/protobuf.hpp>

#include "fleet.hpp"

TROUPE_FIELDS(fleet::Fix, lat, lon, at)

template <>
struct troupe::base::WireCodec<Eigen::Vector4d> : troupe::EncodedAs<std::array<double, 4>> {
  static std::array<double, 4> to(const Eigen::Vector4d& v) { return {v[0], v[1], v[2], v[3]}; }
  static Eigen::Vector4d from(const std::array<double, 4>& a) { return Eigen::Vector4d{a.data()}; }
};

struct Report {
  using Reply = std::int64_t;  ///< how many reports the twin has taken
  static constexpr bool idempotent = true;
  fleet::Telemetry telemetry;
  fleet::Attitude attitude = fleet::Attitude::Zero();
  fleet::Fix fix;
  fleet::Mode mode{};
  std::map<std::string, fleet::Value> tags;
  TROUPE_MESSAGE(Report, telemetry, attitude, fix, mode, tags)
};
struct Desire {
  nlohmann::json patch;
  fleet::Range volts;
  TROUPE_MESSAGE(Desire, patch, volts)
};
struct GetDesired {
  using Reply = nlohmann::json;
  static constexpr bool idempotent = true;
  TROUPE_MESSAGE(GetDesired)
};
