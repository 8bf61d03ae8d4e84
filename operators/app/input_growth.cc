#include "operators/app/input_growth.h"

#include <weir/runtime/internal/current_metadata.h>
#include <weir/runtime/logger.h>

#include <algorithm>
#include <utility>

namespace weir::internal {

std::vector<PartitionId> InputGrowth::Topic::family(PartitionId first) const {
  std::vector<PartitionId> members;
  for (std::int32_t p = first.value(); p < partitions; p += families) {
    members.emplace_back(p);
  }
  return members;
}

// A custom partitioner's keys are misplaced for neither hash, or for both only by chance.
std::optional<PartitionId> InputGrowth::Topic::missed_home(ByteView key,
                                                           PartitionId partition) const {
  std::optional<PartitionId> home;
  for (const KeyHash candidate : {KeyHash::kMurmur2, KeyHash::kCrc32}) {
    if (hash.value_or(candidate) != candidate) {
      continue;
    }
    const PartitionId place = place_key(candidate, key, partitions);
    if (place == partition) {
      return std::nullopt;
    }
    // With more tasks than parents, the new partition can be in another family.
    const auto is_related = [&](std::int32_t count) {
      return place.value() % count == partition.value() % count;
    };
    if (!home.has_value() && (is_related(families) || (step && hash && is_related(step->from)))) {
      home = place;
    }
  }
  return home;
}

Status InputGrowth::reset(const KnownTopics& known) {
  {
    const MutexLock lock(readers_mutex_);
    readers_.clear();  // a topic may have been recreated
  }
  {
    const MutexLock lock(mutex_);
    entries_.clear();
    for (const auto& [name, topic] : known) {
      if (topic.families > 0) {
        entries_[name] = {.topic = {topic.id, topic.families, topic.partitions},
                          .is_described = topic.partitions == topic.families};
      }
    }
    needs_plan_ = false;
    ++version_;
  }
  return refresh_all();
}

Status InputGrowth::refresh_all() {
  std::vector<std::string> names;
  {
    const MutexLock lock(mutex_);
    for (const auto& [name, entry] : entries_) {
      names.push_back(name);
    }
  }
  Status outcome;
  for (const std::string& name : names) {
    if (Status refreshed = update(name); !refreshed.ok()) {
      outcome = std::move(refreshed);
    }
  }
  return outcome;
}

bool InputGrowth::observe(const TopicDescription& found, Entry& entry) {
  Topic& topic = entry.topic;
  const auto hash = found.config.find(kKeyHashSetting);
  const bool grows_in_order = hash != found.config.end() && parse_key_hash(hash->second);
  if (std::exchange(topic.grows_in_order, grows_in_order) != grows_in_order) {
    ++version_;
  }
  const MonotonicTime now = clock_.monotonic();
  if (topic.expected_from != INT32_MAX && now >= entry.expected_until) {
    topic.expected_from = INT32_MAX;
    ++version_;
    if (entry.is_in_progress) {
      WEIR_WARN(
          "a topic has been growing for a minute, so event time continues and the records of moved "
          "keys may be late; run `weir topic grow` again to see or complete it topic={}",
          found.name);
    }
  }
  // Producers can miss a growth that is older than the tasks.
  const bool lacks_step = grows_in_order && !topic.hash && found.config.contains(kGrowthSetting);
  return found.partitions > topic.partitions || !entry.is_described || entry.is_in_progress ||
         lacks_step;
}

Result<GrownTopic> InputGrowth::describe(const std::string& name) {
  const MutexLock lock(readers_mutex_);
  return readers_.try_emplace(name, log_, name).first->second.describe();
}

Status InputGrowth::refresh(const std::string& name) {
  const CurrentMetadata required;
  return update(name);
}

Status InputGrowth::update(const std::string& name) {
  const Result<TopicDescription> found = log_.admin().describe_topic(name);
  if (!found.ok()) {
    return found.error().code() == Errc::kUnknownTopic ? Status() : found.status();
  }
  {
    const MutexLock lock(mutex_);
    const auto entry = entries_.find(name);
    if (entry == entries_.end() || entry->second.topic.id != found->id ||
        !observe(*found, entry->second)) {
      return {};
    }
  }
  const Result<GrownTopic> grown = describe(name);
  if (!grown.ok()) {
    return grown.error().code() == Errc::kUnknownTopic ? Status() : grown.status();
  }
  const MutexLock lock(mutex_);
  if (const auto entry = entries_.find(name);
      entry != entries_.end() && entry->second.topic.id == grown->id) {
    const Topic before = entry->second.topic;
    follow(name, *grown, entry->second);
    version_ += entry->second.topic == before ? 0 : 1;
  }
  return {};
}

void InputGrowth::follow(const std::string& name, const GrownTopic& grown, Entry& entry) {
  Topic& topic = entry.topic;
  const std::int32_t before = topic.partitions;
  if (grown.partitions > before && grown.partitions % topic.families != 0) {
    needs_plan_ = true;
    return;
  }
  topic.partitions = std::max(before, grown.partitions);
  topic.hash = grown.hash;
  const auto step = std::ranges::find(grown.growth.steps, topic.partitions, &GrowthStep::to);
  topic.step = step == grown.growth.steps.end() ? std::nullopt : std::optional(*step);
  const bool has_grown = topic.partitions > before;
  if (has_grown) {
    WEIR_INFO(
        "input topic has grown; its tasks read the new partitions topic={} partitions={} tasks={}",
        name, topic.partitions, topic.families);
  }
  // A broker may report the new count before another one reports the step.
  const bool is_in_progress = topic.step.has_value()
                                  ? topic.step->phase != GrowthPhase::kOpen
                                  : topic.grows_in_order && (has_grown || entry.is_in_progress);
  const bool was_in_progress = std::exchange(entry.is_in_progress, is_in_progress);
  const bool is_news = !std::exchange(entry.is_described, true) || has_grown;
  const MonotonicTime now = clock_.monotonic();
  const bool begins = is_in_progress && (is_news || !was_in_progress);
  // On a shared log, a growth that was never seen in progress may have ended a moment ago.
  const bool ends = !is_in_progress && topic.step.has_value() &&
                    (was_in_progress || (is_news && log_.is_shared()));
  if (begins || ends) {
    topic.expected_from = std::min(topic.expected_from, topic.step ? topic.step->from : before);
    entry.expected_until = now + (begins ? kGrowthTimeMax : kResendTime);
  }
}

std::optional<InputGrowth::Topic> InputGrowth::find(const std::string& name) const {
  const MutexLock lock(mutex_);
  const auto found = entries_.find(name);
  return found == entries_.end() ? std::nullopt : std::optional(found->second.topic);
}

bool InputGrowth::has_grown() const {
  const MutexLock lock(mutex_);
  return std::ranges::any_of(entries_, [](const auto& entry) {
    return entry.second.topic.partitions > entry.second.topic.families;
  });
}

}  // namespace weir::internal
