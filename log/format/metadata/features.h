#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

// Feature levels (KIP-584).

namespace weir::log {

inline constexpr std::string_view kWeirFeature = "weir.version";
// The only level of weir.version that this release runs at. Nodes state it when they connect, and
// one that states less is refused (ADR 0028).
inline constexpr std::int16_t kWeirLevel = 2;

// The levels in effect of the features that an operator can change.
struct Features {
  std::int16_t transaction = 0;  // transaction.version: 2 is KIP-890
  std::int16_t group = 0;        // group.version: 1 is the consumer protocol
  std::int16_t share = 0;        // share.version: 1 is share groups
  std::int64_t epoch = 0;        // rises with every change, and is the same on all nodes

  friend bool operator==(const Features&, const Features&) = default;
};

struct AdvertisedFeature {
  std::string_view name;
  std::int16_t supported_min = 0;
  std::int16_t supported_max = 0;
  std::int16_t level = 0;  // finalized; 0: the feature is off
};

// Why a node that supports weir.version up to `level_max` cannot join a cluster that needs `level`.
std::string outdated_node_text(std::int32_t node, std::int16_t level_max, std::int16_t level);

// Every feature of this release, sorted by name.
std::vector<AdvertisedFeature> advertised_features(const Features& features);

}  // namespace weir::log
