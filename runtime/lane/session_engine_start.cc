#include "runtime/lane/session_engine_impl.h"

#include <weir/runtime/internal/session_claim.h>
#include <weir/runtime/logger.h>

#include <utility>

// Takes assigned partitions through the stages of StartingPartitions, between polls.

namespace weir::internal {

namespace {

// How long a round keeps restoring before the running partitions get their turn.
constexpr Duration kRestoreSlice = std::chrono::milliseconds(10);

}  // namespace

void SessionEngineImpl::on_assigned(std::span<const TopicPartition> partitions) {
  if (is_closed_ && !dispatcher_.has_open_partition()) {
    return;  // leaves at once
  }
  const std::int32_t generation = parts_.group->metadata().generation;
  std::vector<std::uint32_t> numbers;
  for (const TopicPartition& partition : partitions) {
    const std::uint32_t number = number_of(partition);
    given_up_.erase(number);
    if (!dispatcher_.is_assigned(number)) {
      cancel_start(number);
      starting_.add(number, partition, generation, now());
      numbers.push_back(number);
    }
  }
  renew_lease();
  // Also without partitions: the group's decorators follow each generation through this call.
  Status started = read_offsets(numbers);
  if (started.ok() || is_retriable(started.error().code())) {
    started = step_starts().status();  // after an error, it asks for each partition separately
  } else {
    started = fail_starts(numbers, std::move(started).error());
  }
  callback_error_ = keep_first(std::move(started));
}

Status SessionEngineImpl::fail_starts(std::span<const std::uint32_t> numbers, Error error) {
  if (error.code() == Errc::kFenced) {
    WEIR_WARN("rejoining the group, because an assignment was fenced: {}", error.message());
    lose_all();
    return {};
  }
  for (const std::uint32_t number : numbers) {
    cancel_start(number);
  }
  return error;
}

Status SessionEngineImpl::read_offsets(std::span<const std::uint32_t> numbers) {
  std::vector<TopicPartition> partitions;
  partitions.reserve(numbers.size());
  for (const std::uint32_t number : numbers) {
    partitions.push_back(names_[number]);
  }
  WEIR_TRY_ASSIGN(std::vector<std::optional<CommittedOffset>> committed,
                  parts_.group->committed(partitions));
  for (std::size_t i = 0; i < numbers.size(); ++i) {
    StartingPartitions::Start& start = starting_.at(numbers[i]);
    start.stage = StartingPartitions::Stage::kQueued;
    start.committed = std::move(committed[i]);
    start.cause = "other partitions are restored first";
  }
  return {};
}

Status SessionEngineImpl::retry_offset(std::uint32_t number) {
  // Without the lease the coordinator may be unreachable, and the request would block.
  if (now() < starting_.at(number).retry_at || !lease_.is_held()) {
    return {};
  }
  Status read = read_offsets({&number, 1});
  if (read.ok() || !is_retriable(read.error().code())) {
    return read;
  }
  std::string cause = read.error().message();
  if (read.error().code() == Errc::kUnstableOffset) {
    cause +=
        "; an open transaction may still change the offset: stop its producer or wait for its "
        "transaction.timeout.ms";
  }
  starting_.defer(number, std::move(cause), now());
  return {};
}

Result<RestoreStep> SessionEngineImpl::step_start(std::uint32_t number, MonotonicTime slice_end) {
  using Stage = StartingPartitions::Stage;
  StartingPartitions::Start& start = starting_.at(number);
  if (start.stage == Stage::kOffset) {
    WEIR_TRY(retry_offset(number));
  }
  if (start.stage == Stage::kQueued && starting_.may_begin_restore(now())) {
    if (parts_.on_assigned) {
      WEIR_TRY(parts_.on_assigned(number, start.partition));
    }
    start.stage = Stage::kRestoring;
    start.progressed_at = now();
  }
  if (start.stage != Stage::kRestoring) {
    return RestoreStep();
  }
  RestoreStep step{.is_done = !parts_.restore, .has_progress = true};
  while (!step.is_done && step.has_progress) {
    WEIR_TRY_ASSIGN(step, parts_.restore(number));
    start.cause = step.remaining;
    if (step.has_progress) {
      start.progressed_at = now();
    }
    if (now() >= slice_end) {
      break;
    }
  }
  if (step.is_done) {
    WEIR_TRY(start_partition(number));
  }
  return step;
}

Result<bool> SessionEngineImpl::step_starts() {
  if (starting_.empty()) {
    return false;
  }
  const MonotonicTime slice_end = now() + kRestoreSlice;
  bool has_progress = false;
  bool has_started = false;
  Status status;
  for (const std::uint32_t number : starting_.numbers()) {
    const Result<RestoreStep> step = step_start(number, slice_end);
    if (!step.ok()) {
      status = fail_starts({&number, 1}, step.error());
      break;
    }
    has_progress = has_progress || step->has_progress;
    has_started = has_started || step->is_done;
  }
  if (has_started) {
    WEIR_TRY(assign_source());
    send_messages();
  }
  WEIR_TRY(std::move(status));
  starting_.log_waits(*parts_.group, now());
  return has_progress && !starting_.empty();
}

Status SessionEngineImpl::start_partition(std::uint32_t number) {
  const StartingPartitions::Start& start = starting_.at(number);
  CommittedOffset committed;
  if (start.committed.has_value()) {
    committed = *start.committed;
  } else {
    WEIR_TRY_ASSIGN(committed.offset, parts_.start_offset(start.partition));
  }
  Offset log_end = kNoOffset;
  if (parts_.log_end) {
    WEIR_TRY_ASSIGN(log_end, parts_.log_end(start.partition));
  }
  WEIR_TRY_ASSIGN(const std::uint64_t id, running_id(start.partition));
  running_ids_[number] = id;
  const std::int32_t generation =
      parts_.on_fence ? next_generation(committed.metadata, start.generation, parts_.clock->now())
                      : start.generation;
  dispatcher_.assign(number, committed, generation, log_end, id);
  starting_.remove(number);
  if (parts_.on_epoch) {
    parts_.on_epoch(number, dispatcher_.epoch(number));
  }
  if (parts_.on_fence) {
    claim(number, generation, log_end);
  }
  if (parts_.lane_map_bytes_max > 0) {
    named_.resize(names_.size());
    named_[number] = NamedRecords(committed.metadata);
  }
  if (running_records_ != nullptr) {
    dispatcher_.suspect(number, running_records_->suspects(id, log_end));
  }
  return {};
}

void SessionEngineImpl::cancel_start(std::uint32_t number) {
  const std::optional<StartingPartitions::Start> start = starting_.remove(number);
  if (start.has_value() && start->stage == StartingPartitions::Stage::kRestoring &&
      parts_.on_released) {
    parts_.on_released(number);
  }
}

}  // namespace weir::internal
