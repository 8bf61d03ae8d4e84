#include "state/rocksdb/database_core.h"

#include "state/checkpoint/position_record.h"
#include "state/rocksdb/key_format.h"
#include "state/rocksdb/open_rocksdb.h"
#include "state/rocksdb/status_mapping.h"

#include <weir/runtime/logger.h>
#include <weir/state/internal/disk_limit.h>

#include <fmt/format.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/metadata.h>
#include <rocksdb/table.h>
#include <rocksdb/write_buffer_manager.h>
#include <tbb/info.h>

#include <algorithm>
#include <bit>
#include <cmath>
#include <cstdarg>
#include <cstdio>
#include <iterator>
#include <span>
#include <sys/resource.h>
#include <utility>

namespace weir::state {
namespace {

// RocksDB's own diagnostics: errors only, as lines of ours.
class QuietLogger final : public rocksdb::Logger {
 public:
  QuietLogger() : Logger(rocksdb::InfoLogLevel::ERROR_LEVEL) {}
  using Logger::Logv;
  __attribute__((format(printf, 2, 0))) void Logv(const char* format, va_list arguments) override {
    char text[512];
    if (std::vsnprintf(text, sizeof(text), format, arguments) > 0) {
      WEIR_WARN("RocksDB error text=\"{}\"", text);
    }
  }
};

// Each store partition has several files, and opening one again for a lookup is slow. This
// bounds the memory of open tables; FileSystemAdapter bounds their descriptors.
int open_tables_max() {
  rlimit limit{};
  const rlim_t files = ::getrlimit(RLIMIT_NOFILE, &limit) == 0 ? limit.rlim_cur : 0;
  return static_cast<int>(std::clamp<rlim_t>(files / 8, 512, 8192));
}

// A compaction needs spare space for about a dozen files, and a reader opens all of them. So their
// size follows that of the database.
std::uint64_t file_bytes_for(std::uint64_t database_bytes) {
  return std::clamp<std::uint64_t>(std::bit_floor(database_bytes / 64), 512U << 10U, 1U << 30U);
}

rocksdb::Options make_options(rocksdb::Env* env, const CheckpointDatabaseOptions& settings,
                              const BlockCache& cache) {
  rocksdb::BlockBasedTableOptions table;
  table.block_cache = cache.cache();
  table.cache_index_and_filter_blocks = true;
  table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(10));
  // The filter or index of a large file does not fit into a cache shard, and would be read whole
  // for every lookup.
  table.index_type = rocksdb::BlockBasedTableOptions::kTwoLevelIndexSearch;
  table.partition_filters = true;
  table.whole_key_filtering = true;
  table.format_version = 5;

