#include "log/client/common/batch_accumulator.h"

#include "log/format/record/batch_decoder.h"

#include <weir/runtime/timestamp_bounds.h>

#include <fmt/format.h>

#include <algorithm>

namespace weir::log {

Result<UnwrittenBatch> UnwrittenBatch::decode(SharedBytes batch) {
  UnwrittenBatch decoded{std::move(batch)};
  WEIR_TRY_ASSIGN(const BatchHeader header, read_batch_header(decoded.bytes.view(), SIZE_MAX));
  WEIR_TRY(decode_records(header, decoded.bytes.view(), {.decompressed_bytes_max = INT32_MAX},
                          decoded.records, decoded.decompressed));
  return decoded;
}

BatchAccumulator::BatchAccumulator(std::shared_ptr<Partition> log, std::size_t batch_bytes,
                                   Compression compression)
    : log_(std::move(log)),
      writer_batch_bytes_(batch_bytes),
      writer_compression_(compression),
      settings_(log_->settings()) {
  clear();
}

void BatchAccumulator::clear() {
  // The topic must accept a full batch even if it does not compress.
  const auto limit = static_cast<std::size_t>(settings_.batch_bytes_max());
  capacity_bytes_ =
      std::min(writer_batch_bytes_, BatchBuilder::batch_bytes_within(limit, compression().codec));
  builder_ = BatchBuilder(capacity_bytes_, compression());
}

void BatchAccumulator::refresh_settings() {
  if (const PartitionSettings current = log_->settings(); current != settings_) {
    settings_ = current;
    clear();
  }
}

Result<Partition::Appended> BatchAccumulator::write(const BatchBuilder::Producer& producer,
                                                    const AppendOptions& options) {
  return log_->append(builder_.seal(producer), options);
}

Status BatchAccumulator::check_keys(std::span<const RecordRef> records) const {
  if (settings_.cleanup.compacts &&
      std::ranges::any_of(records, [](const RecordRef& record) { return record.key.is_null(); })) {
    return Error(Errc::kInvalidRecord,
                 fmt::format("topic {} is compacted (cleanup.policy): every record needs a key",
                             name().topic));
  }
  return {};
}

Status BatchAccumulator::check_timestamp(Timestamp time, Timestamp now,
                                         std::int64_t linger_ms) const {
  if (settings_.timestamp_type != TimestampType::kCreateTime) {
    return {};
  }
  const TimestampBounds bounds{settings_.timestamp_before_max_ms, settings_.timestamp_after_max_ms};
  // Lingering alone never makes a current record too old.
  return bounds.check(name().topic, time, now, now + std::min(linger_ms, bounds.before_max_ms));
}

Status BatchAccumulator::check_size(const RecordRef& record) const {
  const auto limit = static_cast<std::size_t>(settings_.batch_bytes_max());
  const Codec codec = compression().codec;
  if (is_small(record) ||
      BatchBuilder::batch_size_of(record) <= BatchBuilder::batch_bytes_within(limit, codec)) {
    return {};
  }
  const std::size_t size = BatchBuilder::sealed_size_of(record, compression());
  if (size <= limit) {
    return {};
  }
  return Error(Errc::kRecordTooLarge,
               fmt::format("a record of {} {}bytes does not fit {} ({} {}); split it or raise the "
                           "setting of the topic",
                           size, codec == Codec::kNone ? "" : "compressed ", name().to_string(),
                           settings_.batch_limit_name(), limit));
}

}  // namespace weir::log
