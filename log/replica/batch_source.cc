#include "log/replica/batch_source.h"

#include <algorithm>
#include <utility>

namespace weir::log {
namespace {

// Batches from one disk read are adjacent in one buffer.
void add_slice(std::vector<SharedSlice>& slices, SharedSlice slice) {
  if (!slices.empty() && slices.back().owner.data() == slice.owner.data()) {
    ByteView& last = slices.back().bytes;
    if (last.data() + last.size() == slice.bytes.data()) {
      last = ByteView(last.data(), last.size() + slice.bytes.size());
      return;
    }
  }
  slices.push_back(std::move(slice));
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
    }
    copied.end = std::min(batch.header.next_offset(), to);
    add_slice(copied.records.slices, std::move(batch.bytes));
  }
  return copied;
}

}  // namespace weir::log
