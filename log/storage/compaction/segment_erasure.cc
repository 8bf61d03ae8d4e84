#include "log/storage/compaction/segment_erasure.h"

#include "log/format/record/segment_names.h"
#include "log/storage/compaction/batch_cleaner.h"
#include "log/storage/compaction/batch_suffix.h"
#include "log/storage/compaction/cleaned_writer.h"
#include "log/storage/segment/batch_scanner.h"
#include "log/storage/segment/batch_validator.h"
#include "log/storage/segment/segment.h"

#include <functional>

namespace weir::log {
namespace {

Status visit_verified_batches(FileSystem& files, const Segment& segment,
                              const std::function<Status(const BatchHeader&, ByteView)>& visit) {
  if (const std::vector<Damage> known = segment.damage(); !known.empty()) {
    return Error(Errc::kCorrupt, known.front().what);
  }
  WEIR_TRY_ASSIGN(const auto file, files.open(segment.path(kLogSuffix), OpenMode::kRead));
  BatchScanner scanner(*file, 0, segment.size_bytes());
  for (Offset expected = segment.base_offset();;) {
    WEIR_TRY_ASSIGN(const std::optional<BatchHeader> header, scanner.peek());
    if (!header) {
      return {};
    }
    WEIR_TRY_ASSIGN(
        const std::optional<BatchFault> fault,
        validate_batch(scanner, *header, {expected, segment.next_offset()}, BatchCheck::kHeader));
    if (fault) {
      return Error(Errc::kCorrupt, fault->what);
    }
    WEIR_TRY_ASSIGN(const ByteView batch, scanner.whole(*header));
    WEIR_TRY(verify_batch(batch).status());
    WEIR_TRY(visit(*header, batch));
    expected = header->next_offset();
    scanner.skip(*header);
  }
}

}  // namespace

Status erase_below_log_start(FileSystem& files, Partition& partition) {
  const std::shared_ptr<Segment> segment = partition.segments().front();
  const Offset start = partition.offsets().log_start;
  WEIR_TRY_ASSIGN(const AbortedTransactions aborted, segment->aborted_transactions());
  WEIR_TRY_ASSIGN(CleanedWriter writer,
                  CleanedWriter::create(files, {partition.options().path, segment->base_offset(),
                                                partition.settings().index_interval_bytes,
                                                segment->checksum_path()}));
  const auto copy = [&](const BatchHeader& header, ByteView batch) -> Status {
    if (header.base_offset >= start || header.is_control() || header.records_count == 0) {
      return writer.add(header, batch);
    }
    WEIR_TRY_ASSIGN(const SharedBytes rest, batch_suffix(header, batch, start));
    WEIR_TRY_ASSIGN(const BatchHeader rest_header, read_batch_header(rest.view(), SIZE_MAX));
    return writer.add(rest_header, rest.view());
  };
  const auto replace = [&]() -> Status {
    WEIR_TRY(visit_verified_batches(files, *segment, copy));
    WEIR_TRY(writer.finish(aborted));
    return partition.replace_segments(
        {segment}, {segment->base_offset(), segment->next_offset(), writer.size_bytes(), aborted});
  };
  Status replaced = replace();
  if (replaced.ok()) {
    writer.write_side_car();
  } else if (partition.health().ok()) {  // otherwise the next start completes the swap
    writer.abandon();
  }
  return replaced;
}

Result<std::uint64_t> count_tombstones(FileSystem& files, Partition& partition) {
  std::uint64_t count = 0;
  const auto add = [&count](const BatchHeader& header, ByteView batch) -> Status {
    WEIR_TRY_ASSIGN(
        BatchRecords records,
        BatchRecords::open(header, batch, BatchCleaner::Rules().decompressed_bytes_max));
    for (BatchRecords::One record;;) {
      WEIR_TRY_ASSIGN(const bool more, records.next(record));
      if (!more) {
        return {};
      }
      count += record.raw.value.is_null() ? 1U : 0U;
    }
  };
  for (const std::shared_ptr<Segment>& segment : partition.segments()) {
    WEIR_TRY(segment->size_bytes() == 0 ? Status() : visit_verified_batches(files, *segment, add));
  }
  return count;
}

}  // namespace weir::log
