#pragma once

#include "operators/query/partitioned_rows.h"
#include "operators/session/session_shared.h"

#include <map>
#include <memory>

namespace weir::internal {

// One query on the committed state in the partitions that a session processor owns.
class SessionRows final : public PartitionedRows {
 public:
  // Selects the value `name` of the sessions of `topic`. Errors: as SessionProcessor::query_value().
  Status open(const SessionShared& shared, std::string_view topic, ByteView name);
  Result<std::optional<std::string>> value_of(ByteView session);

 private:
  Result<std::int32_t> partitions() override { return partitions_; }
  Result<std::optional<Row>> get_in(std::int32_t partition, ByteView key) override;
  Result<std::vector<Row>> read_page(std::int32_t partition, const state::KeyRange& range,
                                     std::size_t limit) override;

  std::string topic_;
  std::int32_t partitions_ = 0;
  std::map<std::int32_t, std::shared_ptr<SessionPartition>> owned_;
};

}  // namespace weir::internal
