#include "runtime/lane/session_engine_impl.h"

#include <weir/runtime/logger.h>

#include <utility>

// Records of hot sessions that are read again.

namespace weir::internal {

bool SessionEngineImpl::watch_floods() {
  return options_.hot == HotSession::kAuto && spill_reader_.has_value() &&
         dispatcher_.watch_floods(options_.lane_records_max, now());
}

Result<bool> SessionEngineImpl::read_spilled() {
  if (!spill_reader_.has_value()) {
    return false;
  }
  if (const std::optional<std::uint32_t> number = dispatcher_.take_overrun()) {
    WEIR_WARN(
        "the backlog of one or more tenants in {} has reached a limit and delays the other "
        "tenants; raise session.tenant.rate.max or weir.memory.max.bytes, or see "
        "docs/tasks/tenants.md",
        names_[*number].to_string());
  }
  if (!spill_reader_->is_reading()) {
    std::optional<Refill> refill = dispatcher_.next_refill();
    if (!refill.has_value()) {
      return false;
    }
    const TopicPartition& partition = names_[refill->partition];
    WEIR_TRY(spill_reader_->begin(partition, std::move(*refill)));
  }
  WEIR_TRY_ASSIGN(std::optional<SpillReader::Found> found, spill_reader_->step());
  if (found.has_value()) {
    const std::vector<Offset>& wanted = found->refill.offsets;
    if (found->block.records.size() < wanted.size()) {
      WEIR_WARN(
          "{} waiting records of a hot session or tenant were deleted from {} before they were "
          "handled, between offsets {} and {}; check the topic's retention.ms and cleanup.policy",
          wanted.size() - found->block.records.size(), names_[found->refill.partition].to_string(),
          wanted.front().value(), wanted.back().value());
    }
    WEIR_TRY_ASSIGN(std::vector<NullableBytes> sessions,
                    sessions_of(found->block, names_[found->refill.partition]));
    dispatcher_.refill(found->refill, std::move(found->block), std::move(sessions), now());
  }
  return true;
}

}  // namespace weir::internal
