#include "log/storage/partition/replay.h"

#include "log/format/record/batch_decoder.h"

namespace weir::log {
namespace {

constexpr std::size_t kReadBytes = 1U << 20U;

Status replay_batch(const FetchedBatch& batch, Offset from,
                    const std::function<Status(const BatchHeader&, const RecordView&)>& record) {
  if (!batch.verified) {
    WEIR_TRY(verify_batch(batch.bytes.bytes).status());
  }
  RecordViews records;
  SharedBytes decompressed;
  WEIR_TRY(decode_records(batch.header, batch.bytes.bytes, DecodeLimits{}, records, decompressed));
  for (const RecordView& one : records) {
    if (one.offset >= from) {
      WEIR_TRY(record(batch.header, one));
    }
  }
  return {};
}

}  // namespace

Result<Offset> replay_records(PartitionView& partition, Offset from,
                              const std::function<Status(const RecordView&)>& record) {
  return replay_batches(partition, from,
                        [&record](const BatchHeader& batch, const RecordView& one) {
                          return batch.is_control() ? Status() : record(one);
                        });
}

Result<Offset> replay_batches(
    PartitionView& partition, Offset from,
    const std::function<Status(const BatchHeader&, const RecordView&)>& record) {
  for (;;) {
    WEIR_TRY_ASSIGN(const Offset next, replay_chunk(partition, from, record));
    if (next == from) {
      return next;
    }
    from = next;
  }
}

Result<Offset> replay_chunk(
    PartitionView& partition, Offset from,
    const std::function<Status(const BatchHeader&, const RecordView&)>& record) {
  WEIR_TRY_ASSIGN(const FetchResult fetched, partition.read(from, kReadBytes));
  for (const FetchedBatch& batch : fetched.batches) {
    WEIR_TRY(replay_batch(batch, from, record));
  }
  return fetched.next_offset;
}

}  // namespace weir::log
