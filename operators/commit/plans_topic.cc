#include "operators/commit/plans_topic.h"

#include "operators/commit/internal_topic_settings.h"
#include "operators/commit/state_topics.h"
#include "operators/plan/plan.h"

#include <weir/operators/internal/plan_topics.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>
#include <set>

namespace weir::internal {
namespace {

constexpr std::string_view kOwnPlansSuffix = "-weir-plans";

std::string own_plans_topic(const std::string& owner) {
  return std::string(owner).append(kOwnPlansSuffix);
}

bool is_denied(const Status& status) {
  return !status.ok() && status.error().code() == Errc::kUnauthorized;
}

enum class TopicUse { kMissing, kHidden, kEmpty, kWritten };

Result<TopicUse> use_of_topic(Admin& admin, const std::string& name) {
  if (!is_legal_name(name)) {
    return TopicUse::kMissing;
  }
  const Result<TopicDescription> topic = admin.describe_topic(name);
  if (!topic.ok() && topic.error().code() == Errc::kUnknownTopic) {
    return TopicUse::kMissing;
  }
  if (is_denied(topic.status())) {
    return TopicUse::kHidden;
  }
  WEIR_TRY(topic.status());
  for (std::int32_t p = 0; p < topic->partitions; ++p) {
    WEIR_TRY_ASSIGN(const PartitionOffsets offsets, admin.offsets({name, PartitionId(p)}));
    if (offsets.high_watermark > Offset(0)) {
      return TopicUse::kWritten;
    }
  }
  return TopicUse::kEmpty;
}

// A key is KIND/NAME or KIND/NAME/DETAIL.
struct PlansKey {
  std::string_view kind;
  std::string_view name;

