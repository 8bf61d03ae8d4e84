#include "log/cluster/replica/batch_source.h"

#include "log/cluster/replica/log_matching.h"

#include <algorithm>
#include <utility>

namespace weir::log {
namespace {

// The CRC does not cover the leader epoch, and a wrong one would enter the receiver's epoch cache.
void correct_epoch(const EpochHistory& history, FetchedBatch& batch) {
  if (history.last_epoch < LeaderEpoch(0) || history.contains(batch.header)) {
    return;
  }
  SharedBytes copy = SharedBytes::copy_of(batch.bytes.bytes);
  stamp_offset(copy.data(), batch.header.base_offset, history.epoch_at(batch.header.last_offset()));
  const ByteView bytes = copy.view();
  batch.bytes = {std::move(copy), bytes};
}

}  // namespace

Result<CopiedBatches> read_for_replica(const Replica& replica, Offset from, Offset to,
                                       std::size_t bytes_max) {
  if (replica.log().is_installing_repair()) {
    return Error(Errc::kUnavailable, "the log is being repaired");
  }
  WEIR_TRY_ASSIGN(FetchResult read, replica.view()->read(from, bytes_max, FetchIsolation::kLogEnd));
  CopiedBatches copied{.records = {}, .end = from};
  for (FetchedBatch& batch : read.batches) {
    if (batch.header.base_offset >= to) {
      copied.end = to;
      break;
    }
    if (!batch.verified) {
      if (Result<BatchHeader> verified = verify_batch(batch.bytes.bytes); !verified.ok()) {
        replica.view()->report_damage(copied.end);
        if (copied.end == from) {
          return Error(Errc::kCorrupt, verified.error().message());
        }
        break;
      }
      correct_epoch(EpochHistory::of(replica.log()), batch);
    }
    copied.end = std::min(batch.header.next_offset(), to);
    copied.records.add(std::move(batch.bytes));
  }
  return copied;
}

}  // namespace weir::log
