#include "log/client/embedded/maintained_directory.h"

#include "log/coordinator/group/offset_expiry.h"

#include <weir/runtime/logger.h>
#include <weir/runtime/rng.h>

#include <algorithm>
#include <chrono>

namespace weir::log {
namespace {

// Bounds what a start after a crash has to read again.
constexpr auto kCheckpointInterval = std::chrono::seconds(10);

GroupServiceOptions group_options(const EmbeddedLogOptions& options, std::uint64_t seed) {
  GroupServiceOptions result;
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
  LogDirectoryOptions wanted = directory_options(given);
  wanted.membership = membership;
  if (given.background) {
    wanted.checkpoint_due = [self = owner.get()] { self->checkpoint_soon(); };
  }
  WEIR_TRY_ASSIGN(owner->directory_, LogDirectory::open(path, wanted));
  owner->recovery_ = owner->directory_->recovery();
  if (!given.read_only) {
    owner->start(!membership.has_value());
  }
  return owner;
}

MaintainedDirectory::~MaintainedDirectory() {
  stop_background();
  {
    const MutexLock lock(mutex_);  // the directory may ask for a checkpoint until it is gone
    executor_ = nullptr;
  }
  own_executor_.reset();
}

Status MaintainedDirectory::close() {
  stop_background();
  return directory_->close();
}

void MaintainedDirectory::start(bool has_coordinators) {
  if (options_.background) {
    own_executor_ = options_.executor == nullptr ? make_asio_executor(1) : nullptr;
    const MutexLock lock(mutex_);
    executor_ = options_.executor == nullptr ? own_executor_.get() : options_.executor;
  }
  if (has_coordinators) {
    // What was decided before a crash is ended before anybody reads. Whoever needs transactions
    // tries again and learns why.
    if (Status started = directory_->transactions().start(); !started.ok()) {
      WEIR_ERROR("transactions are unavailable error=\"{}\"", started.error().to_string());
    }
  }
  schedule_checkpoint();
  const std::chrono::milliseconds initial_delay(options_.initial_task_delay_ms);
  schedule_scrub(initial_delay);
  schedule_cleaner(initial_delay);
  if (has_coordinators && options_.background) {
    schedule_transactions();
    schedule_expiry();
    directory_->groups().set_timer([this] { schedule_groups(Duration::zero()); });
  }
}

Executor::TimerId MaintainedDirectory::run_after(Duration wait, std::function<void()> work) {
  return executor_->post_after(wait, [guard = background_, task = std::move(work)] {
    if (guard->enter()) {
      task();
      guard->leave();
    }
  });
}

void MaintainedDirectory::schedule_checkpoint() {
  const MutexLock lock(mutex_);
  if (executor_ == nullptr) {
    return;
  }
  executor_->cancel(checkpoint_timer_);
  checkpoint_timer_ = run_after(is_checkpoint_due_ ? Duration(0) : Duration(kCheckpointInterval),
                                [this] { checkpoint(); });
}

void MaintainedDirectory::checkpoint_soon() {
  {
    const MutexLock lock(mutex_);
    is_checkpoint_due_ = true;
  }
  schedule_checkpoint();
}

void MaintainedDirectory::checkpoint() {
  {
    const MutexLock lock(mutex_);
    is_checkpoint_due_ = false;
  }
  if (Status done = directory_->checkpoint(); !done.ok()) {
    WEIR_WARN("checkpoint failed error=\"{}\"", done.error().to_string());
  }
  schedule_checkpoint();
}

void MaintainedDirectory::schedule_scrub(Duration wait) {
  const MutexLock lock(mutex_);
  if (executor_ != nullptr && options_.scrub_bytes_per_second > 0) {
    scrub_timer_ = run_after(wait, [this] { schedule_scrub(directory_->scrub_step()); });
  }
}

void MaintainedDirectory::schedule_cleaner(Duration wait) {
  const MutexLock lock(mutex_);
  if (executor_ != nullptr) {
    cleaner_timer_ = run_after(wait, [this] { schedule_cleaner(directory_->cleaner_step()); });
  }
}

void MaintainedDirectory::schedule_transactions() {
  const MutexLock lock(mutex_);
  if (executor_ == nullptr) {
    return;
  }
  const auto wait = std::chrono::milliseconds(options_.transaction_abort_interval_ms);
  transaction_timer_ = run_after(wait, [this] {
    if (Status done = directory_->transactions().tick(); !done.ok()) {
      WEIR_WARN("transaction timeout check failed and will be retried error=\"{}\"",
                done.error().to_string());
    }
    schedule_transactions();
  });
}

void MaintainedDirectory::schedule_groups(Duration wait) {
  const MutexLock lock(mutex_);
  if (executor_ != nullptr) {
    executor_->cancel(group_timer_);
    group_timer_ = run_after(wait, [this] { schedule_groups(directory_->groups().tick()); });
  }
}

Result<std::size_t> MaintainedDirectory::expire_offsets() const {
  const std::vector<TopicDescription> topics = directory_->list_topics();
  return directory_->groups().expire_offsets([&](const std::string& group) {
    return std::ranges::any_of(
        topics, [&](const TopicDescription& topic) { return is_changelog_of(group, topic.name); });
  });
}

void MaintainedDirectory::schedule_expiry() {
  const MutexLock lock(mutex_);
  if (executor_ == nullptr) {
    return;
  }
  const auto wait = std::chrono::milliseconds(options_.offsets_check_interval_ms);
  expiry_timer_ = run_after(wait, [this] {
    if (const auto expired = expire_offsets(); !expired.ok()) {
      WEIR_WARN("cannot expire committed offsets error=\"{}\"", expired.error().to_string());
    }
    schedule_expiry();
  });
}

void MaintainedDirectory::stop_background() {
  background_->stop();
  const MutexLock lock(mutex_);
  if (executor_ != nullptr) {
    executor_->cancel(checkpoint_timer_);
    executor_->cancel(scrub_timer_);
    executor_->cancel(transaction_timer_);
    executor_->cancel(cleaner_timer_);
    executor_->cancel(group_timer_);
    executor_->cancel(expiry_timer_);
  }
}

}  // namespace weir::log
