#include "log/embedded/producer_impl.h"

#include <weir/runtime/murmur2.h>

#include <fmt/core.h>

namespace weir::log {

Result<std::size_t> Producer::Impl::send_together(std::span<const ProducerRecord> records,
                                                  const Callback& done) {
  const MutexLock lock(mutex_);
  if (closing_) {
    return closed();
  }
  const ProducerRecord& head = records.front();
  WEIR_TRY_ASSIGN(Topic * to, topic(head.topic));
  const PartitionId partition =
      partition_for_key(head.key.view(), static_cast<std::int32_t>(to->partitions.size()));
  WEIR_TRY_ASSIGN(Open * target, open(*to, head.topic, partition));

  // Sizes of batches of one record each: together they take less.
  std::size_t count = 0;
  std::size_t bytes = 0;
  const Timestamp time = now();
  for (const ProducerRecord& record : records) {
    const RecordRef encoded{record.key, record.value, record.timestamp, record.headers};
    if (Status fits = check_record(*target, encoded, time); !fits.ok()) {
      if (count == 0) {
        return std::move(fits).error();
      }
      break;
    }
    const std::size_t size = BatchBuilder::batch_size_of(encoded);
    if (count > 0 && (options_.batch_size == 0 || bytes + size > target->batch_bytes)) {
      break;
    }
    bytes += size;
    ++count;
  }
  if (!has_room(bytes)) {
    return Error(Errc::kExhausted,
                 fmt::format("buffer.memory ({} bytes) is full", options_.buffer_memory));
  }
  if (!target->builder.empty() && target->builder.size_bytes() + bytes > target->batch_bytes) {
    seal(*target);
  }
  for (const ProducerRecord& record : records.first(count)) {
    append(record, {record.key, record.value, record.timestamp, record.headers}, *to, *target, done,
           Linger::kAsSet);
  }
  return count;
}

void Producer::Impl::seal_open() {
  const MutexLock lock(mutex_);
  seal_due(system_clock().monotonic(), true);
  notifier_->notify();
}

}  // namespace weir::log
