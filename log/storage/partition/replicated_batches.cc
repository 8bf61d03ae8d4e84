#include "log/storage/partition/replicated_batches.h"

#include "log/storage/segment/batch_scanner.h"

#include <fmt/format.h>

#include <algorithm>

namespace weir::log {
namespace {

// At most 512 empty batches.
constexpr std::int64_t kGapOffsetsMax = std::int64_t{1} << 40;

Error invalid_replicated_batch(std::string_view what) {
  return {Errc::kCorrupt,
          fmt::format("a batch from another replica is invalid: {}; fetch it again", what)};
}

}  // namespace

Status split_batches(const SharedSlice& bytes, ReplicatedBatches& out) {
  for (ByteView rest = bytes.bytes; !rest.empty();) {
    const Result<BatchHeader> header = parse_stored_header(rest, rest.size());
    if (!header.ok()) {
      return invalid_replicated_batch(header.error().message());
    }
    const ByteView batch = rest.substr(0, header->size_bytes());
    if (const Result<BatchHeader> verified = verify_batch(batch); !verified.ok()) {
      return invalid_replicated_batch(verified.error().message());
    }
    if (!out.empty() && header->base_offset < out.back().header.next_offset()) {
      return invalid_replicated_batch(fmt::format("offset {} follows offset {}",
                                                  header->base_offset.value(),
                                                  out.back().header.last_offset().value()));
    }
    out.push_back({{bytes.owner, batch}, *header, true});
    rest.remove_prefix(batch.size());
  }
  return Status();
}

Status fill_gap(Offset from, Offset to, LeaderEpoch epoch, ReplicatedBatches& out) {
  if (to.value() - from.value() > kGapOffsetsMax) {
    return Error(Errc::kOffsetOutOfRange,
                 fmt::format("another replica skips from offset {} to {}; fetch again",
                             from.value(), to.value()));
  }
  while (from < to) {
    BatchHeader header;
    header.base_offset = from;
    header.leader_epoch = epoch;
    header.batch_length = static_cast<std::int32_t>(kBatchHeaderBytes - kBatchLengthEnd);
    header.last_offset_delta =
        static_cast<std::int32_t>(std::min<std::int64_t>(to.value() - from.value(), INT32_MAX) - 1);
    header.base_timestamp = kNoTimestamp;
    header.max_timestamp = kNoTimestamp;
    SharedBytes batch = SharedBytes::allocate(kBatchHeaderBytes);
    batch.resize(kBatchHeaderBytes);
    write_batch_header(batch.data(), header);
    stamp_crc(batch.data(), batch.size());
    WEIR_TRY_ASSIGN(header, read_batch_header(batch.view()));
    out.push_back({{batch, batch.view()}, header, true});
    from = header.next_offset();
  }
  return Status();
}

}  // namespace weir::log
