#include "operators/session/session_topics.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <limits>
#include <utility>

namespace weir::internal {

namespace {

// Headers of batch and record, and what a codec may add to bytes that do not shrink.
constexpr std::int64_t kFrameBytesMax = 128;
constexpr std::int64_t kIncompressiblePart = 128;

void read_number(const std::string& text, std::int64_t& number) {
  std::from_chars(text.data(), text.data() + text.size(), number);
}

Error no_transaction() {
  return {Errc::kUnsupported, "dead-letter records are sent in the transaction of their input"};
}

}  // namespace

const SessionTopics::Topic* SessionTopics::find(const std::string& name) const {
  const auto found = std::find_if(topics_.begin(), topics_.end(),
                                  [&](const Topic& topic) { return topic.name == name; });
  return found == topics_.end() ? nullptr : &*found;
}

Result<SinkTopicInfo> SessionTopics::open(const std::string& name) {
  {
    const MutexLock lock(mutex_);
    if (const Topic* known = find(name); known != nullptr) {
      return known->info;
    }
  }
  WEIR_TRY_ASSIGN(const TopicDescription description, admin_.describe_topic(name));
  WEIR_TRY_ASSIGN(const std::vector<TopicSetting> settings, admin_.topic_settings(name));
  Topic topic{.name = name, .info = {0, description.partitions, description.id}};
  std::int64_t stored_max = std::numeric_limits<std::int32_t>::max();
  bool is_stamped = false;
  for (const TopicSetting& setting : settings) {
    if (setting.name == "max.message.bytes" || setting.name == "segment.bytes") {
      std::int64_t bytes = stored_max;
      read_number(setting.value, bytes);
      stored_max = std::min(stored_max, bytes);
    } else if (setting.name == "cleanup.policy") {
      topic.needs_keys = setting.value.find("compact") != std::string::npos;
    } else if (setting.name == "message.timestamp.before.max.ms") {
      read_number(setting.value, topic.timestamps.before_max_ms);
    } else if (setting.name == "message.timestamp.after.max.ms") {
      read_number(setting.value, topic.timestamps.after_max_ms);
    } else if (setting.name == "message.timestamp.type") {
      is_stamped = setting.value == "LogAppendTime";
    }
  }
  if (is_stamped) {
    topic.timestamps = {};
  }
  const std::int64_t frame = kFrameBytesMax + stored_max / kIncompressiblePart;
  topic.record_bytes_max = static_cast<std::size_t>(std::max<std::int64_t>(stored_max - frame, 0));
  const MutexLock lock(mutex_);
  if (const Topic* known = find(name); known != nullptr) {
    return known->info;
  }
  topic.info.handle = static_cast<SinkTopic>(topics_.size());
  topics_.push_back(std::move(topic));
  return topics_.back().info;
}

Status SessionTopics::check(SinkTopic topic, const RecordRef& record) const {
  const std::size_t bytes =
      record.key.size() + record.value.size() + record.headers.encoded().size();
  const MutexLock lock(mutex_);
  const Topic& to = topics_[topic];
  if (bytes > to.record_bytes_max) {
    return Error(
        Errc::kRecordTooLarge,
        fmt::format("a record of {} bytes does not fit {}, which takes {} in a transaction "
                    "(max.message.bytes, segment.bytes); split it or raise the setting",
                    bytes, to.name, to.record_bytes_max));
  }
  if (to.needs_keys && record.key.is_null()) {
    return Error(
        Errc::kInvalidRecord,
        fmt::format("{} is compacted (cleanup.policy): every record needs a key", to.name));
  }
  const Timestamp now = clock_.now();
  return to.timestamps.check(to.name, record.timestamp, now, now);
}

std::string SessionTopics::name(SinkTopic topic) const {
  const MutexLock lock(mutex_);
  return topics_[topic].name;
}

Status LetterSink::send(SinkTopic topic, PartitionId partition,
                        std::span<const RecordRef> records) {
  for (const RecordRef& record : records) {
    WEIR_TRY(topics_.check(topic, record));
    sent_.push_back({.topic = topic,
                     .partition = partition,
                     .key = record.key.to_owned(),
                     .value = record.value.to_owned(),
                     .timestamp = record.timestamp,
                     .headers = Headers(record.headers)});
  }
  return {};
}

Status LetterSink::begin() {
  return no_transaction();
}

Status LetterSink::send_offsets(std::span<const PartitionOffset> /*offsets*/,
                                const GroupMetadata& /*group*/) {
  return no_transaction();
}

Result<TransactionOutcome> LetterSink::end(bool /*commit*/) {
  return no_transaction();
}

}  // namespace weir::internal
