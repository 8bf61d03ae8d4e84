#include "log/client/common/consumer_growth.h"

#include <weir/runtime/logger.h>

#include <algorithm>

namespace weir::log {
namespace {

using weir::internal::GrowthCut;
using weir::internal::GrowthStep;

constexpr Duration kHeldPollInterval = std::chrono::milliseconds(50);
constexpr Duration kGrowthLookInterval = std::chrono::milliseconds(100);
// A local group does not tell a member of a rebalance that leaves its partitions as they are.
constexpr Duration kLocalWatchInterval = std::chrono::milliseconds(250);
constexpr Duration kWaitLogInterval = std::chrono::seconds(30);

}  // namespace

void ConsumerGrowth::forget() {
  topics_.clear();
  uncommitted_cuts_.clear();
  watched_assignments_.reset();
  next_watch_.reset();
}

Result<ConsumerGrowth::Topic*> ConsumerGrowth::find_topic(const std::string& name) {
  if (const auto found = topics_.find(name); found != topics_.end()) {
    return &found->second;
  }
  WEIR_TRY_ASSIGN(const TopicDescription description, log_.admin().describe_topic(name));
  return note_topic(description);
}

Result<ConsumerGrowth::Topic*> ConsumerGrowth::note_topic(const TopicDescription& description) {
  const auto found = topics_.find(description.name);
  if (found != topics_.end() && found->second.id == description.id &&
      found->second.first_count <= description.partitions) {
    return &found->second;
  }
  Topic topic{description.id,
              description.partitions,
              {log_,
               description.name,
               {.known_partitions = description.partitions,
                .read_committed = options_.isolation_level == IsolationLevel::kReadCommitted}},
              std::make_unique<weir::internal::GrowthReader>(log_, description.name)};
  if (is_member() && !options_.auto_commit && options_.auto_offset_reset == "latest") {
    std::vector<TopicPartition> partitions;
    partitions.reserve(static_cast<std::size_t>(description.partitions));
    for (std::int32_t i = 0; i < description.partitions; ++i) {
      partitions.push_back({description.name, PartitionId(i)});
    }
    // A partition without a leader must not keep the others from being read.
    if (auto offsets = log_.admin().list_partition_offsets(partitions); offsets.ok()) {
      topic.first_offsets = *std::move(offsets);
    }
  }
  return &topics_.insert_or_assign(description.name, std::move(topic)).first->second;
}

void ConsumerGrowth::watch() {
  const bool is_reassigned = watched_assignments_ != fetches_.assignments();
  if (!is_member() ||
      (!is_reassigned && (!next_watch_ || system_clock().monotonic() < *next_watch_))) {
    return;
  }
  watched_assignments_ = fetches_.assignments();
  uncommitted_cuts_.clear();
  bool is_growing = false;
  for (const std::string& name : subscription_) {
    const Result<bool> grows = watch(name);  // after an error, commits keep their usual interval
    is_growing = is_growing || (grows.ok() && *grows);
  }
  next_watch_.reset();
  if (options_.auto_commit && (is_growing || !log_.is_shared())) {
    next_watch_ =
        system_clock().monotonic() + (is_growing ? kGrowthLookInterval : kLocalWatchInterval);
  }
}

Result<bool> ConsumerGrowth::watch(const std::string& name) {
  WEIR_TRY_ASSIGN(const TopicDescription description, log_.admin().describe_topic(name));
  WEIR_TRY_ASSIGN(const Topic* topic, note_topic(description));
  if (!options_.auto_commit || (description.partitions == topic->first_count &&
                                !description.config.contains(weir::internal::kGrowthSetting))) {
    return false;
  }
  WEIR_TRY_ASSIGN(const auto grown, topic->reader->describe());
  for (const Fetches::Assigned& assigned : fetches_.all()) {
    const auto parent = static_cast<std::size_t>(assigned.name->partition.value());
    for (const GrowthStep& step : grown.growth.steps) {
      if (assigned.name->topic == name && parent < step.cuts.size() &&
          assigned.committed.value_or(Offset(0)) < step.cuts[parent]) {
        uncommitted_cuts_.emplace(*assigned.name, step.cuts[parent]);
      }
    }
  }
  return grown.growth.is_in_progress();
}

bool ConsumerGrowth::take_commit_request() {
  return std::erase_if(uncommitted_cuts_, [this](const auto& cut) {
           const std::optional<std::uint32_t> index = fetches_.find(cut.first);
           return index && fetches_.at(*index).position >= cut.second;
         }) > 0;
}

Result<bool> ConsumerGrowth::is_new(const TopicPartition& partition) {
  WEIR_TRY_ASSIGN(Topic* const topic, find_topic(partition.topic));
  if (partition.partition.value() >= topic->first_count) {
    return true;
  }
  if (options_.group_id.empty() || partition.partition == PartitionId(0)) {
    return false;
  }
  if (topic->steps_assignment != fetches_.assignments()) {
    WEIR_TRY_ASSIGN(auto grown, topic->reader->describe());
    topic->steps = std::move(grown.growth.steps);
    topic->steps_assignment = fetches_.assignments();
  }
  // The nearest ancestor with a committed offset tells whether the group has passed the growth.
  std::int32_t ancestor = partition.partition.value();
  for (std::size_t left = topic->steps.size(); left > 0; --left) {
    const GrowthStep& step = topic->steps[left - 1];
    if (ancestor < step.from || ancestor >= step.to) {
      continue;
    }
    ancestor %= step.from;
    WEIR_TRY_ASSIGN(const auto committed, committed_({partition.topic, PartitionId(ancestor)}));
    if (committed) {
      return step.cuts.empty() ||
             committed->offset <= step.cuts[static_cast<std::size_t>(ancestor)];
    }
  }
  return false;
}

Offset ConsumerGrowth::finished(Topic& topic, const TopicPartition& parent) {
  if (const std::optional<std::uint32_t> index = fetches_.find(parent)) {
    return fetches_.at(*index).position;
  }
  if (!is_member()) {
    return weir::internal::kNotAwaited;
  }
  ForeignParent& foreign = topic.parents[parent.partition];
  if (foreign.is_given_up) {
    return weir::internal::kNotAwaited;
  }
  if (system_clock().monotonic() < foreign.next_look) {
    return foreign.committed;
  }
  const Result<std::optional<CommittedOffset>> committed = committed_(parent);
  foreign.next_look = system_clock().monotonic() + kGrowthLookInterval;
  if (committed.ok()) {
    // With auto.offset.reset=latest, the owner skips the records that were there at the start.
    const auto number = static_cast<std::size_t>(parent.partition.value());
    const Offset start = number < topic.first_offsets.size()
                             ? end_of(topic.first_offsets[number], options_.isolation_level)
                             : kNoOffset;
    const Offset now = committed->has_value() ? (*committed)->offset : start;
    if (std::exchange(foreign.committed, now) != now) {
      foreign.awaited_since.reset();
    }
  }
  return foreign.committed;
}

void ConsumerGrowth::note_wait(Topic& topic, const TopicPartition& partition, const GrowthCut& cut,
                               MonotonicTime now) {
  const bool is_foreign = !fetches_.find({partition.topic, cut.parent});
  Wait& wait = topic.waits[partition.partition];
  if (std::exchange(wait.cut, cut) != cut || now >= wait.next_log) {
    // An empty partition can wait for its cut indefinitely, and nothing is delayed by that.
    wait.next_log = cut.offset == kNoOffset ? MonotonicTime::max() : now + kWaitLogInterval;
    WEIR_INFO("{} group={} awaits={}", topic.gate.explain(partition.partition, cut),
              options_.group_id, is_foreign ? "commit" : "poll");
  }
  if (!is_foreign || options_.auto_commit || cut.offset == kNoOffset) {
    return;
  }
  // A program that commits manually may store its offsets elsewhere, or nowhere.
  ForeignParent& parent = topic.parents[cut.parent];
  const MonotonicTime time =
      (options_.clock != nullptr ? *options_.clock : system_clock()).monotonic();
  parent.awaited_since = parent.awaited_since.value_or(time);
  if (time - *parent.awaited_since >= options_.max_poll_interval) {
    parent.is_given_up = true;
    WEIR_WARN(
        "the group has committed nothing for {}-{} within max.poll.interval.ms, so {} is read now "
        "and its keys may be out of order; commit offsets to keep the order group={} cut={}",
        partition.topic, cut.parent.value(), partition.to_string(), options_.group_id,
        cut.offset.value());
  }
}

Result<bool> ConsumerGrowth::passes(const TopicPartition& partition, MonotonicTime now) {
  const auto is_sibling = [&](const Fetches::Assigned& other) {
    return other.name->topic == partition.topic && other.name->partition < partition.partition;
  };
  if (is_member() ? partition.partition == PartitionId(0)
                  : std::ranges::none_of(fetches_.all(), is_sibling)) {
    return true;
  }
  WEIR_TRY_ASSIGN(Topic* const topic, find_topic(partition.topic));
  const auto finished_of = [&](PartitionId parent) {
    return finished(*topic, {partition.topic, parent});
  };
  WEIR_TRY_ASSIGN(const std::vector<GrowthCut> cuts,
                  topic->gate.pending(partition.partition, finished_of, now));
  if (cuts.empty()) {
    topic->waits.erase(partition.partition);
    return true;
  }
  note_wait(*topic, partition, cuts.front(), now);
  return false;
}

Status ConsumerGrowth::update() {
  const bool has_changed =
      updated_assignments_ != fetches_.assignments() || updated_seeks_ != fetches_.seeks();
  if (!has_changed && !holds_any_) [[likely]] {
    return {};
  }
  updated_assignments_ = fetches_.assignments();
  updated_seeks_ = fetches_.seeks();
  holds_any_ = false;
  const MonotonicTime now = system_clock().monotonic();
  Status failure;
  for (std::uint32_t i = 0; i < fetches_.all().size(); ++i) {
    if (!has_changed && !fetches_.at(i).held) {
      continue;
    }
    // After one error, the others would only wait for the same.
    const Result<bool> may_read = failure.ok() ? passes(*fetches_.at(i).name, now) : false;
    // The source reports a missing topic.
    if (may_read.ok() ? *may_read : may_read.error().code() == Errc::kUnknownTopic) {
      fetches_.release(i);
      continue;
    }
    failure = may_read.ok() ? failure : may_read.status();
    fetches_.hold(i);
    holds_any_ = true;
  }
  return failure.ok() || is_retriable(failure.error().code()) ? Status() : failure;
}

bool ConsumerGrowth::look_again() {
  if (!holds_any_ || log_.is_shared()) {
    return false;
  }
  for (auto& [name, topic] : topics_) {
    topic.gate.ask_again();
    for (auto& [partition, parent] : topic.parents) {
      parent.next_look = {};
    }
  }
  return true;
}

Duration ConsumerGrowth::limit(Duration wait) const {
  wait = holds_any_ ? std::min(wait, kHeldPollInterval) : wait;
  return next_watch_ && log_.is_shared() ? std::min(wait, kGrowthLookInterval) : wait;
}

}  // namespace weir::log
