#pragma once

#include "log/backup/backup_manifest.h"
#include "log/format/metadata/metadata_image.h"
#include "log/storage/remote/remote_offsets.h"
#include "log/storage/remote/segment_upload.h"

#include <weir/runtime/rng.h>

#include <deque>
#include <map>

namespace weir::log::backup {

// Moves the closed segments of one partition into tiered storage while it is being restored, so
// that the disk need not hold its history. A segment stays until its transactions have ended.
//
// Threading: confined to its owner. The context and the arguments outlive it.
class TieringRestorer {
 public:
  struct Context {
    ObjectStore& store;
    FileSystem& files;
    const BackupTransferOptions& options;
    Rng& rng;
  };

  TieringRestorer(const Context& context, const BackedUpLog& log, const TopicImage& topic);

  // For each batch, in order.
  Status add_batch(const BatchHeader& header, ByteView batch);
  // The file holds the batches that were added since the last call.
  Status add_segment(std::string path, Offset base, Offset end);
  // Commits the manifest. The local log starts at the tiered end.
  Result<RemoteOffsets> finish();

 private:
  struct Closed {
    std::string path;
    SegmentMeta meta;
  };

  // Of the oldest open transaction, or `otherwise`.
  Offset first_open_offset(Offset otherwise) const;
  Status upload_stable();

  const Context context_;
  Manifest manifest_;
  std::deque<Closed> waiting_;
  std::vector<EpochStart> epochs_;  // of the segment that is being written
  std::map<ProducerId, Offset> open_;
  AbortedTransactions aborted_;  // those whose markers are not uploaded yet
};

}  // namespace weir::log::backup
