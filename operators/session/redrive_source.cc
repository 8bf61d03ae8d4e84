#include "operators/session/redrive_source.h"

#include "operators/commit/redrive_topic.h"
#include "operators/session/lane_stamps.h"

#include <weir/runtime/commit_metadata.h>
#include <weir/runtime/logger.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <set>
#include <utility>

namespace weir::internal {
namespace {

// Nothing wakes the polling thread when a survey has records.
constexpr Duration kSurveyPoll = std::chrono::milliseconds(1);

}  // namespace

Status RedriveSource::assign(std::vector<TopicPartition> partitions) {
  std::map<TopicPartition, Member> current;
  for (const std::shared_ptr<SessionPartition>& partition : shared_.partitions.assigned()) {
    current[partition->read_from()].partition = partition;
  }
  for (Member& member : std::exchange(members_, {})) {
    if (Member& kept = current[member.partition->read_from()]; kept.partition == member.partition) {
      kept = std::move(member);
      kept.is_paused = false;
    }
  }
  surveyed_ = nullptr;
  has_redrives_ = false;
  for (const TopicPartition& partition : partitions) {
    members_.push_back(std::move(current[partition]));
    WEIR_ASSERT(members_.back().partition != nullptr);
    has_redrives_ = has_redrives_ || members_.back().partition->redrive.has_value();
  }
  return source_.assign(std::move(partitions));
}

Status RedriveSource::seek(std::uint32_t assignment, Offset offset) {
  Member& member = members_[assignment];
  if (member.delivered == kNoOffset) {
    member.delivered = offset;
  }
  return source_.seek(assignment, offset);
}

void RedriveSource::pause(std::uint32_t assignment) {
  members_[assignment].is_paused = true;
  source_.pause(assignment);
}

void RedriveSource::resume(std::uint32_t assignment) {
  members_[assignment].is_paused = false;
  if (members_[assignment].held.empty()) {
    source_.resume(assignment);
  }
}

void RedriveSource::for_each_record(
    const Member& member, const RecordBlock& block,
    const std::function<void(const RedriveTurns::Record&)>& visit) const {
  const std::vector<NullableBytes> sessions = extracted_sessions(shared_.options, block);
  for (std::size_t i = 0; i < block.records.size(); ++i) {
    const NullableBytes session = sessions.empty() ? block.records[i].key : sessions[i];
    if (!session.is_null() || !shared_.options.lanes.has_unordered_null_sessions) {
      visit({lane_hash(session), member.partition->member(), block.records[i].offset});
    }
  }
}

void RedriveSource::deliver(RecordBlock block, std::vector<RecordBlock>& blocks) {
  Member& member = members_[block.assignment];
  SessionPartition& partition = *member.partition;
  if (partition.redrive.has_value() || partition.turns.is_active()) {
    for_each_record(member, block, [&](const auto& record) { partition.turns.add(record); });
  }
  member.delivered = std::max(member.delivered, block.next_offset);
  blocks.push_back(std::move(block));
}

bool RedriveSource::is_surveying(const RedriveTurns& family) const {
  return std::ranges::any_of(members_, [&](const Member& member) {
    return member.survey_end.has_value() && &member.partition->turns == &family;
  });
}

void RedriveSource::release_due(std::vector<RecordBlock>& blocks) {
  for (std::uint32_t index = 0; index < members_.size(); ++index) {
    Member& member = members_[index];
    const SessionPartition& partition = *member.partition;
    if (member.held.empty() || member.is_paused || is_surveying(partition.turns)) {
      continue;
    }
    const auto own = std::ranges::find_if(members_, [&](const Member& input) {
      return input.partition->read_from() == partition.source;
    });
    if (own == members_.end() || own->delivered < member.held.back().due_at) {
      continue;
    }
    if (LaneStamps* const stamps = shared_.host.stamps; stamps != nullptr) {
      stamps->place_redriven(*partition.redrive, member.delivered, partition.source,
                             own->delivered);
    }
    for (Held& held : std::exchange(member.held, {})) {
      held.block.assignment = index;
      deliver(std::move(held.block), blocks);
    }
    source_.resume(index);
    begin_survey(partition.turns);
  }
}

void RedriveSource::begin_survey(const RedriveTurns& family) {
  for (Member& input : members_) {
    if (&input.partition->turns == &family && !input.partition->redrive.has_value()) {
      input.survey_end = input.delivered;
    }
  }
}

Result<std::vector<RecordBlock>> RedriveSource::poll(Duration timeout) {
  std::vector<RecordBlock> blocks;
  advance();
  WEIR_TRY_ASSIGN(
      std::vector<RecordBlock> fetched,
      source_.poll(survey_source_ == nullptr ? timeout : std::min(timeout, kSurveyPoll)));
  if (!has_redrives_) [[likely]] {
    for (const RecordBlock& block : fetched) {
      Offset& delivered = members_[block.assignment].delivered;
      delivered = std::max(delivered, block.next_offset);
    }
    return fetched;
  }
  std::vector<RecordBlock> inputs;
  for (RecordBlock& block : fetched) {
    if (Member& member = members_[block.assignment]; member.partition->redrive.has_value()) {
      source_.pause(block.assignment);
      const Offset due_at = std::max(redrive_due_at(log_.admin(), member.partition->source, block),
                                     member.held.empty() ? kNoOffset : member.held.back().due_at);
      member.held.push_back({std::move(block), due_at});
    } else {
      inputs.push_back(std::move(block));
    }
  }
  release_due(blocks);
  for (RecordBlock& block : inputs) {
    deliver(std::move(block), blocks);
    release_due(blocks);
  }
  advance();
  return blocks;
}

Status RedriveSource::survey(Member& member) {
  if (survey_source_ == nullptr) {
    WEIR_TRY_ASSIGN(survey_source_, log_.make_source(reading_));
  }
  if (std::exchange(surveyed_, &member) != &member) {
    WEIR_TRY(survey_source_->assign({member.partition->source}));
    WEIR_TRY(survey_source_->seek(0, member.committed.end));
  }
  WEIR_TRY_ASSIGN(const std::vector<RecordBlock> blocks, survey_source_->poll(Duration::zero()));
  for (const RecordBlock& block : blocks) {
    WEIR_TRY(Status(block.status));
    for_each_record(member, block, [&](const RedriveTurns::Record& record) {
      if (record.offset < *member.survey_end) {
        member.partition->turns.add_earlier(record);
      }
    });
  }
  return {};
}

bool RedriveSource::continue_survey(Member& member) {
  bool has_ended = member.committed.end >= *member.survey_end;
  if (!has_ended && !member.has_failed_survey && (surveyed_ == nullptr || surveyed_ == &member)) {
    const Status read = survey(member);
    has_ended = read.ok() && survey_source_->position(0) >= *member.survey_end;
    member.has_failed_survey = !read.ok();
    if (!read.ok()) {
      WEIR_WARN(
          "redriven records wait until all earlier records of their partition are committed, "
          "because those cannot be read again group={} partition={} error=\"{}\"",
          shared_.options.group, member.partition->source.to_string(), read.error().to_string());
    }
  }
  if (surveyed_ == &member && (has_ended || member.has_failed_survey)) {
    surveyed_ = nullptr;
  }
  if (has_ended) {
    member.survey_end.reset();
    member.has_failed_survey = false;
  }
  return has_ended;
}

bool RedriveSource::read_commit(Member& member) const {
  std::optional<CommittedOffset> commit = source_.offset_of(member.partition->read_from());
  if (!commit.has_value() || (*commit == member.commit && member.committed.end != kNoOffset)) {
    return false;
  }
  member.commit = *std::move(commit);
  member.committed = {member.commit.offset, {}};
  const SessionProcessorOptions& options = shared_.options;
  if (is_exactly_once(options) && options.transaction == SessionTransaction::kPrefix) {
    return true;  // its transactions leave out what the lane map names
  }
  if (const auto metadata = decode_commit_metadata(member.commit.metadata); metadata.ok()) {
    Result<LaneMap> map = decode_lane_map(metadata->lane_map);
    if (map.ok() &&
        (map->form == LaneMap::Form::kOffsets || map->extractor == lane_map_extractor(options))) {
      member.committed.ahead.emplace(std::move(map).value());
    }
  }
  return true;
}

void RedriveSource::settle(RedriveTurns& family) const {
  if (!is_surveying(family)) {
    family.end_survey();
  }
  std::map<PartitionId, const CommitReach*> commits;
  for (const Member& member : members_) {
    if (&member.partition->turns == &family) {
      commits[member.partition->member()] = &member.committed;
    }
  }
  family.settle([&](const RedriveTurns::Record& record) {
    const auto commit = commits.find(record.member);
    return commit != commits.end() && commit->second->contains(record.offset, record.session);
  });
}

void RedriveSource::advance() {
  if (!has_redrives_ && survey_source_ == nullptr) [[likely]] {
    return;
  }
  std::set<RedriveTurns*> changed;
  for (Member& member : members_) {
    RedriveTurns& family = member.partition->turns;
    if ((family.is_active() || member.survey_end.has_value()) && read_commit(member)) {
      changed.insert(&family);
    }
    if (member.survey_end.has_value() && continue_survey(member)) {
      changed.insert(&family);
    }
  }
  for (RedriveTurns* family : changed) {
    settle(*family);
  }
  if (std::ranges::none_of(members_, [](const Member& member) {
        return member.survey_end.has_value() && !member.has_failed_survey;
      })) {
    survey_source_.reset();
  }
}

}  // namespace weir::internal
