#include "log/client/common/next_blocks.h"

namespace weir::log {

Result<std::vector<RecordBlock>> next_blocks(const Backend& backend, RecordSource& source,
                                             const TopicPartition& partition) {
  if (!backend.is_shared()) {
    return source.poll(Duration::zero());
  }
  const MonotonicTime deadline = system_clock().monotonic() + std::chrono::seconds(30);
  while (system_clock().monotonic() < deadline) {
    WEIR_TRY_ASSIGN(std::vector<RecordBlock> blocks, source.poll(std::chrono::milliseconds(20)));
    if (!blocks.empty() || source.at_end(0)) {
      return blocks;
    }
  }
  return Error(Errc::kTimedOut,
               "cannot read " + partition.to_string() + ": its leader does not respond");
}

}  // namespace weir::log
