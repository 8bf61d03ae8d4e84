#include "log/cluster/raft/outdated_copy_check.h"

namespace weir::log {

// A registration that the log lacks proves nothing by itself: the previous process may have stopped
// before it received the record. It does if it had a heartbeat, which a node sends only when the
// record is on its disk.
bool OutdatedCopyCheck::is_outdated(const MetadataImage& image, std::int64_t unfenced_epoch) {
  const BrokerImage* const registered = image.broker(self_.id);
  if (registered != nullptr && registered->incarnation_id == self_.incarnation) {
    has_registered_ = true;
  }
  if (!has_registered_ && registered != nullptr && registered->directory == self_.directory &&
      registered->broker_epoch >= log_end_.value()) {
    unknown_epoch_ = registered->broker_epoch;
    if (!registered->fenced || registered->in_controlled_shutdown) {
      return true;
    }
  }
  return unfenced_epoch >= log_end_.value() && unfenced_epoch <= unknown_epoch_;
}

}  // namespace weir::log
