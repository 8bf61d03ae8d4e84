#pragma once

#include <weir/runtime/bytes.h>

#include <array>
#include <cstdint>
#include <string>

namespace weir::log {

std::array<std::uint8_t, 32> sha256(ByteView bytes);
// The same as 64 lower-case hex digits.
std::string sha256_hex(ByteView bytes);

}  // namespace weir::log
