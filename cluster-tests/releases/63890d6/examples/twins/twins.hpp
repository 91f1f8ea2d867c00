#pragma once

#include <stop_token>
#include <string>
#include <troupe/troupe.hpp>

void host_twins(troupe::Node& node, const std::string& database);

/// Plays vehicles that report ten times a second. Blocks until `stop` is set.
void feed_twins(const std::stop_token& stop, troupe::Node& node, int vehicles);
