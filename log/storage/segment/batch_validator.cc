#include "log/storage/segment/batch_validator.h"

#include <fmt/format.h>

namespace weir::log {
namespace {

using MaybeFault = std::optional<BatchFault>;

enum class Following { kFits, kOverlaps, kUnreadable };

// The following batch overlaps if it starts at or after `low` but before this one ends.
Result<Following> inspect_following(BatchScanner& scanner, const BatchHeader& header, Offset low) {
  const std::uint64_t position = scanner.position();
  scanner.skip(header);
  const Result<std::optional<BatchHeader>> next = scanner.peek();
  scanner.seek(position);
  if (!next.ok()) {
    return next.error().code() == Errc::kIo ? Result<Following>(next.error())
                                            : Following::kUnreadable;
  }
  const bool overlaps =
      *next && (*next)->base_offset >= low && (*next)->base_offset < header.next_offset();
  return overlaps ? Following::kOverlaps : Following::kFits;
}

Result<MaybeFault> validate_order(BatchScanner& scanner, const BatchHeader& header,
                                  const BatchBounds& bounds) {
  const std::int64_t base = header.base_offset.value();
  if (header.base_offset < bounds.expected) {
    return MaybeFault(BatchFault{fmt::format("base offset {} is below the expected offset {}", base,
                                             bounds.expected.value())});
  }
  if (header.last_offset() >= bounds.offset_end) {
    return MaybeFault(BatchFault{
        fmt::format("base offset {} with last offset {} reaches into the next segment at {}", base,
                    header.last_offset().value(), bounds.offset_end.value())});
  }
  if (header.base_offset == bounds.expected) {
    return MaybeFault();
  }
  // Compaction leaves gaps too, but a shifted batch collides with what follows it.
  if (bounds.expected < bounds.known_boundary && header.next_offset() > bounds.known_boundary) {
    return MaybeFault(BatchFault{fmt::format("base offset {} jumps ahead of the expected offset {}",
                                             base, bounds.expected.value())});
  }
  WEIR_TRY_ASSIGN(const Following following, inspect_following(scanner, header, bounds.expected));
  return following == Following::kOverlaps
             ? MaybeFault(
                   BatchFault{fmt::format("base offset {} jumps ahead of the next batch", base)})
             : MaybeFault();
}

}  // namespace

Result<MaybeFault> validate_batch_crc(BatchScanner& scanner, const BatchHeader& header) {
  const Result<ByteView> bytes = scanner.whole(header);
  if (!bytes.ok() && bytes.error().code() != Errc::kCorrupt) {
    return bytes.error();
  }
  const Status verified = bytes.ok() ? verify_batch(*bytes).status() : bytes.status();
  return verified.ok() ? MaybeFault() : MaybeFault(BatchFault{verified.error().message(), true});
}

Result<MaybeFault> validate_batch(BatchScanner& scanner, const BatchHeader& header,
                                  const BatchBounds& bounds, BatchCheck check) {
  bool needs_crc = check == BatchCheck::kCrc || header.records_count < 0;
  if (!needs_crc && check == BatchCheck::kExtent) {
    // If two batches do not fit together, the CRC decides which of them is wrong.
    WEIR_TRY_ASSIGN(const Following following,
                    inspect_following(scanner, header, header.base_offset.next()));
    needs_crc = following != Following::kFits;
  }
  if (needs_crc) {
    WEIR_TRY_ASSIGN(MaybeFault fault, validate_batch_crc(scanner, header));
    if (fault) {
      return fault;
    }
  }
  return validate_order(scanner, header, bounds);
}

}  // namespace weir::log
