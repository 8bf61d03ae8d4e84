#include "log/client/kafka/record_limits.h"

#include "log/format/record/batch_builder.h"

#include <fmt/format.h>

#include <charconv>

namespace weir::log::kafka {

RecordLimits::RecordLimits(const TopicInfo& topic) : topic_(topic.description.name) {
  if (!topic.settings.ok()) {
    return;  // only the broker can tell
  }
  const auto text = [&](const std::string& name) {
    const auto found = std::ranges::find(*topic.settings, name, &TopicSetting::name);
    return found == topic.settings->end() ? std::string() : found->value;
  };
  const auto read = [&](const std::string& name, auto& number) {
    const std::string value = text(name);
    std::from_chars(value.data(), value.data() + value.size(), number);
  };
  read("max.message.bytes", batch_bytes_max_);
  needs_key_ = text("cleanup.policy").find("compact") != std::string::npos;
  if (text("message.timestamp.type") == "CreateTime") {
    read("message.timestamp.before.max.ms", bounds_.before_max_ms);
    read("message.timestamp.after.max.ms", bounds_.after_max_ms);
  }
}

Status RecordLimits::check_content(const RecordRef& record, const Compression& compression) const {
  if (needs_key_ && record.key.is_null()) {
    return Error(
        Errc::kInvalidRecord,
        fmt::format("topic {} is compacted (cleanup.policy): every record needs a key", topic_));
  }
  if (payload_bytes(record) + 2 * kBatchHeaderBytes <= batch_bytes_max_) [[likely]] {
    return {};
  }
  const std::size_t size = BatchBuilder::sealed_size_of(record, compression);
  if (size <= batch_bytes_max_) {
    return {};
  }
  return Error(Errc::kRecordTooLarge,
               fmt::format("a record of {} bytes does not fit topic {} (max.message.bytes {}); "
                           "split it or raise the setting of the topic",
                           size, topic_, batch_bytes_max_));
}

Status RecordLimits::check_timestamp(Timestamp time) {
  if (time <= last_now_ && bounds_.before_max_ms == INT64_MAX) [[likely]] {
    return {};
  }
  last_now_ = system_clock().now();
  return bounds_.check(topic_, time, last_now_, last_now_);
}

}  // namespace weir::log::kafka
