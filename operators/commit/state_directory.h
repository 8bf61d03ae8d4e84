#pragma once

#include "operators/plan/recorded_plan.h"

#include <weir/operators/app.h>
#include <weir/state/checkpoint_store.h>
#include <weir/state/internal/disk_limit.h>
#include <weir/state/key_value_store.h>

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace weir::internal {

// The folder of one application id: <state.dir>/<application.id>/
//   lock         held while the application runs
//   process.id   identifies the instance across restarts
//   plan.binpb   RecordedPlan
//   rocksdb/     one database, a column family for each store partition
// Threading: thread-safe; write_plan() from one thread at a time.
class StateDirectory {
 public:
  // Makes the folder and locks it. Errors: kLocked (names the holder), kIo, kNoSpace, kCorrupt.
  static Result<std::unique_ptr<StateDirectory>> open(FileSystem& files, const AppOptions& options);
  ~StateDirectory();
  StateDirectory(const StateDirectory&) = delete;
  StateDirectory& operator=(const StateDirectory&) = delete;

  static std::string path_of(const std::string& state_dir, const std::string& application_id);
  static std::string database_path(const std::string& folder);
  static std::string lock_path(const std::string& folder);

  // group.instance.id if it is set, otherwise the contents of process.id.
  const std::string& process_id() const { return process_id_; }
  // nullopt: never recorded. Errors: kCorrupt, kUnsupported, kIo.
  Result<std::optional<RecordedPlan>> read_plan();
  // The readable plans of all applications in state.dir.
  std::vector<RecordedPlan> read_all_plans();
  // Durable when ok.
  Status write_plan(const RecordedPlan& plan);
  // Null in mode `memory`.
  state::CheckpointDatabase* database() { return database_.get(); }
  // The changelog topic id in each checkpoint of a store. Requires: the store is not open.
  Result<std::vector<Uuid>> checkpointed_changelogs(const std::string& store);
  // Empties the checkpoints of a store, durably. Requires: the store is not open.
  Status clear_store(const std::string& store);
  // Closes the database and lets the lock go.
  Status close();

 private:
  StateDirectory(FileSystem& files, const AppOptions& options)
      : files_(files),
        state_dir_(options.state_dir),
        path_(path_of(state_dir_, options.application_id)),
        process_id_(options.group_instance_id),
        disk_limit_(files, state_dir_, static_cast<std::uint64_t>(options.state_disk_bytes)) {}
  Status load_process_id();
  Status for_each_checkpoint(const std::string& store,
                             const std::function<Status(state::CheckpointStore&)>& visit);

  FileSystem& files_;
  const std::string state_dir_;
  const std::string path_;
  std::string process_id_;
  const state::DiskLimit disk_limit_;
  std::unique_ptr<FileLock> lock_;
  std::unique_ptr<state::CheckpointDatabase> database_;
};

// The plan in an application's folder; nullopt if there is none. Errors: kCorrupt, kUnsupported, kIo.
Result<std::optional<RecordedPlan>> read_plan_file(FileSystem& files, const std::string& folder);

state::StoreMode store_mode_of(const AppOptions& options);

}  // namespace weir::internal
