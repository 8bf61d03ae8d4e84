#include "log/storage/partition/missing_offsets.h"

#include <fmt/format.h>

namespace weir::log {

Error missing_offsets_error(const Partition::OpenOptions& partition, Offset from, Offset to) {
  if (partition.replicated) {
    return {Errc::kCorrupt,
            fmt::format("offsets {} to {} of {} are missing from {}: a segment file is lost or "
                        "damaged; try again when they have been copied from another replica; "
                        "reading can resume at offset {}",
                        from.value(), to.value() - 1, partition.name.to_string(), partition.path,
                        to.value())};
  }
  return {Errc::kCorrupt,
          fmt::format("offsets {} to {} of {} are missing from {}: a segment file is lost or "
                      "damaged; restore it from a backup and run `weir log recover`, or run "
                      "`weir log recover --accept-loss` to skip them permanently; reading can "
                      "resume at offset {}",
                      from.value(), to.value() - 1, partition.name.to_string(), partition.path,
                      to.value())};
}

Error offset_out_of_range_error(const TopicPartition& name, Offset offset, Offset start,
                                Offset end) {
  const std::string extent =
      start < end ? fmt::format("has offsets {} to {}", start.value(), end.value() - 1)
                  : "is empty";
  return {
      Errc::kOffsetOutOfRange,
      fmt::format("offset {} of {} is outside its log, which {}; the next record gets offset {}",
                  offset.value(), name.to_string(), extent, end.value())};
}

}  // namespace weir::log
