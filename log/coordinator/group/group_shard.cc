#include "log/coordinator/group/group_shard.h"

#include "log/coordinator/group/group_log_lines.h"
#include "log/coordinator/group/offset_expiry.h"
#include "log/coordinator/runtime/shard_set.h"

#include <weir/runtime/internal/job_record.h>
#include <weir/runtime/internal/member_hosts.h>
#include <weir/runtime/logger.h>
#include <weir/runtime/rng.h>

#include <algorithm>
#include <chrono>
#include <utility>

namespace weir::log {
namespace {

// Member ids must differ from those of every other epoch, also on this node.
GroupConfig group_config_for(const ShardHost& host, GroupConfig config, LeaderEpoch epoch) {
  if (host.is_replicated()) {
    config.member_id_seed =
        Rng(Rng(host.seed).next() + static_cast<std::uint64_t>(epoch.value())).next();
  }
  return config;
}

}  // namespace

GroupShard::GroupShard(const ShardHost& host, std::shared_ptr<PartitionView> view,
                       const GroupShardOptions& options, LocalMembers* locals)
    : host_(host),
      options_(options),
      locals_(locals),
      log_(host, std::move(view),
           {.replay = [this](const BatchHeader& batch,
                             const RecordView& record) { return replay(batch, record); },
            .on_loaded = [this] { on_loaded(); },
            .replays_after_load = true,
            .unused_key = encode_group_key("")}),
      offsets_(host, log_),
      core_(group_config_for(host, options.groups, log_.epoch()), *this),
      elected_at_(log_.now()),
      checked_at_(elected_at_) {}

Status GroupShard::replay(const BatchHeader& batch, const RecordView& record) {
  if (loading_ && !batch.is_control()) {
    WEIR_TRY(replay_group_record(record, *loading_));
    WEIR_TRY(core_.replay(record));
  }
  return offsets_.replay(batch, record);
}

void GroupShard::on_loaded() {
  const std::map<std::string, GroupValue> loaded = *std::exchange(loading_, std::nullopt);
  for (const auto& [group, value] : loaded) {
    core_.load(group, value, now(), effects_);
  }
  core_.finish_loading(now(), effects_);
  carry_out();
  if (locals_ == nullptr || loaded.empty() || log_.view().options().read_only) {
    return;
  }
  for (const auto& [group, value] : loaded) {
    remove_former_locals(group, value);
  }
}

// They ended with the process that held the directory before. A static member may come back, and so
// may an attached one after a takeover: it still handles its partitions.
void GroupShard::remove_former_locals(const std::string& group, const GroupValue& value) {
  std::vector<LeavingMember> gone;
  for (const GroupMemberValue& member : value.members) {
    const bool has_ended =
        member.client_host == weir::internal::kInProcessHost ||
        (member.client_host == weir::internal::kAttachedHost && !locals_->awaits_attached());
    if (has_ended && !member.instance_id) {
      gone.push_back({member.member_id, std::nullopt});
    }
  }
  if (!gone.empty()) {
    core_.leave(group, gone, now(), effects_);
    carry_out();
  }
}

// --- Membership

void GroupShard::join(const JoinGroupRequest& request, Done<JoinGroupAnswer> done) {
  fire_timers();
  const RequestToken token = next_token_++;
  joins_.emplace(token, std::move(done));
  core_.join(request, token, now(), effects_);
  apply_effects();
  fire_timers();  // a group without an initial delay
}

void GroupShard::sync(const SyncGroupRequest& request, Done<SyncGroupAnswer> done) {
  fire_timers();
  const RequestToken token = next_token_++;
  syncs_.emplace(token, std::move(done));
  core_.sync(request, token, now(), effects_);
  carry_out();
}

GroupError GroupShard::heartbeat(const GroupIdentity& who) {
  fire_timers();
  return core_.heartbeat(who, now());
}

std::vector<GroupError> GroupShard::leave(const std::string& group,
                                          const std::vector<LeavingMember>& members) {
  fire_timers();
  std::vector<GroupError> answers = core_.leave(group, members, now(), effects_);
  carry_out();
  return answers;
}

void GroupShard::execute(const GroupOperation& operation, Done<> done) {
  fire_timers();
  operation(core_, now(), effects_);
  carry_out();
  log_.catch_up(std::move(done));
}

GroupSnapshot GroupShard::describe(const std::string& group) {
  fire_timers();
  GroupSnapshot snapshot = core_.snapshot(group);
  if (snapshot.state == GroupState::kDead && offsets_.has_offsets(group)) {
    snapshot.state = GroupState::kEmpty;
  }
  return snapshot;
}

std::vector<ListedGroup> GroupShard::list() {
  fire_timers();
  std::vector<ListedGroup> listed;
  for (const std::string& group : core_.groups()) {
    const GroupSnapshot snapshot = core_.snapshot(group);
    // A classic group begins with generation 0, and the other types with epoch 1.
    const std::int32_t first = snapshot.type == GroupType::kClassic ? 0 : 1;
    listed.push_back({group, snapshot.protocol_type, snapshot.state, snapshot.type,
                      has_offsets(group), snapshot.members.size(),
                      std::max(snapshot.generation - first, 0)});
  }
  for (const std::string& group : offsets_.groups()) {
    if (!core_.knows(group) && has_offsets(group)) {
      listed.push_back({group, "", GroupState::kEmpty, GroupType::kClassic, true});
    }
  }
  return listed;
}

void GroupShard::remove(const std::string& group, Done<> done) {
  fire_timers();
  erase(group, std::move(done));
}

bool GroupShard::is_writing(const std::string& group) const {
  return std::ranges::any_of(writing_, [&group](const auto& one) { return one.second == group; });
}

void GroupShard::erase(const std::string& group, Done<> done) {
  const std::set<TopicPartition> partitions = offsets_.written_partitions(group);
  const GroupSnapshot before = core_.snapshot(group);
  GroupEffects tombstone;
  const GroupError refusal = core_.remove(group, tombstone);
  if (refusal != GroupError::kNone &&
      (refusal != GroupError::kGroupIdNotFound || partitions.empty())) {
    done(code_of(refusal));
    return;
  }
  for (const GroupEffect& effect : tombstone) {
    if (const auto* record = std::get_if<AppendGroup>(&effect)) {
      core_.appended(record->id, true, now(), effects_);  // only frees the id
    }
  }
  // The other types have appended their tombstones.
  const GroupRecord record{encode_group_key(group), std::nullopt};
  if (before.type != GroupType::kClassic || append({&record, 1}) == protocol::error::kNone) {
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
                        CommitKind kind, Done<> done) {
  fire_timers();
  const GroupError refusal = core_.commit(who, offsets, false, now());
  // A generation may have begun since the member last polled.
  const bool is_kept =
      kind == CommitKind::kKept &&
      (refusal == GroupError::kRebalanceInProgress ||
       (refusal == GroupError::kIllegalGeneration && core_.is_between_assignments(who)));
  if (refusal != GroupError::kNone && !is_kept) {
    done(code_of(refusal));
    return;
  }
  offsets_.commit(who.group, offsets, {.adds_group_record = lacks_record(who.group)},
                  std::move(done));
}

// In a standalone directory, a group that never had members gets a record with its first commit.
bool GroupShard::lacks_record(const std::string& group) const {
  if (host_.is_replicated() || offsets_.has_records(group)) {
    return false;
  }
  const GroupSnapshot snapshot = core_.snapshot(group);
  return snapshot.type == GroupType::kClassic && snapshot.protocol_type.empty();
}

// A marker revokes the guard (KAFKA-14884). Markers are appended on this queue, so none can come
// between the second check and the append.
void GroupShard::commit_in_transaction(TransactionalCommit request, const VerifyPartition& verify,
                                       Done<> done) {
  const auto guard = log_.view().start_verification(request.producer.id, request.producer.epoch, 0);
  if (!guard.ok()) {
    done(protocol::error::kCoordinatorNotAvailable);
    return;
  }
  const auto asked = std::make_shared<const TransactionalCommit>(std::move(request));
  const auto on_verified = [weak = weak_from_this(), asked, number = *guard,
                            reply = std::move(done)](ErrorCode code) {
    const std::shared_ptr<GroupShard> self = weak.lock();
    if (self == nullptr || self->log_.status() != protocol::error::kNone) {
      reply(protocol::error::kNotCoordinator);
      return;
    }
    if (code != protocol::error::kNone) {
      reply(code);
      return;
    }
    const auto current =
        self->log_.view().start_verification(asked->producer.id, asked->producer.epoch, 0);
    if (!current.ok() || (current->has_value() && *current != number)) {
      reply(protocol::error::kCoordinatorNotAvailable);
    } else {
      self->commit_checked(*asked, reply);
    }
  };
  verify(log_.name(), [queue = host_.queue, on_verified](ErrorCode code) {
    queue.post([on_verified, code] { on_verified(code); });
  });
}

ErrorCode GroupShard::append_in_transaction(const TransactionalCommit& request) {
  // A refusal is reported inline. Whatever comes later concerns the marker as well.
  const auto refusal = std::make_shared<ErrorCode>(protocol::error::kNone);
  commit_checked(request, [refusal](ErrorCode code) { *refusal = code; });
  return *refusal;
}

void GroupShard::commit_checked(const TransactionalCommit& request, Done<> done) {
  fire_timers();
  if (const GroupError refusal = core_.commit(request.who, request.offsets, true, now());
      refusal != GroupError::kNone) {
    done(code_of(refusal));
    return;
  }
  offsets_.commit(request.who.group, request.offsets,
                  {.producer = {request.producer.id, request.producer.epoch, 0, true}},
                  std::move(done));
}

void GroupShard::fetch(OffsetQuery query, Done<FetchedOffsets> done) {
  const GroupIdentity who{query.group, query.member_epoch, query.member_id, std::nullopt};
  if (const GroupError refusal = core_.may_fetch_offsets(who); refusal != GroupError::kNone) {
    done(code_of(refusal), {});
    return;
  }
  // No other coordinator can exist, and a disk that is full or has failed must not stop readers.
  if (!host_.is_replicated()) {
    done(protocol::error::kNone, offsets_.fetch(query));
    return;
  }
  const bool require_stable = query.require_stable;
  Done<> respond = [this, asked = std::move(query), reply = std::move(done)](ErrorCode code) {
    // What is committed so far is a valid answer, unless it must be the latest.
    const ErrorCode status =
        asked.require_stable && code != protocol::error::kNone ? code : log_.status();
    // Java consumers before 3.9 treat COORDINATOR_NOT_AVAILABLE in this response as fatal.
    reply(status == protocol::error::kCoordinatorNotAvailable ? protocol::error::kNotCoordinator
                                                              : status,
          status == protocol::error::kNone ? offsets_.fetch(asked) : FetchedOffsets());
  };
  if (require_stable) {
    log_.confirm_leadership(std::move(respond));
  } else {
    log_.catch_up(std::move(respond));
  }
}

void GroupShard::delete_offsets(const std::string& group,
                                const std::vector<TopicPartition>& partitions, Done<> done) {
  fire_timers();
  const std::set<TopicPartition> written = offsets_.written_partitions(group);
  std::vector<TopicPartition> present;
  for (const TopicPartition& partition : partitions) {
    const GroupError refusal = core_.may_delete_offsets(group, partition.topic);
    if (refusal != GroupError::kNone && refusal != GroupError::kGroupIdNotFound) {
      done(protocol::error::kGroupSubscribedToTopic);
      return;
    }
    // A deposed leader does not know all offsets, and must fail to commit a record.
    if (host_.is_replicated() || written.contains(partition)) {
      present.push_back(partition);
    }
  }
  offsets_.forget(group, present, std::move(done));
}

void GroupShard::on_topics_removed(const std::vector<MetadataDelta::Removed>& removed) {
  if (log_.status() == protocol::error::kNone) {
    offsets_.forget_deleted_topics(removed);
  }
}

bool GroupShard::has_changelog(const std::string& group) const {
  return host_.read_metadata([&group](const MetadataImage& image) {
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

std::vector<TopicPartition> GroupShard::expired_offsets_of(const std::string& group,
                                                           const GroupSnapshot& snapshot,
                                                           Timestamp at) const {
  const std::optional<Timestamp> used_at =
      locals_ == nullptr ? elected_at_ : locals_->closed_at(group);
  // The record of an export or a backup matters most when nothing renews it.
  if (!used_at || !offsets_.in_flight(group).empty() || has_changelog(group) ||
      weir::internal::is_job_group(group)) {
    return {};
  }
  return expired_offsets(snapshot, offsets_.stored(group), *used_at, options_.offsets_retention_ms,
                         at);
}

std::size_t GroupShard::count_expiring_offsets(const std::string& group) const {
  const Timestamp soon = log_.now() + (options_.offsets_retention_ms / 4);
  return expired_offsets_of(group, core_.snapshot(group), soon).size();
}

void GroupShard::expire_offsets(const std::function<Done<std::size_t>()>& start) {
  fire_timers();
  offsets_.forget_deleted_topics({});
  for (const std::string& group : offsets_.groups()) {
    const GroupSnapshot snapshot = core_.snapshot(group);
    const std::vector<TopicPartition> expired = expired_offsets_of(group, snapshot, log_.now());
    if (expired.empty()) {
      continue;
    }
    const std::size_t stored = offsets_.stored(group).size();
    const auto report = [group, state = snapshot.state, expired, stored, reply = start(),
                         counts = host_.counts,
                         retention_ms = options_.offsets_retention_ms](ErrorCode code) {
      if (code == protocol::error::kNone) {
        counts->expired_offsets += expired.size();
        log_expired_offsets(group, state, expired, stored, retention_ms);
      }
      reply(code, code == protocol::error::kNone ? expired.size() : 0);
    };
    if (expired.size() == stored && snapshot.state == GroupState::kEmpty) {
      erase(group, report);
    } else {
      offsets_.forget(group, expired, report);
    }
  }
}

// --- Time and effects

void GroupShard::tick() {
  log_.tick();
  if (log_.status() != protocol::error::kNone) {
    return;
  }
  fire_timers();
  if (host_.is_replicated() && log_.now() - checked_at_ >= options_.offsets_check_interval_ms) {
    checked_at_ = log_.now();
    expire_offsets([] { return [](ErrorCode /*the next check tries again*/, std::size_t) {}; });
  }
}

void GroupShard::fire_timers() {
  const GroupTime at = now();
  if (locals_ != nullptr &&
      at.monotonic >= std::min(keep_alive_at_, core_.next_deadline().value_or(keep_alive_at_))) {
    keep_alive_at_ = at.monotonic + kLocalTickInterval;
    locals_->keep_alive(core_, at, effects_);
    apply_effects();
  }
  core_.tick(at, effects_);
  carry_out();
}

// A deadline that falls before the next tick gets a timer of its own.
void GroupShard::schedule_next_timer() {
  const Duration horizon =
      host_.is_replicated() ? std::chrono::milliseconds(200) : 2 * kLocalTickInterval;
  const MonotonicTime at = host_.clock.monotonic();
  const std::optional<MonotonicTime> due = core_.next_deadline();
  if (!due || *due >= wake_at_ || *due - at > horizon) {
    return;
  }
  wake_at_ = *due;
  const Duration delay = std::max<Duration>(*due - at, std::chrono::milliseconds(1));
  host_.queue.post_after(delay, [weak = weak_from_this()] {
    if (const std::shared_ptr<GroupShard> self = weak.lock()) {
      self->wake_at_ = MonotonicTime::max();
      if (self->log_.status() == protocol::error::kNone) {
        self->fire_timers();
      }
    }
  });
}

void GroupShard::carry_out() {
  apply_effects();
  schedule_next_timer();
}

void GroupShard::apply_effects() {
  for (GroupEffect& effect : std::exchange(effects_, {})) {
    if (auto* joined = std::get_if<AnswerJoin>(&effect)) {
      answer(*joined, joins_);
    } else if (auto* synced = std::get_if<AnswerSync>(&effect)) {
      answer(*synced, syncs_);
    } else if (const auto* record = std::get_if<AppendGroup>(&effect)) {
      write(*record);
    } else {
      const auto& note = std::get<GroupNote>(effect);
      log_group_note(note);
      if (locals_ != nullptr) {
        locals_->on_change(note.group);
      }
    }
  }
}

template <class Effect, class Callback>
void GroupShard::answer(Effect& effect, std::map<RequestToken, Callback>& waiting) {
  using Answer = decltype(effect.answer);
  Callback done = std::move(waiting.extract(effect.token).mapped());
  if (!effect.awaits_commit) {
    done(protocol::error::kNone, std::move(effect.answer));
    return;
  }
  log_.catch_up([reply = std::move(done), result = std::move(effect.answer)](ErrorCode code) {
    reply(code, code == protocol::error::kNone ? result : Answer());
  });
}

// After a timeout the group rebalances, and its next record supersedes this one.
void GroupShard::write(const AppendGroup& record) {
  const auto value = record.value ? std::optional(encode_group_value(*record.value)) : std::nullopt;
  const auto on_written = [this, id = record.id](ErrorCode code) {
    const std::string group = std::move(writing_.extract(id).mapped());
    if (code == protocol::error::kNotCoordinator) {
      return;  // close() answers
    }
    const Error* const cause = log_.last_error();
    if (code != protocol::error::kNone && !host_.is_replicated() && cause != nullptr &&
        cause->code() != Errc::kClosed && cause->code() != Errc::kReadOnly) {
      WEIR_WARN("record of a group could not be written group={} error=\"{}\"", group,
                cause->to_string());
    }
    core_.appended(id, code == protocol::error::kNone, now(), effects_);
    carry_out();
  };
  writing_.emplace(record.id, record.group);
  log_.append(log_.batch_of(encode_group_key(record.group), value), kShardWriteTimeout, on_written);
}

std::int16_t GroupShard::append(std::span<const GroupRecord> records) {
  BatchBuilder builder(kOffsetsBatchBytesMax);
  for (const GroupRecord& record : records) {
    RecordRef encoded{ByteView(record.key), {}, host_.clock.now(), {}};
    if (record.value) {
      encoded.value = ByteView(*record.value);
    }
    if (!builder.append(encoded)) {
      return protocol::error::kInvalidCommitOffsetSize;
    }
  }
  if (builder.empty()) {
    return protocol::error::kNone;
  }
  const auto refusal = std::make_shared<ErrorCode>(protocol::error::kNone);  // reported inline
  log_.append(builder.seal(), kShardWriteTimeout, [refusal](ErrorCode code) { *refusal = code; });
  return *refusal;
}

void GroupShard::close() {
  log_.close();
  for (const std::string& group : core_.groups()) {
    core_.unload(group, effects_);
  }
  carry_out();
}

}  // namespace weir::log
