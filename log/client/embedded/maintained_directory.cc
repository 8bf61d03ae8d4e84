#include "log/client/embedded/maintained_directory.h"

#include "log/client/embedded/sync_deferral.h"
#include "log/directory/directory_coordinators.h"
#include "log/directory/setting_tables.h"
#include "log/storage/partition/default_settings.h"

#include <weir/runtime/internal/host_process.h>
#include <weir/runtime/internal/lock_probe.h>
#include <weir/runtime/logger.h>
#include <weir/runtime/rng.h>

#include <algorithm>
#include <chrono>

namespace weir::log {
namespace {

// Bounds what a start after a crash has to read again.
constexpr auto kCheckpointInterval = std::chrono::seconds(10);
constexpr auto kUntilDeferredAppend = std::chrono::hours(24);

GroupShardOptions group_options(const EmbeddedLogOptions& options, std::uint64_t seed) {
  GroupShardOptions result;
  result.groups.initial_delay_ms =
      static_cast<std::int32_t>(options.group_initial_rebalance_delay_ms);
  result.groups.members_max = static_cast<std::int32_t>(options.group_max_size);
  result.groups.session_timeout_min_ms =
      static_cast<std::int32_t>(options.group_min_session_timeout_ms);
  result.groups.session_timeout_max_ms =
      static_cast<std::int32_t>(options.group_max_session_timeout_ms);
  result.groups.member_id_seed = seed;
  result.offsets_retention_ms = options.offsets_retention_minutes * 60'000;
  result.offsets_check_interval_ms = options.offsets_check_interval_ms;
  return result;
}

LogDirectoryOptions directory_options(const EmbeddedLogOptions& options) {
  LogDirectoryOptions directory;
  directory.files = options.files;
  directory.clock = options.clock;
  directory.seed = options.seed != 0 ? options.seed : entropy_seed();
  directory.read_only = options.read_only;
  directory.finishes_growth_at_once = !options.background;
  directory.tail_cache_bytes = options.tail_cache_bytes;
  directory.metadata_snapshot_bytes = static_cast<std::uint64_t>(options.metadata_snapshot_bytes);
  directory.offsets_partitions = options.offsets_partitions;
  directory.transaction_partitions = options.transaction_partitions;
  directory.transactions.max_timeout_ms = options.transaction_max_timeout_ms;
  directory.transactions.id_expiration_ms = options.transactional_id_expiration_ms;
  directory.groups = group_options(options, directory.seed);
  directory.wal.file_bytes_min = options.wal_file_bytes_min;
  directory.wal.file_bytes_max = std::max(options.wal_file_bytes_min, options.wal_file_bytes_max);
  directory.wal.total_bytes_max = options.wal_bytes_max;
  directory.wal.checkpoint_bytes = options.wal_bytes_max / 4;
  // A small write-ahead log has less room for copies.
  directory.wal.run_bytes_min = std::min(directory.wal.run_bytes_min, options.wal_bytes_max / 128);
  directory.open_files_max = options.open_files_max;
  directory.disk_reserve_bytes = options.disk_reserve_bytes;
  directory.producers.expiration_ms = options.producer_id_expiration_ms;
  directory.scrub = {options.scrub_bytes_per_second, options.scrub_interval_ms};
  directory.cleaner.compacts = options.cleaner_enable;
  directory.cleaner.retention_check_interval_ms = options.retention_check_interval_ms;
  directory.cleaner.backoff_ms = options.cleaner_backoff_ms;
  directory.cleaner.io_bytes_per_second = options.cleaner_io_bytes_per_second;
  directory.cleaner.dedupe_buffer_bytes =
      static_cast<std::size_t>(options.cleaner_dedupe_buffer_bytes);
  return directory;
}

}  // namespace

Result<std::unique_ptr<MaintainedDirectory>> MaintainedDirectory::open(
    const std::string& path, EmbeddedLogOptions given,
    const std::optional<Membership>& membership) {
  if (given.files == nullptr) {
    given.files = &posix_file_system();
  }
  if (given.clock == nullptr) {
    given.clock = &system_clock();
  }
  std::unique_ptr<MaintainedDirectory> owner(new MaintainedDirectory(given));
  WEIR_TRY_ASSIGN(owner->given_defaults_, parse_default_settings(given.topic_defaults));
  LogDirectoryOptions wanted = directory_options(given);
  WEIR_TRY(read_table_settings(given.further_settings, wanted));
  wanted.membership = membership;
  if (given.background) {
    wanted.checkpoint_due = [self = owner.get()] { self->checkpoints_.wake(); };
  }
  WEIR_TRY_ASSIGN(owner->directory_,
                  LogDirectory::open(weir::internal::absolute_path(given.files, path), wanted));
  owner->recovery_ = owner->directory_->recovery();
  if (!given.read_only) {
    WEIR_TRY(owner->adopt_defaults());
    if (!membership) {
      owner->compare_with_bucket();
    }
    owner->start(!membership.has_value());
  }
  return owner;
}

Status MaintainedDirectory::adopt_defaults() {
  const TopicConfig before = directory_->metadata().topic_defaults();
  const TopicConfig after = given_defaults_.applied_to(before);
  if (directory_->options().membership) {
    awaits_defaults_ = after != before;
    return {};
  }
  if (after == before) {
    return {};
  }
  WEIR_TRY(directory_->alter_topic_defaults(given_defaults_.set, given_defaults_.remove));
  WEIR_INFO(R"(the topic defaults changed from="{}" to="{}")", defaults_text(before),
            defaults_text(after));
  return {};
}

// An outage of the bucket must not prevent the start.
void MaintainedDirectory::compare_with_bucket() {
  constexpr auto kWaitMax = std::chrono::seconds(5);
  TieringService& tiering = directory_->tiering();
  if (!tiering.store_status().ok()) {
    return;
  }
  comparison_ = std::async(std::launch::async, [&tiering] { tiering.compare_with_bucket(); });
  if (comparison_.wait_for(kWaitMax) == std::future_status::ready) {
    comparison_.get();
    return;
  }
  WEIR_WARN(
      "the log starts before it has been compared with its bucket; if it is an older copy, it "
      "uses tiered offsets again, which /health reports later");
}

MaintainedDirectory::~MaintainedDirectory() {
  stop_background();
}

Status MaintainedDirectory::close() {
  stop_background();
  // A tool that opens the directory only to grow a topic has no producers to wait for.
  finish_growth(GrowthService::Topics::kUnwritten);
  return directory_->close();
}

void MaintainedDirectory::finish_growth(GrowthService::Topics which) {
  if (const Status done = directory_->finish_growth(which);
      !done.ok() && done.error().code() != Errc::kClosed) {
    WEIR_WARN("the growth of a topic continues at the next start error=\"{}\"",
              done.error().to_string());
  }
}

void MaintainedDirectory::start(bool has_coordinators) {
  if (has_coordinators) {
    // What was decided before a crash is ended before anybody reads. Whoever needs transactions
    // tries again and learns why.
    if (Status started = directory_->transactions().start(); !started.ok()) {
      WEIR_ERROR("transactions are unavailable error=\"{}\"", started.error().to_string());
    }
    // A holder that restarts at once can get the directory before the processes that were attached.
    // Their time to reconnect begins after the recovery, which can be long.
    if (weir::internal::is_file_locked(*options_.files, directory_->layout().meta_properties)
            .value_or(false)) {
      directory_->coordinators().members().await_attached();
    }
  }
  if (!options_.background) {
    finish_growth(GrowthService::Topics::kAll);
    return;
  }
  own_executor_ = options_.executor == nullptr ? make_asio_executor(1) : nullptr;
  Executor& executor = options_.executor == nullptr ? *own_executor_ : *options_.executor;
  using std::chrono::milliseconds;
  checkpoints_.start(executor, kCheckpointInterval);
  deferred_syncs_.start(executor, kUntilDeferredAppend);
  if (options_.scrub_bytes_per_second > 0) {
    scrubber_.start(executor, milliseconds(options_.initial_task_delay_ms));
  }
  cleaner_.start(executor, milliseconds(options_.initial_task_delay_ms));
  tiering_.emplace(*directory_, executor, [this] { return awaits_defaults(); });
  if (has_coordinators) {
    directory_->add_topic_waiter(topic_waiter_);
    growth_.start(executor, Duration::zero());
    transaction_timers_.start(executor, milliseconds(options_.transaction_abort_interval_ms));
    offset_expiry_.start(executor, milliseconds(options_.offsets_check_interval_ms));
    group_timers_.start(executor, std::chrono::hours(1));  // woken by the first deadline
    LocalExecutor& shards = directory_->coordinators().executor();
    shards.set_timer_owner([this] { group_timers_.wake(); });
    shards.add_helper([this] { group_timers_.wake(); });
  }
}

Duration MaintainedDirectory::clean() {
  return awaits_defaults_ ? std::chrono::milliseconds(100) : directory_->cleaner_step();
}

// After a takeover, the producers of the other processes have yet to reconnect and learn of a growth.
Duration MaintainedDirectory::grow() {
  return directory_->coordinators().members().awaits_attached() ? kGrowthQuietTime
                                                                : directory_->growth_step();
}

Duration MaintainedDirectory::checkpoint() {
  if (Status done = directory_->checkpoint(); !done.ok()) {
    WEIR_WARN("checkpoint failed error=\"{}\"", done.error().to_string());
  }
  return kCheckpointInterval;
}

void MaintainedDirectory::sync_soon(const std::shared_ptr<Partition>& log) {
  {
    const MutexLock lock(deferred_mutex_);
    if (deferred_log_ != nullptr) {
      return;
    }
    deferred_log_ = log;
  }
  deferred_syncs_.wake();
}

// The run that sync_soon() wakes only sets the timer. The next one starts the sync.
Duration MaintainedDirectory::sync_deferred() {
  std::shared_ptr<Partition> log;
  {
    const MutexLock lock(deferred_mutex_);
    is_deferral_timed_ = deferred_log_ != nullptr && !is_deferral_timed_;
    if (is_deferral_timed_) {
      return SyncDeferral::kDelayMax;
    }
    log.swap(deferred_log_);
  }
  if (log != nullptr) {
    log->start_deferred_sync();
  }
  return kUntilDeferredAppend;
}

Duration MaintainedDirectory::check_transactions() {
  if (Status done = directory_->transactions().tick(); !done.ok()) {
    WEIR_WARN("transaction timeout check failed and will be retried error=\"{}\"",
              done.error().to_string());
  }
  return std::chrono::milliseconds(options_.transaction_abort_interval_ms);
}

Result<std::size_t> MaintainedDirectory::expire_offsets() const {
  return directory_->groups().expire_offsets();
}

Duration MaintainedDirectory::run_coordinators() {
  return directory_->coordinators().tick();
}

Duration MaintainedDirectory::check_offsets() {
  if (const auto expired = expire_offsets(); !expired.ok()) {
    WEIR_WARN("cannot expire committed offsets error=\"{}\"", expired.error().to_string());
  }
  return std::chrono::milliseconds(options_.offsets_check_interval_ms);
}

// Checkpoints stop last: the others write to the log, and may need the room that one frees.
void MaintainedDirectory::stop_background() {
  {
    const MutexLock lock(tiering_stop_mutex_);
    tiering_.reset();
    if (comparison_.valid()) {
      directory_->tiering().stop();
      comparison_.get();
    }
  }
  for (PeriodicTask* const task :
       {&growth_, &cleaner_, &scrubber_, &offset_expiry_, &transaction_timers_, &group_timers_,
        &deferred_syncs_, &checkpoints_}) {
    task->stop();
  }
  const MutexLock lock(deferred_mutex_);
  deferred_log_.reset();  // it must not outlive the directory
}

}  // namespace weir::log
