#pragma once

#include "log/cluster/net/transport.h"
#include "log/format/metadata/metadata_image.h"

namespace weir::log {

// Recognizes a directory that was restored from a copy: the cluster's metadata shows that another
// process ran on it after the state that it has now. Pure.
class OutdatedCopyCheck {
 public:
  // `log_end` is that of the directory's metadata log at startup.
  OutdatedCopyCheck(Peer self, Offset log_end) : self_(std::move(self)), log_end_(log_end) {}

  // Call it whenever metadata has been applied. See MetadataStore::unfenced_epoch().
  bool is_outdated(const MetadataImage& image, std::int64_t unfenced_epoch);

 private:
  const Peer self_;
  const Offset log_end_;
  std::int64_t unknown_epoch_ = -1;  // of a registration of this directory that its log lacked
  bool has_registered_ = false;
};

}  // namespace weir::log
