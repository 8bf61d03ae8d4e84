#pragma once

#include "log/storage/remote/manifest.h"
#include "log/storage/remote/segment_meta.h"

#include <weir/runtime/file_system.h>

namespace weir::log {

struct SegmentUpload {
  // Whole batches, [position, end_position) of the file.
  std::uint64_t position = 0;
  std::uint64_t end_position = 0;
  // Everything except the blocks. The batches must lie in [base_offset, next_offset).
  SegmentMeta meta;
  std::uint64_t nonce = 0;  // random
  Timestamp now = 0;
};

// Verifies the batches, then writes the .log and the .meta object under the partition and the
// leader epoch of `manifest`. Returns the entry that the caller commits to the manifest. After a
// failure it tries to remove both objects.
// Errors: kCorrupt if the local batches are damaged; those of the file and of the store.
Result<RemoteSegment> upload_segment(ObjectStore& store, const Manifest& manifest, File& file,
                                     SegmentUpload upload);

// Removes both objects.
Status remove_segment(ObjectStore& store, const Manifest& manifest, const RemoteSegment& segment);

}  // namespace weir::log
