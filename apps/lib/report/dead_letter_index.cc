#include "apps/lib/report/dead_letter_index.h"

#include "apps/lib/report/json_values.h"

#include <weir/log/internal/log_survey.h>
#include <weir/log/internal/remote_waits.h>
#include <weir/runtime/internal/topic_roles.h>

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace weir::report {
namespace {

constexpr std::size_t kInspectedTopicsMax = 500;
constexpr Duration kLetterCountTimeMax = std::chrono::seconds(5);
constexpr Duration kIndexPauseMax = std::chrono::minutes(2);
// A processor runs the rest of a released quarantine without changing either topic.
constexpr Duration kPartlyRedrivenAgeMax = std::chrono::seconds(30);

bool is_named_for_letters(const std::map<std::string, TopicDescription>& all,
                          const std::string& name) {
  return name.ends_with(".dlq") || all.contains(redriven_topic(name));
}

bool cannot_have_letters(const TopicDescription& topic) {
  const std::string& name = topic.name;
  return topic.internal || name == "_schemas" || name.ends_with(redriven_topic("")) ||
         internal::follows_tasks(internal::role_by_name(name));
}

// A redriven copy has the same headers, and so can the results that were made from it.
bool is_first_dead_letter(const RecordView& record) {
  return (record.headers.last("__session.dlq.topic") ||
          record.headers.last("__streams.errors.topic")) &&
         !record.headers.last("__session.dlq.redrive.count");
}

}  // namespace

Json dead_letter_counts_json(const DeadLetterTopic& topic) {
  Json json = {{"topic", topic.topic}};
  add_counts_json(json, topic.counts);
  add_completeness_json(json, topic.failure);
  json["sampledAt"] = wide(topic.sampled_at);
  return json;
}

std::optional<Finding> dead_letter_finding(const DeadLetterTopic& topic) {
  const std::uint64_t pending = topic.counts.pending;
  const FindingTarget target{.view = "deadLetters", .name = topic.topic};
  if (pending > 0) {
    return Finding{
        .kind = "pendingDeadLetters",
        .text = fmt::format("Topic {} has {}{} dead-letter {} not been redriven.", topic.topic,
                            topic.failure.ok() ? "" : "at least ", pending,
                            pending == 1 ? "record that has" : "records that have"),
        .advice = fmt::format("Look at the errors with `weir dlq list {0}`, fix their cause, "
                              "and then run `weir dlq redrive {0} --execute`, or give them up "
                              "with `weir dlq discard`.",
                              topic.topic),
        .target = target};
  }
  if (!topic.failure.ok()) {
    return Finding{
        .severity = Severity::kNotice,
        .kind = "uncountedDeadLetters",
        .text = fmt::format("The dead-letter records of topic {} could not be counted: {}.",
                            topic.topic, topic.failure.error().message()),
        .target = target};
  }
  return std::nullopt;
}

DeadLetterIndex::DeadLetterIndex(Backend& log, std::unique_ptr<log::LogSurvey> survey)
    : survey_(std::move(survey)),
      environment_{.log = log,
                   .survey = survey_.get(),
                   .is_cancelled = [this] { return is_closing_.load(); }},
      result_(Error(Errc::kTimedOut, "the dead-letter topics are still being counted; try again")) {
}

DeadLetterIndex::~DeadLetterIndex() {
  is_closing_ = true;
  if (thread_.joinable()) {
    thread_.join();
  }
}

void DeadLetterIndex::invalidate() {
  const MutexLock lock(mutex_);
  is_invalid_ = true;
}

Result<std::vector<DeadLetterTopic>> DeadLetterIndex::topics(const Demand& demand) {
  const Clock& clock = system_clock();
  const MonotonicTime deadline = clock.monotonic() + demand.wait_max;
  const MutexLock lock(mutex_);
  const Duration pause = std::min(demand.pause_factor * refresh_time_, kIndexPauseMax);
  bool is_due = clock.monotonic() >= refresh_end_ + pause;
  do {
    if (!is_refreshing_ && (is_due || is_invalid_)) {
      if (thread_.joinable()) {
        thread_.join();  // it has released the lock for the last time
      }
      thread_ = std::thread([this] { run_refresh(); });
      is_refreshing_ = true;
      is_invalid_ = false;
    }
    is_due = false;
  } while (is_refreshing_ && refreshed_.wait_for(mutex_, deadline - clock.monotonic()));
  return result_;
}

void DeadLetterIndex::run_refresh() {
  const log::CancellableWaits waits(is_closing_);
  const MonotonicTime began = system_clock().monotonic();
  Result<std::vector<DeadLetterTopic>> result = refresh();
  const MutexLock lock(mutex_);
  result_ = std::move(result);
  refresh_end_ = system_clock().monotonic();
  refresh_time_ = refresh_end_ - began;
  is_refreshing_ = false;
  refreshed_.notify_all();
}

Result<std::vector<DeadLetterTopic>> DeadLetterIndex::refresh() {
  WEIR_TRY_ASSIGN(std::vector<TopicDescription> listed, environment_.log.admin().list_topics());
  Topics all;
  for (TopicDescription& topic : listed) {
    const std::string name = topic.name;
    all.emplace(name, std::move(topic));
  }
  std::erase_if(has_letters_, [&all](const auto& entry) {
    const auto found = all.find(entry.first);
    return found == all.end() || found->second.id != entry.second.first;
  });
  std::erase_if(counted_, [&all](const auto& entry) { return !all.contains(entry.first); });
  WEIR_TRY(inspect_new_topics(all));
  std::vector<DeadLetterTopic> found;
  for (const auto& [name, topic] : all) {
    const auto inspected = has_letters_.find(name);
    if (!environment_.is_stopping() &&
        (is_named_for_letters(all, name) ||
         (inspected != has_letters_.end() && inspected->second.second))) {
      found.push_back(count(all, name));
    }
  }
  return found;
}

// Empty topics stay undecided, so the refreshes take turns if there are too many.
Status DeadLetterIndex::inspect_new_topics(const Topics& all) {
  std::vector<TopicPartition> partitions;
  std::size_t chosen = 0;
  for (auto it = all.upper_bound(std::exchange(last_inspected_, "")); it != all.end(); ++it) {
    const auto& [name, topic] = *it;
    if (has_letters_.contains(name) || cannot_have_letters(topic) ||
        is_named_for_letters(all, name)) {
      continue;
    }
    std::ranges::move(topic_partitions(topic), std::back_inserter(partitions));
    if (++chosen == kInspectedTopicsMax) {
      last_inspected_ = name;
      break;
    }
  }
  const std::vector<Result<PartitionOffsets>> offsets = environment_.offsets_of(partitions);
  std::vector<OffsetRange> ranges;  // one for each topic
  for (std::size_t i = 0; i < partitions.size(); ++i) {
    if (offsets[i].ok() && offsets[i]->log_start < offsets[i]->last_stable &&
        (ranges.empty() || ranges.back().partition.topic != partitions[i].topic)) {
      ranges.push_back({partitions[i], offsets[i]->log_start, offsets[i]->last_stable});
    }
  }
  return ranges.empty() ? Status() : inspect_first_records(all, ranges);
}

Status DeadLetterIndex::inspect_first_records(const Topics& all,
                                              const std::vector<OffsetRange>& ranges) {
  WEIR_TRY_ASSIGN(const auto source,
                  environment_.log.make_source(MergedReader::source_options(ranges.size(), true)));
  WEIR_TRY_ASSIGN(MergedReader reader,
                  MergedReader::open(*source, ranges, {.is_cancelled = environment_.is_cancelled}));
  const MonotonicTime deadline = system_clock().monotonic() + kLetterCountTimeMax;
  for (;;) {
    WEIR_TRY_ASSIGN(const auto item, reader.next(deadline));
    if (!item) {
      return {};
    }
    const std::string& name = ranges[item->range].partition.topic;
    has_letters_[name] = {all.at(name).id, is_first_dead_letter(item->record)};
    reader.abandon(item->range);
  }
}

Result<std::string> DeadLetterIndex::version_of(const Topics& all, const std::string& topic) const {
  std::vector<TopicPartition> partitions = topic_partitions(all.at(topic));
  if (all.contains(redriven_topic(topic))) {
    partitions.push_back({redriven_topic(topic), PartitionId(0)});
  }
  std::string version = all.at(topic).id.to_string();
  const std::vector<Result<PartitionOffsets>> offsets = environment_.offsets_of(partitions);
  for (std::size_t i = 0; i < partitions.size(); ++i) {
    const Result<PartitionOffsets>& at = offsets[i];
    if (!at.ok()) {
      return Error(at.error()).with_context("cannot read " + partitions[i].to_string());
    }
    version += fmt::format(" {}-{}", at->log_start.value(), at->last_stable.value());
  }
  return version;
}

const DeadLetterTopic& DeadLetterIndex::count(const Topics& all, const std::string& topic) {
  const MonotonicTime now = system_clock().monotonic();
  Counted& counted = counted_[topic];
  DeadLetterTopic& result = counted.topic;
  result.topic = topic;
  result.sampled_at = system_clock().now();
  const Result<std::string> version = version_of(all, topic);
  const bool may_change =
      !result.failure.ok() ||
      (result.counts.pending > 0 && result.counts.redriven + result.counts.discarded > 0);
  if (!version.ok()) {
    counted = {{topic, {}, version.status(), result.sampled_at}, "", now};
  } else if (*version != counted.version ||
             (may_change && now - counted.counted_at >= kPartlyRedrivenAgeMax)) {
    BoundedBackend bounded(environment_.log, kLetterCountTimeMax, environment_.is_cancelled);
    result.counts = {};
    result.failure =
        read_dead_letters(bounded, topic, {}, [&result](const StoredDeadLetter& letter) {
          result.counts.add(letter);
          return Status();
        });
    counted.version = *version;
    counted.counted_at = now;
  }
  return result;
}

}  // namespace weir::report
