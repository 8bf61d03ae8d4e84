#include "log/partition/placeholder_segment.h"

#include "log/partition/leader_epoch_cache.h"
#include "log/record/batch_header.h"
#include "log/segment/segment_names.h"

#include <fmt/core.h>

#include <algorithm>

namespace weir::log {
namespace {

LeaderEpoch stored_epoch_at(FileSystem& files, const std::string& folder, Offset offset) {
  const Result<std::string> text = read_file(files, join_path(folder, LeaderEpochCache::kFileName));
  const Result<LeaderEpochCache> epochs = LeaderEpochCache::parse(text.ok() ? *text : "");
  LeaderEpoch epoch(0);
  if (epochs.ok()) {
    for (const EpochStart& entry : epochs->entries()) {
      epoch = entry.start <= offset ? entry.epoch : epoch;
    }
  }
  return epoch;
}

}  // namespace

Status write_placeholder_segments(FileSystem& files, const std::string& folder, Offset from,
                                  Offset to) {
  WEIR_TRY(create_directories_durably(files, folder));
  while (from < to) {
    const std::string path = join_path(folder, segment_file_name(from, kLogSuffix));
    if (const Result<FileInfo> present = files.info(path); present.ok() && present->size > 0) {
      return Error(
          Errc::kExists,
          fmt::format("{} is not empty; move it away to accept the loss of its offsets", path));
    }
    BatchHeader header;
    header.base_offset = from;
    header.batch_length = static_cast<std::int32_t>(kBatchHeaderBytes - kBatchLengthEnd);
    header.leader_epoch = stored_epoch_at(files, folder, from);
    header.last_offset_delta =
        static_cast<std::int32_t>(std::min<std::int64_t>(to.value() - from.value(), INT32_MAX) - 1);
    header.base_timestamp = kNoTimestamp;
    header.max_timestamp = kNoTimestamp;
    std::string batch(kBatchHeaderBytes, '\0');
    write_batch_header(batch.data(), header);
    stamp_crc(batch.data(), batch.size());
    WEIR_TRY(replace_file(files, path, batch));
    from = header.next_offset();
  }
  return {};
}

}  // namespace weir::log
