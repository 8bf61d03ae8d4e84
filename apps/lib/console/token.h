#pragma once

#include <weir/runtime/result.h>

#include <string>

namespace weir::console {

// 192 unpredictable bits in hexadecimal. Errors: kIo.
Result<std::string> random_token();

}  // namespace weir::console
