#include "operators/session/family_source.h"

#include "operators/session/lane_stamps.h"

#include <weir/runtime/json_text.h>
#include <weir/runtime/logger.h>
#include <weir/runtime/session_hash.h>

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <ranges>
#include <utility>

namespace weir::internal {
namespace {

// Nothing wakes the polling thread when a record finishes, or when a cut becomes known.
constexpr Duration kCommitWaitPoll = std::chrono::milliseconds(10);
constexpr Duration kCutWaitPoll = std::chrono::milliseconds(100);
constexpr Duration kFirstFamilyNotice = std::chrono::seconds(5);
constexpr Duration kNextFamilyNotice = std::chrono::seconds(30);

bool has_unknown_cut(const std::vector<GrowthCut>& cuts) {
  return std::ranges::count(cuts, kNoOffset, &GrowthCut::offset) > 0;
}

// Without recorded cuts, a stale producer's records cannot be told from those before the growth.
void warn_if_grown_without_cuts(Backend& log, const std::string& group, const std::string& topic) {
  const Result<GrownTopic> grown = describe_growth(log, topic);
  if (grown.ok() && !grown->hash.has_value()) {
    WEIR_WARN(
        "partitions were added without cuts, so sessions can be out of order if a producer kept "
        "the old count for a while; use `weir topic grow` next time group={} topic={}",
        group, topic);
  }
}

}  // namespace

std::vector<NullableBytes> extracted_sessions(const SessionProcessorOptions& options,
                                              const RecordBlock& block) {
  if (!options.extractor || block.records.empty()) {
    return {};
  }
  try {
    std::vector<NullableBytes> sessions = options.extractor(block);
    if (sessions.size() != block.records.size()) {
      sessions.clear();
    }
    return sessions;
  } catch (...) {
    return {};
  }
}

Status FamilySource::assign(std::vector<TopicPartition> partitions) {
  std::map<TopicPartition, Member> before = std::exchange(members_, {});
  assigned_.clear();
  for (const TopicPartition& partition : partitions) {
    if (auto kept = before.extract(partition); !kept.empty()) {
      members_.insert(std::move(kept));
    } else {
      const TopicPartition lead = group_.lead_of(partition);
      members_.emplace(partition, Member{.name = partition,
                                         .lead = lead,
                                         .is_gated = partition != lead,
                                         .seal = find_seal(partition)});
    }
    Member& member = members_.at(partition);
    member.index = static_cast<std::uint32_t>(assigned_.size());
    member.is_paused = false;
    member.is_fetching = true;
    assigned_.push_back(&member);
  }
  for (const auto& [partition, member] : before) {
    offsets_.erase(partition);
    turns_.erase(partition);
  }
  std::erase_if(gates_, [&](const auto& topic) {
    return std::ranges::count(partitions, topic.first, &TopicPartition::topic) == 0;
  });
  for (auto& [partition, member] : members_) {
    start_turns(member);
  }
  awaited_.clear();
  publish_waits(shared_.clock.monotonic());
  return source_->assign(std::move(partitions));
}

// The check only warns, so it is left out if the log does not answer.
std::optional<FamilySource::Seal> FamilySource::find_seal(const TopicPartition& partition) const {
  Result<TopicDescription> topic = log_.admin().describe_topic(partition.topic);
  if (!topic.ok()) {
    return std::nullopt;
  }
  const std::optional<KeyHash> hash = parse_key_hash(topic->config[kKeyHashSetting]);
  const Result<TopicGrowth> growth = TopicGrowth::parse(topic->config[kGrowthSetting]);
  if (!hash || !growth.ok() || growth->steps.empty()) {
    return std::nullopt;
  }
  const GrowthStep& step = growth->steps.back();
  const FamilyLayout& layout = group_.layout(partition.topic);
  const auto parent = static_cast<std::size_t>(partition.partition.value());
  if (parent >= step.cuts.size() || layout.has_gated() || layout.families != step.to) {
    return std::nullopt;
  }
  return Seal{*hash, step.to, step.cuts[parent]};
}

// Requires: it was called for the lead.
void FamilySource::start_turns(Member& member) {
  const std::string& topic = member.name.topic;
  const FamilyLayout& layout = group_.layout(topic);
  if (member.turns != nullptr || !layout.has_children()) {
    return;
  }
  if (!gates_.contains(topic)) {
    GrowthGateOptions options = gate_options_;
    options.known_partitions = layout.families;
    gates_.emplace(topic, GrowthGate(log_, topic, options));
  }
  gates_.at(topic).ask_again();
  member.turns =
      &turns_.try_emplace(member.lead, member.lead.partition, member.fetched).first->second;
  if (const auto known = offsets_.find(member.name); known != offsets_.end()) {
    member.turns->set_committed(member.name.partition, known->second.offset.offset);
  }
}

void FamilySource::update_pause(Member& member) {
  const bool may_fetch = !member.is_paused && !member.is_gated && member.held.empty();
  if (std::exchange(member.is_fetching, may_fetch) != may_fetch) {
    may_fetch ? source_->resume(member.index) : source_->pause(member.index);
  }
}

void FamilySource::pause(std::uint32_t assignment) {
  assigned_[assignment]->is_paused = true;
  update_pause(*assigned_[assignment]);
}

void FamilySource::resume(std::uint32_t assignment) {
  assigned_[assignment]->is_paused = false;
  update_pause(*assigned_[assignment]);
}

// A partition that waits for a commit must not delay it.
bool FamilySource::at_end(std::uint32_t assignment) const {
  const Member& member = *assigned_[assignment];
  return member.is_gated || !member.held.empty() || source_->at_end(assignment);
}

void FamilySource::note_offset(const TopicPartition& partition, const CommittedOffset& offset,
                               Origin origin) {
  const bool is_new = offsets_.insert_or_assign(partition, Known{offset, origin}).second;
  if (const FamilyLayout& layout = group_.layout(partition.topic);
      is_new && origin == Origin::kOffsetReset &&
      partition.partition.value() == layout.partitions - 1 &&
      (layout.has_children() || layout.has_gated())) {
    warn_if_grown_without_cuts(log_, shared_.options.group, partition.topic);
  }
  if (const auto found = members_.find(partition);
      found != members_.end() && found->second.turns != nullptr) {
    found->second.turns->set_committed(partition.partition, offset.offset);
    found->second.has_new_stamp = false;
  }
  if (const auto found = awaited_.find(partition);
      found != awaited_.end() && found->second <= offset.offset) {
    awaited_.erase(found);
  }
}

bool FamilySource::has_begun(const TopicPartition& partition) const {
  const auto known = offsets_.find(partition);
  return members_.contains(partition) ||
         (known != offsets_.end() && known->second.origin == Origin::kCommit);
}

std::optional<CommittedOffset> FamilySource::offset_of(const TopicPartition& partition) const {
  return members_.contains(partition) ? std::optional(offsets_.at(partition).offset) : std::nullopt;
}

std::vector<PartitionOffset> FamilySource::idle_children(
    std::span<const PartitionOffset> offsets) const {
  std::vector<PartitionOffset> idle;
  for (const Member* child : assigned_) {
    if (child->name == child->lead) {
      continue;
    }
    const Known& known = offsets_.at(child->name);
    const bool is_due = known.origin != Origin::kCommit ||
                        (child->fetched == kNoOffset && shared_.host.stamps != nullptr);
    const auto is_relative = [&](const PartitionOffset& one) {
      return group_.lead_of(one.first) == child->lead;
    };
    if (is_due && std::ranges::any_of(offsets, is_relative) &&
        std::ranges::count(offsets, child->name, &PartitionOffset::first) == 0) {
      idle.emplace_back(child->name, known.offset);
    }
  }
  return idle;
}

std::vector<PartitionOffset> FamilySource::paused_children() const {
  std::vector<PartitionOffset> paused;
  for (const Member* child : assigned_) {
    if (child->has_new_stamp && shared_.host.stamps->is_ahead(child->name)) {
      paused.emplace_back(child->name, offsets_.at(child->name).offset);
    }
  }
  return paused;
}

bool FamilySource::awaits(const TopicPartition& partition, Offset position) const {
  const auto found = awaited_.find(partition);
  return found != awaited_.end() && found->second <= position;
}

// An ancestor in another family was finished before the state was split.
Offset FamilySource::finished(const Member& child, PartitionId ancestor) const {
  const TopicPartition partition{child.name.topic, ancestor};
  if (group_.lead_of(partition) != child.lead) {
    return kNotAwaited;
  }
  const auto known = offsets_.find(partition);
  return known == offsets_.end() ? kNoOffset : known->second.offset.offset;
}

void FamilySource::ask_gate(Member& child, MonotonicTime now) {
  Result<std::vector<GrowthCut>> cuts =
      gates_.at(child.name.topic)
          .pending(
              child.name.partition, [&](PartitionId ancestor) { return finished(child, ancestor); },
              now);
  child.gate_error = cuts.ok() ? "" : cuts.error().to_string();
  if (!cuts.ok()) {
    return;
  }
  LaneStamps* const stamps = shared_.host.stamps;
  if (stamps != nullptr && cuts->empty() && child.cuts.empty()) {
    // The cuts were passed before the child was noticed.
    std::vector<PartitionId> lower;
    for (const Member* other : assigned_) {
      if (other->lead == child.lead && other->name < child.name) {
        lower.push_back(other->name.partition);
      }
    }
    child.has_new_stamp |= stamps->inherit_if_new(child.name, lower);
  }
  child.cuts = std::move(cuts).value();
  child.is_gated = !child.cuts.empty();
  pass_on_stamps(child);
}

void FamilySource::pass_on_stamps(Member& child) const {
  if (LaneStamps* const stamps = shared_.host.stamps; stamps != nullptr) {
    for (const GrowthCut& cut : child.cuts) {
      child.has_new_stamp |= stamps->inherit(child.name, cut);
    }
  }
}

Duration FamilySource::review(MonotonicTime now) {
  Duration wait = Duration::max();
  awaited_.clear();
  const auto await = [&](const Member& member, PartitionId partition, Offset offset) {
    Offset& lowest = awaited_.try_emplace({member.name.topic, partition}, offset).first->second;
    lowest = std::min(lowest, offset);
    wait = std::min(wait, kCommitWaitPoll);
  };
  for (auto& [partition, member] : members_) {
    if (member.is_gated) {
      ask_gate(member, now);
      wait = std::min(wait, kCutWaitPoll);
    }
    for (const GrowthCut& cut : member.cuts) {
      if (cut.offset != kNoOffset) {
        await(member, cut.parent, cut.offset);
      }
    }
    if (!member.held.empty()) {
      SessionTurns::Needs& needs = member.held.front().needs;
      member.turns->settle(needs);
      wait = needs.empty() && !member.is_paused ? Duration::zero() : wait;
      for (const auto& [other, offset] : needs) {
        await(member, other, offset);
      }
    }
    update_pause(member);
  }
  publish_waits(now);
  return wait;
}

// Empty for a child whose cut is unknown because it has no record yet.
std::string FamilySource::cause_of(const Member& member) const {
  if (!member.gate_error.empty()) {
    return "the growth of its topic cannot be read: " + member.gate_error;
  }
  for (const GrowthCut& cut : member.cuts) {
    const GrowthGate& gate = gates_.at(member.name.topic);
    if (cut.offset != kNoOffset || gate.has_early_records(member.name.partition)) {
      return gate.explain(member.name.partition, cut);
    }
  }
  if (member.held.empty() || member.held.front().needs.empty()) {
    return {};
  }
  const auto& [other, offset] = *member.held.front().needs.begin();
  return fmt::format(
      "{} waits until {} is finished up to offset {}, because that may have records of the same "
      "sessions",
      member.name.to_string(), TopicPartition{member.name.topic, other}.to_string(),
      offset.value());
}

void FamilySource::publish_waits(MonotonicTime now) {
  std::vector<WaitingPartition> waiting;
  for (auto& [partition, member] : members_) {
    std::string cause = cause_of(member);
    if (cause.empty()) {
      member.waiting_since.reset();
      continue;
    }
    if (!member.waiting_since.has_value()) {
      member.waiting_since = now;
      member.next_notice = now + kFirstFamilyNotice;
    }
    const Duration age = now - *member.waiting_since;
    if (now >= member.next_notice) {
      member.next_notice = now + kNextFamilyNotice;
      WEIR_WARN(
          "partition is waiting; `weir session list` lists the records that are unfinished "
          "group={} partition={} seconds={} cause=\"{}\"",
          shared_.options.group, partition.to_string(), age / std::chrono::seconds(1), cause);
    }
    waiting.push_back({partition, age, std::move(cause)});
  }
  const MutexLock lock(mutex_);
  waiting_ = std::move(waiting);
}

std::vector<WaitingPartition> FamilySource::waiting() const {
  const MutexLock lock(mutex_);
  return waiting_;
}

SessionTurns::Needs FamilySource::claim_sessions(const Member& member,
                                                 const RecordBlock& block) const {
  const SessionProcessorOptions& options = shared_.options;
  if (block.records.empty()) {
    return {};
  }
  const std::vector<NullableBytes> sessions = extracted_sessions(options, block);
  const bool has_sessions = !sessions.empty();
  // Records without a session have no order across partitions, but they can have common state.
  const bool claims_null = has_store(options) && !options.lanes.has_unordered_null_sessions;
  const PartitionId partition = member.name.partition;
  SessionTurns::Needs needs = member.turns->needs_of(partition);
  for (std::size_t i = 0; i < block.records.size(); ++i) {
    const RecordView& record = block.records[i];
    const NullableBytes session = has_sessions ? sessions[i] : record.key;
    if (!session.is_null() || claims_null) {
      member.turns->claim(lane_hash(session), partition, record.offset, needs);
    }
  }
  return needs;
}

// Whether every possible partitioner would now choose a child whose cut the record has missed.
bool FamilySource::is_stale(const Member& member, const RecordView& record,
                            std::vector<KeyHash>& hashes) const {
  const FamilyLayout& layout = group_.layout(member.name.topic);
  const PartitionId partition = member.name.partition;
  if (const std::optional<Seal>& seal = member.seal;
      seal && record.offset >= seal->cut && layout.partitions % seal->partitions == 0 &&
      place_key(seal->hash, record.key.view(), seal->partitions) != partition) {
    return true;
  }
  const auto is_before = [&](const GrowthCut& cut) {
    return cut.parent == partition && (cut.offset == kNoOffset || record.offset < cut.offset);
  };
  const std::int32_t families = layout.has_gated() ? layout.grown_from : layout.families;
  const auto has_passed_cuts = [&](PartitionId home) {
    if (layout.has_gated()) {
      return group_.has_progress({member.name.topic, home});
    }
    const auto child = members_.find({member.name.topic, home});
    return child != members_.end() && child->second.gate_error.empty() &&
           std::ranges::none_of(child->second.cuts, is_before);
  };
  bool has_missed = true;
  std::erase_if(hashes, [&](KeyHash hash) {
    const PartitionId home = place_key(hash, record.key.view(), layout.partitions);
    if (home < partition || (home.value() - partition.value()) % families != 0) {
      return true;
    }
    has_missed = has_missed && home != partition && has_passed_cuts(home);
    return false;
  });
  return has_missed && !hashes.empty();
}

void FamilySource::count_stale(const Member& member, const RecordBlock& block) {
  std::vector<KeyHash>& hashes =
      hashes_.try_emplace(member.name.topic, std::vector{KeyHash::kMurmur2, KeyHash::kCrc32})
          .first->second;
  for (const RecordView& record : block.records) {
    if (record.key.size() == 0 || !is_stale(member, record, hashes)) [[likely]] {
      continue;
    }
    ++stale_records_;
    if (const MonotonicTime now = shared_.clock.monotonic(); now >= next_stale_notice_) {
      next_stale_notice_ = now + kNextFamilyNotice;
      WEIR_WARN(
          "a producer still uses an earlier partition count, so a record may be out of order "
          "within its session; restart that producer group={} partition={} offset={} "
          "key={} records={}",
          shared_.options.group, member.name.to_string(), record.offset.value(),
          json_bytes(record.key.view().substr(0, 100)), stale_records_.load());
    }
  }
}

void FamilySource::release(Member& member, std::vector<RecordBlock>& blocks) {
  for (; !member.held.empty() && !member.is_paused; member.held.pop_front()) {
    Held& first = member.held.front();
    member.turns->settle(first.needs);
    if (!first.needs.empty()) {
      break;
    }
    first.block.assignment = member.index;
    blocks.push_back(std::move(first.block));
    member.waiting_since.reset();
  }
  update_pause(member);
}

Result<std::vector<RecordBlock>> FamilySource::poll(Duration timeout) {
  if (!gates_.empty()) {
    timeout = std::min(timeout, review(shared_.clock.monotonic()));
  }
  WEIR_TRY_ASSIGN(std::vector<RecordBlock> fetched, source_->poll(timeout));
  for (const RecordBlock& block : fetched) {
    if (block.records.empty()) {
      continue;
    }
    Member& member = *assigned_[block.assignment];
    member.fetched = block.records.back().offset.next();
    if (member.turns != nullptr || member.seal || group_.layout(member.name.topic).has_gated()) {
      count_stale(member, block);
    }
  }
  if (gates_.empty()) {
    return fetched;
  }
  // Records that lie above a cut must not raise the stamps of its child, so an answer of the gate
  // that is older than they are will not do.
  if (!fetched.empty() && shared_.host.stamps != nullptr &&
      std::ranges::any_of(assigned_,
                          [](const Member* child) { return has_unknown_cut(child->cuts); })) {
    std::ranges::for_each(gates_ | std::views::values, &GrowthGate::ask_again);
    review(shared_.clock.monotonic());
  }
  std::vector<RecordBlock> blocks;
  for (RecordBlock& block : fetched) {
    Member& member = *assigned_[block.assignment];
    if (member.turns == nullptr) {
      blocks.push_back(std::move(block));
      continue;
    }
    SessionTurns::Needs needs = claim_sessions(member, block);
    member.held.push_back({std::move(block), std::move(needs)});
  }
  for (Member* member : assigned_) {
    pass_on_stamps(*member);
    release(*member, blocks);
  }
  return blocks;
}

}  // namespace weir::internal
