#pragma once

#include "log/backup/backup_manifest.h"
#include "log/format/metadata/metadata_image.h"

#include <string>

namespace weir::log::backup {

struct RestoredNode {
  Uuid directory_id;
  Uuid incarnation_id;
  Timestamp now = 0;
};

// The first segment of the metadata log of a restored directory. It has the topics, settings, ACLs
// and credentials of `image`, with every partition on this node alone. Leader epochs and producer
// ids skip those that the original log, or an earlier restore, has used since the cut.
std::string restored_metadata_log(const MetadataImage& image, const BackupManifest& manifest,
                                  const RestoredNode& node);

}  // namespace weir::log::backup
