#pragma once

#include "log/cluster/net/transport.h"
#include "log/format/metadata/metadata_image.h"

namespace weir::log {

// Recognizes a directory that was restored from a copy: the cluster's metadata shows that another
// process ran on it after the state that it has now. Pure.
class OutdatedCopyCheck {
 public:
  // What the directory had at startup. `clean_shutdown_epoch` is -1 after a crash.
  OutdatedCopyCheck(Peer self, Offset log_end, std::int64_t clean_shutdown_epoch)
      : self_(std::move(self)), log_end_(log_end), clean_shutdown_epoch_(clean_shutdown_epoch) {}

  // Call it whenever metadata has been applied. See MetadataStore::unfenced_epoch().
  bool is_outdated(const MetadataImage& image, std::int64_t unfenced_epoch);

 private:
  const Peer self_;
  const Offset log_end_;
  const std::int64_t clean_shutdown_epoch_;
  std::int64_t unknown_epoch_ = -1;  // of a registration of this directory that its log lacked
  bool has_registered_ = false;
};

}  // namespace weir::log
