#include "operators/task/operator_times.h"

#include <weir/runtime/commit_metadata.h>

#include <fmt/core.h>

#include <algorithm>

namespace weir::internal {

Timestamp& OperatorTimes::declare(std::string_view name) {
  committed_.emplace(name, kNoTimestamp);
  return values_.emplace(name, kNoTimestamp).first->second;
}

Status OperatorTimes::check_size(std::size_t order_bytes) const {
  const std::size_t bytes =
      encode_commit_metadata({.processors = values_, .order = std::string(order_bytes, '\0')})
          .size();
  if (bytes <= kCommitMetadataBytesMax) {
    return {};
  }
  return Error(
      Errc::kInvalidConfig,
      fmt::format("the times of '{}' and {} other operators need {} bytes of offset "
                  "metadata, but the limit is {}; shorten the store names or split the "
                  "sub-topology with repartition()",
                  values_.begin()->first, values_.size() - 1, bytes, kCommitMetadataBytesMax));
}

void OperatorTimes::restore(const Values& stored) {
  for (auto& [name, time] : values_) {
    if (const auto found = stored.find(name); found != stored.end()) {
      time = std::max(time, found->second);
    }
  }
  committed();
}

}  // namespace weir::internal
