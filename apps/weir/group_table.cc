#include "apps/weir/group_table.h"

#include "apps/lib/cli/columns.h"

#include <weir/runtime/commit_metadata.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace weir::cli {
namespace {

// Decodes the metadata that pipelines and session processors commit; other text is unchanged.
std::string metadata_text(const std::string& text) {
  const Result<CommitMetadata> metadata = decode_commit_metadata(text);
  if (!metadata.ok()) {
    return text;
  }
  std::vector<std::string> parts;
  if (metadata->partition_time != kNoTimestamp) {
    parts.push_back(fmt::format("partition-time={}", metadata->partition_time));
  }
  for (const auto& [name, value] : metadata->processors) {
    parts.push_back(fmt::format("{}={}", name, value));
  }
  if (!metadata->lane_map.empty()) {
    parts.push_back(fmt::format("lane-map-bytes={}", metadata->lane_map.size()));
  }
  for (const auto& [offset, count] : metadata->crashes) {
    parts.push_back(fmt::format("crashes-at-{}={}", offset.value(), count));
  }
  return fmt::format("{}", fmt::join(parts, ","));
}

}  // namespace

void print_group_lags(Output& out, const std::string& group,
                      const std::vector<report::GroupLag>& lags) {
  Columns columns(
      {"GROUP", "TOPIC", "PARTITION", "CURRENT-OFFSET", "LOG-END-OFFSET", "LAG", "METADATA"});
  for (const report::GroupLag& one : lags) {
    columns.add({group, one.partition.topic, std::to_string(one.partition.partition.value()),
                 std::to_string(one.committed.offset.value()), std::to_string(one.end.value()),
                 std::to_string(one.lag), metadata_text(one.committed.metadata)});
  }
  columns.print(out);
}

}  // namespace weir::cli