  static PlansKey of(const RecordView& record) {
    const std::string_view key = record.key.view_or_empty();
    const std::string_view rest = key.substr(key.find('/') + 1);
    return {key.substr(0, key.find('/')), rest.substr(0, rest.find('/'))};
  }
  bool is_about_the_log() const { return kind == "schema" || kind == "input"; }
  // The group of lanes is APPLICATION-NAME.
  bool may_be_in_topic_of(const std::string& owner) const {
    return is_about_the_log() || name == owner ||
           (kind == "placement" && name.starts_with(owner + "-"));
  }
};

// The two functions below return a clause for a message, which is empty if they find nothing.
Result<std::string> find_use_of_group(Admin& admin, const std::string& group,
                                      PlansOwner::Kind kind) {
  const Result<GroupDescription> found = admin.describe_group(group);
  if (!found.ok() && found.error().code() != Errc::kNotFound &&
      found.error().code() != Errc::kUnsupported) {
    return found.error();
  }
  // "Unknown" has members that the backend cannot list.
  if (found.ok() && (!found->members.empty() || found->state == "Unknown")) {
    return fmt::format("group {} has members", group);
  }
  if (kind == PlansOwner::Kind::kSessions) {
    return std::string();
  }
  WEIR_TRY_ASSIGN(const std::vector<PartitionOffset> commits, admin.group_offsets(group));
  return commits.empty() ? std::string() : fmt::format("group {} has committed offsets", group);
}

// Lanes that had other names have left their offsets in another group OWNER-NAME.
Result<std::string> find_renamed_lanes(Admin& admin, const PlansOwner& owner) {
  if (owner.lanes_inputs.empty()) {
    return std::string();
  }
  const std::string prefix = owner.id + "-";
  WEIR_TRY_ASSIGN(std::vector<std::string> groups, admin.list_groups());
  std::erase_if(groups, [&](const std::string& group) { return !group.starts_with(prefix); });
  WEIR_TRY_ASSIGN(const std::vector<TopicDescription> topics, list_plans_topics(admin));
  for (const TopicDescription& topic : topics) {
    // The id of another owner can start with the prefix.
    if (topic.name.starts_with(prefix) && topic.name != own_plans_topic(owner.id)) {
      const std::string other = topic.name.substr(0, topic.name.size() - kOwnPlansSuffix.size());
      std::erase_if(groups, [&](const std::string& group) {
        return group == other || group.starts_with(other + "-");
      });
    }
  }
  for (const std::string& group : groups) {
    WEIR_TRY_ASSIGN(const std::vector<PartitionOffset> commits, admin.group_offsets(group));
    for (const PartitionOffset& commit : commits) {
      if (std::ranges::count(owner.lanes_inputs, commit.first.topic) > 0) {
        return fmt::format("group {} has committed offsets of topic {}", group, commit.first.topic);
      }
    }
  }
  return std::string();
}

Result<std::string> find_earlier_run(Admin& admin, const PlansOwner& owner) {
  for (const std::string& changelog : owner.changelogs) {
    WEIR_TRY_ASSIGN(const TopicUse use, use_of_topic(admin, changelog));
    if (use == TopicUse::kWritten) {
      return fmt::format("topic {} has records", changelog);
    }
  }
  for (const std::string& group : owner.groups) {
    if (Result<std::string> sign = find_use_of_group(admin, group, owner.kind);
        !sign.ok() || !sign->empty()) {
      return sign;
    }
  }
  if (owner.has_local_plan) {
    return std::string("its state directory has a plan");
  }
  return find_renamed_lanes(admin, owner);
}

// From this record on, every instance uses the topic, whatever its permissions.
Status claim_own_topic(Backend& log, const PlansOwner& owner) {
  const std::string name = own_plans_topic(owner.id);
  const auto claim = [&]() -> Status {
    WEIR_TRY(create_plans_topic(log.admin(), name, owner.replication_factor));
    WEIR_TRY(correct_changelog_settings(log.admin(), name));
    WEIR_TRY_ASSIGN(const auto sink, log.make_sink({}));
    WEIR_TRY_ASSIGN(const SinkTopicInfo topic, sink->open_topic(name));
    const std::string key = "owner/" + owner.id;
    const RecordRef record{.key = ByteView(key), .value = ByteView(owner.id), .headers = {}};
    WEIR_TRY(sink->send(topic.handle, PartitionId(0), {&record, 1}));
    return sink->flush().status();
  };
  if (Status claimed = claim(); !claimed.ok()) {
    return std::move(claimed).error().with_context(
        fmt::format("{} needs the topic {} or {} for its plan", owner.id, name, kPlansTopic));
  }
  WEIR_INFO("the plan is kept in a topic of its own application={} topic={}", owner.id, name);
  return {};
}

// Kafka has no request that tells whether a fetch would be allowed.
Status try_reading_shared_plans(Backend& log) {
  const auto stop = [](PartitionId /*partition*/, const RecordView& /*record*/) -> Result<bool> {
    return false;
  };
  return scan_committed(log, {kPlansTopic, PartitionId(0)}, Offset(0), stop).status();
}

// The owner may not describe its own topic. That is harmless unless it has used that topic.
Status check_not_in_hidden_topic(Backend& log, const PlansOwner& owner) {
  // An instance records its plan before it leaves any other sign, so this comes first.
  WEIR_TRY_ASSIGN(const std::string sign, find_earlier_run(log.admin(), owner));
  if (sign.empty()) {
    return {};
  }
  const auto is_of_another = [&](PartitionId /*partition*/,
                                 const RecordView& record) -> Result<bool> {
    const PlansKey key = PlansKey::of(record);
    return key.is_about_the_log() ||
           (key.name != owner.id && std::ranges::count(owner.changelogs, key.name) == 0);
  };
  WEIR_TRY_ASSIGN(const bool is_unknown, scan_live_entries(log, kPlansTopic, is_of_another));
  if (!is_unknown) {
    return {};
  }
  const std::string problem = fmt::format(
      "{0} has run before ({1}), but {2} has no entry for it, and it may not describe the other "
      "topic that can have its plan; allow it to use topic {3}",
      owner.id, sign, kPlansTopic, own_plans_topic(owner.id));
  if (owner.kind == PlansOwner::Kind::kPipeline) {
    return Error(Errc::kUnauthorized, problem);
  }
  WEIR_WARN("a changed type of session state may go unnoticed: {}", problem);
  return {};
}

Error shared_plans_denied(const PlansOwner& owner, const std::string& sign) {
  return {Errc::kUnauthorized,
          fmt::format("{0} has run before ({1}), so its plan can be in topic {2}, which it may not "
                      "read. Allow it to use that topic, or stop all instances and copy that topic "
                      "to {3}. If it has no plan there, create {3} with cleanup.policy=compact and "
                      "write a record with the key owner/{0} to it",
                      owner.id, sign, kPlansTopic, own_plans_topic(owner.id))};
}

Status scan_plans(Backend& log, const std::string& topic, PlansScan scan,
                  const RecordVisitor& visit) {
  return scan == PlansScan::kLiveEntries
             ? scan_live_entries(log, topic, visit).status()
             : scan_committed(log, {topic, PartitionId(0)}, Offset(0), visit).status();
}

}  // namespace

Status create_plans_topic(Admin& admin, const std::string& name, std::int32_t replication_factor) {
  TopicSpec spec = changelog_spec(name, ChangelogKind::kStore, 1, "fsync");
  spec.replication_factor = replication_factor;
  return create_if_missing(admin, spec);
}

void correct_shared_plans_settings(Admin& admin) {
  if (const Status plans = correct_changelog_settings(admin, kPlansTopic); !plans.ok()) {
    WEIR_WARN("recorded plans can be lost error=\"{}\"", plans.error().to_string());
  }
}

Result<std::string> plans_topic_of(Admin& admin, const std::string& owner) {
  if (owner.empty()) {
    return std::string(kPlansTopic);
  }
  WEIR_TRY_ASSIGN(const TopicUse use, use_of_topic(admin, own_plans_topic(owner)));
  return use == TopicUse::kWritten ? own_plans_topic(owner) : std::string(kPlansTopic);
}

Status choose_plans_topic(Backend& log, const PlansOwner& owner) {
  if (!log.is_shared()) {
    return {};  // it has no permissions
  }
  Admin& admin = log.admin();
  const std::string name = own_plans_topic(owner.id);
  WEIR_TRY_ASSIGN(const TopicUse own, use_of_topic(admin, name));
  if (own == TopicUse::kWritten) {
    return correct_changelog_settings(admin, name);
  }
  const Result<TopicDescription> found = admin.describe_topic(kPlansTopic);
  const bool is_missing = !found.ok() && found.error().code() == Errc::kUnknownTopic;
  Status shared = found.status();
  if (is_missing) {
    shared = create_plans_topic(admin, kPlansTopic, owner.replication_factor);
  } else if (found.ok()) {
    shared = try_reading_shared_plans(log);
  }
  if (found.ok() && shared.ok() && owner.kind == PlansOwner::Kind::kSessions) {
    correct_shared_plans_settings(admin);
  }
  // A session processor can run without a topic. Others report the cause when they write.
  const bool may_continue = shared.ok() || is_missing;
  if (!may_continue && !is_denied(shared)) {
    return shared;
  }
  if (may_continue && own == TopicUse::kHidden) {
    return check_not_in_hidden_topic(log, owner);
  }
  if (own == TopicUse::kMissing && !is_denied(shared)) {
    return {};
  }
  WEIR_TRY_ASSIGN(const std::string sign, find_earlier_run(admin, owner));
  if (sign.empty()) {
    Status claimed = claim_own_topic(log, owner);
    return is_missing && is_denied(claimed) ? Status() : claimed;
  }
  // The sign can be of an instance that has just claimed the topic.
  WEIR_TRY_ASSIGN(const TopicUse latest, use_of_topic(admin, name));
  if (may_continue || latest == TopicUse::kWritten) {
    return {};
  }
  return shared_plans_denied(owner, sign);
}

Result<std::vector<TopicDescription>> list_plans_topics(Admin& admin) {
  WEIR_TRY_ASSIGN(std::vector<TopicDescription> topics, admin.list_topics());
  std::erase_if(topics, [](const TopicDescription& topic) {
    return topic.name != kPlansTopic && !topic.name.ends_with(kOwnPlansSuffix);
  });
  return topics;
}

Status scan_all_plans(Backend& log, const std::vector<TopicDescription>& topics, PlansScan scan,
                      const RecordVisitor& visit) {
  std::set<std::string, std::less<>> with_own_topic;
  bool has_read = false;
  for (const TopicDescription& topic : topics) {
    if (topic.name == kPlansTopic) {
      continue;
    }
    WEIR_TRY_ASSIGN(const TopicUse use, use_of_topic(log.admin(), topic.name));
    if (use != TopicUse::kWritten) {
      continue;
    }
    const std::string owner = topic.name.substr(0, topic.name.size() - kOwnPlansSuffix.size());
    with_own_topic.insert(owner);
    // A copy of the shared topic also has outdated entries of other owners.
    const Status read =
        scan_plans(log, topic.name, scan, [&](PartitionId partition, const RecordView& record) {
          return PlansKey::of(record).may_be_in_topic_of(owner) ? visit(partition, record)
                                                                : Result<bool>(true);
        });
    WEIR_TRY(is_denied(read) ? Status() : read);
    has_read = has_read || read.ok();
  }
  Status read =
      scan_plans(log, kPlansTopic, scan, [&](PartitionId partition, const RecordView& record) {
        const PlansKey key = PlansKey::of(record);
        return key.is_about_the_log() || !with_own_topic.contains(key.name)
                   ? visit(partition, record)
                   : Result<bool>(true);
      });
  const bool is_absent =
      is_denied(read) || (!read.ok() && read.error().code() == Errc::kUnknownTopic);
  return has_read && is_absent ? Status() : read;
}

}  // namespace weir::internal
