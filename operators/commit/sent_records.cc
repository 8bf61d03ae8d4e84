#include "operators/commit/sent_records.h"

#include <algorithm>

namespace weir::internal {

void SentRecords::add(SinkTopic topic, PartitionId partition, std::span<const RecordRef> records) {
  if (!is_complete_) {
    return;
  }
  std::size_t bytes = 0;
  for (const RecordRef& record : records) {
    bytes += record.key.size() + record.value.size() + record.headers.encoded().size();
  }
  const std::size_t total = charge_.bytes() + sizeof(Batch) + records.size_bytes() + bytes;
  if (total > bytes_max_) {
    clear();
    is_complete_ = false;
    return;
  }
  charge_.set(total);
  Batch& batch = batches_.emplace_back(
      Batch{topic, partition, {records.begin(), records.end()}, std::vector<char>(bytes)});
  auto own = [next = batch.bytes.data()](ByteView from) mutable {
    next = std::ranges::copy(from, next).out;
    return ByteView(next - from.size(), from.size());
  };
  for (RecordRef& record : batch.records) {
    record.key = record.key.is_null() ? NullableBytes() : own(record.key.view());
    record.value = record.value.is_null() ? NullableBytes() : own(record.value.view());
    record.headers = HeadersView(own(record.headers.encoded()), record.headers.count());
  }
}

void SentRecords::clear() {
  batches_.clear();
  charge_.set(0);
  is_complete_ = true;
}

}  // namespace weir::internal
