#include "operators/upgrade/placement_guard.h"

#include "operators/commit/log_scan.h"
#include "operators/upgrade/key_placement.h"
#include "operators/upgrade/plan_registry.h"

#include <weir/runtime/assert.h>
#include <weir/runtime/internal/topic_growth.h>
#include <weir/runtime/json_text.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <utility>

namespace weir::internal {
namespace {

// How much of a topic a survey reads at a start, and when a record contradicts the partitioner.
constexpr std::int64_t kOffsetsAtStart = 1 << 20;
constexpr std::int64_t kOffsetsAtChange = 1 << 22;
// So many keys do not follow a partitioner by chance.
constexpr std::size_t kKeysOfProof = 1024;

constexpr std::array<std::string_view, 4> kPlacementNames{"murmur2", "crc32", "custom", "split"};

std::string_view placement_name(Placement placement) {
  return kPlacementNames.at(static_cast<std::size_t>(placement));
}

// `families` is 0 while the guard is not open.
PartitionId family_of(const TopicPartition& source, std::int32_t families) {
  return PartitionId(source.partition.value() % std::max(families, 1));
}

std::string record_text(const TopicPartition& source, const RecordView& record) {
  return fmt::format("key {} is at offset {} in partition {} of topic {}", json_bytes(record.key),
                     record.offset.value(), source.partition.value(), source.topic);
}

}  // namespace

Status PlacementGuard::open(std::int32_t partitions) {
  const MutexLock lock(mutex_);
  fast_placement_ = Placement::kCustom;
  partitions_ = partitions;
  placement_ = partitions > 1 ? Placement::kMurmur2 : Placement::kSplit;
  of_peers_ = Placement::kMurmur2;
  is_partitioner_proven_ = false;
  keys_ = {};
  positions_.clear();
  source_.reset();
  Status started = partitions > 1 ? start() : Status();
  if (!started.ok()) {
    partitions_ = 0;
    placement_ = Placement::kSplit;
  }
  fast_placement_ = placement_;
  return started;
}

// kMurmur2 for a note about other topics.
Placement PlacementGuard::parse_note(ByteView note) const {
  if (!note.starts_with(note_prefix_)) {
    return Placement::kMurmur2;
  }
  const auto* name = std::ranges::find(kPlacementNames, note.substr(note_prefix_.size()));
  return name == kPlacementNames.end() ? Placement::kMurmur2
                                       : static_cast<Placement>(name - kPlacementNames.begin());
}

Status PlacementGuard::start() {
  Admin& admin = log_.admin();
  WEIR_TRY_ASSIGN(const auto changelog, describe_if_exists(admin, scope_.changelogs.front().topic));
  note_prefix_ = fmt::format("{} {} {} ", fmt::join(scope_.topics, ","), partitions(),
                             (changelog ? changelog->id : Uuid()).to_string());
  WEIR_TRY_ASSIGN(const std::string plans_topic, plans_topic_of(admin, scope_.plans_owner));
  const TopicPartition notes{plans_topic, PartitionId(0)};
  positions_[notes] = Offset(0);
  WEIR_TRY_ASSIGN(const auto plans, describe_if_exists(admin, plans_topic));
  if (plans) {
    WEIR_TRY_ASSIGN(const PartitionOffsets offsets, admin.offsets(notes));
    positions_[notes] = offsets.last_stable;
  }
  PlanRegistry registry(log_, scope_.plans_owner);
  WEIR_TRY(registry.load());
  const std::string note = registry.placement(scope_.group, scope_.topics.front());
  const bool has_note = note.starts_with(note_prefix_);
  placement_ = parse_note(note);
  if (placement_ == Placement::kSplit) {
    WEIR_WARN("keys of topic {} have separate state in several partitions. {} group={}",
              scope_.topics.front(), scope_.repair, scope_.group);
    return {};
  }
  if (scope_.requires_murmur2) {
    placement_ = Placement::kMurmur2;
    return {};
  }
  if (has_note && placement_ != Placement::kCustom) {
    return {};
  }
  PlacementSurvey survey(log_, scope_, partitions());
  WEIR_TRY(survey.read_state(kOffsetsAtStart));
  if (!survey.split().empty() && !has_note) {
    return accept_split(survey.split());  // written by a version without this check
  }
  if (scope_.keys == PlacementScope::Keys::kExtracted) {
    return adopt(survey, Placement::kCustom);
  }
  return survey.state_keys() == 0 && !has_note ? start_without_state() : adopt(survey, placement_);
}

// Input that has always been spread regardless of its keys is processed, as in earlier versions.
Status PlacementGuard::start_without_state() {
  if (scope_.keys != PlacementScope::Keys::kOfRecords) {
    return {};
  }
  for (const std::string& name : scope_.topics) {
    WEIR_TRY_ASSIGN(const TopicDescription topic, log_.admin().describe_topic(name));
    WEIR_TRY_ASSIGN(
        const std::string found,
        find_split_key(log_, {topic, scope_.group, uncommitted_start(scope_.auto_offset_reset),
                              partitions()}));
    if (!found.empty()) {
      return accept_split(found);
    }
  }
  return {};
}

Status PlacementGuard::set_placement(Placement placement) {
  WEIR_ASSERT(placement >= placement_);
  PlanRegistry registry(log_, scope_.plans_owner, scope_.replication_factor);
  WEIR_TRY(registry.load());
  const std::string& topic = scope_.topics.front();
  const Placement noted = parse_note(registry.placement(scope_.group, topic));
  Status written = registry.put_placement(
      scope_.group, topic, note_prefix_ + std::string(placement_name(std::max(placement, noted))));
  // Without the note, each start surveys the state.
  if (!written.ok() && written.error().code() != Errc::kUnauthorized) {
    return written;
  }
  of_peers_ = std::max(of_peers_, noted);
  placement_ = placement;
  return {};
}

Status PlacementGuard::accept_split(const std::string& finding) {
  if (scope_.keys == PlacementScope::Keys::kOfProcessor) {
    WEIR_WARN("{}. If a processor keeps state by key, it has separate state in each. {} group={}",
              finding, scope_.repair, scope_.group);
    placement_ = Placement::kSplit;
  } else {
    WEIR_TRY(set_placement(Placement::kSplit));
    WEIR_WARN("{}, so it has separate state in each. {} group={}", finding, scope_.repair,
              scope_.group);
  }
  keys_ = {};
  return {};
}

Status PlacementGuard::refuse(const std::string& finding) {
  if (scope_.accepts_split || scope_.keys == PlacementScope::Keys::kOfProcessor) {
    return accept_split(finding);
  }
  if (placement_ == Placement::kMurmur2) {
    WEIR_TRY(set_placement(placement_));  // so that the next start does not count as the first
  }
  return Error(Errc::kInvalidConfig,
               fmt::format("{}. A key must stay in one partition: its producers use different "
                           "partitioners (librdkafka needs partitioner=murmur2_random), or one "
                           "has not noticed that partitions were added. {}",
                           finding, scope_.remedy));
}

Status PlacementGuard::adopt(PlacementSurvey& survey, Placement least) {
  if (!survey.split().empty()) {
    return refuse(survey.split());
  }
  WEIR_TRY(set_placement(survey.placement(least)));
  if (placement_ == Placement::kCustom) {
    has_surveyed_all_keys_ = survey.is_complete();
    keys_ = survey.take_keys();
    positions_.insert(survey.changelog_ends().begin(), survey.changelog_ends().end());
    source_.reset();
  }
  return {};
}

// A thread that passed a record before this point had fetched it, so the survey finds it.
Status PlacementGuard::survey_again(PlacementSurvey& survey) {
  fast_placement_ = Placement::kCustom;
  return survey.read_state_and_input(kOffsetsAtChange, placement_);
}

Status PlacementGuard::leave_partitioner(const TopicPartition& source, const RecordView& record) {
  WEIR_ASSERT(placement_ < Placement::kCustom);
  WEIR_TRY_ASSIGN(const auto topic, describe_if_exists(log_.admin(), source.topic));
  if (!topic) {
    return {};  // its reader is about to give it up
  }
  if (topic->partitions > partitions() && topic->partitions % partitions() != 0 &&
      !scope_.accepts_split) {
    return Error(
        Errc::kUnavailable,
        fmt::format("topic {} grew to {} partitions, which is no multiple of {}, so its state must "
                    "move before more records are processed; a session processor needs a restart",
                    source.topic, topic->partitions, partitions()));
  }
  if (scope_.requires_murmur2) {
    return refuse(record_text(source, record) +
                  ", but repartitioned records with this key go to another partition");
  }
  if (!is_partitioner_proven_) {
    PlacementSurvey survey(log_, scope_, partitions());
    WEIR_TRY(survey_again(survey));
    survey.consider(record.key.view(), family_of(source, partitions()));
    // A directory that lacks keys could miss the state of this one.
    is_partitioner_proven_ = !survey.is_complete() && survey.state_keys() >= kKeysOfProof;
    if (!is_partitioner_proven_) {
      return adopt(survey,
                   placement_ == Placement::kCrc32 ? Placement::kCustom : Placement::kCrc32);
    }
  }
  return refuse(fmt::format("{}, but all earlier keys were placed by {}, which chooses another",
                            record_text(source, record), placement_name(placement_)));
}

Status PlacementGuard::check_slowly(const TopicPartition& source, const RecordView& record) {
  const ByteView key = record.key.view();
  const PartitionId family = family_of(source, partitions());
  if (placement_ < Placement::kCustom && !is_placed_by(placement_, key, family, partitions())) {
    Status left = leave_partitioner(source, record);
    fast_placement_ = placement_;
    WEIR_TRY(std::move(left));
  }
  if (placement_ != Placement::kCustom) {
    return {};
  }
  if (const PartitionId first = keys_.claim(key, family); first != family) {
    Status refused = refuse(
        fmt::format("{}, and also in partition {}{}", record_text(source, record), first.value(),
                    scope_.topics.size() > 1 ? " of a topic that shares its state" : ""));
    fast_placement_ = placement_;
    return refused;
  }
  if (keys_.is_full() && !std::exchange(has_reported_limit_, true)) {
    WEIR_INFO("topic has a custom partitioner; only {} of its keys are checked topic={} group={}",
              KeyDirectory::kKeysMax, source.topic, scope_.group);
  }
  return {};
}

Status PlacementGuard::check(const TopicPartition& source, std::span<const RecordView> records) {
  const Placement placement = fast_placement_;
  const std::int32_t count = partitions();
  if (placement == Placement::kSplit) {
    return {};
  }
  const PartitionId family = family_of(source, count);
  const auto is_placed = [&](const RecordView& record) {
    if (record.key.is_null() ||
        (count > 0 && is_placed_by(placement, record.key.view(), family, count))) {
      return true;
    }
    if (has_placement(record.key)) {
      return false;
    }
    if (!has_reported_empty_key_.exchange(true)) {
      WEIR_WARN(
          "the empty key may be in several partitions, each with its own state; give such records "
          "a key, or filter them out topic={} partition={} offset={}",
          source.topic, source.partition.value(), record.offset.value());
    }
    return true;
  };
  if (std::ranges::all_of(records, is_placed)) {
    return {};
  }
  const MutexLock lock(mutex_);
  for (const RecordView& record : records) {
    WEIR_TRY(has_placement(record.key) ? check_slowly(source, record) : Status());
  }
  return {};
}

Status PlacementGuard::check(const TopicPartition& source, Offset offset, NullableBytes key) {
  RecordView record;
  record.key = key;
  record.offset = offset;
  return check(source, {&record, 1});
}

Status PlacementGuard::open_source() {
  WEIR_TRY_ASSIGN(std::unique_ptr<RecordSource> source, log_.make_source({.read_committed = true}));
  followed_.clear();
  for (const auto& [partition, position] : positions_) {
    followed_.push_back(partition);
  }
  WEIR_TRY(source->assign(followed_));
  for (std::uint32_t i = 0; i < followed_.size(); ++i) {
    WEIR_TRY(source->seek(i, positions_.at(followed_[i])));
  }
  source_ = std::move(source);
  return {};
}

Status PlacementGuard::take(const TopicPartition& partition, const RecordView& record) {
  const auto changelog =
      std::ranges::find(scope_.changelogs, partition.topic, &PlacementScope::Changelog::topic);
  if (changelog == scope_.changelogs.end()) {
    if (record.key.view_or_empty() == placement_key(scope_.group, scope_.topics.front())) {
      of_peers_ = std::max(of_peers_, parse_note(record.value.view_or_empty()));
    }
    return {};
  }
  const NullableBytes key = key_with_state(*changelog, record);
  if (key.is_null() || placement_ != Placement::kCustom) {
    return {};
  }
  const PartitionId first = keys_.claim(key.view(), partition.partition);
  return first == partition.partition || scope_.keys == PlacementScope::Keys::kOfProcessor
             ? Status()
             : refuse(fmt::format("key {} has state in partition {} of {}, and is also in "
                                  "partition {}",
                                  json_bytes(key), partition.partition.value(), partition.topic,
                                  first.value()));
}

Status PlacementGuard::follow_peers() {
  const MutexLock lock(mutex_);
  is_caught_up_ = false;
  if (placement_ == Placement::kSplit || (source_ == nullptr && !open_source().ok())) {
    return {};
  }
  const Result<std::vector<RecordBlock>> blocks = source_->poll(Duration::zero());
  if (!blocks.ok()) {
    return {};
  }
  is_caught_up_ = true;
  for (std::uint32_t i = 0; i < followed_.size(); ++i) {
    is_caught_up_ = is_caught_up_ && source_->at_end(i);
  }
  Status done;
  for (const RecordBlock& block : *blocks) {
    const TopicPartition& partition = followed_[block.assignment];
    for (auto record = block.records.begin(); done.ok() && record != block.records.end();
         ++record) {
      done = take(partition, *record);
      positions_[partition] = Offset(record->offset.value() + 1);
    }
  }
  if (done.ok() && of_peers_ == Placement::kSplit) {
    placement_ = Placement::kSplit;  // the peer has reported it
  } else if (done.ok() && of_peers_ > placement_ && !scope_.requires_murmur2) {
    PlacementSurvey survey(log_, scope_, partitions());
    done = survey_again(survey);
    done = done.ok() ? adopt(survey, of_peers_) : done;
  }
  fast_placement_ = placement_;
  return done.ok() || done.error().code() == Errc::kInvalidConfig ? done : Status();
}

std::optional<PartitionId> PlacementGuard::locate(ByteView key) {
  const std::int32_t count = partitions();
  const auto hashed = [&](Placement placement) {
    return place_key(placement == Placement::kCrc32 ? KeyHash::kCrc32 : KeyHash::kMurmur2, key,
                     std::max(count, 1));
  };
  if (const Placement fast = fast_placement_; fast < Placement::kCustom || count == 1) {
    return hashed(fast);
  }
  const MutexLock lock(mutex_);
  if (placement_ != Placement::kCustom) {
    return placement_ == Placement::kSplit ? std::nullopt : std::optional(hashed(placement_));
  }
  const std::optional<PartitionId> known = keys_.find(key);
  const bool knows_all = has_surveyed_all_keys_ && is_caught_up_ && !keys_.is_full();
  return known.has_value() || !knows_all ? known : hashed(placement_);
}

}  // namespace weir::internal
