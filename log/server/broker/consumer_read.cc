#include "log/server/broker/consumer_read.h"

#include "log/server/broker/wire_errors.h"

#include <algorithm>
#include <optional>
#include <utility>

namespace weir::log::broker {
namespace {

// A damaged batch is passed on, so that the consumer reports it.
bool is_empty_batch(const FetchedBatch& batch) {
  return batch.header.records_count == 0 && batch.bytes.bytes.size() == kBatchHeaderBytes &&
         verify_batch(batch.bytes.bytes).ok();
}

// A batch that moves a consumer from `from` to the end of `empty`. If possible, it is the batch that
// the consumer has just read, as if compaction had removed the later offsets from that batch.
FetchedBatch batch_over_gap(PartitionView& log, Offset from, FetchedBatch empty) {
  const Result<FetchResult> before = log.read(from.plus(-1), 1);
  if (!before.ok() || before->batches.empty()) {
    return empty;
  }
  const FetchedBatch& previous = before->batches.front();
  BatchHeader header = previous.header;
  const std::int64_t delta = empty.header.last_offset().value() - header.base_offset.value();
  if (header.records_count == 0 || header.next_offset() != from || delta > INT32_MAX ||
      !verify_batch(previous.bytes.bytes).ok()) {
    return empty;
  }
  header.last_offset_delta = static_cast<std::int32_t>(delta);
  // The consumer checks its position against the end of this epoch.
  header.leader_epoch = empty.header.leader_epoch;
  SharedBytes bytes = SharedBytes::copy_of(previous.bytes.bytes);
  write_batch_header(bytes.data(), header);
  stamp_crc(bytes.data(), bytes.size());
  const ByteView view = bytes.view();
  return {.bytes = {std::move(bytes), view}, .header = header};
}

}  // namespace

Result<FetchResult> read_for_consumer(PartitionView& log, Offset from, std::size_t bytes_max,
                                      FetchIsolation isolation) {
  constexpr int kReadsMax = 1000;  // then the consumer continues from where these have ended
  std::optional<FetchedBatch> last_empty;
  Offset next = from;
  for (int reads = 1;; ++reads) {
    WEIR_TRY_ASSIGN(FetchResult result, log.read(next, bytes_max, isolation));
    if (!std::ranges::all_of(result.batches, is_empty_batch)) {
      std::erase_if(result.batches, is_empty_batch);
      return result;
    }
    if (!result.batches.empty()) {
      last_empty = result.batches.back();
    }
    if (result.batches.empty() || reads == kReadsMax) {
      if (last_empty) {
        result.batches = {batch_over_gap(log, from, *std::move(last_empty))};
        result.aborted.clear();
      }
      return result;
    }
    next = result.next_offset;
  }
}

std::int16_t read_failure_code(const Error& failure) {
  return failure.code() == Errc::kUnavailable ? error::kKafkaStorageError : storage_code(failure);
}

}  // namespace weir::log::broker
