#pragma once

#include "operators/app/app_core.h"

#include <weir/operators/app.h>

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

namespace weir::internal {

// Input topics in the order in which records reach them: stage 0 are those that no sub-topology of
// the plan writes, then those that the readers of earlier stages write. Names as in the plan; a
// topic stands in the first stage that it belongs to. Pure.
std::vector<std::set<std::string>> drain_stages(const Plan& plan);

// Waits stage by stage: once the captured ends of a stage are committed, all that its records
// caused stands in the topics of the next one, whose ends are captured then.
// Threading: thread-safe, as DrainWatch.
class StagedDrainWatch final : public DrainWatch {
 public:
  // What to do about the input behind another producer's open transaction. Both warn.
  enum class OpenTransactions : std::uint8_t { kLeaveOut, kAwait };

  // Captures the ends of the first stage. Borrows `core`. Errors: Admin's.
  static Result<std::unique_ptr<StagedDrainWatch>> make(AppCore& core, OpenTransactions open);
  Result<bool> done() override;

 private:
  StagedDrainWatch(AppCore& core, OpenTransactions open);
  struct Redrive {
    std::string group;
    std::map<TopicPartition, Offset> ends;
  };

  Status capture();
  Offset input_end(const TopicPartition& partition, const PartitionOffsets& offsets) const;
  Status capture_redrives(const std::string& topic, std::int32_t partitions);
  Result<bool> has_redriven() WEIR_REQUIRES(mutex_);
  Result<bool> has_released() WEIR_REQUIRES(mutex_);

  AppCore& core_;
  const OpenTransactions open_;
  Mutex mutex_;
  std::vector<std::set<std::string>> stages_ WEIR_GUARDED_BY(mutex_);
  std::shared_ptr<const void> drain_ WEIR_GUARDED_BY(mutex_);  // of EndOfInput, until it is done
  std::size_t stage_ WEIR_GUARDED_BY(mutex_) = 0;
  std::map<TopicPartition, Offset> ends_ WEIR_GUARDED_BY(mutex_);
  std::vector<Redrive> redrives_ WEIR_GUARDED_BY(mutex_);  // that were unfinished at the capture
  std::vector<OrderBoard::Times> times_ WEIR_GUARDED_BY(mutex_);  // when the inputs were drained
};

}  // namespace weir::internal
