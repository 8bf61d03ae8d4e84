#include "operators/commit/state_directory.h"

#include <weir/runtime/rng.h>

#include <fmt/format.h>

#include <unistd.h>
#include <utility>

namespace weir::internal {

state::StoreMode store_mode_of(const AppOptions& options) {
  if (options.store_mode == "direct") {
    return state::StoreMode::kDirect;
  }
  return options.store_mode == "memory" ? state::StoreMode::kMemory : state::StoreMode::kHot;
}

std::string StateDirectory::path_of(const std::string& state_dir,
                                    const std::string& application_id) {
  return join_path(state_dir, application_id);
}

std::string StateDirectory::database_path(const std::string& folder) {
  return join_path(folder, "rocksdb");
}

std::string StateDirectory::lock_path(const std::string& folder) {
  return join_path(folder, "lock");
}

Result<std::unique_ptr<StateDirectory>> StateDirectory::open(FileSystem& files,
                                                             const AppOptions& options) {
  std::unique_ptr<StateDirectory> directory(new StateDirectory(files, options));
  WEIR_TRY(files.create_directories(directory->path_));
  Result<std::unique_ptr<FileLock>> lock =
      files.lock(lock_path(directory->path_),
                 fmt::format("application {} in process {}", options.application_id, getpid()));
  if (!lock.ok()) {
    return std::move(lock).error().with_context(
        fmt::format("state directory {} (stop the other instance, or use another state.dir)",
                    directory->path_));
  }
  directory->lock_ = std::move(lock).value();
  if (directory->process_id_.empty()) {
    WEIR_TRY(directory->load_process_id());
  }
  if (store_mode_of(options) != state::StoreMode::kMemory) {
    WEIR_TRY_ASSIGN(directory->database_,
                    state::open_rocksdb_checkpoints(files, database_path(directory->path_), {}));
  }
  return directory;
}

Status StateDirectory::load_process_id() {
  const std::string path = join_path(path_, "process.id");
  if (path_exists(files_, path)) {
    WEIR_TRY_ASSIGN(process_id_, read_file(files_, path));
  }
  if (Uuid::parse(process_id_).ok()) {
    return {};
  }
  process_id_ = Rng(entropy_seed()).uuid().to_string();
  return replace_file(files_, path, process_id_);
}

StateDirectory::~StateDirectory() {
  close().ignore("who cares for the outcome calls close()");
}

Result<std::optional<RecordedPlan>> read_plan_file(FileSystem& files, const std::string& folder) {
  const std::string path = join_path(folder, kRecordedPlanFile);
  if (!path_exists(files, path)) {
    return std::optional<RecordedPlan>();
  }
  WEIR_TRY_ASSIGN(const std::string bytes, read_file(files, path));
  Result<RecordedPlan> plan = decode_recorded_plan(bytes);
  if (!plan.ok()) {
    return std::move(plan).error().with_context(path);
  }
  return std::optional<RecordedPlan>(std::move(plan).value());
}

Result<std::optional<RecordedPlan>> StateDirectory::read_plan() {
  return read_plan_file(files_, path_);
}

std::vector<RecordedPlan> StateDirectory::read_all_plans() {
  std::vector<RecordedPlan> plans;
  if (const Result<std::vector<DirectoryEntry>> entries = files_.list(state_dir_); entries.ok()) {
    for (const DirectoryEntry& entry : *entries) {
      if (auto plan = read_plan_file(files_, path_of(state_dir_, entry.name));
          plan.ok() && plan->has_value()) {
        plans.push_back(*std::move(plan).value());
      }
    }
  }
  return plans;
}

Status StateDirectory::for_each_checkpoint(
    const std::string& store, const std::function<Status(state::CheckpointStore&)>& visit) {
  // In mode `memory`, an earlier run in another mode may have left checkpoints.
  std::unique_ptr<state::CheckpointDatabase> temporary;
  if (database_ == nullptr) {
    if (!path_exists(files_, database_path(path_))) {
      return {};
    }
    WEIR_TRY_ASSIGN(temporary, state::open_rocksdb_checkpoints(files_, database_path(path_), {}));
  }
  state::CheckpointDatabase& checkpoints = temporary != nullptr ? *temporary : *database_;
  WEIR_TRY_ASSIGN(const std::vector<std::string> names, checkpoints.list_stores());
  for (const std::string& name : names) {
    if (name.substr(0, name.rfind('-')) == store) {
      WEIR_TRY_ASSIGN(const auto checkpoint, checkpoints.open_store(name));
      WEIR_TRY(visit(*checkpoint));
    }
  }
  return temporary != nullptr ? temporary->close() : Status();
}

Result<std::vector<Uuid>> StateDirectory::checkpointed_changelogs(const std::string& store) {
  std::vector<Uuid> ids;
  const auto collect = [&](state::CheckpointStore& checkpoint) -> Status {
    WEIR_TRY_ASSIGN(const std::optional<state::StorePosition> position, checkpoint.position());
    if (position) {
      ids.push_back(position->changelog_topic_id);
    }
    return {};
  };
  WEIR_TRY(for_each_checkpoint(store, collect));
  return ids;
}

Status StateDirectory::clear_store(const std::string& store) {
  return for_each_checkpoint(store, &state::CheckpointStore::clear);
}

Status StateDirectory::write_plan(const RecordedPlan& plan) {
  return replace_file(files_, join_path(path_, kRecordedPlanFile), encode_recorded_plan(plan));
}

Status StateDirectory::close() {
  Status closed;
  if (database_ != nullptr) {
    closed = database_->close();
    database_.reset();
  }
  lock_.reset();
  return closed;
}

}  // namespace weir::internal
