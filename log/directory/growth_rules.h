#pragma once

#include "log/format/metadata/metadata_image.h"
#include "log/format/record/key_placement.h"

#include <weir/runtime/internal/topic_growth.h>

#include <optional>
#include <string>
#include <vector>

// What the settings weir.key.hash and weir.growth mean to the log
// (docs/internals/ordered_growth.md). No I/O and no locks.

namespace weir::log {

// nullopt unless the topic grows in order.
std::optional<weir::internal::KeyHash> key_hash_of(const TopicConfig& config);
// Errors: kCorrupt.
Result<weir::internal::TopicGrowth> growth_of(const TopicConfig& config);
KeyPlacement key_placement_of(const TopicImage& topic);
// Whether weir.ordered is set to false, as it is together with an inferred hash.
bool is_order_optional(const TopicConfig& config);
bool growth_keeps_order(const TopicImage& topic, std::int32_t partitions);
// False if the topic grows in order, or has the name of one whose writer chooses each partition.
bool growth_may_reorder_keys(const TopicImage& topic, std::int32_t partitions);

// The records that announce the growth, without those of the new partitions. If order is
// optional and cannot be kept, they remove weir.key.hash and weir.ordered instead.
// Requires: key_hash_of() the topic. Errors: kInvalidArgument, kCorrupt.
Result<std::vector<MetadataRecord>> plan_announcement(const MetadataImage& image,
                                                      const TopicImage& topic,
                                                      std::int32_t partitions);
// The records that store `growth`, whose last step has entered a new phase.
std::vector<MetadataRecord> plan_growth_phase(const MetadataImage& image, const TopicImage& topic,
                                              const weir::internal::TopicGrowth& growth);

// Why the topic's settings cannot become `after`; empty if they can.
std::string growth_setting_problem(const TopicImage& topic, const TopicConfig& after);

struct Ancestor {
  PartitionId partition;
  Offset cut;
};
// The partitions that may have earlier records of the keys of `partition`, below their cuts.
std::vector<Ancestor> ancestors_of(const weir::internal::TopicGrowth& growth,
                                   PartitionId partition);

}  // namespace weir::log
