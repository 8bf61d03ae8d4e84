#include "operators/app/sample_board.h"

#include <utility>

namespace weir::internal {
namespace {

constexpr std::int64_t kTasksPerSubTopology = std::int64_t{1} << 32U;

}  // namespace

void SampleBoard::publish(ThreadSample sample) {
  std::shared_ptr<const ThreadSample> other = std::make_shared<ThreadSample>(std::move(sample));
  const MutexLock lock(mutex_);
  latest_.swap(other);  // the previous one is freed outside the lock
}

std::shared_ptr<const ThreadSample> SampleBoard::latest() const {
  const MutexLock lock(mutex_);
  return latest_;
}

void SampleBoard::set_task(std::optional<TaskId> task) {
  task_.store(task ? (task->sub_topology * kTasksPerSubTopology) + task->partition.value() : -1,
              std::memory_order_relaxed);
}

std::optional<TaskId> SampleBoard::task() const {
  const std::int64_t number = task_.load(std::memory_order_relaxed);
  if (number < 0) {
    return std::nullopt;
  }
  return TaskId{static_cast<std::uint32_t>(number / kTasksPerSubTopology),
                PartitionId(static_cast<std::int32_t>(number % kTasksPerSubTopology))};
}

void SampleBoard::set_stall(std::optional<Stall> stall) {
  const MutexLock lock(mutex_);
  stall_ = std::move(stall);
}

std::optional<Stall> SampleBoard::stall() const {
  const MutexLock lock(mutex_);
  return stall_;
}

}  // namespace weir::internal
