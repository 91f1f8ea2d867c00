#pragma once

// Released programs may include this path.
#include "actors/api/actor.hpp"