  rocksdb::Options options;
  options.env = env;
  options.create_if_missing = !settings.read_only;
  options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  options.info_log = std::make_shared<QuietLogger>();
  // Its default depends on NDEBUG in the file that includes RocksDB's headers.
  options.info_log_level = rocksdb::InfoLogLevel::ERROR_LEVEL;
  // A quarter of these flush. RocksDB runs several compactions only while they fall behind, so
  // their number follows the load of the stream threads.
  options.max_background_jobs = std::clamp(tbb::info::default_concurrency() / 2, 3, 16);
  // A reader beside a running owner opens all files at once: they may be removed later.
  options.max_open_files = settings.read_only ? -1 : open_tables_max();
  options.max_file_opening_threads = 2;
  options.write_buffer_size = 8U << 20U;
  options.arena_block_size = 64U << 10U;  // each written column family takes at least one
  options.write_buffer_manager = std::make_shared<rocksdb::WriteBufferManager>(
      std::clamp<std::size_t>(cache.cache()->GetCapacity() / 2, 4U << 20U, 32U << 20U),
      cache.cache());
  // Leveled compaction replaces a few small files at a time, so it needs little spare space.
  // Universal compaction rewrites rows less often, but writes a whole copy before it frees anything.
  options.level_compaction_dynamic_level_bytes = true;
  options.max_bytes_for_level_multiplier = 12;
  // A stop would affect every store. CompactionWatch delays only the one that is behind.
  options.level0_slowdown_writes_trigger = 100;
  options.level0_stop_writes_trigger = 200;
  options.compaction_readahead_size = 128U << 10U;
  options.max_manifest_file_size = 4U << 20U;
  options.compression = rocksdb::kNoCompression;
  options.stats_dump_period_sec = 0;
  options.stats_persist_period_sec = 0;
  options.skip_stats_update_on_db_open = true;
  // close() flushes; an object that is only destroyed is a crash as far as data goes.
  options.avoid_flush_during_shutdown = true;
  // We open it again (DatabaseOwner), no thread of RocksDB's tries on its own.
  options.max_bgerror_resume_count = 0;
#if ROCKSDB_MAJOR < 10
  options.fail_if_options_file_error = false;  // see FileSystemAdapter::kRefusesOptionsFiles
#endif
  return options;
}

void apply_fit(rocksdb::DB& db, const FamilyHandle& family, const DatabaseCore::Fit& fit) {
  constexpr std::uint64_t kFilesPerCompaction = 25;  // RocksDB's default
  const rocksdb::Options options = db.GetOptions(family.get());
  if (options.target_file_size_base != fit.file_bytes ||
      options.level0_file_num_compaction_trigger != fit.policy.new_files_max ||
      options.max_bytes_for_level_base != fit.policy.level_bytes_min) {
    db.SetOptions(family.get(),
                  {{"target_file_size_base", std::to_string(fit.file_bytes)},
                   {"max_compaction_bytes", std::to_string(kFilesPerCompaction * fit.file_bytes)},
                   {"level0_file_num_compaction_trigger", std::to_string(fit.policy.new_files_max)},
                   {"max_bytes_for_level_base", std::to_string(fit.policy.level_bytes_min)}})
        .PermitUncheckedError();  // the old options work too, and the next checkpoint tries again
  }
}

// RocksDB 7.8 sizes the levels downward from the first one that has files, and never empties that.
// If it is too high for the data, as releases up to 0.4 left it, rows settle above the last level,
// which keeps their old versions for good.
bool has_surplus_levels(const rocksdb::ColumnFamilyMetaData& family,
                        const rocksdb::Options& options) {
  const auto levels = std::span(family.levels).subspan(1);
  const auto first = std::ranges::find_if(levels, [](const auto& level) { return level.size > 0; });
  const auto levels_below = levels.end() - first - 1;
  const auto largest = std::ranges::max_element(levels, {}, &rocksdb::LevelMetaData::size);
  // Half of the size at which RocksDB would begin to use the first level on a short disk.
  return levels_below > 0 &&
         static_cast<double>(largest->size) <
             static_cast<double>(CompactionPolicy::of(DiskRoom::kShort).level_bytes_min) / 2 *
                 std::pow(options.max_bytes_for_level_multiplier, levels_below - 1);
}

// CompactRange() would stop at the lowest level that has files.
rocksdb::Status compact_into_last_level(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* handle) {
  db.PauseBackgroundWork().PermitUncheckedError();  // neither this nor its end can fail
  rocksdb::ColumnFamilyMetaData family;
  db.GetColumnFamilyMetaData(handle, &family);
  std::vector<std::string> names;
  for (const rocksdb::LevelMetaData& level : family.levels) {
    std::ranges::transform(level.files, std::back_inserter(names), &rocksdb::SstFileMetaData::name);
  }
  rocksdb::CompactionOptions options;
  options.compression = rocksdb::kNoCompression;
  options.output_file_size_limit = db.GetOptions(handle).target_file_size_base;
  rocksdb::Status compacted = db.CompactFiles(options, handle, names, family.levels.back().level);
  db.ContinueBackgroundWork().PermitUncheckedError();
  return compacted;
}

// Without room for a copy, the family works as it is, and the next opening tries again.
void remove_surplus_levels(DatabaseCore& core, const std::string& name, weir::FileSystem& files,
                           const std::string& path) {
  const std::shared_ptr<FamilyHandle> handle = core.family(name);
  rocksdb::ColumnFamilyMetaData family;
  core.db().GetColumnFamilyMetaData(handle->get(), &family);
  if (!has_surplus_levels(family, core.options())) {
    return;
  }
  if (const Result<DiskSpace> space = DiskLimit::space(files, path);
      space.ok() && space->available_bytes < family.size) {
    WEIR_WARN(
        "a checkpoint keeps outdated rows until a start finds room to compact it store={} "
        "path={} needed_bytes={}",
        name, path, family.size);
  } else if (const rocksdb::Status done = compact_into_last_level(core.db(), handle->get());
             !done.ok()) {
    WEIR_WARN(
        "compacting a checkpoint failed; the next start tries again store={} path={} "
        "error=\"{}\"",
        name, path, done.ToString());
  }
}

}  // namespace

