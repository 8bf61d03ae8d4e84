#include "operators/session/session_transactions.h"

#include "operators/session/lane_map_topic.h"
#include "operators/session/state_topics.h"

#include <weir/runtime/assert.h>
#include <weir/runtime/clock.h>
#include <weir/runtime/thread_annotations.h>

#include <fmt/core.h>

#include <algorithm>
#include <chrono>
#include <ranges>
#include <string_view>
#include <unordered_set>
#include <utility>

namespace weir::internal {

namespace {

// Another owner's transaction is aborted when its time is over (transaction.timeout.ms).
constexpr Duration kStableMax = std::chrono::minutes(5);
constexpr Duration kLookAgain = std::chrono::milliseconds(20);

// Of a lane map with its offset; nothing above the offset: kNoOffset.
Offset reach_of(const LaneMap& map) {
  return map.last >= map.base ? map.last : kNoOffset;
}

std::string exactly_once_id(const SessionProcessorOptions& options) {
  return options.transactional_id.empty() ? options.group + "-sessions" : options.transactional_id;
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

SessionTransactions::SessionTransactions(Backend& log, SessionTopics& topics,
                                         const SessionProcessorOptions& options,
                                         std::unique_ptr<Group> group)
    : log_(log), topics_(topics), options_(options), group_(std::move(group)) {}

Status SessionTransactions::join(std::vector<std::string> topics, std::string user_data,
                                 GroupListener& listener) {
  if (is_exactly_once(options_)) {
    WEIR_TRY(open_committer(exactly_once_id(options_)));
  }
  return group_->join(std::move(topics), std::move(user_data), listener);
}

Status SessionTransactions::open_committer(const std::string& transactional_id) {
  if (transactional_id == transactional_id_) {
    return {};
  }
  const SinkOptions producer{.client_id = options_.group,
                             .checks_timestamps = false,  // SessionTopics has checked them
                             .transactional_id = transactional_id};
  WEIR_TRY_ASSIGN(
      committer_,
      Committer::open(log_, *group_,
                      {.producer = producer, .requires_transactions = is_exactly_once(options_)}));
  transactional_id_ = transactional_id;
  handles_.clear();
  return {};
}

// Aborts the transactions that departed members left open, instead of waiting for their timeout.
Status SessionTransactions::take_over() {
  const std::string prefix = options_.group + "/member/";
  if (!is_exactly_once(options_)) {
    WEIR_TRY(open_committer(prefix + group_->metadata().member_id));
  }
  return fence_producers(log_, [&](const TransactionListing& producer) -> Result<bool> {
    const bool is_of_other_guarantee =
        !is_exactly_once(options_) && producer.transactional_id == exactly_once_id(options_);
    if (!producer.is_open ||
        (!is_of_other_guarantee && !producer.transactional_id.starts_with(prefix))) {
      return false;
    }
    WEIR_TRY_ASSIGN(const GroupDescription group, log_.admin().describe_group(options_.group));
    if (is_of_other_guarantee) {
      return group.members.size() == 1;
    }
    return std::ranges::none_of(group.members, [&](const GroupMemberDescription& member) {
      return prefix + member.member_id == producer.transactional_id;
    });
  });
}

void SessionTransactions::own(std::shared_ptr<SessionPartition> partition) {
  Owned& owned = owned_[partition->source];
  owned.partition = std::move(partition);
}

// --- What was committed before

Status SessionTransactions::check_lane_map(const TopicPartition& partition,
                                           const CommittedOffset& committed) {
  Owned owned{.partition = {}, .committed = committed};
  const Result<CommitMetadata> metadata = decode_commit_metadata(committed.metadata);
  if (metadata.ok() && !metadata->lane_map.empty()) {
    WEIR_TRY_ASSIGN(const LaneMap map, decode_lane_map(metadata->lane_map));
    const std::uint16_t extractor = static_cast<std::uint16_t>(
        options_.lanes.extractor_id |
        (options_.lanes.has_unordered_null_sessions ? kUnorderedNullSessions : 0U));
    owned.ahead = reach_of(map);
    if (map.form == LaneMap::Form::kSessions && map.extractor != extractor &&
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
  WEIR_TRY(take_over());
  const Clock& clock = system_clock();  // a wait is real time, whatever the records' clock says
  const MonotonicTime deadline = clock.monotonic() + kStableMax;
  auto found = group_->committed_stable(partitions);
  Mutex nobody;
  CondVar never;
  while (!found.ok() && found.error().code() == Errc::kUnstableOffset &&
         clock.monotonic() < deadline) {
    {
      const MutexLock lock(nobody);
      never.wait_for(nobody, kLookAgain);
    }
    found = group_->committed_stable(partitions);
  }
  WEIR_TRY(found.status());
  for (std::size_t i = 0; i < partitions.size(); ++i) {
    std::optional<CommittedOffset>& committed = (*found)[i];
    if (committed.has_value()) {
      WEIR_TRY(put_lane_map_back(log_, options_.group, partitions[i], *committed));
    }
    WEIR_TRY(check_lane_map(partitions[i], committed.value_or(CommittedOffset())));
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
  if (!metadata.lane_map.empty()) {
    WEIR_TRY_ASSIGN(LaneMap map, decode_lane_map(metadata.lane_map));
    if (is_exactly_once(options_) && options_.transaction == SessionTransaction::kPrefix) {
      cut_above(map, owned.ahead);
      metadata.lane_map = encode_lane_map({&map, 1}, kLaneMapBytesMax);
    }
    part.ahead = reach_of(map);
    if (part.ahead != kNoOffset) {
      reach.ahead.emplace(std::move(map));
    }
  }
  if (is_exactly_once(options_) || part.offset.metadata.size() > kCommitMetadataBytesMax) {
    part.lane_map = take_lane_map(metadata);
    part.offset.metadata = encode_commit_metadata(metadata);
  }
  part.records = owned.partition->pending.take(reach);
  if (part.records.empty() && part.offset == owned.committed) {
    return std::optional<Part>();
  }
  return std::optional<Part>(std::move(part));
}

Result<SinkTopic> SessionTransactions::handle(SinkTopic topic, PartitionId partition) {
  if (topic >= handles_.size()) {
    handles_.resize(topic + 1);
  }
  if (partition.value() >= handles_[topic].partitions) {
    WEIR_TRY_ASSIGN(handles_[topic], committer_->open_topic(topics_.name(topic)));
  }
  return handles_[topic].handle;
}

Result<SinkTopic> SessionTransactions::handle(const TopicPartition& partition) {
  WEIR_TRY_ASSIGN(const SinkTopicInfo topic, topics_.open(partition.topic));
  return handle(topic.handle, partition.partition);
}

Status SessionTransactions::send_outputs(const Part& part) {
  for (const auto& [offset, effects] : part.records) {
    for (const OutputRecord& output : effects.outputs) {
      WEIR_TRY_ASSIGN(const SinkTopic topic, handle(output.topic, output.partition));
      const RecordRef record = output.ref();
      WEIR_TRY(committer_->send(topic, output.partition, {&record, 1}));
    }
  }
  return {};
}

// The last value of each key: nobody sees those between.
Status SessionTransactions::send_state(const Part& part) {
  std::unordered_set<std::string_view> known;
  std::vector<RecordRef> changes;
  for (const auto& [offset, effects] : std::views::reverse(part.records)) {
    for (const StateWrite& write : std::views::reverse(effects.state)) {
      if (known.insert(write.key).second) {
        changes.push_back(write.ref());
      }
    }
  }
  if (changes.empty()) {
    return {};
  }
  // On a log without transactions, the mark of skips_applied must follow the values it covers.
  std::ranges::reverse(changes);
  const TopicPartition& changelog = part.partition->state->changelog();
  WEIR_TRY_ASSIGN(const SinkTopic topic, handle(changelog));
  return committer_->send(topic, changelog.partition, changes);
}

Status SessionTransactions::send_lane_map(const Part& part) {
  if (part.lane_map.empty()) {
    return {};
  }
  if (!is_exactly_once(options_)) {
    WEIR_TRY(ensure_lane_map_topic(log_.admin(), options_.group, part.source.topic));
  }
  const TopicPartition maps{lane_map_topic_of(options_.group, part.source.topic),
                            part.source.partition};
  WEIR_TRY_ASSIGN(const SinkTopic topic, handle(maps));
  const RecordRef record{.key = kLaneMapKey, .value = ByteView(part.lane_map), .headers = {}};
  return committer_->send(topic, maps.partition, {&record, 1});
}

Status SessionTransactions::send_effects(const Part& part) {
  WEIR_TRY(send_outputs(part));
  WEIR_TRY(send_state(part));
  return send_lane_map(part);
}

Status SessionTransactions::send_offsets(const std::vector<Part>& parts,
                                         const GroupMetadata& member) {
  std::vector<PartitionOffset> offsets;
  offsets.reserve(parts.size());
  for (const Part& part : parts) {
    offsets.emplace_back(part.source, part.offset);
  }
  return committer_->send_offsets(offsets, member);
}

Status SessionTransactions::write(std::vector<Part>& parts) {
  if (Status begun = committer_->begin(); !begun.ok()) {
    return is_retriable(begun.error().code()) ? std::move(begun) : fail(std::move(begun).error());
  }
  for (const Part& part : parts) {
    if (Status sent = send_effects(part); !sent.ok()) {
      // Else the processor ends, and whoever has its transactional id next aborts it.
      const bool is_aborted = abort().ok() || (committer_->is_fenced() && failure_.ok());
      return is_aborted && is_fence(sent.error().code()) ? sent : fail(std::move(sent).error());
    }
  }
  const GroupMetadata member = group_->metadata();
  // Without an id it would pass for a consumer that needs no membership.
  Status sent = member.member_id.empty()
                    ? Error(Errc::kFenced, "no member of group " + options_.group + " any more")
                    : send_offsets(parts, member);
  if (!sent.ok()) {
    WEIR_TRY(abort());
    return sent;
  }
  return end(parts);
}

// Who is not a member any more gets its partitions anew; whose transactional id has another owner
// must end. Offsets that come from no member are refused for the second reason alone.
Status SessionTransactions::judge_fence(const std::vector<Part>& parts, Status refused) {
  WEIR_TRY(committer_->begin());
  const Status sent = send_offsets(parts, {.group_id = options_.group, .member_id = {}});
  WEIR_TRY(abort());
  if (!sent.ok() && sent.error().code() == Errc::kFenced) {
    return fail(fenced());
  }
  return refused.error().code() == Errc::kFenced ? std::move(refused) : took_too_long();
}

Status SessionTransactions::end(std::vector<Part>& parts) {
  Status ended = committer_->end(true).status();
  if (ended.ok()) {
    mark_committed(parts);
    return {};
  }
  if (committer_->is_undecided()) {
    undecided_ = std::exchange(parts, {});
    return ended;
  }
  WEIR_TRY(abort());
  const Errc code = ended.error().code();
  const bool may_pass = is_exactly_once(options_)
                            ? code == Errc::kConcurrentTransactions || code == Errc::kTimedOut
                            : is_retriable(code);
  return may_pass || is_fence(code) ? ended : fail(ended.error());
}

void SessionTransactions::mark_committed(std::vector<Part>& parts) {
  for (Part& part : std::exchange(parts, {})) {
    part.partition->pending.settle(part.records);
    if (const auto at = owned_.find(part.source);
        at != owned_.end() && at->second.partition == part.partition) {
      at->second.committed = std::move(part.offset);
      at->second.ahead = part.ahead;
    }
  }
}

Status SessionTransactions::abort() {
  Status aborted = committer_->settle().status();
  return committer_->is_fenced() && is_exactly_once(options_) ? fail(fenced()) : aborted;
}

Status SessionTransactions::settle() {
  WEIR_TRY(Status(failure_));
  if (committer_ == nullptr || committer_->is_fenced()) {
    undecided_.clear();
    transactional_id_.clear();  // the next assignment creates a producer
    return {};
  }
  if (undecided_.empty()) {
    return abort();
  }
  const Result<bool> is_committed = committer_->settle();
  if (!is_committed.ok()) {
    return is_exactly_once(options_) ? fail(is_committed.error()) : is_committed.status();
  }
  *is_committed ? mark_committed(undecided_) : put_back(undecided_);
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
    const bool is_mendable = is_retriable(code) || code == Errc::kInvalidArgument;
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
  if (parts.empty()) {
    return {};
  }
  const auto is_fenced = [this](const Status& status) {
    return !status.ok() && is_fence(status.error().code()) && failure_.ok() &&
           !committer_->is_fenced();
  };
  Status done = write(parts);
  if (is_fenced(done)) {
    done = write(parts);  // it took too long, perhaps
  }
  if (is_fenced(done) && is_exactly_once(options_)) {
    done = judge_fence(parts, std::move(done));
  } else if (!done.ok() && failure_.ok() && is_fence(done.error().code())) {
    done = Error(Errc::kFenced, done.error().message());  // the engine rejoins the group
  }
  put_back(parts);
  return done;
}

}  // namespace weir::internal
