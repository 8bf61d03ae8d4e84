#include "log/cluster/replica/replica_manager.h"

#include "log/cluster/replica/fetch_service.h"
#include "log/cluster/replica/fetch_timing.h"
#include "log/cluster/replica/fetcher.h"
#include "log/cluster/replica/full_disk_service.h"
#include "log/cluster/replica/growth_reporter.h"
#include "log/cluster/replica/repair_service.h"
#include "log/cluster/replica/replica_metrics.h"
#include "log/cluster/replica/unclean_leaders.h"
#include "log/directory/topic_rules.h"

#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

namespace weir::log {

// Gives the replicas their roles, and passes each change to the service that acts on it.
class ReplicaManager::Parts {
 public:
  Parts(NodeContext& context, ControllerClient& controller,
        std::function<void(std::vector<TopicPartition>)> on_unfit)
      : context_(context),
        on_unfit_(std::move(on_unfit)),
        replicas_(context, [this](const std::vector<ReplicaKey>& keys) { on_changes(keys); }),
        isr_(context, controller, replicas_),
        fetch_service_(context, replicas_, isr_),
        fetcher_(context, replicas_),
        repairs_(context, replicas_),
        full_disk_(context, replicas_),
        growth_(context, controller, replicas_),
        unclean_(context, replicas_, [this](const ReplicaKey& key) { retry_role(key); }) {}

  void start();
  void apply(const MetadataDelta& delta);
  void end_roles();

  // Returns the leaders' views.
  std::vector<std::shared_ptr<ReplicaView>> set_watermarks(Replica::Watermark watermark);
  ReplicaSet& replicas() { return replicas_; }
  const MetadataCache& metadata() const { return context_.directory.metadata(); }
  NodeId id() const { return context_.id(); }
  std::shared_ptr<const ReplicaMetrics> metrics() const {
    const MutexLock lock(metrics_mutex_);
    return metrics_;
  }

 private:
  void remove_topic(const Uuid& topic_id);
  void update(const MetadataDelta::Changed& changed, MonotonicTime now);
  void count_isr_change(const NodeIds& before, const NodeIds& after);
  void take_role(Replica& replica, MonotonicTime now);
  void retry_role(const ReplicaKey& key);
  void end_role(Replica& replica);
  void review(Replica& replica, MonotonicTime now);
  void on_changes(const std::vector<ReplicaKey>& keys);
  void tick();
  void stop_if_failed(const Replica& replica) const;
  void sweep();

  NodeContext& context_;
  const std::function<void(std::vector<TopicPartition>)> on_unfit_;
  ReplicaSet replicas_;
  IsrUpdater isr_;
  FetchService fetch_service_;
  Fetcher fetcher_;
  RepairService repairs_;
  FullDiskService full_disk_;
  GrowthReporter growth_;
  UncleanLeaders unclean_;
  std::set<ReplicaKey> unopened_;
  std::vector<TopicPartition> unfit_;
  ReplicaMetrics::Totals totals_;
  std::uint64_t sweeps_ = 0;

