#include "log/directory/growth_rules.h"

#include "log/directory/directory_layout.h"
#include "log/format/metadata/config_records.h"
#include "log/storage/partition/topic_settings.h"

#include <weir/runtime/assert.h>
#include <weir/runtime/internal/topic_roles.h>

#include <fmt/format.h>

#include <ranges>
#include <utility>

namespace weir::log {
namespace {

std::string setting_text(const TopicConfig& config, const char* name) {
  const auto found = config.find(name);
  return found == config.end() ? std::string() : found->second;
}

Error growth_refusal(const TopicImage& topic, std::int32_t partitions, std::string_view why) {
  return Error(Errc::kInvalidArgument,
               fmt::format("topic {} cannot grow from {} to {} partitions: {}", topic.name,
                           topic.partitions, partitions, why));
}

// Why the topic cannot grow in order now; empty if it can.
std::string obstacle_to_order(const weir::internal::TopicGrowth& growth, std::int32_t present,
                              std::int32_t partitions) {
  // Kafka's protocol limits the value of a setting to 32,767 bytes.
  constexpr std::size_t kTextBytesMax = 32'700;
  constexpr std::size_t kCutBytesMax = 20;
  if (growth.is_in_progress()) {
    return "its previous growth is still in progress; retry when weir.growth shows its cuts";
  }
  if (partitions % present != 0) {
    return fmt::format(
        "with weir.key.hash it grows only by a multiple; give {}, or remove that "
        "setting to give up the order of keys",
        (partitions / present + 1) * present);
  }
  if (growth.to_string().size() + kCutBytesMax * static_cast<std::size_t>(present) >
      kTextBytesMax) {
    return "weir.growth has no room for so many cuts; copy the records to a new topic, or remove "
           "weir.key.hash to give up the order of keys";
  }
  return {};
}

// A growth in progress ends without cuts, which opens its partitions.
std::vector<MetadataRecord> plan_loss_of_order(const TopicImage& topic,
                                               weir::internal::TopicGrowth growth) {
  std::vector<MetadataRecord> records;
  const auto change = [&](const char* key, const std::optional<std::string>& value) {
    const auto added = config_records(topic.name, topic.config, key, value);
    records.insert(records.end(), added.begin(), added.end());
  };
  if (growth.is_in_progress()) {
    growth.steps.pop_back();
    change(weir::internal::kGrowthSetting,
           growth.steps.empty() ? std::nullopt : std::optional(growth.to_string()));
  }
  change(weir::internal::kKeyHashSetting, std::nullopt);
  change("weir.ordered", std::nullopt);
  return records;
}

}  // namespace

std::optional<weir::internal::KeyHash> key_hash_of(const TopicConfig& config) {
  return weir::internal::parse_key_hash(setting_text(config, weir::internal::kKeyHashSetting));
}

Result<weir::internal::TopicGrowth> growth_of(const TopicConfig& config) {
  return weir::internal::TopicGrowth::parse(setting_text(config, weir::internal::kGrowthSetting));
}

bool is_order_optional(const TopicConfig& config) {
  return setting_text(config, "weir.ordered") == "false";
}

bool growth_keeps_order(const TopicImage& topic, std::int32_t partitions) {
  const Result<weir::internal::TopicGrowth> growth = growth_of(topic.config);
  return key_hash_of(topic.config) && growth.ok() &&
         obstacle_to_order(*growth, topic.partitions, partitions).empty();
}

bool growth_may_reorder_keys(const TopicImage& topic, std::int32_t partitions) {
  using weir::internal::TopicRole;
  const TopicRole role = weir::internal::role_by_name(topic.name);
  return !growth_keeps_order(topic, partitions) && role != TopicRole::kChangelog &&
         role != TopicRole::kSessionProgress;
}

// A node applies the settings of an announcement before it knows the new partitions, so a growth in
// progress does not depend on the partition count.
KeyPlacement key_placement_of(const TopicImage& topic) {
  const Result<weir::internal::TopicGrowth> growth = growth_of(topic.config);
  if (!growth.ok() || growth->steps.empty()) {
    return {};
  }
  const std::vector<weir::internal::GrowthStep>& steps = growth->steps;
  const weir::internal::GrowthStep& last = steps.back();
  KeyPlacement placement;
  if (growth->is_in_progress()) {
    placement.first_closed = last.from;
  }
  const std::optional<weir::internal::KeyHash> hash = key_hash_of(topic.config);
  if (!hash || topic.partitions > last.to) {
    return placement;
  }
  placement.hash = *hash;
  placement.is_strict = is_ordered_topic(topic.config);
  placement.partitions = last.to;
  if (last.phase != weir::internal::GrowthPhase::kAnnounced) {
    placement.sealed = last.to;
  } else if (steps.size() > 1 && steps[steps.size() - 2].to == last.from) {
    placement.sealed = last.from;
  }
  return placement;
}

Result<std::vector<MetadataRecord>> plan_announcement(const MetadataImage& image,
                                                      const TopicImage& topic,
                                                      std::int32_t partitions) {
  WEIR_TRY_ASSIGN(weir::internal::TopicGrowth growth, growth_of(topic.config));
  if (const std::string obstacle = obstacle_to_order(growth, topic.partitions, partitions);
      !obstacle.empty()) {
    if (!is_order_optional(topic.config)) {
      return growth_refusal(topic, partitions, obstacle);
    }
    return plan_loss_of_order(topic, std::move(growth));
  }
  WEIR_ASSERT(!growth.is_in_progress() && partitions > topic.partitions);
  growth.steps.push_back({topic.partitions, partitions});
  return plan_growth_phase(image, topic, growth);
}

std::vector<MetadataRecord> plan_growth_phase(const MetadataImage& image, const TopicImage& topic,
                                              const weir::internal::TopicGrowth& growth) {
  WEIR_ASSERT(!growth.steps.empty());
  WEIR_ASSERT(std::ssize(growth.steps.back().cuts) ==
              (growth.is_in_progress() ? 0 : growth.steps.back().from));
  std::vector<MetadataRecord> records =
      config_records(topic.name, topic.config, weir::internal::kGrowthSetting, growth.to_string());
  if (!growth.is_in_progress()) {
    return records;
  }
  // Naming the leader again raises its epoch.
  PartitionId parent(0);
  for (const PartitionImage& state :
       image.partitions(topic.id).first(static_cast<std::size_t>(growth.steps.back().from))) {
    records.emplace_back(
        PartitionChangeMetadataRecord{std::exchange(parent, parent.next()), topic.id,
                                      image.is_standalone() ? kNodeId : state.leader});
  }
  return records;
}

std::string growth_setting_problem(const TopicImage& topic, const TopicConfig& after) {
  if (setting_text(after, weir::internal::kGrowthSetting) !=
      setting_text(topic.config, weir::internal::kGrowthSetting)) {
    return "weir.growth is read-only: the log records the topic's growth in it; leave it out";
  }
  if (key_hash_of(after) != key_hash_of(topic.config) && key_placement_of(topic).is_growing()) {
    return "weir.key.hash cannot change while the topic grows; retry when weir.growth shows the "
           "cuts";
  }
  return {};
}

std::vector<Ancestor> ancestors_of(const weir::internal::TopicGrowth& growth,
                                   PartitionId partition) {
  std::vector<Ancestor> ancestors;
  for (const weir::internal::GrowthStep& step : std::views::reverse(growth.steps)) {
    if (partition.value() >= step.from) {
      partition = PartitionId(partition.value() % step.from);
      const auto slot = static_cast<std::size_t>(partition.value());
      ancestors.push_back({partition, step.cuts.empty() ? Offset(INT64_MAX) : step.cuts[slot]});
    }
  }
  return ancestors;
}

}  // namespace weir::log
