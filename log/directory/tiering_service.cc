#include "log/directory/tiering_service.h"

#include "log/storage/partition/topic_settings.h"
#include "log/storage/tiering/object_removal.h"
#include "log/storage/tiering/tiered_view.h"
#include "log/storage/tiering/tiering_rules.h"

#include <weir/log/internal/outage_start.h>
#include <weir/runtime/logger.h>
#include <weir/runtime/memory_budget.h>

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <utility>

namespace weir::log {
namespace {

constexpr Duration kTopicChangeDelay = std::chrono::milliseconds(500);
constexpr Duration kBucketRetryInterval = std::chrono::seconds(5);
// So that an idle node reports an outage within half a minute.
constexpr Duration kBucketCheckIntervalMax = std::chrono::seconds(20);
// A request of an earlier leader may still create objects, so a deleted topic is looked at again.
constexpr Duration kPurgeRecheckInterval = std::chrono::minutes(10);
constexpr std::uint64_t kTieringSalt = 0x746965726564;

// A failure that follows another keeps the start of that outage.
Status dated_bucket_status(const Status& next, const Status& previous, Timestamp now) {
  if (next.ok()) {
    return next;
  }
  std::string earlier = previous.ok() ? "" : previous.error().message();
  return Error(next.error().code(),
               with_outage_start(next.error().message(), take_outage_start(earlier).value_or(now)));
}

std::vector<std::string> active_directories(const MetadataImage& image) {
  std::vector<std::string> directories;
  for (const auto& [id, broker] : image.brokers()) {
    if (broker.is_active()) {
      directories.push_back(broker.directory.to_string());
    }
  }
  return directories;
}

bool is_closed_error(const Status& status) {
  return !status.ok() && status.error().code() == Errc::kClosed;
}

}  // namespace

TieringService::TieringService(const DirectoryContext& context, const MetadataCache& cache,
                               LogManager& logs, Checkpointer& checkpointer,
                               CleanerService& cleaning, ReplicaStore& replicas)
    : context_(context),
      cache_(cache),
      logs_(logs),
      checkpointer_(checkpointer),
      cleaning_(cleaning),
      replicas_(replicas),
      bucket_(context, logs.remote_offsets()) {}

TieringService::~TieringService() {
  stop();
}

Status TieringService::open() {
  WEIR_TRY(bucket_.open());
  const TieringOptions& options = context_.options.tiering;
  constexpr std::size_t kTieredCacheBytesMin = 4U << 20U;
  const std::size_t cache_bytes =
      std::min(static_cast<std::size_t>(options.cache_bytes),
               std::max(MemoryBudget::process().share(MemoryUse::kLog) / 4, kTieredCacheBytesMin));
  reader_ = std::make_shared<TieredReader>(
      bucket_.store(), context_.clock,
      TieredReader::Options{cache_bytes, options.downloads, bucket_.was_used()});
  if (!bucket_.store().ok()) {
    return {};
  }
  // With the time, so that a fixed seed does not repeat the keys of an earlier start.
  const std::uint64_t seed =
      context_.options.seed ^ kTieringSalt ^ static_cast<std::uint64_t>(context_.clock.now());
  shared_ = std::make_unique<PartitionTiering::Context>(PartitionTiering::Context{
      **bucket_.store(), context_.files, context_.clock, logs_.remote_offsets(), status_.counts(),
      Rng(seed), std::chrono::milliseconds(options.sweep_interval_ms),
      std::chrono::milliseconds(options.delete_delay_ms),
      std::bind_front(&TieringService::delete_below, this), [this] { return bucket_.confirm(); }});
  reader_->set_bucket(status_.bucket(), bucket_.is_readable());
  if (!context_.start.clean && !context_.start.first_start) {
    // This may be a snapshot of a running log, which renews its lease meanwhile.
    const MutexLock one(step_mutex_);
    renews_from_ =
        context_.clock.monotonic() + 2 * std::chrono::milliseconds(options.task_interval_ms);
  }
  return {};
}

void TieringService::stop() {
  is_stopped_ = true;
  if (bucket_.store().ok()) {
    (*bucket_.store())->cancel();
  }
  if (reader_ != nullptr) {
    reader_->stop();
  }
  const MutexLock one(step_mutex_);
  led_.clear();
  todo_.clear();
  again_.clear();
}

Status TieringService::check_may_enable(const std::string& topic, const TopicConfig& set) const {
  const bool has_bucket = bucket_.store().ok() || !logs_.remote_offsets().snapshot().url.empty();
  return has_bucket ? Status() : check_needs_no_bucket(topic, set);
}

// --- Older copies

void TieringService::compare_with_bucket() {
  const MutexLock one(step_mutex_);
  if (is_stopped_) {
    return;
  }
  if (targets({}).empty()) {
    is_compared_ = true;
    return;
  }
  const MonotonicTime renews_from = std::exchange(renews_from_, MonotonicTime::max());
  check_bucket();
  renews_from_ = renews_from;
}

// The result is saved with the extents, so that it outlasts a restart during an outage.
Status TieringService::note_tiered_ends() {
  for (const Target& target : targets({})) {
    const Result<std::optional<StoredManifest>> stored =
        read_manifest(shared_->store, target.name, target.topic_id);
    if (!stored.ok() && is_retriable(stored.error().code())) {
      return stored.error();
    }
    const Result<std::shared_ptr<Partition>> log = logs_.partition(target.name);
    // The turn of the partition reports the other errors.
    if (!stored.ok() || !*stored || !log.ok()) {
      continue;
    }
    const Manifest& manifest = (*stored)->manifest;
    if (const PartitionOffsets at = (*log)->offsets(); at.log_end < manifest.tiered_end()) {
      const std::shared_ptr<RemoteExtent> extent = logs_.remote_offsets().extent(**log);
      extent->initialize({std::min(manifest.log_start, at.log_start), manifest.tiered_end()});
      extent->set_tiered_end(manifest.tiered_end());
      if (const Status refused = check_may_append(**log); !refused.ok()) {
        WEIR_WARN("{}", refused.error().message());  // Kafka clients see only the error code
      }
    }
  }
  return logs_.remote_offsets().save();
}

Status TieringService::check_may_append(const Partition& log) {
  if (!log.settings().cleanup.is_tiered) {
    return {};
  }
  const std::optional<RemoteOffsets> remote = logs_.remote_offsets().extent(log)->get();
  const Offset end = log.offsets().log_end;
  if (!remote || remote->tiered_end <= end) {
    return {};
  }
  return Error(
      Errc::kInvalidConfig,
      fmt::format("cannot write to {}: it ends at offset {} and its bucket at {}, so this "
                  "directory is an older copy. If it replaces the original, stop it and "
                  "run `weir log take-over`; for an independent copy, restore a backup",
                  log.options().name.to_string(), end.value(), remote->tiered_end.value()));
}

// --- Readers

std::shared_ptr<PartitionView> TieringService::view(std::shared_ptr<Partition> log) {
  if (context_.options.read_only) {
    logs_.remote_offsets().load().ignore("refresh() reports it");
  }
  std::shared_ptr<RemoteExtent> extent = logs_.remote_offsets().extent(*log);
  return std::make_shared<TieredView>(std::move(log), std::move(extent), reader_);
}

Status TieringService::refresh(Partition& log) {
  const Offset former_local_start = log.offsets().log_start;
  WEIR_TRY(logs_.refresh(log));
  {
    const MonotonicTime now = context_.clock.monotonic();
    const MutexLock lock(mutex_);
    if (now < next_reload_ && log.offsets().log_start == former_local_start) {
      return {};
    }
    next_reload_ = now + std::chrono::seconds(1);
  }
  reader_->drop_unused();
  return logs_.remote_offsets().load();
}

Result<std::optional<Manifest>> TieringService::try_read_manifest(const Partition& log,
                                                                  bool is_first,
                                                                  const RemoteWaiter& waiter) {
  const PartitionView::OpenOptions& options = log.options();
  if (is_first) {
    reader_->forget_manifest({options.topic_id, options.name.partition});
  }
  WEIR_TRY(store_status());
  if (!bucket_.has_own_history()) {
    WEIR_TRY(status_.is_checked() ? status_.bucket() : Status());
    return std::optional<Manifest>();
  }
  const std::shared_ptr<RemoteExtent> extent = logs_.remote_offsets().extent(log);
  const auto loaded =
      reader_->manifest({options.name, options.topic_id, Offset(0), *extent, waiter});
  if (loaded.ok()) {
    return std::optional((*loaded)->manifest);
  }
  if (is_download_pending(loaded.error())) {
    return std::optional<Manifest>();
  }
  return loaded.error();
}

// --- Rounds

void TieringService::set_formation(std::optional<Uuid> formation) {
  const MutexLock lock(mutex_);
  formation_ = formation;
}

std::optional<Uuid> TieringService::formation() const {
  const MutexLock lock(mutex_);
  return formation_;
}

Duration TieringService::round_interval() const {
  const Duration interval = std::chrono::milliseconds(context_.options.tiering.task_interval_ms);
  return status_.bucket().ok() ? interval : std::min(interval, kBucketRetryInterval);
}

Duration TieringService::step() {
  const MutexLock one(step_mutex_);
  if (is_stopped_ || context_.options.read_only) {
    return std::chrono::hours(1);
  }
  if (todo_.empty()) {
    const MonotonicTime now = context_.clock.monotonic();
    if (!is_registered()) {
      return kTopicChangeDelay;
    }
    const Duration interval = topics_seen_ == cache_.generation()
                                  ? round_interval()
                                  : std::min(round_interval(), kTopicChangeDelay);
    if (!round_began_ || *round_began_ + interval <= now) {
      begin_round();
      return Duration::zero();
    }
    const MonotonicTime check_due =
        bucket_.is_configured() ? checked_at_ + kBucketCheckIntervalMax : MonotonicTime::max();
    if (again_.empty() && now < check_due) {
      return std::min(*round_began_ + interval, check_due) - now;
    }
    if (again_.empty()) {
      check_bucket();
      return Duration::zero();
    }
    todo_ = std::exchange(again_, {});
  }
  if (context_.clock.monotonic() >= checked_at_ + round_interval()) {
    check_bucket();  // a long round must not let a snapshot renew the lease first
  }
  take_turn();
  return Duration::zero();
}

Status TieringService::run_now() {
  const MutexLock one(step_mutex_);
  if (is_stopped_ || !is_registered()) {
    return {};
  }
  renews_from_ = MonotonicTime::min();
  begin_round();
  while (!is_stopped_ && !(todo_.empty() && again_.empty())) {
    if (todo_.empty()) {
      todo_ = std::exchange(again_, {});
    }
    take_turn();
  }
  return first_error_;
}

std::vector<TieringService::Target> TieringService::targets(const RemoteCheckpoint& known) const {
  std::vector<Target> all;
  cache_.read([&](const MetadataImage& image) {
    for (const auto& [name, topic] : image.topics()) {
      const bool is_tiered = is_tiered_topic(topic.config);
      const auto first = known.partitions.lower_bound({topic.id, PartitionId(0)});
      if (!is_tiered && (first == known.partitions.end() || first->first.first != topic.id)) {
        continue;
      }
      const auto facts = std::make_shared<TieredTopic>(TieredTopic{topic.partitions, topic.config});
      for (const TopicPartition& partition : context_.hosted_partitions(image, topic)) {
        if (is_tiered || known.partitions.contains({topic.id, partition.partition})) {
          all.push_back({partition, topic.id, facts});
        }
      }
    }
  });
  return all;
}

void TieringService::begin_round() {
  topics_seen_ = cache_.generation();
  todo_.clear();
  again_.clear();
  first_error_ = Status();
  reader_->drop_unused();
  const RemoteCheckpoint known = logs_.remote_offsets().snapshot();
  const std::vector<Target> all = targets(known);
  if (bucket_.is_configured() || !all.empty() || !known.partitions.empty()) {
    check_bucket();
  } else {
    status_.set_bucket({});  // nothing needs it
  }
  if (shared_ != nullptr) {
    find_led(all);
    find_deleted(known);
  }
  round_began_ = context_.clock.monotonic();
}

void TieringService::check_bucket() {
  const std::optional<Uuid> joined = formation();
  bool is_new = false;
  Status status = store_status();
  if (status.ok()) {
    std::vector<std::string> members =
        joined ? cache_.read(active_directories) : std::vector<std::string>();
    const bool renews = context_.clock.monotonic() >= renews_from_;
    status = joined || !context_.is_clustered()
                 ? bucket_.check(joined, std::move(members), renews, shared_->rng, &is_new)
                 : Error(Errc::kUnavailable, "this node is not registered with the controller");
  }
  checked_at_ = context_.clock.monotonic();
  // The nodes of a cluster compare when they are elected (UncleanLeaders).
  if (!is_compared_ && !context_.is_clustered() && bucket_.has_own_history()) {
    is_compared_ = (status.ok() && context_.start.clean) || note_tiered_ends().ok();
  }
  if (is_new || !bucket_.is_held()) {
    // The bucket may have been emptied, so what is known of its manifests no longer counts.
    for (auto& [key, led] : led_) {
      led.tiering->forget_manifest();
    }
  }
  if (!is_stopped_) {
    status_.set_bucket(dated_bucket_status(status, status_.bucket(), context_.clock.now()));
    reader_->set_bucket(status, bucket_.is_readable());
  }
  first_error_ = first_error_.ok() ? status : first_error_;
}

void TieringService::find_led(const std::vector<Target>& all) {
  std::map<PartitionKey, Led> former = std::exchange(led_, {});
  for (const Target& target : all) {
    const PartitionKey key{target.topic_id, target.name.partition};
    if (auto kept = former.find(key); kept != former.end() && kept->second.tiering->is_leader()) {
      led_[key] = {std::move(kept->second.tiering), target.topic};
      former.erase(kept);
      continue;
    }
    // An empty partition gets a manifest too, so that a reader of the bucket notices a lost one.
    const Result<std::shared_ptr<Partition>> log = logs_.partition(target.name);
    const std::optional<LeaderEpoch> epoch = log.ok() ? (*log)->leading_epoch() : std::nullopt;
    if (epoch && (*log)->options().topic_id == target.topic_id) {
      led_[key] = {std::make_unique<PartitionTiering>(*shared_, *log, *epoch), target.topic};
    }
  }
  for (const auto& [key, led] : former) {
    status_.remove(key);
  }
  for (const auto& [key, led] : led_) {
    led.tiering->roll_if_due().ignore("its turn meets the same error, or the next round rolls it");
    todo_.push_back(key);
  }
}

// `known` is older than the image, so a topic that the image lacks was deleted.
void TieringService::find_deleted(const RemoteCheckpoint& known) {
  for (const auto& item : known.partitions) {
    const PartitionKey& key = item.first;
    const bool is_deleted = cache_.read([&](const MetadataImage& image) {
      const TopicImage* const topic = image.find(key.first);
      const PartitionImage* const state =
          topic == nullptr ? nullptr : image.partition({topic->name, key.second});
      if (state != nullptr && !context_.hosts(*state)) {
        logs_.remote_offsets().extent(key)->assign(std::nullopt);  // its replicas take over
      }
      return topic == nullptr;
    });
    const MonotonicTime now = context_.clock.monotonic();
    if (!is_deleted || !bucket_.is_held()) {
      deleted_.erase(key);  // the delay starts when this log has the lease
    } else if (deleted_.try_emplace(key, now + shared_->delete_delay).first->second <= now) {
      todo_.push_back(key);
    }
  }
}

// --- Turns

void TieringService::take_turn() {
  const PartitionKey key = todo_.front();
  todo_.pop_front();
  if (const auto led = led_.find(key); led != led_.end() && led->second.tiering->is_leader()) {
    const TopicPartition& name = led->second.tiering->log().options().name;
    const Status status = tier(key, led->second);
    status_.set_progress(key, name, led->second.tiering->progress());
    report(key, name, led->second.tiering->is_leader() ? status : Status());
  } else if (deleted_.contains(key) && may_write()) {
    report(key, {"deleted topic " + key.first.to_string(), key.second}, purge(key));
    if (!deleted_.contains(key)) {
      status_.remove(key);
    }
  }
}

Status TieringService::tier(const PartitionKey& key, Led& led) {
  const Offset start = led.tiering->log().offsets().log_start;
  Result<bool> more = may_write() ? led.tiering->synchronize(*led.topic) : Result<bool>(false);
  const auto is_gone = [](Errc code) {
    return code == Errc::kOffsetOutOfRange || code == Errc::kNotFound;
  };
  if (!more.ok() && is_gone(more.error().code()) &&
      led.tiering->log().offsets().log_start != start) {
    more = true;  // the records were deleted during their upload
  }
  if (more.ok() && *more) {
    again_.push_back(key);
  }
  const Status trimmed = led.tiering->trim_local();
  return more.ok() ? trimmed : more.status();
}

Status TieringService::purge(const PartitionKey& key) {
  WEIR_TRY(bucket_.confirm());
  WEIR_TRY_ASSIGN(
      const bool had_objects,
      remove_partition_objects(shared_->store, key.first, key.second, context_.clock.now()));
  if (had_objects) {
    deleted_[key] =
        context_.clock.monotonic() + std::min(kPurgeRecheckInterval, shared_->sweep_interval);
    return {};
  }
  deleted_.erase(key);
  logs_.remote_offsets().extent(key)->assign(std::nullopt);
  return {};
}

void TieringService::report(const PartitionKey& key, const TopicPartition& name,
                            const Status& status) {
  if (is_stopped_ || is_closed_error(status)) {
    return;
  }
  if (!status.ok()) {
    first_error_ = first_error_.ok() ? status : first_error_;
    if (status_.bucket().ok()) {
      check_bucket();  // an outage is reported once, and spares the other partitions their timeouts
    }
  }
  if (status_.bucket().ok()) {
    status_.set_partition(key, name, status);
  }
}

// A truncation pauses the cleaner too, and follows the end of the leadership.
Status TieringService::delete_below(Partition& log, LeaderEpoch epoch, Offset end,
                                    PartitionTiering::Scope scope) {
  const PartitionView::OpenOptions& options = log.options();
  const ReaderGate::Reading admitted = replicas_.admit_background_step();
  return cleaning_.cleaner().while_paused(
      {options.topic_id, options.name.partition}, [&]() -> Status {
        if (log.leading_epoch() != epoch) {
          return Error(Errc::kClosed, fmt::format("leader epoch {} of {} has ended", epoch.value(),
                                                  options.name.to_string()));
        }
        return scope == PartitionTiering::Scope::kAllCopies ? checkpointer_.delete_records(log, end)
                                                            : checkpointer_.delete_local(log, end);
      });
}

// --- Status

std::string TieringService::problems() const {
  return status_.problems(reader_->stats());
}

void TieringService::collect(std::vector<MetricSample>& samples) const {
  if (bucket_.store().ok() || !problems().empty()) {
    status_.collect(reader_->stats(), samples);
  }
}

}  // namespace weir::log
