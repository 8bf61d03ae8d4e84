#pragma once

#include "log/directory/log_directory.h"

namespace weir::log {

// The image of a stopped node's whole metadata log. The cluster may have committed the records that
// the node has not applied. Errors: kCorrupt, kIo.
Result<MetadataImage> read_latest_image(LogDirectory& directory);

}  // namespace weir::log
