#pragma once

// Released programs may include this path.
#include "protocol/batch_protocol.hpp"
