#include "operators/upgrade/plan_registry.h"

#include "operators/commit/log_scan.h"

#include <weir/operators/internal/plan_topics.h>

#include <fmt/format.h>

#include <algorithm>

namespace weir::internal {
namespace {

std::string registry_input_key(const std::string& topic, const Uuid& id) {
  return fmt::format("input/{}/{}", topic, id.to_string());
}

}  // namespace

std::string placement_key(const std::string& group, const std::string& topic) {
  return fmt::format("placement/{}/{}", group, topic);
}

Status PlanRegistry::find_topic() {
  WEIR_TRY_ASSIGN(std::string found, plans_topic_of(log_.admin(), owner_));
  if (std::exchange(has_found_topic_, true) && found != topic_) {
    return Error(Errc::kLocked,
                 fmt::format("the plan of {} was in topic {}, but is now expected in {}; give all "
                             "instances the same permissions on both, and start this one again",
                             owner_, topic_, found));
  }
  topic_ = std::move(found);
  return {};
}

Status PlanRegistry::load() {
  entries_.clear();
  const auto visit = [this](PartitionId /*partition*/, const RecordView& record) -> Result<bool> {
    if (add_archived_schema(record)) {
      return true;
    }
    entries_.emplace(record.key.view(), record.value.view());
    // Another application's unreadable plan is not an error here.
    if (const Result<RecordedPlan> other = decode_recorded_plan(record.value.view()); other.ok()) {
      observe(*other);
    }
    return true;
  };
  if (owner_.empty()) {
    WEIR_TRY_ASSIGN(const std::vector<TopicDescription> topics, list_plans_topics(log_.admin()));
    return scan_all_plans(log_, topics, PlansScan::kLiveEntries, visit);
  }
  WEIR_TRY(find_topic());
  return scan_live_entries(log_, topic_, visit).status();
}

Status PlanRegistry::create_topic() {
  WEIR_TRY(find_topic());
  return create_plans_topic(log_.admin(), topic_, replication_factor_);
}

Status PlanRegistry::put(const std::string& key, const std::optional<std::string>& value) {
  const auto found = entries_.find(key);
  if (found == entries_.end() ? !value.has_value() : value == found->second) {
    return {};
  }
  WEIR_TRY(create_topic());
  WEIR_TRY_ASSIGN(const auto sink, log_.make_sink({}));
  WEIR_TRY_ASSIGN(const SinkTopicInfo topic, sink->open_topic(topic_));
  const RecordRef record{.key = ByteView(key),
                         .value = value ? NullableBytes(*value) : NullableBytes(),
                         .headers = {}};
  WEIR_TRY(sink->send(topic.handle, PartitionId(0), {&record, 1}));
  WEIR_TRY(sink->flush().status());
  if (value) {
    entries_[key] = *value;
  } else {
    entries_.erase(key);
  }
  return {};
}

std::vector<std::string> PlanRegistry::application_ids() const {
  std::vector<std::string> ids;
  for (const auto& [key, value] : entries_) {
    if (key.starts_with("plan/")) {
      ids.push_back(key.substr(key.find('/') + 1));
    }
  }
  return ids;
}

Result<std::optional<RecordedPlan>> PlanRegistry::plan(const std::string& application_id) const {
  const auto found = entries_.find("plan/" + application_id);
  if (found == entries_.end()) {
    return std::optional<RecordedPlan>();
  }
  Result<RecordedPlan> decoded = decode_recorded_plan(found->second);
  if (!decoded.ok()) {
    // A registry of all owners does not remember where an entry came from.
    const Result<std::string> topic = plans_topic_of(log_.admin(), application_id);
    return std::move(decoded).error().with_context(fmt::format(
        "key {} of topic {} (without this topic, the copy in the state directory is used)",
        found->first, topic.ok() ? *topic : topic_));
  }
  return std::optional(std::move(decoded).value());
}

Status PlanRegistry::put_plan(const RecordedPlan& plan) {
  return put("plan/" + plan.application_id, encode_recorded_plan(plan));
}

Status PlanRegistry::reset_plan(const std::string& application_id, std::uint64_t generation) {
  RecordedPlan note;
  note.generation = std::max(generation, reset_generation(application_id).value_or(0));
  WEIR_TRY(put("reset/" + application_id, encode_recorded_plan(note)));
  return put("plan/" + application_id, std::nullopt);
}

std::optional<std::uint64_t> PlanRegistry::reset_generation(
    const std::string& application_id) const {
  const auto found = entries_.find("reset/" + application_id);
  if (found == entries_.end()) {
    return std::nullopt;
  }
  const Result<RecordedPlan> note = decode_recorded_plan(found->second);
  return note.ok() ? std::optional(note->generation) : std::nullopt;
}

bool PlanRegistry::was_reset(const RecordedPlan& local) const {
  return reset_generation(local.application_id) >= local.generation;
}

bool PlanRegistry::is_stale(const RecordedPlan& local, const std::string& changelog) const {
  if (was_reset(local)) {
    return true;
  }
  const Result<std::optional<RecordedPlan>> current = plan(local.application_id);
  if (!current.ok() || !current->has_value() || (*current)->generation <= local.generation) {
    return false;
  }
  return !(*current)->created_in.contains(changelog) ||
         (*current)->generation_of(changelog) != local.generation_of(changelog);
}

std::int32_t PlanRegistry::partitions_min(const TopicDescription& topic) const {
  const auto found = partitions_min_.find(registry_input_key(topic.name, topic.id));
  return found == partitions_min_.end() || found->second <= 0
             ? topic.partitions
             : std::min(found->second, topic.partitions);
}

void PlanRegistry::observe(const RecordedPlan::SourceTopic& topic) {
  std::int32_t& least =
      partitions_min_.emplace(registry_input_key(topic.name, topic.id), topic.partitions)
          .first->second;
  least = std::min(least, topic.partitions);
}

void PlanRegistry::observe(const RecordedPlan& plan) {
  for (const RecordedPlan::SourceTopic& topic : plan.source_topics) {
    observe(topic);
  }
}

Status PlanRegistry::note_input(const RecordedPlan::SourceTopic& topic) {
  observe(topic);
  const std::string key = registry_input_key(topic.name, topic.id);
  RecordedPlan note;
  note.source_topics.push_back({topic.name, topic.id, partitions_min_.at(key)});
  return put(key, encode_recorded_plan(note));
}

bool PlanRegistry::is_moving(const std::string& changelog) const {
  return entries_.contains("move/" + changelog);
}

std::optional<KeyHash> PlanRegistry::hash_of_move(const std::string& changelog) const {
  const auto found = entries_.find("move/" + changelog);
  if (found == entries_.end()) {
    return std::nullopt;
  }
  return parse_key_hash(found->second).value_or(KeyHash::kMurmur2);
}

Status PlanRegistry::begin_move(const std::string& changelog, KeyHash hash) {
  return put("move/" + changelog, std::string(hash == KeyHash::kMurmur2 ? "" : name_of(hash)));
}

Status PlanRegistry::end_move(const std::string& changelog) {
  return put("move/" + changelog, std::nullopt);
}

std::string PlanRegistry::saved_times(const std::string& group, const std::string& topic) const {
  return note(fmt::format("times/{}/{}", group, topic));
}

Status PlanRegistry::save_times(const std::string& group, const std::string& topic,
                                const std::string& times) {
  return put(fmt::format("times/{}/{}", group, topic),
             times.empty() ? std::nullopt : std::optional(times));
}

std::string PlanRegistry::placement(const std::string& group, const std::string& topic) const {
  return note(placement_key(group, topic));
}

Status PlanRegistry::put_placement(const std::string& group, const std::string& topic,
                                   const std::string& note) {
  return put(placement_key(group, topic), note);
}

std::string PlanRegistry::value_types(const std::string& changelog) const {
  return note("types/" + changelog);
}

Status PlanRegistry::put_value_types(const std::string& changelog, const std::string& note) {
  return put("types/" + changelog, note);
}

std::string PlanRegistry::note(const std::string& key) const {
  const auto found = entries_.find(key);
  return found == entries_.end() ? std::string() : found->second;
}

Status PlanRegistry::put_note(const std::string& key, const std::string& note) {
  return put(key, note.empty() ? std::nullopt : std::optional(note));
}

Status PlanRegistry::erase_placements(const std::string& group,
                                      const std::vector<std::string>& topics) {
  for (const std::string& topic : topics) {
    WEIR_TRY(put(placement_key(group, topic), std::nullopt));
  }
  return {};
}

}  // namespace weir::internal
