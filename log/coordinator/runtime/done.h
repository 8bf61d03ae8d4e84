#pragma once

#include "log/format/protocol/error_codes.h"

#include <cstdint>
#include <functional>

namespace weir::log {

using ErrorCode = std::int16_t;  // of the Kafka protocol
// The callback of a request to a coordinator. The values are empty unless the code is NONE.
template <class... Values>
using Done = std::function<void(ErrorCode, Values...)>;

}  // namespace weir::log
