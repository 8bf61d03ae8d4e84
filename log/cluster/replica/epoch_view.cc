#include "log/cluster/replica/epoch_view.h"

#include <weir/runtime/assert.h>

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace weir::log {
namespace {

// Ends `read` before its first batch with a wrong CRC. The read that starts there fails.
Status drop_damaged_batches(FetchResult& read) {
  for (auto batch = read.batches.begin(); batch != read.batches.end(); ++batch) {
    const Status intact = batch->verified ? Status() : verify_batch(batch->bytes.bytes).status();
    if (intact.ok()) {
      continue;
    }
    if (batch == read.batches.begin()) {
      return Error(Errc::kCorrupt, intact.error().message());
    }
    read.batches.erase(batch, read.batches.end());
    read.next_offset = read.batches.back().header.next_offset();
    break;
  }
  return {};
}

// nullopt unless a client has sent the batch with sequence numbers.
std::optional<RefusedBatches::Batch> sequences_of(ByteView batch, const AppendOptions& options) {
  if (options.origin != AppendOrigin::kClient || batch.size() < kBatchHeaderBytes) {
    return std::nullopt;
  }
  const Result<BatchHeader> header = read_batch_header(batch);
  if (!header.ok() || header->producer_id.value() < 0 || header->base_sequence < 0 ||
      header->last_offset_delta < 0) {
    return std::nullopt;
  }
  return RefusedBatches::Batch{header->producer_id, header->producer_epoch, header->base_sequence,
                               last_sequence_of(*header)};
}

}  // namespace

EpochView::EpochView(Node node, ReplicaKey key, std::shared_ptr<ReplicaLog> log, LeaderEpoch epoch,
                     Role role, std::shared_ptr<RefusedBatches> refused)
    : node_(std::move(node)),
      key_(key),
      log_(std::move(log)),
      whole_(node_.with_tiered ? node_.with_tiered(log_) : log_),
      epoch_(epoch),
      role_(role),
      refused_(std::move(refused)),
      epoch_start_(log_->offsets().log_end),
      started_(node_.clock.monotonic()),
      log_waiter_(std::make_shared<Notifier>([this] {
        notify_waiters();
        report_change();
      })) {
  log_->add_waiter(log_waiter_);
}

void EpochView::end() {
  if (has_ended_) {
    return;
  }
  if (role_ == Role::kLeader) {
    log_->resign();
  }
  log_->remove_waiter(log_waiter_);
  final_offsets_ = offsets();
  final_durable_end_ = durable_end();
  has_ended_ = true;
  notify_waiters();
}

Status EpochView::extend_leadership(LeaderEpoch epoch) {
  WEIR_TRY(log_->extend_leadership(epoch));
  epoch_ = epoch;
  return {};
}

void EpochView::set_in_sync(const LeaderState& state) {
  const MutexLock lock(isr_mutex_);
  min_isr_ = state.min_isr();
  has_followers_ = !state.followers().empty();
  in_sync_followers_.clear();
  for (const LeaderState::Follower& follower : state.followers()) {
    if (has_node(state.committed().isr, follower.id)) {
      in_sync_followers_.push_back({follower.id, follower.log_start, follower.validated_end});
    }
  }
}

std::optional<Offset> EpochView::take_change() {
  is_reported_ = false;
  const Offset damaged(damaged_offset_.exchange(-1));
  return damaged == kNoOffset ? std::nullopt : std::optional(damaged);
}

void EpochView::report_damage(Offset offset) {
  damaged_offset_ = offset.value();
  report_change();
}

void EpochView::report_change() {
  if (!is_reported_.exchange(true)) {
    node_.changes->add(key_);
  }
}

bool EpochView::has_current_high_watermark() const {
  return is_leader() && offsets().high_watermark >= epoch_start_;
}

std::int32_t EpochView::preferred_read_replica(const std::string& rack, Offset offset) const {
  // Without a quorum the followers' leases lapse too, and they would send the consumer back.
  if (rack.empty() || has_ended_ || node_.peers->is_in_rack(node_.id, rack) ||
      node_.lease->has_lapsed(node_.clock.monotonic())) {
    return kNoNode;
  }
  const MutexLock lock(isr_mutex_);
  const InSync* best = nullptr;
  for (const InSync& follower : in_sync_followers_) {
    const bool can_serve = follower.log_start <= offset && offset <= follower.end &&
                           node_.peers->state(follower.id).is_active &&
                           node_.peers->is_in_rack(follower.id, rack);
    if (can_serve && (best == nullptr || follower.end > best->end)) {
      best = &follower;
    }
  }
  return best == nullptr ? kNoNode : best->id;
}

Result<Partition::Appended> EpochView::append(SharedBytes batch, AppendOptions options) {
  const std::optional<RefusedBatches::Batch> sequences = sequences_of(batch.view(), options);
  if (!sequences) {
    return append_in_epoch(std::move(batch), options);
  }
  WEIR_TRY(refused_->check(*sequences));
  Result<Appended> appended = append_in_epoch(std::move(batch), options);
  if (!appended.ok()) {
    return refused_->note_refused(*sequences, std::move(appended).error());
  }
  refused_->note_appended(*sequences);
  return appended;
}

Result<Partition::Appended> EpochView::append_in_epoch(SharedBytes batch, AppendOptions options) {
  WEIR_TRY(check_leader());
  const LeaderEpoch epoch = epoch_;
  if (options.leader_epoch != kNoLeaderEpoch && options.leader_epoch != epoch) {
    return Error(
        Errc::kClosed,
        fmt::format("{} is in leader epoch {}, not {}; refresh the metadata and retry",
                    log_->options().name.to_string(), epoch.value(), options.leader_epoch.value()));
  }
  if (options.requires_min_isr) {
    WEIR_TRY(check_min_isr());
  }
  options.leader_epoch = epoch;
  const std::size_t bytes = batch.size();
  Result<Appended> appended = log_->append(std::move(batch), options);
  if (appended.ok()) {
    WEIR_ASSERT(appended->duplicate || appended->leader_epoch >= epoch);
    bytes_in_ += appended->duplicate ? 0 : bytes;
    report_change();
  } else if (appended.error().code() == Errc::kNoSpace) {
    has_no_space_ = true;
  }
  return appended;
}

Status EpochView::check_leader() const {
  if (has_ended_) {
    return ended();
  }
  if (role_ != Role::kLeader) {
    return Error(Errc::kClosed, fmt::format("node {} is a follower of {}; write to its leader",
                                            node_.id, log_->options().name.to_string()));
  }
  return {};
}

std::size_t EpochView::count_reachable(std::size_t enough) const {
  const MonotonicTime recently = node_.clock.monotonic() - node_.session_timeout;
  std::size_t reachable = 1;
  for (const InSync& follower : in_sync_followers_) {
    if (reachable < enough &&
        (started_ >= recently || node_.peers->state(follower.id).last_heard >= recently)) {
      ++reachable;
    }
  }
  return reachable;
}

std::size_t EpochView::reachable_isr_size() const {
  const MutexLock lock(isr_mutex_);
  return count_reachable(in_sync_followers_.size() + 1);
}

bool EpochView::is_cut_off() const {
  if (!has_other_replicas() || !node_.lease->has_lapsed(node_.clock.monotonic())) {
    return false;
  }
  const MutexLock lock(isr_mutex_);
  const std::size_t enough = std::max<std::size_t>(min_isr_, 2);  // alone, it may be deposed
  return count_reachable(enough) < enough;
}

void EpochView::note_followed(NodeId follower, MonotonicTime at) {
  const MutexLock lock(isr_mutex_);
  followed_at_[follower] = at;
}

Leadership EpochView::leadership_at(MonotonicTime time) const {
  const MonotonicTime now = node_.clock.monotonic();
  if (has_ended_) {
    return Leadership::kInDoubt;
  }
  if (now <= node_.lease->assured_until()) {
    return Leadership::kConfirmed;
  }
  const MutexLock lock(isr_mutex_);
  std::size_t unconfirmed = 0;
  std::size_t silent = 0;
  for (const InSync& follower : in_sync_followers_) {
    const auto followed = followed_at_.find(follower.id);
    if (followed == followed_at_.end() || followed->second < time) {
      ++unconfirmed;
      if (std::min(time, node_.peers->state(follower.id).last_heard) <
          now - node_.session_timeout) {
        ++silent;
      }
    }
  }
  // So many could commit without this node. A follower that still fetches may be cut off with it.
  const std::size_t enough = std::min(min_isr_, in_sync_followers_.size());
  if (unconfirmed == 0 || unconfirmed < enough) {
    return Leadership::kConfirmed;
  }
  return silent < enough ? Leadership::kUnconfirmed : Leadership::kInDoubt;
}

// Without a controller the ISR cannot shrink, so its size alone does not show that a write can be
// committed.
Status EpochView::check_min_isr() const {
  const MutexLock lock(isr_mutex_);
  const std::size_t reachable = count_reachable(min_isr_);
  if (reachable >= min_isr_) {
    return {};
  }
  return Error(Errc::kUnavailable,
               fmt::format("{} has too few in-sync replicas: the ISR has {}, of which {} can be "
                           "reached, and min.insync.replicas is {}; restart or reconnect the nodes "
                           "of its other replicas",
                           log_->options().name.to_string(), in_sync_followers_.size() + 1,
                           reachable, min_isr_));
}

Result<std::optional<std::uint64_t>> EpochView::start_verification(ProducerId id,
                                                                   ProducerEpoch epoch,
                                                                   std::int32_t base_sequence) {
  WEIR_TRY(check_leader());
  return log_->start_verification(id, epoch, base_sequence);
}

Result<FetchResult> EpochView::read(Offset from, std::size_t bytes_max, FetchIsolation isolation) {
  Result<FetchResult> result = whole_->read(from, bytes_max, isolation);
  if (has_ended_) {
    return ended();
  }
  // A consumer would fail on the CRC and start no repair. read_for_replica() has its own check.
  if (result.ok() && isolation != FetchIsolation::kLogEnd && has_other_replicas()) {
    if (Status intact = drop_damaged_batches(*result); !intact.ok()) {
      result = std::move(intact).error();
    }
  }
  if (result.ok()) {
    result->leader_epoch = epoch_;
  } else if (result.error().code() == Errc::kCorrupt && from >= log_->offsets().log_start) {
    report_damage(from);
  }
  return result;
}

Result<std::optional<Offset>> EpochView::offset_for_time(Timestamp time) {
  Result<std::optional<Offset>> found = whole_->offset_for_time(time);
  if (has_ended_) {
    return ended();
  }
  return found;
}

std::optional<Offset> EpochView::epoch_end_offset(LeaderEpoch epoch) const {
  const std::optional<Offset> found = log_->epoch_end_offset(epoch);
  return has_ended_ ? std::nullopt : found;
}

PartitionOffsets EpochView::offsets() const {
  PartitionOffsets current = whole_->offsets();
  current.leader_epoch = epoch_;
  return has_ended_ ? final_offsets_ : current;
}

Offset EpochView::durable_end() const {
  const Offset current = log_->durable_end();
  return has_ended_ ? final_durable_end_ : current;
}

Status EpochView::health() const {
  return has_ended_ ? Status(ended()) : log_->health();
}

void EpochView::add_waiter(std::shared_ptr<Notifier> waiter) {
  const MutexLock lock(waiters_mutex_);
  waiters_.push_back(std::move(waiter));
}

void EpochView::remove_waiter(const std::shared_ptr<Notifier>& waiter) {
  const MutexLock lock(waiters_mutex_);
  if (const auto found = std::ranges::find(waiters_, waiter); found != waiters_.end()) {
    waiters_.erase(found);
  }
}

void EpochView::notify_waiters() {
  const MutexLock lock(waiters_mutex_);
  for (const std::shared_ptr<Notifier>& waiter : waiters_) {
    waiter->notify();
  }
}

Error EpochView::ended() const {
  return Error(Errc::kClosed,
               fmt::format("leader epoch {} of {} has ended on node {}; refresh the metadata and "
                           "retry",
                           epoch_.load().value(), log_->options().name.to_string(), node_.id));
}

}  // namespace weir::log
