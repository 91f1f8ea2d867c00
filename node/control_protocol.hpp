#pragma once

// Released programs may include this path.
#include "protocol/control_protocol.hpp"
