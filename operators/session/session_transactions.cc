#include "operators/session/session_transactions.h"

#include "operators/commit/lane_map_topic.h"
#include "operators/commit/state_topics.h"
#include "operators/session/lane_stamps.h"
#include "operators/session/quarantine.h"

#include <weir/runtime/assert.h>
#include <weir/runtime/clock.h>

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

namespace weir::internal {

namespace {

constexpr Duration kGenerationLagMax = std::chrono::seconds(10);

// Whether a new transaction or a new assignment can succeed where a write has failed.
bool is_transient(Errc code) {
  return is_fence(code) || code == Errc::kInvalidTxnState ||
         (is_retriable(code) && !is_shortage(code));
}

// Of a lane map with its offset; nothing above the offset: kNoOffset.
Offset reach_of(const LaneMap& map) {
  return map.last >= map.base ? map.last : kNoOffset;
}

Error fenced() {
  return {Errc::kFenced,
          "another processor has its transactional id now (transactional_id: each that runs at the "
          "same time needs its own)"};
}

Error took_too_long() {
  return {Errc::kTimedOut,
          "a transaction took longer than transaction.timeout.ms and was aborted; the next one has "
          "its effects"};
}

}  // namespace

SessionTransactions::SessionTransactions(Backend& log, SessionShared& shared,
                                         std::unique_ptr<Group> group)
    : log_(log),
      options_(shared.options),
      topics_(shared.topics),
      stamps_(shared.host.stamps),
      group_(std::move(group)),
      producer_(log, *group_, shared),
      positions_(log, shared.clock, options_.group) {}

Status SessionTransactions::join(std::vector<std::string> topics, std::string user_data,
                                 GroupListener& listener) {
  WEIR_TRY(producer_.start());
  return group_->join(std::move(topics), std::move(user_data), listener);
}

void SessionTransactions::own(std::shared_ptr<SessionPartition> partition) {
  Owned& owned = owned_[partition->read_from()];
  owned.partition = std::move(partition);
}

// --- What was committed before

Status SessionTransactions::adopt(const TopicPartition& partition,
                                  std::optional<CommittedOffset>& committed) {
  Owned owned{.partition = {}, .committed = {}, .stored = committed};
  if (options_.has_state && !options_.skips_applied &&
      !redriven_input(options_, partition).has_value()) {
    WEIR_TRY_ASSIGN(
        const bool is_corrected,
        positions_.correct(partition, changelog_of(options_, partition.topic), committed));
    if (is_corrected) {
      owned.stored.reset();
    }
  }
  if (committed.has_value()) {
    WEIR_TRY(put_lane_map_back(log_, options_.group, partition, *committed));
    owned.committed = *committed;
  }
  const Result<CommitMetadata> metadata = decode_commit_metadata(owned.committed.metadata);
  if (metadata.ok() && !metadata->lane_map.empty()) {
    WEIR_TRY_ASSIGN(const LaneMap map, decode_lane_map(metadata->lane_map));
    owned.ahead = reach_of(map);
    if (map.form == LaneMap::Form::kSessions && map.extractor != lane_map_extractor(options_) &&
        owned.ahead != kNoOffset) {
      return Error(
          Errc::kInvalidConfig,
          fmt::format(
              "the lane map of {} was written with another definition of sessions "
              "(extractor_id, session.null.session), and without it finished "
              "records would be handled twice: drain the input with the previous definition first",
              partition.to_string()));
    }
  }
  // What an assignment that failed has left is out of date.
  if (Owned& entry = owned_[partition]; entry.partition == nullptr) {
    entry = std::move(owned);
  }
  return {};
}

Result<std::vector<std::optional<CommittedOffset>>> SessionTransactions::committed(
    std::span<const TopicPartition> partitions) {
  WEIR_TRY(settle());
  WEIR_TRY_ASSIGN(const bool is_new_generation, producer_.follow_generation());
  if (is_new_generation) {
    refused_since_.reset();
  }
  if (!partitions.empty()) {
    producer_.fence_departed();
  }
  auto found = group_->committed_stable(partitions);
  WEIR_TRY(found.status());
  for (std::size_t i = 0; i < partitions.size(); ++i) {
    WEIR_TRY(adopt(partitions[i], (*found)[i]));
  }
  return found;
}

// --- A transaction

Result<std::optional<SessionTransactions::Part>> SessionTransactions::make_part(
    const PartitionOffset& offset) {
  const auto at = owned_.find(offset.first);
  WEIR_ASSERT(at != owned_.end() && at->second.partition != nullptr);
  const Owned& owned = at->second;
  Part part{.source = offset.first,
            .partition = owned.partition,
            .offset = offset.second,
            .lane_map = {},
            .records = {}};
  CommitReach reach{offset.second.offset, {}};
  WEIR_TRY_ASSIGN(CommitMetadata metadata, decode_commit_metadata(offset.second.metadata));
  if (stamps_ != nullptr) {
    metadata.order = stamps_->progress(offset.first, offset.second.offset);
    part.offset.metadata = encode_commit_metadata(metadata);
  }
  if (!metadata.lane_map.empty()) {
    WEIR_TRY_ASSIGN(LaneMap map, decode_lane_map(metadata.lane_map));
    if (is_exactly_once(options_) && options_.transaction == SessionTransaction::kPrefix) {
      cut_above(map, owned.ahead);
      metadata.lane_map = encode_lane_map({&map, 1}, kLaneMapBytesMax);
      part.offset.metadata = encode_commit_metadata(metadata);
    }
    part.ahead = reach_of(map);
    if (part.ahead != kNoOffset) {
      reach.ahead.emplace(std::move(map));
    }
  }
  const bool has_map_topic = is_exactly_once(options_) && !owned.partition->redrive.has_value();
  if (has_map_topic || keeps_maps_in_topic_ ||
      part.offset.metadata.size() > kCommitMetadataBytesMax) {
    part.lane_map = take_lane_map(metadata);
    part.offset.metadata = encode_commit_metadata(metadata);
  }
  // The engine's LaneMapWindow prevents this, unless the short hashes of two sessions collide.
  if (options_.lanes.batch_records_max > 1 && owned.partition->pending.splits_batch(reach)) {
    return Error(Errc::kIo, "a commit of " + offset.first.to_string() + " would split a batch");
  }
  part.records = owned.partition->pending.take(std::move(reach));
  part.changes = last_writes(part.records);
  if (part.records.empty() && part.offset == owned.committed) {
    return std::optional<Part>();
  }
  return std::optional<Part>(std::move(part));
}

Status SessionTransactions::send_outputs(const Part& part) {
  for (const OutputRecord* output : ordered_outputs(part.records)) {
    WEIR_TRY(producer_.send(*output));
  }
  return {};
}

// Redriven records repeat the position of their input, because compaction may remove its last copy.
Headers SessionTransactions::position_of(const Part& part, const std::vector<Part>& parts) const {
  const SessionPartition& partition = *part.partition;
  const auto headers = [&](const CommittedOffset& commit, ByteView lane_map) {
    return state_position_headers(partition.source_id, partition.source.partition, commit,
                                  lane_map);
  };
  if (const auto input = std::ranges::find(parts, partition.source, &Part::source);
      input != parts.end()) {
    return headers(input->offset, input->lane_map);
  }
  const auto input = owned_.find(partition.source);
  return input != owned_.end() && !input->second.committed.metadata.empty()
             ? headers(input->second.committed, {})
             : Headers();
}

Status SessionTransactions::send_state(Part& part, const std::vector<Part>& parts) {
  if (part.changes.empty()) {
    return {};
  }
  const TopicPartition& changelog = part.partition->state->changelog();
  WEIR_TRY_ASSIGN(const SinkTopic topic, producer_.handle(changelog));
  part.changelog_end.topic = topic;  // a later part may reopen a topic that has grown
  const Headers position = position_of(part, parts);
  RecordRef& last = part.changes.back();
  last.headers = position.view();
  if (!topics_.check(part.partition->changelog, last).ok()) {
    last.headers = {};  // the record has no room for them
  }
  Status sent = producer_.committer().send(topic, changelog.partition, part.changes);
  last.headers = {};
  return sent;
}

Status SessionTransactions::send_lane_map(const Part& part) {
  if (part.lane_map.empty()) {
    return {};
  }
  if (!is_exactly_once(options_) || part.partition->redrive.has_value()) {
    WEIR_TRY(ensure_lane_map_topic(log_.admin(), options_.group, part.source.topic,
                                   options_.replication_factor));
  }
  const TopicPartition maps{lane_map_topic_of(options_.group, part.source.topic),
                            part.source.partition};
  WEIR_TRY_ASSIGN(const SinkTopic topic, producer_.handle(maps));
  const RecordRef record{.key = kLaneMapKey, .value = ByteView(part.lane_map), .headers = {}};
  return producer_.committer().send(topic, maps.partition, {&record, 1});
}

Status SessionTransactions::send_effects(Part& part, const std::vector<Part>& parts) {
  if (part.partition != nullptr && part.partition->types != nullptr) {
    WEIR_TRY(part.partition->types->record());
  }
  WEIR_TRY(send_outputs(part));
  WEIR_TRY(send_state(part, parts));
  return send_lane_map(part);
}

Status SessionTransactions::send_offsets(const std::vector<Part>& parts,
                                         const GroupMetadata& member) {
  std::vector<PartitionOffset> offsets;
  offsets.reserve(parts.size());
  for (const Part& part : parts) {
    offsets.emplace_back(part.source, part.offset);
  }
  return producer_.committer().send_offsets(offsets, member);
}

// A checkpoint needs its position in the changelog.
Status SessionTransactions::find_changelog_ends(std::vector<Part>& parts) {
  std::vector<FlushedPartition> ends;
  for (Part& part : parts) {
    if (part.changes.empty() || !part.partition->state->has_checkpoints()) {
      continue;
    }
    if (ends.empty()) {
      WEIR_TRY_ASSIGN(ends, producer_.committer().flush());
    }
    const TopicPartition& changelog = part.partition->state->changelog();
    const auto found = std::ranges::find_if(ends, [&](const FlushedPartition& flushed) {
      return flushed.topic == part.changelog_end.topic && flushed.partition == changelog.partition;
    });
    if (found == ends.end()) {
      return Error(Errc::kInternal, "the log did not report the end of " + changelog.to_string());
    }
    part.changelog_end = *found;
  }
  return {};
}

Status SessionTransactions::write(std::vector<Part>& parts) {
  if (Status begun = producer_.committer().begin(); !begun.ok()) {
    const Errc code = begun.error().code();
    const bool may_recover =
        is_retriable(code) || (is_fence(code) && !producer_.has_configured_id());
    return may_recover ? std::move(begun) : fail(begun.error());
  }
  for (Part& part : parts) {
    if (const Status sent = send_effects(part, parts); !sent.ok()) {
      if (is_transient(sent.error().code())) {
        return abort_after(sent.error());
      }
      abort().ignore("the next owner aborts it");
      return fail(sent.error());
    }
  }
  if (const Status flushed = find_changelog_ends(parts); !flushed.ok()) {
    return abort_after(flushed.error());
  }
  const GroupMetadata member = group_->metadata();
  // The log does not fence offsets that come without a member id and a generation.
  const Status sent =
      member.member_id.empty() || member.generation < 0
          ? Error(Errc::kFenced, "no member of group " + options_.group + " any more")
          : send_offsets(parts, member);
  if (!sent.ok()) {
    WEIR_TRY(abort());
    return handle_refused_offsets(parts, sent.error());
  }
  refused_since_.reset();
  return end(parts);
}

Status SessionTransactions::handle_refused_offsets(const std::vector<Part>& parts,
                                                   const Error& error) {
  const Errc code = error.code();
  if (code == Errc::kInvalidArgument) {
    return handle_invalid_offsets(parts, error);
  }
  const bool is_retried =
      code == Errc::kInvalidTxnState || (code == Errc::kFenced && may_be_rebalancing());
  return is_retried ? Error(Errc::kTimedOut, error.to_string()) : error;
}

// The broker's offset.metadata.max.bytes may be lower than the default. The engine would retry
// without the lane maps, and the records that they name would be applied twice after a restart.
Status SessionTransactions::handle_invalid_offsets(const std::vector<Part>& parts,
                                                   const Error& error) {
  if (std::ranges::all_of(parts, [](const Part& part) { return part.ahead == kNoOffset; })) {
    return error;
  }
  const bool has_inline_map = std::ranges::any_of(
      parts, [](const Part& part) { return part.ahead != kNoOffset && part.lane_map.empty(); });
  if (std::exchange(keeps_maps_in_topic_, true) || (is_exactly_once(options_) && !has_inline_map)) {
    return fail(error);
  }
  return Error(Errc::kTimedOut, error.to_string());  // the engine retries this code
}

// During a cooperative rebalance, Kafka refuses the offsets of a member that has yet to learn the
// new generation. Rejoining at once would start another rebalance, with the same effect on the
// other members. If the partitions are really lost, the next poll reports it.
bool SessionTransactions::may_be_rebalancing() {
  const MonotonicTime now = system_clock().monotonic();
  refused_since_ = refused_since_.value_or(now);
  return log_.is_shared() && now - *refused_since_ < kGenerationLagMax;
}

// Who is not a member any more gets its partitions anew; whose transactional id has another owner
// must end. Offsets that come from no member are refused for the second reason alone.
Status SessionTransactions::judge_fence(const std::vector<Part>& parts, Status refused) {
  WEIR_TRY(producer_.committer().begin());
  const Status sent = send_offsets(parts, {.group_id = options_.group, .member_id = {}});
  WEIR_TRY(abort());
  if (!sent.ok() && sent.error().code() == Errc::kFenced) {
    return fail(fenced());
  }
  return refused.error().code() == Errc::kFenced ? std::move(refused) : took_too_long();
}

Status SessionTransactions::end(std::vector<Part>& parts) {
  Status ended = producer_.committer().end(true).status();
  if (ended.ok()) {
    return mark_committed(parts);
  }
  if (producer_.committer().is_undecided()) {
    undecided_ = std::exchange(parts, {});
    return ended;
  }
  return abort_after(ended.error());
}

Status SessionTransactions::abort_after(const Error& error) {
  WEIR_TRY(abort());
  const Errc code = error.code();
  if (code == Errc::kInvalidTxnState) {
    return Error(Errc::kTimedOut, error.to_string());  // the engine retries this code
  }
  const bool may_pass = is_transient(code) || (is_shortage(code) && !is_exactly_once(options_));
  return may_pass ? Status(error) : fail(error);
}

Status SessionTransactions::mark_committed(std::vector<Part>& parts) {
  Status applied;
  for (Part& part : std::exchange(parts, {})) {
    const auto at = owned_.find(part.source);
    // The checkpoint of a released store may be in use by the next assignment.
    const bool is_owned = at != owned_.end() && at->second.partition == part.partition;
    if (is_owned && applied.ok() && !part.changes.empty()) {
      applied = part.partition->state->apply(part.changes, part.changelog_end);
    }
    if (!is_owned || !applied.ok()) {
      part.partition->pending.put_back(
          std::move(part.records));  // running handlers still read them
      continue;
    }
    part.partition->pending.settle(std::move(part.records));
    at->second.stored = part.offset;
    at->second.committed = std::move(part.offset);
    at->second.ahead = part.ahead;
  }
  return applied.ok() ? Status() : fail(applied.error());
}

Status SessionTransactions::abort() {
  Status aborted = producer_.committer().settle().status();
  return producer_.committer().is_fenced() && producer_.has_configured_id() ? fail(fenced())
                                                                            : aborted;
}

Status SessionTransactions::settle() {
  WEIR_TRY(Status(failure_));
  if (!producer_.is_open()) {
    return {};
  }
  if (undecided_.empty()) {
    Status aborted = abort();
    if (aborted.ok() || !is_fence(aborted.error().code()) || producer_.has_configured_id()) {
      return aborted;
    }
    producer_.discard();
    return {};
  }
  const Result<bool> is_committed = producer_.committer().settle();
  if (!is_committed.ok()) {
    // Once the producer is fenced, only a restore can tell what was committed.
    const Errc code = is_committed.error().code();
    if (is_fence(code) && log_.is_shared() && !producer_.has_configured_id()) {
      return abandon_undecided(is_committed.error());
    }
    return is_retriable(code) ? is_committed.status() : fail(is_committed.error());
  }
  if (*is_committed) {
    return mark_committed(undecided_);
  }
  put_back(undecided_);
  return {};
}

// The next owner has fenced this member. kFenced makes the engine release the partitions, and their
// next restore reads whatever was committed.
Status SessionTransactions::abandon_undecided(const Error& error) {
  const auto is_owned = [](const Part& part) { return !part.partition->is_retired; };
  if (std::ranges::any_of(undecided_, is_owned)) {
    return Error(Errc::kFenced, error.message());
  }
  put_back(undecided_);
  producer_.discard();
  return {};
}

void SessionTransactions::put_back(std::vector<Part>& parts) {
  for (Part& part : std::exchange(parts, {})) {
    part.partition->pending.put_back(std::move(part.records));
  }
}

// Never an error that another commit could mend, nor one that a shorter lane map could.
Status SessionTransactions::fail(const Error& error) {
  if (failure_.ok()) {
    const Errc code = error.code();
    const bool is_mendable = is_retriable(code) || code == Errc::kInvalidArgument ||
                             (is_fence(code) && !producer_.has_configured_id());
    failure_ = Error(is_mendable ? Errc::kIo : code,
                     fmt::format("the transactions of group {} cannot continue and uncommitted "
                                 "work is discarded; close and reopen the session processor: {}",
                                 options_.group, error.to_string()));
  }
  return failure_;
}

Status SessionTransactions::commit(std::span<const PartitionOffset> offsets) {
  WEIR_TRY(settle());
  std::vector<Part> parts;
  for (const PartitionOffset& offset : offsets) {
    Result<std::optional<Part>> part = make_part(offset);
    if (!part.ok()) {
      put_back(parts);
      return fail(std::move(part).error());
    }
    if (part->has_value()) {
      parts.push_back(std::move(**part));
    }
  }
  return commit_parts(parts);
}

// The unchanged offsets are committed again, so that the group fences a previous owner. A pending
// write of an expired key is committed later and therefore survives.
Status SessionTransactions::expire_state() {
  if (!producer_.is_open() || !undecided_.empty() || !failure_.ok()) {
    return settle().ok() ? Status() : failure_;
  }
  std::vector<Part> parts;
  for (const auto& [source, owned] : owned_) {
    if (owned.partition == nullptr || !owned.stored.has_value()) {
      continue;
    }
    WEIR_TRY_ASSIGN(std::vector<StateWrite> expired, owned.partition->state->find_expired());
    for (auto other = owned_.begin(); !expired.empty() && other != owned_.end(); ++other) {
      const std::shared_ptr<SessionPartition>& relative = other->second.partition;
      if (relative != nullptr && relative->state == owned.partition->state) {
        WEIR_TRY(Quarantine::spare(*relative, expired));
      }
    }
    if (!expired.empty()) {
      parts.push_back(
          {source, owned.partition, *owned.stored, {}, owned.ahead, {}, std::move(expired)});
    }
  }
  for (Part& part : parts) {
    std::ranges::transform(part.expired, std::back_inserter(part.changes), &StateWrite::ref);
  }
  if (!parts.empty() && settle().ok()) {
    commit_parts(parts).ignore("the next sweep finds the keys again");
  }
  return failure_;
}

Status SessionTransactions::commit_parts(std::vector<Part>& parts) {
  if (parts.empty()) {
    return {};
  }
  if (!producer_.is_open()) {
    put_back(parts);
    return Error(Errc::kFenced, "the producer of group " + options_.group + " was fenced");
  }
  const auto is_fenced = [this](const Status& status) {
    return !status.ok() && is_fence(status.error().code()) && failure_.ok() &&
           !producer_.committer().is_fenced();
  };
  Status done = write(parts);
  if (is_fenced(done)) {
    done = write(parts);  // it took too long, perhaps
  }
  if (is_fenced(done) && producer_.has_configured_id()) {
    done = judge_fence(parts, std::move(done));
  } else if (!done.ok() && failure_.ok() && is_fence(done.error().code())) {
    done = Error(Errc::kFenced, done.error().message());  // the engine rejoins the group
    producer_.discard();
  }
  put_back(parts);
  return done;
}

}  // namespace weir::internal
