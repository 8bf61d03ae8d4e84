#include "operators/task/operator_times.h"

#include <weir/operators/internal/finished_input.h>
#include <weir/runtime/commit_metadata.h>

#include <algorithm>

namespace weir::internal {

Result<bool> has_finished_input(Admin& admin, const std::string& application_id,
                                const std::vector<std::string>& topics) {
  WEIR_TRY_ASSIGN(std::vector<PartitionOffset> offsets, admin.group_offsets(application_id));
  std::erase_if(offsets, [&](const PartitionOffset& one) {
    return std::ranges::count(topics, one.first.topic) == 0;
  });
  return !offsets.empty() && std::ranges::all_of(offsets, [](const PartitionOffset& one) {
    const Result<CommitMetadata> metadata = decode_commit_metadata(one.second.metadata);
    return metadata.ok() && OperatorTimes::has_finished(metadata->processors);
  });
}

}  // namespace weir::internal