DatabaseCore::DatabaseCore(weir::FileSystem& files, std::string path,
                           const CheckpointDatabaseOptions& settings)
    : files_(files),
      path_(std::move(path)),
      adapter_(std::make_shared<FileSystemAdapter>(files, settings.read_only
                                                              ? FileSystemAdapter::Role::kReader
                                                              : FileSystemAdapter::Role::kOwner)),
      env_(rocksdb::NewCompositeEnv(adapter_)),
      block_cache_(BlockCache::open(settings.block_cache_bytes)),
      options_(make_options(env_.get(), settings, *block_cache_)) {
  options_.listeners.push_back(compactions_);
  const std::uint64_t database_bytes = directory_bytes(files, path_);
  room_ = judge_disk_room(DiskLimit::space(files, path_), database_bytes, room_);
  const CompactionPolicy policy = CompactionPolicy::of(room_);
  options_.target_file_size_base = file_bytes_for(database_bytes);
  options_.level0_file_num_compaction_trigger = policy.new_files_max;
  options_.max_bytes_for_level_base = policy.level_bytes_min;
}

DatabaseCore::~DatabaseCore() {
  const MutexLock lock(mutex_);
  families_.clear();
}

Result<std::unique_ptr<DatabaseCore>> DatabaseCore::open(
    weir::FileSystem& files, const std::string& path, const CheckpointDatabaseOptions& settings) {
  std::unique_ptr<DatabaseCore> core(new DatabaseCore(files, path, settings));
  if (settings.read_only && !path_exists(files, join_path(path, "CURRENT"))) {
    return Error(Errc::kNotFound,
                 fmt::format("there are no checkpoints in {}; has the application run?", path));
  }
  if (const Status opened = core->open_database(settings.read_only); !opened.ok()) {
    return with_recovery_advice(with_space_advice(opened.error(), files, path, 0), path);
  }
  if (!settings.read_only) {
    for (const std::string& name : core->family_names()) {
      remove_surplus_levels(*core, name, files, path);
    }
  }
  return core;
}

Status DatabaseCore::open_database(bool read_only) {
  const std::string doing = "open checkpoints in " + path_;
  std::vector<std::string> names{rocksdb::kDefaultColumnFamilyName};
  // "Absent" must be told from "unreadable": the former is made anew.
  const rocksdb::IOStatus current =
      adapter_->FileExists(join_path(path_, "CURRENT"), rocksdb::IOOptions(), nullptr);
  if (current.ok()) {
    WEIR_TRY(to_status(rocksdb::DB::ListColumnFamilies(options_, path_, &names), doing));
  } else if (!current.IsNotFound()) {
    return to_error(current, doing);
  }
  std::vector<rocksdb::ColumnFamilyDescriptor> descriptors;
  descriptors.reserve(names.size());
  for (const std::string& name : names) {
    descriptors.emplace_back(name, options_);
  }
  std::vector<rocksdb::ColumnFamilyHandle*> handles;
  // OpenForReadOnly() is undefined while another process writes. A secondary instance needs its
  // own path only for an info log file, which QuietLogger replaces.
  const rocksdb::Status opened = open_rocksdb(db_, [&](auto* db) {
    return read_only
               ? rocksdb::DB::OpenAsSecondary(options_, path_, path_, descriptors, &handles, db)
               : rocksdb::DB::Open(options_, path_, descriptors, &handles, db);
  });
  if (!opened.ok()) {
    if (std::optional<Error> locked = adapter_->lock_failure()) {
      return std::move(*locked).with_context(doing);
    }
    return to_error(opened, doing);
  }
  const MutexLock lock(mutex_);
  for (std::size_t i = 0; i < names.size(); ++i) {
    families_.emplace(names[i], std::make_shared<FamilyHandle>(*db_, handles[i]));
  }
  return {};
}

std::shared_ptr<FamilyHandle> DatabaseCore::family(const std::string& name) const {
  const MutexLock lock(mutex_);
  const auto found = families_.find(name);
  return found == families_.end() ? nullptr : found->second;
}

