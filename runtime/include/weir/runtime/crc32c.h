#pragma once

#include <weir/runtime/bytes.h>

#include <cstdint>

/// @file
/// The CRC-32C checksum of record batches.

namespace weir {

/// Returns the CRC-32C of `bytes` (Castagnoli, reflected polynomial 0x82F63B78, initial and final
/// XOR all ones). `crc32c("123456789")` is 0xe3069283.
std::uint32_t crc32c(ByteView bytes);

/// Extends a checksum: `crc32c(a + b) == crc32c_extend(crc32c(a), b)`.
std::uint32_t crc32c_extend(std::uint32_t crc, ByteView bytes);

}  // namespace weir
