#pragma once

#include "log/format/record/batch_builder.h"
#include "log/storage/partition/partition.h"

#include <memory>

namespace weir::log {

// The records of a batch that was not appended.
struct UnwrittenBatch {
  static Result<UnwrittenBatch> decode(SharedBytes batch);

  SharedBytes bytes;
  SharedBytes decompressed = {};
  RecordViews records = {};  // borrow from the other two
};

// The open batch of one partition of the embedded log, sized and compressed as its topic requires.
// The log rejects a whole batch for one bad record, so writers check each record before add().
// Threading: confined to its owner.
class BatchAccumulator {
 public:
  // `batch_bytes` and `compression` are the writer's settings; the topic's take precedence.
  BatchAccumulator(std::shared_ptr<Partition> log, std::size_t batch_bytes,
                   Compression compression);

  const std::shared_ptr<Partition>& log() const { return log_; }
  const TopicPartition& name() const { return log_->options().name; }
  const PartitionSettings& settings() const { return settings_; }
  Compression compression() const { return settings_.compression.value_or(writer_compression_); }
  std::size_t capacity_bytes() const { return capacity_bytes_; }
  std::size_t size_bytes() const { return builder_.size_bytes(); }
  std::int32_t count() const { return builder_.count(); }
  bool empty() const { return builder_.empty(); }

  // Errors: kInvalidRecord for a record without a key in a compacted topic.
  Status check_keys(std::span<const RecordRef> records) const;
  // For a record that is written within `linger_ms`. Errors: kInvalidTimestamp.
  Status check_timestamp(Timestamp time, Timestamp now, std::int64_t linger_ms = 0) const;
  // Compresses a record that fits only if it shrinks. Errors: kRecordTooLarge.
  Status check_size(const RecordRef& record) const;
  // Whether check_size() is unnecessary: no codec doubles a record.
  bool is_small(const RecordRef& record) const {
    return payload_bytes(record) + 2 * kBatchHeaderBytes <=
           static_cast<std::size_t>(settings_.batch_bytes_max()) / 2;
  }

  // False if the batch is full. The first record always fits.
  bool add(const RecordRef& record) { return builder_.append(record); }
  // Appends the batch to the log and starts a new one, also on failure. Requires: !empty().
  Result<Partition::Appended> write(const BatchBuilder::Producer& producer,
                                    const AppendOptions& options);
  // Removes the batch without appending it. Requires: !empty().
  SharedBytes take() { return builder_.seal(); }
  // Discards the batch.
  void clear();
  // Applies changed topic settings. Requires: empty().
  void refresh_settings();

 private:
  std::shared_ptr<Partition> log_;
  std::size_t writer_batch_bytes_;
  Compression writer_compression_;
  PartitionSettings settings_;
  std::size_t capacity_bytes_ = 0;
  BatchBuilder builder_{0};
};

}  // namespace weir::log
