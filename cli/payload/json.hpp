#pragma once

#include "base/json/base64.hpp"
#include "base/json/json.hpp"
#include "base/json/json_payload.hpp"
#include "base/json/type_text.hpp"
#include "base/json/value.hpp"

namespace troupe::cli {

// Every command reads or prints JSON.
using namespace base::json;

}  // namespace troupe::cli
