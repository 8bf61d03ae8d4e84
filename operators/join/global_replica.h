#pragma once

#include "operators/commit/schema_archive.h"
#include "operators/join/global_store_writer.h"

#include <weir/operators/app.h>
#include <weir/runtime/internal/growth_source.h>

#include <memory>
#include <optional>
#include <utility>
#include <vector>

namespace weir::internal {

// One instance's copy of a global table: a store with the rows of all partitions, and the offsets
// that its checkpoint includes. The offsets are saved after the rows, so a crash only repeats
// records.
//
// Threading: confined to one thread at a time; any thread may read the committed rows of store().
class GlobalReplica {
 public:
  // Borrows everything.
  GlobalReplica(const PlanGlobalTable& table, const AppOptions& options, Backend& log,
                Environment environment)
      : table_(table), options_(options), log_(log), environment_(std::move(environment)) {}

  // Before load(); see GlobalStoreWriter.
  void report_to(const Plan& plan) { plan_ = &plan; }
  // Opens the store and blocks until it has reached the current end of the topic. `database` is
  // null in store mode `memory`. Errors: kUnknownTopic, kTimedOut, those of poll().
  Status load(state::CheckpointDatabase* database);
  // Applies new records, each key's in order if the topic grows. May be called again after an error.
  // Errors: kInvalidConfig if the topic was deleted or truncated; the log's, the store's, a serde's.
  Status poll(Duration timeout);
  Status checkpoint();

  state::KeyValueStore& store() { return *store_; }
  // Whether the last poll() ended with a serde outage.
  bool is_paused() const { return writer_ != nullptr && writer_->is_paused(); }
  // Continues a load() that ended with a serde outage.
  Status catch_up();
  const TaskContext& context() const { return writer_->context(); }

 private:
  TopicPartition partition(std::size_t index) const;
  Status open_store(state::CheckpointDatabase* database);
  std::vector<state::KeyValueStore*> stores() const;
  Result<bool> resume_from_checkpoint(std::int32_t partitions);
  Status add_partitions();
  Status open_source();
  Status read(Duration timeout);

  const PlanGlobalTable& table_;
  const Plan* plan_ = nullptr;
  const AppOptions& options_;
  const SerdeEnvironment serdes_{options_.schema_registry, options_.serde_settings};
  Backend& log_;
  Environment environment_;
  SchemaArchive schemas_{log_, options_.application_id,
                         static_cast<std::int32_t>(options_.replication_factor)};
  std::unique_ptr<state::CheckpointStore> saved_rows_;
  std::unique_ptr<state::CheckpointStore> saved_offsets_;
  std::unique_ptr<state::CheckpointStore> saved_deletions_;
  std::unique_ptr<state::KeyValueStore> store_;
  std::unique_ptr<state::KeyValueStore> deletions_;  // only if the keys have schema ids
  std::unique_ptr<GlobalStoreWriter> writer_;
  std::unique_ptr<GrowthSource> source_;         // null after an error
  std::vector<state::StorePosition> positions_;  // by partition
  std::vector<state::StorePosition> saved_positions_;
  std::int32_t grown_from_ = 0;  // the earlier partition count while an added partition is held
  std::size_t last_read_ = SIZE_MAX;  // catch_up() pauses the partitions above it
  MonotonicTime next_topic_check_{};
};

}  // namespace weir::internal