std::vector<std::string> DatabaseCore::family_names() const {
  const MutexLock lock(mutex_);
  std::vector<std::string> names;
  for (const auto& [name, handle] : families_) {
    if (name != rocksdb::kDefaultColumnFamilyName) {
      names.push_back(name);
    }
  }
  return names;
}

DatabaseCore::Fit DatabaseCore::fit_to_disk(const FamilyHandle& written) {
  std::uint64_t database_bytes = 0;
  db_->GetAggregatedIntProperty(rocksdb::DB::Properties::kLiveSstFilesSize, &database_bytes);
  const MutexLock lock(fitting_);
  const DiskRoom room = judge_disk_room(DiskLimit::space(files_, path_), database_bytes, room_);
  Fit fit{.file_bytes = file_bytes_for(database_bytes), .policy = CompactionPolicy::of(room)};
  {
    const MutexLock counting(mutex_);
    fit.policy.new_files_max = std::clamp(
        open_tables_max() / static_cast<int>(families_.size() + 1), 2, fit.policy.new_files_max);
  }
  apply_fit(*db_, written, fit);
  if (std::exchange(room_, room) == DiskRoom::kAmple && room == DiskRoom::kShort) {
    for (const std::string& name : family_names()) {
      if (const std::shared_ptr<FamilyHandle> other = family(name)) {
        apply_fit(*db_, *other, fit);
      }
    }
  }
  return fit;
}

Status DatabaseCore::make_family(const std::string& name) {
  rocksdb::ColumnFamilyHandle* handle = nullptr;
  const rocksdb::Status created = db_->CreateColumnFamily(options_, name, &handle);
  // RocksDB may return both an error and a live handle if only its OPTIONS file was not written.
  if (handle != nullptr) {
    const MutexLock lock(mutex_);
    families_.insert_or_assign(name, std::make_shared<FamilyHandle>(*db_, handle));
  }
  return to_status(created, fmt::format("create checkpoint {} in {}", name, path_));
}

Status DatabaseCore::drop_family(const std::string& name) {
  if (const std::shared_ptr<FamilyHandle> old = family(name); old != nullptr) {
    WEIR_TRY(to_status(db_->DropColumnFamily(old->get()),
                       fmt::format("delete checkpoint {} in {}", name, path_)));
    const MutexLock lock(mutex_);
    families_.erase(name);
  }
  return {};
}

Status DatabaseCore::replace_family(const std::string& name) {
  if (const std::shared_ptr<FamilyHandle> old = family(name); old != nullptr) {
    WEIR_TRY(to_status(db_->DropColumnFamily(old->get()),
                       fmt::format("clear checkpoint {} in {}", name, path_)));
  }
  return make_family(name);
}

Status DatabaseCore::close() {
  std::map<std::string, std::shared_ptr<FamilyHandle>> families;
  {
    const MutexLock lock(mutex_);
    families.swap(families_);
  }
  const std::string doing = "close checkpoints in " + path_;
  Status flushed;
  if (options_.create_if_missing) {  // opened for writing
    std::vector<rocksdb::ColumnFamilyHandle*> handles;
    handles.reserve(families.size());
    for (const auto& [name, family] : families) {
      handles.push_back(family->get());
    }
    flushed = to_status(db_->Flush(rocksdb::FlushOptions(), handles), doing);
  }
  families.clear();
  Status closed = to_status(db_->Close(), doing);
  return flushed.ok() ? std::move(closed) : std::move(flushed);
}

Result<std::optional<StorePosition>> read_position(DatabaseCore& core, const std::string& store) {
  const std::shared_ptr<FamilyHandle> family = core.family(store);
  if (family == nullptr) {
    return std::optional<StorePosition>();
  }
  std::string bytes;
  const rocksdb::Status read =
      core.db().Get(rocksdb::ReadOptions(), family->get(),
                    rocksdb::Slice(kPositionKey.data(), kPositionKey.size()), &bytes);
  if (read.IsNotFound()) {
    return std::optional<StorePosition>();
  }
  const std::string doing = "read the position of checkpoint " + store;
  WEIR_TRY(to_status(read, doing));
  Result<StorePosition> position = decode_position(bytes);
  if (!position.ok()) {
    return Error(position.error()).with_context(doing);
  }
  return std::optional(*position);
}

}  // namespace weir::state
