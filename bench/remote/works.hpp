#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::bench {

/// One work between two nodes. `run` prints its figure, and ends the program if the work went
/// wrong.
struct RemoteWork {
  std::string_view name;
  void (*run)(std::uint64_t count);
};

// flood.cpp
void remote_flood(std::uint64_t count);
void remote_flood_time(std::uint64_t count);
void remote_flood_16(std::uint64_t count);
void remote_flood_keys(std::uint64_t count);
void remote_flood_beside_stuck(std::uint64_t count);
void remote_flood_sparse(std::uint64_t count);
void remote_flood_1k(std::uint64_t count);
void remote_flood_64k(std::uint64_t count);
// ask.cpp
void remote_ask_p50(std::uint64_t count);
void remote_ask_p99(std::uint64_t count);
void remote_ask_64(std::uint64_t count);
void remote_ask_256(std::uint64_t count);
void remote_ask_beside_flood(std::uint64_t count);
// tail.cpp
void remote_ask_tail(std::uint64_t count);
// cores.cpp
void remote_ask_beside_handler(std::uint64_t count);
void remote_ask_beside_own_thread(std::uint64_t count);
/// On one node. Takes the words after `fan-out`, and returns the exit code.
int fan_out(const std::vector<std::string>& words);

inline constexpr RemoteWork remote_works[] = {
    {"flood", &remote_flood},
    {"flood-time", &remote_flood_time},
    {"flood-16", &remote_flood_16},
    {"flood-keys", &remote_flood_keys},
    {"flood-beside-stuck", &remote_flood_beside_stuck},
    {"flood-sparse", &remote_flood_sparse},
    {"flood-1k", &remote_flood_1k},
    {"flood-64k", &remote_flood_64k},
    {"ask-p50", &remote_ask_p50},
    {"ask-p99", &remote_ask_p99},
    {"ask-64", &remote_ask_64},
    {"ask-256", &remote_ask_256},
    {"ask-beside-flood", &remote_ask_beside_flood},
    {"ask-tail", &remote_ask_tail},
    {"ask-beside-handler", &remote_ask_beside_handler},
    {"ask-beside-own-thread", &remote_ask_beside_own_thread},
};

}  // namespace troupe::bench
