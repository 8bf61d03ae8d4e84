#include "log/storage/segment/segment_inspection.h"

#include "log/format/record/segment_names.h"
#include "log/storage/segment/batch_scanner.h"

#include <weir/runtime/endian.h>
#include <weir/runtime/logger.h>

#include <algorithm>
#include <array>

namespace weir::log {
namespace {

// The position in the last entry of the offset index; 0 if there is none.
std::uint64_t last_indexed_position(FileSystem& files, const Segment& segment) {
  const Result<std::shared_ptr<File>> index =
      files.open(segment.path(kOffsetIndexSuffix), OpenMode::kRead);
  if (!index.ok()) {
    return 0;
  }
  std::array<char, OffsetIndex::kEntryBytes> entry{};
  const Result<std::uint64_t> size = (*index)->size();
  if (!size.ok() || *size < entry.size() || !(*index)->read_at(*size - entry.size(), entry).ok()) {
    return 0;
  }
  return load_be<std::uint32_t>(entry.data() + 4);
}

bool reaches_next_segment(FileSystem& files, const Segment& segment) {
  const Result<std::shared_ptr<File>> file = files.open(segment.path(kLogSuffix), OpenMode::kRead);
  if (!file.ok()) {
    return false;
  }
  BatchScanner scanner(**file, last_indexed_position(files, segment), segment.size_bytes());
  while (true) {
    const Result<std::optional<BatchHeader>> header = scanner.peek();
    if (!header.ok() || !*header) {
      return false;
    }
    if ((*header)->next_offset() == segment.next_offset()) {
      return true;
    }
    scanner.skip(**header);
  }
}

}  // namespace

Status inspect_segment(Segment& segment) {
  const bool sealed = segment.sealed();
  const auto [bytes, end] = segment.published_end();
  const Result<std::shared_ptr<File>> file = segment.file();
  if (!file.ok()) {
    if (file.error().code() != Errc::kNotFound || !sealed) {
      return file.error();
    }
    segment.set_damage({});
    segment.set_stored_end(segment.base_offset());
    return Status();
  }
  const std::vector<Damage> known = segment.damage();
  ScanRange range;
  range.end = bytes;
  range.expected = segment.base_offset();
  range.offset_end = segment_offset_end(segment.base_offset(), end);
  range.verify_from = Offset(0);
  range.durable_to = kOffsetMax;
  range.known_damage = std::make_shared<const std::vector<Damage>>(known);
  SegmentIndexes unused(segment.base_offset());
  WEIR_TRY_ASSIGN(ScanResult scan, scan_segment(**file, range, unused));
  if (!scan.stop_reason.empty() && scan.next_offset < end) {
    scan.damage.push_back({scan.valid_bytes, bytes, scan.next_offset, end, scan.stop_reason});
    scan.next_offset = end;
  }
  for (const Damage& damage : scan.damage) {
    if (std::ranges::find(known, damage) == known.end()) {
      WEIR_ERROR("durable bytes damaged file={} position={} offsets={}-{} what=\"{}\"",
                 segment.path(kLogSuffix), damage.position, damage.from.value(),
                 damage.to.value() - 1, damage.what);
    }
  }
  segment.set_damage(std::move(scan.damage));
  if (sealed) {
    segment.set_stored_end(scan.next_offset);
  }
  return Status();
}

bool has_last_offset(FileSystem& files, Segment& segment) {
  if (!segment.sealed()) {
    return true;
  }
  if (!segment.stored_end() && reaches_next_segment(files, segment)) {
    segment.set_stored_end(segment.next_offset());
  }
  return segment.stored_end() == segment.next_offset();
}

Status find_stored_end(FileSystem& files, Segment& segment) {
  return has_last_offset(files, segment) || segment.stored_end() ? Status()
                                                                 : inspect_segment(segment);
}

}  // namespace weir::log
