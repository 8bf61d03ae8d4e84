#pragma once

#include "log/server/broker/wire_errors.h"

#include <cstddef>
#include <cstdint>

// The limits on work that the size of a request does not bound (docs/reference/limits.md#requests).

namespace weir::log::broker {

// The partitions that one request may create, as in Kafka. Above it, none is created.
inline constexpr std::int64_t kNewPartitionsMax = 10'000;
// The topics that one Metadata request creates. The client has to ask again for the others.
inline constexpr std::int64_t kAutoCreatedTopicsMax = 100;

// The batches of a Produce request may decompress to kDecompressedBytesBase, or the topic's
// max.message.bytes if that is larger, plus kCompressionRatioMax times the size of the request.
inline constexpr std::size_t kDecompressedBytesBase = 16U << 20U;
inline constexpr std::size_t kCompressionRatioMax = 100;

// For an item that the request has named before, if each repetition would cost as much as the first.
inline Outcome repeated_item() {
  return {error::kInvalidRequest, "the request names it more than once"};
}

}  // namespace weir::log::broker
