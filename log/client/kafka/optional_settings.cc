#include "log/client/kafka/optional_settings.h"

#include <charconv>

namespace weir::log::kafka {
namespace {

constexpr std::int32_t kKafkaSegmentBytesMin = 1 << 20;

}  // namespace

TopicConfig take_refused_settings(TopicConfig& config, std::string_view refusal) {
  const auto mentions = [refusal](std::string_view text) {
    return refusal.find(text) != std::string_view::npos;
  };
  TopicConfig taken;
  // Managed services have a higher minimum than Kafka. Larger segments only delay compaction.
  if (const auto size = config.find("segment.bytes");
      size != config.end() && mentions(size->first)) {
    std::int32_t bytes = 0;
    const char* end = size->second.data() + size->second.size();
    if (std::from_chars(size->second.data(), end, bytes).ptr == end &&
        bytes >= kKafkaSegmentBytesMin) {
      taken.insert(config.extract(size));
    }
  }
  // Kafka has had it since 3.6. Older brokers accept any timestamp by default.
  if (const std::string name = "message.timestamp.after.max.ms";
      mentions("Unknown topic config name: " + name)) {
    taken.insert(config.extract(name));
  }
  return taken;
}

}  // namespace weir::log::kafka
