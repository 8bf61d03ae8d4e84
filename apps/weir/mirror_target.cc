#include "apps/weir/mirror_target.h"

#include <fmt/format.h>

#include <algorithm>

namespace weir::cli {
namespace {

// Updates `noted`, and returns whether it had another value.
Result<bool> has_other_history(Admin& admin, const std::string& topic,
                               std::optional<internal::HistoryId>& noted) {
  const Result<std::optional<internal::HistoryId>> found = internal::history_of(admin, topic);
  if (!found.ok() && found.error().code() == Errc::kUnknownTopic) {
    return false;  // the broker that was asked may not know a new topic yet
  }
  WEIR_TRY(found.status());
  if (!found->has_value()) {
    return false;
  }
  const bool differs = noted.has_value() && noted != *found;
  noted = *found;
  return differs;
}

// Apache Kafka has no history ids, so only this reveals a loss there. Empty if none has shrunk.
Result<std::string> find_shrunk_partition(Admin& admin, const TopicDescription& target,
                                          std::vector<std::int64_t>& ends) {
  std::vector<TopicPartition> partitions;
  partitions.reserve(static_cast<std::size_t>(target.partitions));
  for (std::int32_t i = 0; i < target.partitions; ++i) {
    partitions.push_back({target.name, PartitionId(i)});
  }
  WEIR_TRY_ASSIGN(const auto offsets, admin.list_partition_offsets(partitions));
  ends.resize(offsets.size());
  std::string found;
  for (std::size_t i = 0; i < offsets.size(); ++i) {
    const std::int64_t end = std::max(offsets[i].log_end, offsets[i].high_watermark).value();
    if (end < ends[i]) {
      found = fmt::format("{} ends at offset {}, but had reached {}", partitions[i].to_string(),
                          end, ends[i]);
    }
    ends[i] = offsets[i].high_watermark.value();
  }
  return found;
}

}  // namespace

Result<TargetDoubt> reexamine_target(Admin& admin, const TopicDescription& target,
                                     MirrorPosition& position) {
  using Kind = TargetDoubt::Kind;
  const std::string positions = target.name + kMirrorPositionSuffix;
  WEIR_TRY_ASSIGN(const bool target_differs,
                  has_other_history(admin, target.name, position.target_history));
  WEIR_TRY_ASSIGN(const bool positions_differ,
                  has_other_history(admin, positions, position.positions_history));
  WEIR_TRY_ASSIGN(const std::string shrunk,
                  find_shrunk_partition(admin, target, position.target_ends));
  if (!shrunk.empty()) {
    return TargetDoubt{Kind::kLoss, shrunk};
  }
  if (target_differs && positions_differ && position.target_history == position.positions_history) {
    return TargetDoubt{Kind::kRestored, "the target's log was restored or recovered"};
  }
  if (target_differs || positions_differ) {
    return TargetDoubt{Kind::kLoss,
                       fmt::format("topic {} has had an unclean election or was restored",
                                   target_differs ? target.name : positions)};
  }
  return TargetDoubt{};
}

}  // namespace weir::cli
