#include "operators/session/session_setup.h"

#include "operators/commit/expired_offsets.h"
#include "operators/commit/plans_topic.h"
#include "operators/commit/state_topics.h"
#include "operators/session/checked_group.h"
#include "operators/session/dead_letter_writer.h"
#include "operators/session/session_changelog.h"

#include <weir/runtime/internal/topic_adoption.h>
#include <weir/runtime/internal/topic_growth.h>
#include <weir/runtime/logger.h>
#include <weir/runtime/session_settings.h>

#include <fmt/format.h>

namespace weir::internal {
namespace {

void warn_if_keys_are_checked(Admin& admin, const std::string& dead_letters) {
  Result<TopicDescription> topic = admin.describe_topic(dead_letters);
  if (topic.ok() && topic->config.contains(kGrowthSetting) &&
      topic->config["weir.ordered"] == "true" &&
      parse_key_hash(topic->config[kKeyHashSetting]).has_value()) {
    WEIR_WARN(
        "dead-letter topic {0} has grown in order and refuses records that are placed by session; "
        "run `weir topic alter {0} --delete-config weir.ordered`",
        dead_letters);
  }
}

}  // namespace

Status check_processor_options(const SessionProcessorOptions& given) {
  if (given.group.empty() || given.topics.empty()) {
    return Error(Errc::kInvalidConfig, "a session processor needs group.id and a topic");
  }
  WEIR_TRY(check_session_options(given.lanes));
  if (given.replication_factor < 1 && given.replication_factor != -1) {
    return Error(Errc::kInvalidConfig,
                 "replication_factor must be positive, or -1 for the broker's default");
  }
  if (given.state_disk_bytes < 0) {
    return Error(Errc::kInvalidConfig, "weir.state.disk.bytes must be positive, or 0 for no limit");
  }
  if (given.memory_max_bytes < 0) {
    return Error(Errc::kInvalidConfig,
                 "weir.memory.max.bytes must be positive, or 0 for the default");
  }
  if (given.skips_applied && (!given.has_state || given.lanes.has_unordered_null_sessions)) {
    return Error(Errc::kInvalidConfig,
                 given.has_state ? "skips_applied keeps a mark for each session, and "
                                   "session.null.session=unordered makes one of each record "
                                   "without a key: choose one of them"
                                 : "skips_applied looks into the state: it needs has_state");
  }
  const std::string& reset = given.auto_offset_reset;
  if (!reset.empty() && reset != "earliest" && reset != "latest" && reset != "none") {
    return Error(
        Errc::kInvalidConfig,
        fmt::format("auto.offset.reset is \"{}\": earliest, latest and none are possible", reset));
  }
  if (given.isolation_level != "read_uncommitted" && given.isolation_level != "read_committed") {
    return Error(Errc::kInvalidConfig,
                 fmt::format("isolation.level is \"{}\"; use read_uncommitted or read_committed",
                             given.isolation_level));
  }
  for (const std::string& topic : given.topics) {
    if (dead_letter_topic_of(given, topic) == topic) {
      return Error(Errc::kInvalidConfig,
                   fmt::format("{} is both an input and the dead-letter topic: choose another "
                               "errors.dead.letter.queue.topic.name",
                               topic));
    }
  }
  return {};
}

Result<std::vector<SessionInput>> prepare_session_topics(Backend& backend,
                                                         const SessionProcessorOptions& options,
                                                         const SessionHost& host) {
  std::vector<std::string> changelogs;
  changelogs.reserve(options.topics.size());
  for (const std::string& topic : options.topics) {
    changelogs.push_back(changelog_of(options, topic));
  }
  if (host.application_id.empty() && has_store(options)) {
    WEIR_TRY(choose_plans_topic(backend, {.id = options.group,
                                          .kind = PlansOwner::Kind::kSessions,
                                          .groups = {options.group},
                                          .changelogs = changelogs,
                                          .replication_factor = options.replication_factor}));
  }
  std::vector<SessionInput> inputs;
  for (const std::string& topic : options.topics) {
    WEIR_TRY_ASSIGN(const TopicDescription input, backend.admin().describe_topic(topic));
    if ((options.skips_applied || is_exactly_once(options)) && may_lose_records(input)) {
      return Error(
          Errc::kInvalidConfig,
          fmt::format("{} relies on stable offsets of {}, but a power cut "
                      "can reassign them: the topic needs weir.durability=fsync",
                      is_exactly_once(options) ? "exactly_once_v2" : "skips_applied", topic));
    }
    WEIR_TRY_ASSIGN(const std::int32_t chosen,
                    prepare_session_families(backend, options, input, host));
    inputs.push_back({input, chosen});
    WEIR_TRY(
        create_or_adopt_topic(backend.admin(),
                              {dead_letter_topic_of(options, topic), input.partitions,
                               with_durability(keeping_all_records(), options.internal_durability),
                               options.replication_factor},
                              Adoption::kCorrect));
    warn_if_keys_are_checked(backend.admin(), dead_letter_topic_of(options, topic));
    WEIR_TRY(prepare_lane_maps(backend, options, topic));
  }
  const bool may_count_twice = options.has_state && !options.skips_applied;
  WEIR_TRY(may_count_twice ? check_offsets_exist(backend, options.group, changelogs) : Status());
  return inputs;
}

Status prepare_lane_maps(Backend& backend, const SessionProcessorOptions& options,
                         const std::string& input) {
  return is_exactly_once(options) ? ensure_lane_map_topic(backend.admin(), options.group, input,
                                                          options.replication_factor)
                                  : Status();
}

}  // namespace weir::internal
