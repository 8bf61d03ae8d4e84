#include "log/client/kafka/optional_settings.h"

#include <array>
#include <charconv>
#include <utility>
#include <vector>

namespace weir::log::kafka {
namespace {

constexpr std::int32_t kKafkaSegmentBytesMin = 1 << 20;

// The values that Weir chooses by itself, and that a topic keeps its records without. Other values
// are a user's, who has asked for a limit.
constexpr std::array<std::pair<const char*, std::string_view>, 4> kOptionalSettings{{
    {"message.timestamp.after.max.ms", "9223372036854775807"},  // a refused record is an error
    {"segment.bytes", "52428800"},                              // repartition topics shrink later
    {"segment.bytes", "4194304"},                               // positions are compacted later
    {"segment.ms", "3155760000000000"},                         // histories have more segments
}};

// A CreateTopicPolicy answers POLICY_VIOLATION, and other services INVALID_CONFIG or INVALID_REQUEST.
bool may_be_about_settings(const Status& status) {
  return !status.ok() && (status.error().code() == Errc::kInvalidConfig ||
                          status.error().code() == Errc::kInvalidArgument);
}

// Every set of optional settings but the empty one. Each comes after its subsets.
std::vector<TopicConfig> optional_subsets(const TopicConfig& config) {
  std::vector<TopicConfig> subsets(1);
  for (const auto& [name, value] : kOptionalSettings) {
    if (const auto found = config.find(name); found != config.end() && found->second == value) {
      for (std::size_t i = 0, count = subsets.size(); i < count; ++i) {
        TopicConfig larger = subsets[i];
        larger.insert(*found);
        subsets.push_back(std::move(larger));
      }
    }
  }
  subsets.erase(subsets.begin());
  return subsets;
}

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

Result<TopicConfig> create_with_accepted_settings(
    TopicConfig config, const std::function<Status(const TopicConfig&)>& create) {
  TopicConfig dropped;
  Status created = create(config);
  while (may_be_about_settings(created)) {
    TopicConfig refused = take_refused_settings(config, created.error().message());
    // A Weir server accepts Weir's own settings, and Kafka rejects them.
    if (refused.empty() && (created.error().code() != Errc::kInvalidConfig ||
                            config.erase("weir.durability") + config.erase("weir.ordered") == 0)) {
      break;
    }
    dropped.merge(refused);
    created = create(config);
  }
  TopicConfig omitted;
  for (const TopicConfig& subset : optional_subsets(config)) {
    if (!may_be_about_settings(created)) {
      break;
    }
    omitted = subset;
    TopicConfig rest = config;
    std::erase_if(rest, [&](const auto& setting) { return omitted.contains(setting.first); });
    created = create(rest);
  }
  WEIR_TRY(std::move(created));
  dropped.merge(omitted);
  return dropped;
}

}  // namespace weir::log::kafka
