#include "runtime/lane/session_engine_impl.h"

#include <weir/runtime/internal/error_text.h>
#include <weir/runtime/logger.h>

#include <algorithm>
#include <utility>

// Records that ended a former process.

namespace weir::internal {

void SessionEngineImpl::open_running_records() {
  if (parts_.running_records.empty() || parts_.files == nullptr) {
    return;
  }
  const std::uint32_t slots = std::min<std::uint32_t>(
      session_workers_max(options_) * RunningRecords::kSlotsOfWorker, RunningRecords::kSuspectsMax);
  Result<std::unique_ptr<RunningRecords>> opened =
      RunningRecords::open(*parts_.files, parts_.running_records, *parts_.clock, slots);
  if (opened.ok()) {
    running_records_ = std::move(opened).value();
  } else {
    WEIR_WARN("cannot track which record crashes this process: {}",
              plain_error_text(opened.error()));
  }
}

Result<std::uint64_t> SessionEngineImpl::running_id(const TopicPartition& partition) const {
  Uuid topic;
  if (running_records_ != nullptr && parts_.topic_id) {
    WEIR_TRY_ASSIGN(topic, parts_.topic_id(partition.topic));
  }
  return RunningRecords::partition_id(partition, topic);
}

void SessionEngineImpl::settle_suspects(std::span<const PartitionCommit> commits) {
  if (running_records_ == nullptr || !running_records_->has_suspects()) {
    return;
  }
  for (const PartitionCommit& commit : commits) {
    running_records_->forget_suspects(running_ids_[commit.partition], commit.offset.offset,
                                      commit.crashes);
  }
}

}  // namespace weir::internal
