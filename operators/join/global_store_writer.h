#pragma once

#include "operators/plan/plan.h"

#include <weir/state/key_value_store.h>

#include <memory>
#include <span>

namespace weir::internal {

// Applies the records of a global table's topic to its store. Threading: that of the store.
class GlobalStoreWriter {
 public:
  // Borrows `table` and `store`. `on_invalid` applies to records that cannot be deserialized.
  GlobalStoreWriter(const PlanGlobalTable& table, state::KeyValueStore& store,
                    ErrorResponse on_invalid);

  // On success the records are visible to KeyValueStore::get_committed().
  Status apply(PartitionId partition, std::span<const RecordView> records);
  // Counts dropped records, and has failed if apply() stopped at an invalid one.
  const TaskContext& context() const { return context_; }

 private:
  bool is_valid(const RecordView& record, const Flow& flow);
  Status publish();

  TaskContext context_;
  const PlanGlobalTable& table_;
  state::KeyValueStore& store_;
  std::unique_ptr<ErasedSerde> key_;
  std::unique_ptr<ErasedSerde> value_;
};

}  // namespace weir::internal
