#pragma once

#include <weir/runtime/result.h>

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

// Feature levels (KIP-584). docs/tasks/upgrade.md describes when they change.

namespace weir::log {

inline constexpr std::string_view kWeirFeature = "weir.version";
// The highest level of weir.version that this release supports. Release 0.2 supports 0, and 0.3 up to 1.
inline constexpr std::int16_t kWeirLevelMax = 2;

// The levels in effect. Until every node is at least 0.3, they are all 0.
struct Features {
  std::int16_t weir = 0;         // weir.version
  std::int16_t transaction = 0;  // transaction.version: 2 is KIP-890
  std::int16_t group = 0;        // group.version: 1 is the consumer protocol
  std::int16_t share = 0;        // share.version: 1 is share groups
  std::int64_t epoch = 0;        // rises with every change, and is the same on all nodes

  // Whether messages and records that 0.2 does not know may be used. It never becomes false again.
  bool has_0_3() const { return weir >= 1; }
  // Errors: kUnsupported, "cannot <action>: ...", unless has_0_3().
  Status require_0_3(std::string_view action) const;
  // The same for what release 0.3 does not know.
  Status require_0_4(std::string_view action) const;

  friend bool operator==(const Features&, const Features&) = default;
};

struct AdvertisedFeature {
  std::string_view name;
  std::int16_t supported_min = 0;
  std::int16_t supported_max = 0;
  std::int16_t level = 0;  // finalized; 0: the feature is off
};

// Why a node that supports weir.version up to `level_max` cannot join a cluster that is at `level`.
std::string outdated_node_text(std::int32_t node, std::int16_t level_max, std::int16_t level);

// Every feature of this release, sorted by name.
std::vector<AdvertisedFeature> advertised_features(const Features& features);

}  // namespace weir::log
