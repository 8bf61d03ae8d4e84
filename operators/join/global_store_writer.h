#pragma once

#include "operators/plan/plan.h"

#include <weir/state/key_value_store.h>

#include <memory>
#include <span>

namespace weir::internal {

// Applies the records of a global table's topic to its store. Threading: that of the store.
class GlobalStoreWriter {
 public:
  // Borrows all. `on_invalid` applies to records that cannot be deserialized.
  GlobalStoreWriter(const PlanGlobalTable& table, state::KeyValueStore& store,
                    ErrorResponse on_invalid, const SerdeEnvironment* serdes);
  ~GlobalStoreWriter();
  GlobalStoreWriter(const GlobalStoreWriter&) = delete;
  GlobalStoreWriter& operator=(const GlobalStoreWriter&) = delete;

  // Reports to the observer and the traces of `plan`, which is borrowed.
  void report_to(const Plan& plan);

  // In several partitions, equal keys with different schema ids have no order but their timestamps.
  bool keys_have_schema_ids() const { return key_->has_context(); }
  // `deletions` is borrowed, and keeps the time at which each absent key was deleted.
  void order_by_time(state::KeyValueStore& deletions) { deletions_ = &deletions; }

  // On success the records are visible to KeyValueStore::get_committed().
  // Errors also: a serde outage, after which the same records may be applied again.
  Status apply(PartitionId partition, std::span<const RecordView> records);
  // Whether the last apply() ended with a serde outage.
  bool is_paused() const { return is_paused_; }
  // Counts dropped records, and has failed if apply() stopped at an invalid one.
  const TaskContext& context() const { return context_; }

 private:
  bool to_stored(ErasedSerde& serde, RecordSide side, NullableBytes& bytes, const Flow& flow);
  bool to_stored(RecordView& row, const Flow& flow);
  Status put(const RecordView& row);
  Status publish();

  TaskContext context_;
  const PlanGlobalTable& table_;
  state::KeyValueStore& store_;
  std::unique_ptr<ErasedSerde> key_;
  std::unique_ptr<ErasedSerde> value_;
  SerdeContexts contexts_;
  state::KeyValueStore* deletions_ = nullptr;
  bool is_paused_ = false;
  bool has_warned_of_order_ = false;
};

}  // namespace weir::internal
