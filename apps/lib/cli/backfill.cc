#include "apps/lib/cli/backfill.h"

#include "apps/lib/input/ascii.h"

#include <weir/operators/task_time.h>
#include <weir/runtime/clock.h>

#include <fmt/format.h>

#include <algorithm>
#include <map>

namespace weir::cli {
namespace {

constexpr std::uint64_t kDividedBytesMin = 1U << 20U;

}  // namespace

Result<Backfill> Backfill::open(Admin& admin, log::Producer& producer, Notices& notices,
                                Options options) {
  WEIR_TRY_ASSIGN(const TopicDescription topic, admin.describe_topic(options.topic));
  Backfill backfill(producer, notices, std::move(options));
  backfill.partitions_ = topic.partitions;
  const Timestamp now = system_clock().now();
  if (backfill.options_.input_bytes < kDividedBytesMin) {
    backfill.partition_ = static_cast<std::int32_t>(now % topic.partitions);
  }
  // A producer need not have the permission to read the settings.
  std::map<std::string, std::string> settings;
  if (const Result<std::vector<TopicSetting>> all = admin.topic_settings(topic.name); all.ok()) {
    for (const TopicSetting& setting : *all) {
      settings[setting.name] = setting.value;
    }
  }
  if (settings["cleanup.policy"].find("delete") != std::string::npos) {
    if (settings["message.timestamp.type"] != "LogAppendTime") {
      backfill.retained_from_ = now - whole_number(settings["retention.ms"]).value_or(now);
    }
    backfill.retention_bytes_ = whole_number(settings["retention.bytes"]).value_or(-1);
  }
  return backfill;
}

void Backfill::check_retention(const log::ProducerRecord& record) {
  const std::string& topic = options_.topic;
  if (record.timestamp >= 0 && record.timestamp < retained_from_) {
    notices_->warn(fmt::format(
        "topic {0} keeps only records since {1}, so its next retention check can delete those of "
        "{2}; to keep them, run: weir topic alter {0} --config retention.ms=-1",
        topic, event_time_text(std::exchange(retained_from_, 0)),
        event_time_text(record.timestamp)));
  }
  sent_bytes_ += static_cast<std::int64_t>(record.key.size() + record.value.size());
  const bool is_spread = !record.key.is_null() || options_.input_bytes >= kDividedBytesMin;
  if (retention_bytes_ >= 0 && sent_bytes_ / (is_spread ? partitions_ : 1) > retention_bytes_) {
    notices_->warn(fmt::format(
        "topic {0} keeps only {1} bytes in each partition, so retention can delete the start of "
        "this input; to keep it, run: weir topic alter {0} --config retention.bytes=-1",
        topic, std::exchange(retention_bytes_, -1)));
  }
}

Status Backfill::send(log::ProducerRecord record, std::uint64_t read_bytes) {
  check_retention(record);
  if (!options_.chooses_partitions || record.partition || !record.key.is_null()) {
    return producer_->send(record, options_.done);
  }
  if (options_.input_bytes >= kDividedBytesMin && partition_ + 1 < partitions_ &&
      read_bytes / static_cast<std::uint64_t>(partition_ + 1) >
          options_.input_bytes / static_cast<std::uint64_t>(partitions_)) {
    WEIR_TRY(producer_->flush());
    ++partition_;
  }
  record.partition = PartitionId(partition_);
  return producer_->send(record, options_.done);
}

}  // namespace weir::cli