  mutable Mutex metrics_mutex_;
  std::shared_ptr<const ReplicaMetrics> metrics_ WEIR_GUARDED_BY(metrics_mutex_) =
      std::make_shared<ReplicaMetrics>();
};

void ReplicaManager::Parts::start() {
  const NodeConfig& config = context_.config;
  context_.replication.every(fetch_tick(config), [this] { tick(); });
  context_.replication.every(fetch_wait(config), [this] { fetcher_.advance_log_starts(); });
  context_.replication.every(
      std::clamp<Duration>(config.replica_lag_max / 10, std::chrono::milliseconds(1),
                           std::chrono::seconds(1)),
      [this] { sweep(); });
}

void ReplicaManager::Parts::apply(const MetadataDelta& delta) {
  const MonotonicTime now = context_.clock.monotonic();
  for (const MetadataDelta::Removed& removed : delta.removed) {
    remove_topic(removed.topic_id);
  }
  if (delta.brokers) {
    const std::int64_t before = replicas_.broker_epoch();
    replicas_.set_brokers(*delta.brokers);
    if (replicas_.broker_epoch() != before) {
      end_roles();
      fetch_service_.clear();
      fetcher_.flush();  // without partitions, this ends its sessions
    }
    fetch_service_.on_brokers();
    fetcher_.on_brokers();
  }
  for (const MetadataDelta::Changed& changed : delta.changed) {
    update(changed, now);
  }
  if (delta.brokers) {
    // This node may have registered, or a follower may have become eligible or ineligible.
    for (auto& [key, replica] : replicas_.all()) {
      if (replica.view() == nullptr) {
        take_role(replica, now);
      } else if (replica.leader() != nullptr) {
        isr_.review(replica, now);
      }
    }
  }
  fetch_service_.flush();
  fetcher_.flush();
}

void ReplicaManager::Parts::remove_topic(const Uuid& topic_id) {
  auto& all = replicas_.all();
  for (auto item = all.lower_bound({topic_id, 0});
       item != all.end() && item->first.topic_id == topic_id; item = all.erase(item)) {
    end_role(item->second);
    unopened_.erase(item->first);
    unclean_.remove(item->first);
  }
}

void ReplicaManager::Parts::update(const MetadataDelta::Changed& changed, MonotonicTime now) {
  const ReplicaKey key{changed.topic_id, changed.name.partition.value()};
  if (!has_node(changed.state.replicas, context_.id())) {
    if (Replica* const replica = replicas_.find(key)) {
      end_role(*replica);
      unopened_.erase(key);
      unclean_.remove(key);
      replicas_.all().erase(key);
    }
    return;
  }
  Replica& replica = replicas_.all().try_emplace(key, changed).first->second;
  if (replica.leader() != nullptr && changed.state.leader == context_.id()) {
    count_isr_change(replica.state().isr, changed.state.isr);
  }
  // A new epoch of the same leader counts too: others may have led in between (KAFKA-7164).
  if ((replica.epoch() != changed.state.leader_epoch ||
       replica.state().leader != changed.state.leader) &&
      !replica.extend_leadership(changed, now)) {
    end_role(replica);
  }
  unclean_.on_metadata(replica, changed.state);
  replica.set_metadata(changed, now);
  if (replica.view() == nullptr) {
    take_role(replica, now);
  } else {
    growth_.on_metadata(replica);
    review(replica, now);
  }
}

void ReplicaManager::Parts::count_isr_change(const NodeIds& before, const NodeIds& after) {
  const auto exceeds = [](const NodeIds& some, const NodeIds& others) {
    return std::ranges::any_of(some, [&](NodeId node) { return !has_node(others, node); });
  };
  totals_.isr_shrinks += exceeds(before, after) ? 1U : 0U;
  totals_.isr_expands += exceeds(after, before) ? 1U : 0U;
}

void ReplicaManager::Parts::take_role(Replica& replica, MonotonicTime now) {
  if (replicas_.broker_epoch() < 0 || !unclean_.admit(replica)) {
    return;
  }
  if (const Status taken = replicas_.take_role(replica); !taken.ok()) {
    replicas_.fail_if_fatal(taken.error());
    // With these two, a later delta removes the replica, or the directory is closing.
    const Errc code = taken.error().code();
    if (code != Errc::kUnknownTopic && code != Errc::kClosed &&
        unopened_.insert(replica.key()).second) {
      WEIR_ERROR("replica is offline until its log can be opened partition={} error=\"{}\"",
                 replica.name().to_string(), taken.error().message());
    }
    return;
  }
  unopened_.erase(replica.key());
  if (replica.follower() != nullptr) {
    fetcher_.add(replica);
  }
  growth_.on_metadata(replica);
  review(replica, now);
}

void ReplicaManager::Parts::retry_role(const ReplicaKey& key) {
  if (Replica* const replica = replicas_.find(key);
      replica != nullptr && replica->view() == nullptr) {
    take_role(*replica, context_.clock.monotonic());
    fetch_service_.flush();
    fetcher_.flush();
  }
}

void ReplicaManager::Parts::end_role(Replica& replica) {
  if (replica.follower() != nullptr) {
    fetcher_.remove(replica);
  }
  replicas_.end_role(replica);
}

void ReplicaManager::Parts::end_roles() {
  for (auto& [key, replica] : replicas_.all()) {
    end_role(replica);
  }
}

void ReplicaManager::Parts::review(Replica& replica, MonotonicTime now) {
  if (replica.leader() != nullptr) {
    isr_.review(replica, now);
    fetch_service_.on_change(replica, now);
  } else {
    fetcher_.on_change(replica);
  }
}

void ReplicaManager::Parts::on_changes(const std::vector<ReplicaKey>& keys) {
  const MonotonicTime now = context_.clock.monotonic();
  for (const ReplicaKey& key : keys) {
    Replica* const replica = replicas_.find(key);
    if (replica == nullptr || replica->view() == nullptr) {
      continue;
    }
    const std::optional<Offset> damaged = replica->view()->take_change();
    if (const Status health = replica->log().health(); !health.ok()) {
      replicas_.fail_if_fatal(health.error());
      continue;
    }
    if (damaged) {
      repairs_.inspect(*replica, *damaged);
    }
    review(*replica, now);
  }
  fetch_service_.flush();
  fetcher_.flush();
}

std::vector<std::shared_ptr<ReplicaView>> ReplicaManager::Parts::set_watermarks(
    Replica::Watermark watermark) {
  isr_.set_watermark(watermark);
  const MonotonicTime now = context_.clock.monotonic();
  std::vector<std::shared_ptr<ReplicaView>> views;
  for (auto& [key, replica] : replicas_.all()) {
    if (replica.leader() != nullptr) {
      isr_.review(replica, now);
      views.push_back(replica.view());
    }
  }
  return views;
}

void ReplicaManager::Parts::tick() {
  const MonotonicTime now = context_.clock.monotonic();
  fetch_service_.tick(now);
  fetcher_.flush();
  repairs_.tick(now);
}

// A log can fail in the background, for example during compaction. A leader would then refuse all
// writes but keep its partition.
void ReplicaManager::Parts::stop_if_failed(const Replica& replica) const {
  if (const Status health = replica.log().health(); !health.ok()) {
    replicas_.fail_if_fatal(health.error());
  }
}

// The only recurring work that visits every replica. It touches none of their files.
void ReplicaManager::Parts::sweep() {
  constexpr std::uint64_t kSweepsPerDamageCheck = 5;
  std::uint64_t turn = sweeps_++;
  const MonotonicTime now = context_.clock.monotonic();
  auto snapshot = std::make_shared<ReplicaMetrics>();
  std::vector<TopicPartition> unfit;
  for (auto& [key, replica] : replicas_.all()) {
    if (replica.leader() != nullptr) {
      isr_.review(replica, now);
    }
    const bool checks_damage = turn++ % kSweepsPerDamageCheck == 0;
    if (checks_damage && replica.view() != nullptr) {
      stop_if_failed(replica);
      repairs_.check(replica);
    } else if (checks_damage) {
      take_role(replica, now);
    }
    if (unopened_.contains(key) || repairs_.blocks_followers(replica)) {
      unfit.push_back(replica.name());
    }
    snapshot->count(replica);
  }
  if (unfit != unfit_) {
    unfit_ = unfit;
    on_unfit_(std::move(unfit));
  }
  totals_.bytes_in = fetcher_.bytes_in();
  totals_.bytes_out = fetch_service_.bytes_out();
  totals_.repaired_ranges = repairs_.repaired_count();
  totals_.recopies = fetcher_.recopy_count();
  snapshot->set_totals(totals_);
  snapshot->set_disk_full(full_disk_.check());
  const MutexLock lock(metrics_mutex_);
  metrics_ = std::move(snapshot);
}

ReplicaManager::ReplicaManager(NodeContext& context, ControllerClient& controller,
                               std::function<void(std::vector<TopicPartition>)> on_unfit)
    : parts_(std::make_unique<Parts>(context, controller, std::move(on_unfit))) {}

ReplicaManager::~ReplicaManager() = default;

void ReplicaManager::start() {
  parts_->start();
}

void ReplicaManager::apply(const MetadataDelta& delta) {
  parts_->apply(delta);
}

std::vector<std::shared_ptr<ReplicaView>> ReplicaManager::hold_high_watermarks() {
  return parts_->set_watermarks(Replica::Watermark::kHold);
}

void ReplicaManager::release_high_watermarks() {
  parts_->set_watermarks(Replica::Watermark::kAdvance);
}

void ReplicaManager::close() {
  parts_->end_roles();
}

Result<std::shared_ptr<ReplicaView>> ReplicaManager::view(const TopicPartition& name) const {
  if (std::shared_ptr<ReplicaView> found = parts_->replicas().view(name)) {
    return found;
  }
  WEIR_TRY(parts_->metadata().topic_of(name));
  return Error(Errc::kClosed,
               fmt::format("node {} neither leads nor follows {}; refresh the metadata and retry",
                           parts_->id(), name.to_string()));
}

Status ReplicaManager::delete_records(const TopicPartition& name, Offset before) {
  WEIR_TRY_ASSIGN(const TopicImage topic, parts_->metadata().topic_of(name));
  WEIR_TRY(check_policy_deletes(topic));
  // No truncation can come between the checks and the change.
  return parts_->replicas().with_store([&](ReplicaStore& store) -> Status {
    const std::shared_ptr<EpochView> current = parts_->replicas().view(name);
    if (current == nullptr || !current->is_leader()) {
      return Error(Errc::kClosed,
                   fmt::format("node {} does not lead {}; refresh the metadata and retry",
                               parts_->id(), name.to_string()));
    }
    const Offset high_watermark = current->offsets().high_watermark;
    if (before < kNoOffset || before > high_watermark) {
      return Error(Errc::kOffsetOutOfRange,
                   fmt::format("records of {} below {} cannot be deleted: give 0 to its high "
                               "watermark {}, or -1 for that",
                               name.to_string(), before.value(), high_watermark.value()));
    }
    WEIR_TRY(parts_->replicas().check_unreserved(current->log()));
    return store.advance_log_start(current->log(), before == kNoOffset ? high_watermark : before);
  });
}

void ReplicaManager::collect(std::vector<MetricSample>& samples) const {
  parts_->metrics()->collect(samples);
}

}  // namespace weir::log
