#include "log/cluster/node/group_shard.h"

#include "log/coordinator/group/group_log_lines.h"
#include "log/coordinator/group/offset_expiry.h"

#include <weir/runtime/rng.h>

#include <algorithm>
#include <chrono>
#include <utility>

namespace weir::log {
namespace {

// Member ids must differ from those of every other epoch, also on this node.
GroupConfig group_config_for(const ShardContext& context, LeaderEpoch epoch) {
  GroupConfig config = context.options.groups.groups;
  config.member_id_seed =
      Rng(Rng(context.seed).next() + static_cast<std::uint64_t>(epoch.value())).next();
  return config;
}

}  // namespace

GroupShard::GroupShard(const ShardContext& context, std::shared_ptr<ReplicaView> view)
    : context_(context),
      log_(context, std::move(view),
           {.replay = [this](const BatchHeader& batch,
                             const RecordView& record) { return replay(batch, record); },
            .on_loaded = [this] { on_loaded(); },
            .replays_after_load = true,
            .unused_key = encode_group_key("")}),
      offsets_(context, log_),
      core_(group_config_for(context, log_.epoch())),
      elected_at_(log_.now()),
      checked_at_(elected_at_) {}

Status GroupShard::replay(const BatchHeader& batch, const RecordView& record) {
  if (loading_ && !batch.is_control()) {
    WEIR_TRY(replay_group_record(record, *loading_));
  }
  return offsets_.replay(batch, record);
}

void GroupShard::on_loaded() {
  for (const auto& [group, value] : *loading_) {
    core_.load(group, value, now(), effects_);
  }
  loading_.reset();
  carry_out();
}

// --- Membership

void GroupShard::join(const JoinGroupRequest& request, Done<JoinGroupAnswer> done) {
  fire_timers();
  const RequestToken token = next_token_++;
  joins_.emplace(token, std::move(done));
  core_.join(request, token, now(), effects_);
  fire_timers();
}

void GroupShard::sync(const SyncGroupRequest& request, Done<SyncGroupAnswer> done) {
  fire_timers();
  const RequestToken token = next_token_++;
  syncs_.emplace(token, std::move(done));
  core_.sync(request, token, now(), effects_);
  carry_out();
}

ErrorCode GroupShard::heartbeat(const GroupIdentity& who) {
  fire_timers();
  return code_of(core_.heartbeat(who, now()));
}

std::vector<GroupError> GroupShard::leave(const std::string& group,
                                          const std::vector<LeavingMember>& members) {
  fire_timers();
  std::vector<GroupError> answers = core_.leave(group, members, now(), effects_);
  carry_out();
  return answers;
}

GroupSnapshot GroupShard::describe(const std::string& group) const {
  GroupSnapshot snapshot = core_.snapshot(group);
  if (snapshot.state == GroupState::kDead && offsets_.has_offsets(group)) {
    snapshot.state = GroupState::kEmpty;
  }
  return snapshot;
}

std::vector<ListedGroup> GroupShard::list() const {
  std::vector<ListedGroup> listed;
  for (const std::string& group : core_.groups()) {
    const GroupSnapshot snapshot = core_.snapshot(group);
    listed.push_back({group, snapshot.protocol_type, snapshot.state});
  }
  for (const std::string& group : offsets_.groups()) {
    if (!core_.knows(group) && offsets_.has_offsets(group)) {
      listed.push_back({group, "", GroupState::kEmpty});
    }
  }
  return listed;
}

void GroupShard::remove(const std::string& group, Done<> done) {
  fire_timers();
  erase(group, std::move(done));
}

void GroupShard::erase(const std::string& group, Done<> done) {
  std::set<TopicPartition> partitions = offsets_.in_flight(group);
  for (const OffsetTable::Stored& offset : offsets_.stored(group)) {
    partitions.insert(offset.partition);
  }
  const GroupSnapshot before = core_.snapshot(group);
  GroupEffects tombstone;
  const GroupError refusal = core_.remove(group, tombstone);
  if (refusal == GroupError::kNonEmptyGroup ||
      (refusal == GroupError::kGroupIdNotFound && partitions.empty())) {
    done(code_of(refusal));
    return;
  }
  for (const GroupEffect& effect : tombstone) {
    core_.appended(std::get<AppendGroup>(effect).id, true, now(), effects_);  // only frees the id
  }
  const Offset end = log_.append(log_.batch_of(encode_group_key(group), std::nullopt),
                                 kShardWriteTimeout, [](ErrorCode /*reported by forget()*/) {});
  if (end != kNoOffset) {
    offsets_.forget(group, {partitions.begin(), partitions.end()}, std::move(done));
    return;
  }
  if (refusal == GroupError::kNone) {  // the log still has the group
    core_.load(group, {before.protocol_type, before.generation, {}, {}, before.state_timestamp, {}},
               now(), effects_);
  }
  done(protocol::error::kCoordinatorNotAvailable);
}

// --- Offsets

void GroupShard::commit(const GroupIdentity& who, const std::vector<PartitionOffset>& offsets,
                        Done<> done) {
  fire_timers();
  if (const GroupError refusal = core_.commit(who, false, now()); refusal != GroupError::kNone) {
    done(code_of(refusal));
    return;
  }
  offsets_.commit(who.group, offsets, {}, std::move(done));
}

void GroupShard::commit_in_transaction(TransactionalCommit request, TransactionVerifier& verifier,
                                       Done<> done) {
  const auto guard = log_.view().start_verification(request.producer.id, request.producer.epoch, 0);
  if (!guard.ok()) {
    done(protocol::error::kCoordinatorNotAvailable);
    return;
  }
  const auto shared = std::make_shared<const TransactionalCommit>(std::move(request));
  const auto on_verified = [weak = weak_from_this(), shared, number = *guard,
                            reply = std::move(done)](ErrorCode code) {
    const std::shared_ptr<GroupShard> self = weak.lock();
    if (self == nullptr || self->log_.status() != protocol::error::kNone) {
      reply(protocol::error::kNotCoordinator);
    } else if (code != protocol::error::kNone) {
      reply(code);
    } else {
      self->commit_verified(*shared, number, reply);
    }
  };
  verifier.verify(shared->transactional_id, shared->producer, {log_.name()}, on_verified);
}

// A marker revokes the guard (KAFKA-14884). Markers are appended on this queue, so none can come
// between the check and the append.
void GroupShard::commit_verified(const TransactionalCommit& request,
                                 std::optional<std::uint64_t> guard, Done<> done) {
  const ProducerIdAndEpoch& producer = request.producer;
  const auto current = log_.view().start_verification(producer.id, producer.epoch, 0);
  if (!current.ok() || (current->has_value() && *current != guard)) {
    done(protocol::error::kCoordinatorNotAvailable);
    return;
  }
  fire_timers();
  if (const GroupError refusal = core_.commit(request.who, true, now());
      refusal != GroupError::kNone) {
    done(code_of(refusal));
    return;
  }
  offsets_.commit(request.who.group, request.offsets, {producer.id, producer.epoch, 0, true},
                  std::move(done));
}

void GroupShard::fetch(OffsetQuery query, Done<FetchedOffsets> done) {
  const bool require_stable = query.require_stable;
  Done<> answer = [this, asked = std::move(query), reply = std::move(done)](ErrorCode code) {
    // What is committed so far is a valid answer, unless it must be the latest.
    const ErrorCode status =
        asked.require_stable && code != protocol::error::kNone ? code : log_.status();
    // Java consumers before 3.9 treat COORDINATOR_NOT_AVAILABLE in this response as fatal.
    reply(status == protocol::error::kCoordinatorNotAvailable ? protocol::error::kNotCoordinator
                                                              : status,
          status == protocol::error::kNone ? offsets_.fetch(asked) : FetchedOffsets());
  };
  if (require_stable) {
    log_.confirm_leadership(std::move(answer));
  } else {
    log_.catch_up(std::move(answer));
  }
}

void GroupShard::delete_offsets(const std::string& group,
                                const std::vector<TopicPartition>& partitions, Done<> done) {
  fire_timers();
  for (const TopicPartition& partition : partitions) {
    const GroupError refusal = core_.may_delete_offsets(group, partition.topic);
    if (refusal != GroupError::kNone && refusal != GroupError::kGroupIdNotFound) {
      done(protocol::error::kGroupSubscribedToTopic);
      return;
    }
  }
  offsets_.forget(group, partitions, std::move(done));
}

void GroupShard::on_topics_removed(const std::vector<MetadataDelta::Removed>& removed) {
  if (log_.status() == protocol::error::kNone) {
    offsets_.forget_deleted_topics(removed);
  }
}

bool GroupShard::has_changelog(const std::string& group) const {
  return context_.metadata.read([&group](const MetadataImage& image) {
    const std::string prefix = group + '-';
    for (auto topic = image.topics().lower_bound(prefix);
         topic != image.topics().end() && topic->first.starts_with(prefix); ++topic) {
      if (is_changelog_of(group, topic->first)) {
        return true;
      }
    }
    return false;
  });
}

void GroupShard::expire_offsets(const std::string& group) {
  const std::int64_t retention_ms = context_.options.groups.offsets_retention_ms;
  const GroupSnapshot snapshot = core_.snapshot(group);
  const std::vector<OffsetTable::Stored> stored = offsets_.stored(group);
  const std::vector<TopicPartition> expired =
      expired_offsets(snapshot, stored, elected_at_, retention_ms, log_.now());
  if (expired.empty() || has_changelog(group) || !offsets_.in_flight(group).empty()) {
    return;
  }
  const auto report = [group, state = snapshot.state, expired, count = stored.size(),
                       retention_ms](ErrorCode code) {
    if (code == protocol::error::kNone) {
      log_expired_offsets(group, state, expired, count, retention_ms);
    }
  };
  if (expired.size() == stored.size() && snapshot.state == GroupState::kEmpty) {
    erase(group, report);
  } else {
    offsets_.forget(group, expired, report);
  }
}

// --- Time and effects

void GroupShard::tick() {
  log_.tick();
  if (log_.status() != protocol::error::kNone) {
    return;
  }
  fire_timers();
  schedule_next_timer();
  if (log_.now() - checked_at_ >= context_.options.groups.offsets_check_interval_ms) {
    checked_at_ = log_.now();
    offsets_.forget_deleted_topics({});
    for (const std::string& group : offsets_.groups()) {
      expire_offsets(group);
    }
  }
}

void GroupShard::fire_timers() {
  core_.tick(now(), effects_);
  carry_out();
}

// A deadline that falls before the next tick gets a timer of its own.
void GroupShard::schedule_next_timer() {
  constexpr auto kHorizon = std::chrono::milliseconds(200);
  const MonotonicTime at = context_.clock.monotonic();
  const std::optional<MonotonicTime> due = core_.next_deadline();
  if (!due || *due >= wake_at_ || *due - at > kHorizon) {
    return;
  }
  wake_at_ = *due;
  const Duration delay = std::max<Duration>(*due - at, std::chrono::milliseconds(1));
  context_.queue.post_after(delay, [weak = weak_from_this()] {
    if (const std::shared_ptr<GroupShard> self = weak.lock()) {
      self->wake_at_ = MonotonicTime::max();
      if (self->log_.status() == protocol::error::kNone) {
        self->fire_timers();
        self->schedule_next_timer();
      }
    }
  });
}

void GroupShard::carry_out() {
  for (GroupEffect& effect : std::exchange(effects_, {})) {
    if (auto* joined = std::get_if<AnswerJoin>(&effect)) {
      joins_.extract(joined->token).mapped()(protocol::error::kNone, std::move(joined->answer));
    } else if (auto* synced = std::get_if<AnswerSync>(&effect)) {
      syncs_.extract(synced->token).mapped()(protocol::error::kNone, std::move(synced->answer));
    } else if (const auto* record = std::get_if<AppendGroup>(&effect)) {
      write(*record);
    } else {
      log_group_note(std::get<GroupNote>(effect));
    }
  }
}

// After a timeout the group rebalances, and its next record supersedes this one.
void GroupShard::write(const AppendGroup& record) {
  const auto value = record.value ? std::optional(encode_group_value(*record.value)) : std::nullopt;
  log_.append(log_.batch_of(encode_group_key(record.group), value), kShardWriteTimeout,
              [this, id = record.id](ErrorCode code) {
                if (code != protocol::error::kNotCoordinator) {  // otherwise close() answers
                  core_.appended(id, code == protocol::error::kNone, now(), effects_);
                  carry_out();
                }
              });
}

void GroupShard::close() {
  log_.close();
  for (const std::string& group : core_.groups()) {
    core_.unload(group, effects_);
  }
  carry_out();
}

}  // namespace weir::log
