#pragma once

// A user's header with the name of one of Troupe's.

namespace shop {

inline constexpr int opening_hour = 9;

}  // namespace shop
