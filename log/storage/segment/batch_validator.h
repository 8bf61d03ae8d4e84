#pragma once

#include "log/storage/segment/batch_scanner.h"

#include <optional>
#include <string>

// The rules for a batch in a segment file. Recovery, lookup, fetch, scrub, compaction, dump, replay
// and verify all apply them through these functions.

namespace weir::log {

// What the surroundings of a batch say about its offsets. The CRC does not cover the base offset.
struct BatchBounds {
  Offset expected;    // end of the previous batch, or the base offset of the segment
  Offset offset_end;  // base offset of the next segment
  // An offset at which a batch is known to end, such as the high watermark. No gap crosses it.
  Offset known_boundary = kNoOffset;
};

enum class BatchCheck {
  kHeader,  // the caller checks the CRC when it decodes the records
  kExtent,  // also detects a wrong length or last offset, for callers that skip the batch
  kCrc,     // reads the whole batch
};

struct BatchFault {
  std::string what;
  bool is_crc_wrong = false;
};

// Validates the batch at the scanner's position, which is not changed. Returns nullopt if the batch
// is valid. Requires: `header` came from parse_stored_header() or peek(). Errors: kIo.
Result<std::optional<BatchFault>> validate_batch(BatchScanner& scanner, const BatchHeader& header,
                                                 const BatchBounds& bounds, BatchCheck check);

// Only the CRC, for a batch whose header a checksum file has confirmed. Errors: kIo.
Result<std::optional<BatchFault>> validate_batch_crc(BatchScanner& scanner,
                                                     const BatchHeader& header);

}  // namespace weir::log
