#include "operators/session/family_group.h"

#include "operators/commit/log_scan.h"
#include "operators/instances/idle_pause.h"

#include <weir/operators/internal/session_families.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

namespace weir::internal {
namespace {

// Shorter than the time between the announcement of a growth and the first record of a child.
constexpr Duration kFamilyReviewInterval = std::chrono::milliseconds(500);
constexpr Duration kFamilyRetryInterval = std::chrono::milliseconds(50);
constexpr Duration kFamilyNoticeInterval = std::chrono::seconds(10);
// Far below any practical offsets.retention.minutes.
constexpr Duration kOffsetRenewalInterval = std::chrono::minutes(10);

std::vector<TopicPartition> family_of(const TopicPartition& lead, const FamilyLayout& layout) {
  std::vector<TopicPartition> family;
  for (std::int32_t p = lead.partition.value(); p < layout.partitions; p += layout.families) {
    family.push_back({lead.topic, PartitionId(p)});
  }
  return family;
}

}  // namespace

void FamilyGroup::add_input(const TopicDescription& topic, std::int32_t families) {
  families = std::min(families, topic.partitions);
  const FamilyLayout layout = options_.is_stateless
                                  ? FamilyLayout{topic.partitions, topic.partitions, families}
                                  : FamilyLayout{families, topic.partitions / families * families};
  inputs_[topic.name] = {.name = topic.name,
                         .id = topic.id,
                         .layout = layout,
                         .families_topic = families_topic_of(options_.group, topic.name)};
}

Status FamilyGroup::join(std::vector<std::string> /*topics*/, std::string /*user_data*/,
                         GroupListener& listener) {
  listener_ = &listener;
  for (auto& [name, input] : inputs_) {
    if (input.layout.has_children()) {
      follow_subscription(input).ignore("the first assignment repeats it");
    }
  }
  subscription_.clear();
  return subscribe();
}

Status FamilyGroup::subscribe() {
  std::vector<std::string> topics;
  topics.reserve(inputs_.size());
  for (const auto& [name, input] : inputs_) {
    topics.push_back(input.subscribed());
  }
  if (topics != subscription_) {
    WEIR_TRY(group_->join(topics, {}, *this));
    subscription_ = std::move(topics);
  }
  return {};
}

Status FamilyGroup::leave() {
  Status left = group_->leave();
  listener_ = nullptr;
  assigned_.clear();
  running_.clear();
  for (auto& [name, input] : inputs_) {
    input.gate.reset();
  }
  publish_waits();
  return left;
}

Status FamilyGroup::poll() {
  WEIR_TRY(group_->poll());
  if (listener_ == nullptr) {
    return {};
  }
  // Without a confirmed membership the log may be unreachable, and a request would block.
  if (is_review_due() && group_->assured_time() > Duration::zero()) {
    if (const std::vector<TopicPartition> added = review(); !added.empty()) {
      listener_->on_assigned(added);
    }
    keep_failure(check_balance());
    renew_offsets();
  }
  WEIR_TRY(std::exchange(failure_, {}));
  return subscribe();
}

bool FamilyGroup::is_review_due() const {
  const MonotonicTime now = clock_.monotonic();
  return now >= next_review_ &&
         (!options_.rests_when_idle || !obstacle_.empty() || holds_partitions() ||
          now >= after_idle_pause(active_at_, reviewed_at_, kIdleGrowthPauseMax));
}

void FamilyGroup::keep_failure(const Status& status) {
  if (!status.ok() && !is_retriable(status.error().code()) && failure_.ok()) {
    failure_ = status;
  }
}

void FamilyGroup::on_assigned(std::span<const TopicPartition> partitions) {
  active_at_ = clock_.monotonic();
  assigned_.insert(partitions.begin(), partitions.end());
  listener_->on_assigned(review());
}

std::vector<TopicPartition> FamilyGroup::stop_families(std::span<const TopicPartition> assigned) {
  std::vector<TopicPartition> stopped;
  for (const TopicPartition& partition : assigned) {
    if (const auto family = running_.extract(partition); !family.empty()) {
      stopped.insert(stopped.end(), family.mapped().begin(), family.mapped().end());
    }
  }
  return stopped;
}

void FamilyGroup::on_revoked(std::span<const TopicPartition> partitions) {
  for (const TopicPartition& partition : partitions) {
    assigned_.erase(partition);
  }
  if (const std::vector<TopicPartition> stopped = stop_families(partitions); !stopped.empty()) {
    listener_->on_revoked(stopped);
  }
}

void FamilyGroup::on_lost(std::span<const TopicPartition> partitions) {
  for (const TopicPartition& partition : partitions) {
    assigned_.erase(partition);
  }
  if (const std::vector<TopicPartition> stopped = stop_families(partitions); !stopped.empty()) {
    listener_->on_lost(stopped);
  }
}

std::vector<TopicPartition> FamilyGroup::assigned_of(const std::string& topic) const {
  return {assigned_.lower_bound({topic, PartitionId(0)}),
          assigned_.upper_bound({topic, PartitionId(INT32_MAX)})};
}

std::vector<TopicPartition> FamilyGroup::review() {
  std::vector<TopicPartition> added;
  obstacle_.clear();
  for (auto& [name, input] : inputs_) {
    Status done = follow_partition_count(input);
    if (done.ok()) {
      done = options_.is_stateless ? start_stateless(input, added) : start_families(input, added);
    }
    // The group itself reports a deleted topic.
    if (!done.ok() && done.error().code() != Errc::kUnknownTopic) {
      obstacle_ = done.error().to_string();
      keep_failure(done);
    }
  }
  const MonotonicTime now = clock_.monotonic();
  const Duration interval = holds_partitions() ? kHeldReviewInterval : kFamilyReviewInterval;
  reviewed_at_ = now;
  next_review_ = now + (obstacle_.empty() ? interval : kFamilyRetryInterval);
  publish_waits();
  if (obstacle_.empty()) {
    next_notice_.reset();
  } else if (!next_notice_.has_value() || now >= *next_notice_) {
    if (std::exchange(next_notice_, now + kFamilyNoticeInterval).has_value()) {
      WEIR_WARN("partitions cannot start yet group={} cause=\"{}\"", options_.group, obstacle_);
    }
  }
  // A lead must start before its children, and a parent before its own.
  std::ranges::sort(added);
  return added;
}

Status FamilyGroup::follow_partition_count(Input& input) {
  FamilyLayout& layout = input.layout;
  const std::vector<TopicPartition> assigned = assigned_of(input.name);
  const bool has_unknown =
      !assigned.empty() && assigned.back().partition.value() >= layout.partitions;
  if (has_unknown) {
    log_.admin().offsets(assigned.back()).status().ignore("it only renews a cached description");
  }
  WEIR_TRY_ASSIGN(const TopicDescription topic, log_.admin().describe_topic(input.name));
  if (topic.id != input.id) {
    if (const auto lost = stop_families(assigned_of(input.subscribed())); !lost.empty()) {
      listener_->on_lost(lost);
    }
    input.id = topic.id;
    layout.families = layout.partitions = std::min(layout.families, topic.partitions);
    layout.grown_from = options_.is_stateless ? layout.partitions : 0;
    input.gate.reset();
  }
  if (topic.partitions <= layout.partitions) {
    return {};
  }
  if (options_.is_stateless) {
    if (topic.partitions % layout.partitions != 0) {
      WEIR_TRY_ASSIGN(layout.grown_from, options_.refit(topic, layout));
      input.gate.reset();
    }
    layout.families = layout.partitions = topic.partitions;
    return {};
  }
  if (topic.partitions % layout.families != 0) {
    if (has_unknown || layout.has_children()) {
      WEIR_TRY_ASSIGN(const std::int32_t families, options_.refit(topic, layout));
      layout = families == layout.families ? layout : FamilyLayout{families, families};
    }
    return {};
  }
  layout.partitions = topic.partitions;
  WEIR_INFO(
      "topic has grown; sessions keep their state group={} topic={} partitions={} families={}",
      options_.group, input.name, layout.partitions, layout.families);
  return {};
}

Status FamilyGroup::use_families_topic(Input& input) {
  WEIR_TRY(ensure_families_topic(log_.admin(), input.families_topic, input.layout.families,
                                 options_.replication_factor));
  if (!std::exchange(input.uses_families_topic, true)) {
    WEIR_INFO("the group now assigns the partitions of {} through {} group={}", input.name,
              input.families_topic, options_.group);
  }
  return {};
}

Status FamilyGroup::follow_subscription(Input& input) {
  if (input.uses_families_topic) {
    return use_families_topic(input);  // in case it was deleted
  }
  const auto found = describe_if_exists(log_.admin(), input.families_topic);
  if (!found.ok()) {
    // A processor needs no permission for the topic before its input has grown.
    const bool is_needed = input.layout.has_children() || is_retriable(found.error().code());
    return is_needed ? found.status() : Status();
  }
  const bool is_current = found->has_value() && (*found)->partitions == input.layout.families;
  return is_current ? use_families_topic(input) : Status();
}

Result<bool> FamilyGroup::is_input_released(const Input& input) {
  WEIR_TRY_ASSIGN(const GroupDescription group, log_.admin().describe_group(options_.group));
  if (group.state != "Stable") {
    obstacle_ = "the group is rebalancing";
    return false;
  }
  for (const GroupMemberDescription& member : group.members) {
    if (std::ranges::count(member.partitions, input.name, &TopicPartition::topic) > 0) {
      obstacle_ = fmt::format("member {} still has partitions of {} instead of {}",
                              member.member_id, input.name, input.families_topic);
      return false;
    }
  }
  return true;
}

Status FamilyGroup::start_families(Input& input, std::vector<TopicPartition>& added) {
  const auto is_new = [&](const TopicPartition& one) {
    return one.partition.value() < input.layout.families && !running_.contains(one);
  };
  if (input.layout.has_children() || std::ranges::any_of(assigned_of(input.subscribed()), is_new)) {
    WEIR_TRY(follow_subscription(input));
  }
  const std::vector<TopicPartition> assigned = assigned_of(input.subscribed());
  if (input.uses_families_topic && std::ranges::any_of(assigned, is_new)) {
    WEIR_TRY_ASSIGN(const bool is_released, is_input_released(input));
    if (!is_released) {
      return {};
    }
  }
  for (const TopicPartition& one : assigned) {
    if (one.partition.value() >= input.layout.families) {
      continue;
    }
    std::vector<TopicPartition> family = family_of({input.name, one.partition}, input.layout);
    const std::size_t known = is_new(one) ? 0 : running_.at(one).size();
    const std::span<const TopicPartition> rest = std::span(family).subspan(known);
    if (!rest.empty() && family.size() > 1) {
      // A partition appears in the metadata before it has a leader.
      WEIR_TRY(log_.admin().list_partition_offsets(rest).status());
    }
    added.insert(added.end(), rest.begin(), rest.end());
    running_[one] = std::move(family);
  }
  return {};
}

Status FamilyGroup::start_stateless(Input& input, std::vector<TopicPartition>& added) {
  const auto start = [&](const TopicPartition& one) {
    added.push_back(one);
    running_[one] = {one};
  };
  std::vector<TopicPartition> gated;
  for (const TopicPartition& one : assigned_of(input.name)) {
    if (one.partition.value() < input.layout.partitions && !running_.contains(one)) {
      input.layout.is_gated(one.partition) ? gated.push_back(one) : start(one);
    }
  }
  if (!input.layout.has_gated()) {
    return {};
  }
  if (input.gate == nullptr) {
    input.gate = std::make_unique<GroupGate>(
        log_, options_.group, input.name,
        GrowthGateOptions{input.layout.grown_from, options_.read_committed});
  }
  WEIR_TRY_ASSIGN(const std::vector<TopicPartition> admitted,
                  input.gate->admit(gated, input.layout.partitions, clock_.monotonic()));
  // A partition appears in the metadata before it has a leader.
  WEIR_TRY(admitted.empty() ? Status() : log_.admin().list_partition_offsets(admitted).status());
  std::ranges::for_each(admitted, start);
  return {};
}

bool FamilyGroup::holds_partitions() const {
  return std::ranges::any_of(inputs_, [](const auto& entry) {
    return entry.second.gate != nullptr && entry.second.gate->holds_partitions();
  });
}

bool FamilyGroup::awaits(const TopicPartition& partition, Offset position) const {
  const GroupGate* const gate = inputs_.at(partition.topic).gate.get();
  return gate != nullptr && gate->awaits(partition.partition, position);
}

bool FamilyGroup::has_progress(const TopicPartition& partition) const {
  const GroupGate* const gate = inputs_.at(partition.topic).gate.get();
  return gate != nullptr && gate->has_progress(partition.partition);
}

void FamilyGroup::publish_waits() {
  std::vector<WaitingPartition> all;
  for (const auto& [name, input] : inputs_) {
    if (input.gate != nullptr) {
      std::ranges::move(input.gate->waiting(clock_.monotonic()), std::back_inserter(all));
    }
  }
  const MutexLock lock(mutex_);
  waiting_ = std::move(all);
}

std::vector<WaitingPartition> FamilyGroup::waiting() const {
  const MutexLock lock(mutex_);
  return waiting_;
}

Status FamilyGroup::check_balance() {
  const auto is_at_risk = [](const auto& entry) {
    return entry.second.layout.has_children() && !entry.second.uses_families_topic;
  };
  const std::int32_t generation = group_->metadata().generation;
  if (generation == balanced_generation_ || std::ranges::none_of(inputs_, is_at_risk)) {
    return {};
  }
  const Result<GroupDescription> group = log_.admin().describe_group(options_.group);
  if (!group.ok() || group->state != "Stable" || group->members.empty()) {
    return {};
  }
  std::vector<std::int64_t> loads(group->members.size());
  std::int64_t unassigned = 0;
  for (const auto& entry : inputs_) {
    const Input& input = entry.second;
    unassigned += input.layout.families;
    for (std::size_t i = 0; i < loads.size(); ++i) {
      const auto leads =
          std::ranges::count_if(group->members[i].partitions, [&](const TopicPartition& one) {
            return one.topic == input.subscribed() && one.partition.value() < input.layout.families;
          });
      loads[i] += leads;
      unassigned -= leads;
    }
  }
  // Partitions that change their owner are unassigned for one generation.
  if (unassigned == 0 && std::ranges::max(loads) > std::ranges::min(loads) + 1) {
    for (auto& entry : inputs_) {
      WEIR_TRY(is_at_risk(entry) ? use_families_topic(entry.second) : Status());
    }
  }
  balanced_generation_ = generation;
  return {};
}

// Kafka expires the offsets of a topic to which a group does not subscribe, even while it runs.
void FamilyGroup::renew_offsets() {
  if (clock_.monotonic() < next_renewal_) {
    return;
  }
  std::vector<TopicPartition> partitions = also_renewed_;
  for (const auto& [assigned, family] : running_) {
    if (!inputs_.contains(assigned.topic)) {
      partitions.insert(partitions.end(), family.begin(), family.end());
    }
  }
  if (partitions.empty()) {
    return;
  }
  const auto found = group_->committed_stable(partitions);
  std::vector<PartitionOffset> offsets;
  for (std::size_t i = 0; found.ok() && i < partitions.size(); ++i) {
    if (const std::optional<CommittedOffset>& offset = (*found)[i]; offset.has_value()) {
      offsets.emplace_back(partitions[i], *offset);
    }
  }
  if (found.ok() && (offsets.empty() || group_->commit(offsets).ok())) {
    next_renewal_ = clock_.monotonic() + kOffsetRenewalInterval;
  }
}

Result<std::vector<std::optional<CommittedOffset>>> FamilyGroup::committed_stable(
    std::span<const TopicPartition> partitions) {
  std::set<TopicPartition> others;
  for (const TopicPartition& partition : partitions) {
    const std::vector<TopicPartition> family =
        family_of(lead_of(partition), layout(partition.topic));
    others.insert(family.begin(), family.end());
  }
  for (const TopicPartition& partition : partitions) {
    others.erase(partition);
  }
  std::vector<TopicPartition> all(partitions.begin(), partitions.end());
  all.insert(all.end(), others.begin(), others.end());
  WEIR_TRY_ASSIGN(auto found, group_->committed_stable(all));
  found.resize(partitions.size());
  return found;
}

}  // namespace weir::internal
