#include "runtime/lane/starting_partitions.h"

#include <weir/runtime/logger.h>

#include <algorithm>
#include <chrono>
#include <utility>

namespace weir::internal {
namespace {

constexpr std::ptrdiff_t kRestoresMax = 8;
constexpr Duration kRestoreStall = std::chrono::seconds(2);
constexpr Duration kRestoreInterval = std::chrono::milliseconds(2);
constexpr Duration kOffsetRetryMin = std::chrono::milliseconds(20);
constexpr Duration kOffsetRetryMax = std::chrono::seconds(1);
constexpr Duration kFirstWaitNotice = std::chrono::seconds(5);
constexpr Duration kNextWaitNotice = std::chrono::seconds(30);

bool is_progressing(const StartingPartitions::Start& start, MonotonicTime now) {
  return start.stage == StartingPartitions::Stage::kRestoring &&
         now - start.progressed_at < kRestoreStall;
}

}  // namespace

void StartingPartitions::add(std::uint32_t number, const TopicPartition& partition,
                             std::int32_t generation, MonotonicTime now) {
  starts_.try_emplace(number, Start{.partition = partition,
                                    .generation = generation,
                                    .assigned_at = now,
                                    .cause = "its committed offset is not read yet",
                                    .next_notice = now + kFirstWaitNotice});
}

std::optional<StartingPartitions::Start> StartingPartitions::remove(std::uint32_t number) {
  auto node = starts_.extract(number);
  return node.empty() ? std::nullopt : std::optional(std::move(node.mapped()));
}

std::vector<std::uint32_t> StartingPartitions::numbers() const {
  std::vector<std::uint32_t> numbers;
  numbers.reserve(starts_.size());
  for (const auto& [number, start] : starts_) {
    numbers.push_back(number);
  }
  return numbers;
}

void StartingPartitions::defer(std::uint32_t number, std::string cause, MonotonicTime now) {
  Start& start = at(number);
  start.cause = std::move(cause);
  start.retry_at =
      now + std::clamp<Duration>((now - start.assigned_at) / 4, kOffsetRetryMin, kOffsetRetryMax);
}

bool StartingPartitions::may_begin_restore(MonotonicTime now) const {
  return std::ranges::count_if(starts_, [now](const auto& entry) {
           return is_progressing(entry.second, now);
         }) < kRestoresMax;
}

std::optional<MonotonicTime> StartingPartitions::next_due(MonotonicTime now) const {
  std::optional<MonotonicTime> first;
  for (const auto& [number, start] : starts_) {
    const MonotonicTime due =
        std::max(start.stage == Stage::kOffset ? start.retry_at : now, now + kRestoreInterval);
    first = std::min(first.value_or(due), due);
  }
  return first;
}

void StartingPartitions::log_waits(const Group& group, MonotonicTime now) {
  for (auto& [number, start] : starts_) {
    if (now < start.next_notice) {
      continue;
    }
    start.next_notice = now + kNextWaitNotice;
    const bool is_blocked = start.stage != Stage::kQueued && !is_progressing(start, now);
    const LogLevel level = is_blocked ? LogLevel::kWarn : LogLevel::kInfo;
    WEIR_LOG(level,
             "partition is waiting to start; other partitions continue group={} partition={} "
             "seconds={} cause=\"{}\"",
             group.metadata().group_id, start.partition.to_string(),
             (now - start.assigned_at) / std::chrono::seconds(1), start.cause);
  }
}

std::vector<WaitingPartition> StartingPartitions::report(MonotonicTime now) const {
  std::vector<WaitingPartition> waiting;
  waiting.reserve(starts_.size());
  for (const auto& [number, start] : starts_) {
    waiting.push_back({start.partition, now - start.assigned_at, start.cause});
  }
  return waiting;
}

}  // namespace weir::internal
