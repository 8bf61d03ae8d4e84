#include "operators/session/session_rows.h"

#include <weir/runtime/murmur2.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

namespace weir::internal {

Status SessionRows::open(const SessionShared& shared, std::string_view topic, ByteView name) {
  const SessionProcessorOptions& options = shared.options;
  if (!options.has_state) {
    return Error(Errc::kUnsupported, "this session processor has no state: set has_state");
  }
  topic_ = topic.empty() && options.topics.size() == 1 ? options.topics.front() : topic;
  if (std::ranges::count(options.topics, topic_) == 0) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("group {} has no input topic '{}'; query one of: {}", options.group,
                             topic_, fmt::join(options.topics, ", ")));
  }
  select_session_value(std::string(name));
  for (const std::shared_ptr<SessionPartition>& partition : shared.partitions.with_state()) {
    if (partition->source.topic == topic_) {
      partitions_ = std::max(partitions_, partition->families);
      owned_[partition->source.partition.value()] = partition;
    }
  }
  if (owned_.empty()) {
    return Error(Errc::kTimedOut,
                 fmt::format("this processor of group {} owns no partition of {}; retry after the "
                             "assignment, or use `weir state`",
                             options.group, topic_));
  }
  return {};
}

Result<std::optional<std::string>> SessionRows::value_of(ByteView session) {
  WEIR_TRY_ASSIGN(std::optional<Row> row, get(session));
  if (row.has_value()) {
    return std::optional(std::move(row->value));
  }
  const std::int32_t home = partition_for_key(session, partitions_).value();
  if (!owned_.contains(home)) {
    return Error(
        Errc::kTimedOut,
        fmt::format("the session belongs to {}-{}, which this processor does not own; query "
                    "its owner, or use `weir state`",
                    topic_, home));
  }
  return std::optional<std::string>();
}

Result<std::optional<SessionRows::Row>> SessionRows::get_in(std::int32_t partition, ByteView key) {
  std::optional<Row> row;
  if (const auto owned = owned_.find(partition); owned != owned_.end()) {
    WEIR_TRY_ASSIGN(auto found, owned->second->state->rows().get_committed(key));
    if (found.has_value()) {
      row = Row{std::string(key), std::move(found->value), found->timestamp};
    }
  }
  return row;
}

Result<std::vector<SessionRows::Row>> SessionRows::read_page(std::int32_t partition,
                                                             const state::KeyRange& range,
                                                             std::size_t limit) {
  std::vector<Row> page;
  if (const auto owned = owned_.find(partition); owned != owned_.end()) {
    WEIR_TRY_ASSIGN(const auto rows,
                    owned->second->state->rows().scan_range(range, state::ReadView::kCommitted));
    for (; rows->valid() && page.size() < limit; rows->next()) {
      page.push_back({std::string(rows->key()), std::string(rows->value()), rows->timestamp()});
    }
    WEIR_TRY(rows->status());
  }
  return page;
}

}  // namespace weir::internal
