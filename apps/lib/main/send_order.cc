#include "apps/lib/main/send_order.h"

#include <weir/operators/internal/row_number.h>
#include <weir/runtime/internal/pause.h>

#include <chrono>
#include <utility>

namespace weir::main_program {

Status SendOrder::send(log::Producer& producer, const log::ProducerRecord& record,
                       log::Producer::Callback done) {
  const auto found = topics_.inputs.find(record.topic);
  if (found == topics_.inputs.end() || !found->second.merges_topics) {
    return producer.send(record, std::move(done));
  }
  const internal::UserTopic& input = found->second;
  const MutexLock lock(mutex_);
  await_turn(producer, record, input);
  log::ProducerRecord numbered = record;
  Headers headers;
  if (has_partitions_ && topics_.has_ordered_topics && !input.feeds_lanes) {
    internal::add_row_number(internal::wrapped_row_number(numbered_++), headers);
    for (const HeaderView header : record.headers) {
      headers.add(header.name, header.value);
    }
    numbered.headers = headers.view();
  }
  Status sent = producer.send(numbered, std::move(done));
  sent_at_ = system_clock().now();
  return sent;
}

void SendOrder::await_turn(log::Producer& producer, const log::ProducerRecord& record,
                           const internal::UserTopic& input) {
  const internal::UserTopic* const last = std::exchange(input_, &input);
  bool changes_partition = last != &input;
  if (has_partitions_ && input.merges_partitions) {
    const bool is_placed_by_key = !record.key.is_null() && !record.partition.has_value();
    const bool follows_key = std::exchange(is_placed_by_key_, is_placed_by_key) && is_placed_by_key;
    changes_partition = changes_partition || !follows_key || record.key.view() != key_;
    key_ = record.key.view_or_empty();
  }
  if (changes_partition) {
    producer.flush().ignore("the callback of each write has reported its error");
  }
  // With the last record's timestamp, it would come first.
  const bool gets_send_time = !input.has_payload_time && record.timestamp == kNoTimestamp;
  while (gets_send_time && last != nullptr && input.tie_rank < last->tie_rank &&
         system_clock().now() == sent_at_) {
    internal::pause_for(std::chrono::microseconds(100));
  }
}

}  // namespace weir::main_program
