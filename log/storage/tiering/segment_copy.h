#pragma once

#include "log/storage/partition/partition.h"
#include "log/storage/remote/segment_upload.h"

#include <memory>
#include <optional>

// How a local log continues a manifest. These functions read the disk, but not the bucket.

namespace weir::log {

// The part [from, end) of a closed segment. Replicas roll at different offsets, so it can start
// inside the segment.
struct PendingSegment {
  std::shared_ptr<Segment> segment;
  Offset from;
  Offset end;
};

// The next range from `from` on that can be uploaded: all its transactions are decided, and no
// crash can remove it from the log.
Result<std::optional<PendingSegment>> find_pending_segment(const Partition& log, Offset from);

// Everything except the nonce and the time. Errors: kCorrupt if offsets are damaged or lost; those
// of Partition::read().
Result<SegmentUpload> describe_upload(FileSystem& files, Partition& log,
                                      const PendingSegment& pending);

// Compaction before the topic was tiered can have left an empty batch across the tiered end `from`.
// Takes it out of `upload`. Errors: kCorrupt if that batch has records.
Status skip_first_batch(File& file, Offset from, SegmentUpload& upload);

// Whether `log` has the last batch of the manifest, or has already deleted it. False if it ends
// earlier or has another batch there. Errors: those of Partition::read().
Result<bool> continues_manifest(Partition& log, const Manifest& manifest);

}  // namespace weir::log
