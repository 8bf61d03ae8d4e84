#include <weir/operators/app.h>
#include <weir/operators/internal/failed_rows.h>
#include <weir/runtime/session_settings.h>

#include <algorithm>
#include <array>

namespace weir {

namespace {

constexpr std::int64_t kDayMs = 86'400'000;

const std::array kProperties{
    Property<AppOptions>{.name = "application.id",
                         .member = &AppOptions::application_id,
                         .one_of = {},
                         .doc = "Consumer group, prefix of internal topics, folder of the state."},
    Property<AppOptions>{.name = "num.stream.threads",
                         .member = &AppOptions::num_stream_threads,
                         .min = 1,
                         .max = 1024,
                         .one_of = {},
                         .doc = "Threads over which the tasks are spread."},
    Property<AppOptions>{.name = "commit.interval.ms",
                         .member = &AppOptions::commit_interval_ms,
                         .min = 0,
                         .max = kDayMs,
                         .one_of = {},
                         .doc = "How often results, changelogs and offsets are committed."},
    Property<AppOptions>{
        .name = "weir.commit.early",
        .member = &AppOptions::early_commit,
        .one_of = "auto,always,immediately,never",
        .doc = "Commit when the input is read; auto: unless commit.interval.ms is set for stores."},
    Property<AppOptions>{.name = "statestore.cache.max.bytes",
                         .member = &AppOptions::statestore_cache_max_bytes,
                         .min = 0,
                         .one_of = {},
                         .doc = "Size of the record cache, shared by all threads."},
    Property<AppOptions>{.name = "state.dir",
                         .member = &AppOptions::state_dir,
                         .one_of = {},
                         .doc = "Directory with one subdirectory per application id."},
    Property<AppOptions>{.name = "buffered.records.per.partition",
                         .member = &AppOptions::buffered_records_per_partition,
                         .min = 1,
                         .one_of = {},
                         .doc = "A partition with more waiting records is paused."},
    Property<AppOptions>{.name = "max.task.idle.ms",
                         .member = &AppOptions::max_task_idle_ms,
                         .min = -1,
                         .max = kDayMs,
                         .one_of = {},
                         .doc = "Wait for an empty input; 0: only while it lags; -1: never."},
    Property<AppOptions>{.name = "poll.ms",
                         .member = &AppOptions::poll_ms,
                         .min = 0,
                         .max = kDayMs,
                         .one_of = {},
                         .doc = "How long a thread waits for records when it has nothing to do."},
    Property<AppOptions>{.name = "task.timeout.ms",
                         .member = &AppOptions::task_timeout_ms,
                         .min = 0,
                         .one_of = {},
                         .doc = "How long to retry after an error of the log or the disk."},
    Property<AppOptions>{.name = "repartition.purge.interval.ms",
                         .member = &AppOptions::repartition_purge_interval_ms,
                         .min = 0,
                         .one_of = {},
                         .doc = "How often committed records of repartition topics are deleted."},
    Property<AppOptions>{
        .name = "auto.offset.reset",
        .member = &AppOptions::auto_offset_reset,
        .one_of = "earliest,latest,none",
        .doc = "Where to read without a valid offset. If unset, missing input is an error."},
    Property<AppOptions>{.name = "deserialization.exception.handler",
                         .member = &AppOptions::deserialization_exception_handler,
                         .one_of = "fail,continue",
                         .doc = "A record that cannot be deserialized: stop, or skip it."},
    Property<AppOptions>{.name = "processing.exception.handler",
                         .member = &AppOptions::processing_exception_handler,
                         .one_of = "fail,continue",
                         .doc = "A function that throws: stop, or skip the record."},
    Property<AppOptions>{.name = "production.exception.handler",
                         .member = &AppOptions::production_exception_handler,
                         .one_of = "fail,continue",
                         .doc = "A result that cannot be written: stop, or skip it."},
    Property<AppOptions>{.name = "default.timestamp.extractor",
                         .member = &AppOptions::timestamp_extractor,
                         .one_of = "FailOnInvalidTimestamp,LogAndSkipOnInvalidTimestamp,"
                                   "UsePartitionTimeOnInvalidTimestamp",
                         .doc = "How to handle a record with a negative timestamp."},
    Property<AppOptions>{
        .name = "errors.dead.letter.queue.topic.name",
        .member = &AppOptions::dead_letter_topic,
        .one_of = {},
        .doc = "An existing topic for dead-letter records; empty: the application's id with the "
               "suffix -records.dlq, which is created at its first use."},
    Property<AppOptions>{
        .name = "weir.memory.max.bytes",
        .member = &AppOptions::memory_max_bytes,
        .min = 0,
        .one_of = {},
        .doc = "Memory budget of the process; 0: half of the cgroup's limit or of the machine."},
    Property<AppOptions>{
        .name = "weir.state.disk.bytes",
        .member = &AppOptions::state_disk_bytes,
        .min = 0,
        .one_of = {},
        .doc = "Size limit of state.dir that its file system does not report; 0: none."},
    Property<AppOptions>{.name = "weir.store.mode",
                         .member = &AppOptions::store_mode,
                         .one_of = "hot,direct,memory",
                         .doc = "Where stores live: memory over RocksDB, RocksDB, memory."},
    Property<AppOptions>{.name = "weir.store.hot.max.bytes",
                         .member = &AppOptions::store_hot_max_bytes,
                         .min = 1,
                         .one_of = {},
                         .doc = "Limit of one store partition, within weir.memory.max.bytes."},
    Property<AppOptions>{.name = "weir.checkpoint.interval.ms",
                         .member = &AppOptions::checkpoint_interval_ms,
                         .min = 0,
                         .one_of = {},
                         .doc = "How often a store is checkpointed to disk."},
    Property<AppOptions>{.name = "weir.checkpoint.changelog.bytes",
                         .member = &AppOptions::checkpoint_changelog_bytes,
                         .min = 1,
                         .one_of = {},
                         .doc = "Changelog bytes that trigger an early checkpoint."},
    Property<AppOptions>{.name = "weir.durability",
                         .member = &AppOptions::internal_durability,
                         .one_of = "fsync,memory",
                         .doc = "Durability of changelog and repartition topics."},
    Property<AppOptions>{
        .name = "weir.upgrade.accept",
        .member = &AppOptions::accepted_changes,
        .one_of = {},
        .doc = "Changes to the program to accept although they affect stored state."},
    Property<AppOptions>{
        .name = "processing.guarantee",
        .member = &AppOptions::processing_guarantee,
        .one_of = "auto,at_least_once,exactly_once_v2",
        .doc = "Whether output may repeat after a crash; with auto, only that of lanes."},
    Property<AppOptions>{.name = "isolation.level",
                         .member = &AppOptions::isolation_level,
                         .one_of = "read_uncommitted,read_committed",
                         .doc = "How inputs are read; exactly_once_v2 implies read_committed."},
    Property<AppOptions>{.name = "transaction.timeout.ms",
                         .member = &AppOptions::transaction_timeout_ms,
                         .min = 1,
                         .max = kDayMs,
                         .one_of = {},
                         .doc = "Time after which the log aborts an open transaction."},
    Property<AppOptions>{.name = "replication.factor",
                         .member = &AppOptions::replication_factor,
                         .min = -1,
                         .max = INT16_MAX,
                         .one_of = {},
                         .doc = "Replicas of internal topics; -1: the broker's default."},
    Property<AppOptions>{.name = "num.standby.replicas",
                         .member = &AppOptions::num_standby_replicas,
                         .min = 0,
                         .one_of = {},
                         .doc = "Other instances that keep a copy of each store partition."},
    Property<AppOptions>{
        .name = "group.instance.id",
        .member = &AppOptions::group_instance_id,
        .one_of = {},
        .doc = "Unique name with which an instance keeps its tasks over a restart."},
    Property<AppOptions>{.name = "application.server",
                         .member = &AppOptions::application_server,
                         .one_of = {},
                         .doc = "HOST:PORT at which this instance serves queries."},
    Property<AppOptions>{.name = "session.timeout.ms",
                         .member = &AppOptions::session_timeout_ms,
                         .min = 1,
                         .max = kDayMs,
                         .one_of = {},
                         .doc = "Time after which the tasks of a failed instance move."},
    Property<AppOptions>{.name = "max.poll.interval.ms",
                         .member = &AppOptions::max_poll_interval_ms,
                         .min = 0,
                         .max = kDayMs,
                         .one_of = {},
                         .doc = "Time after which a blocked thread loses its tasks; 0: automatic."},
    Property<AppOptions>{.name = "state.cleanup.delay.ms",
                         .member = &AppOptions::state_cleanup_delay_ms,
                         .min = 0,
                         .one_of = {},
                         .doc = "How long to keep local state that moved to another instance."},
    Property<AppOptions>{
        .name = "weir.idle.advance.ms",
        .member = &AppOptions::idle_advance_ms,
        .min = 0,
        .max = kDayMs,
        .one_of = {},
        .doc = "After this long without input, event time advances with the clock; 0: never."},
    Property<AppOptions>{.name = "weir.timestamp.after.max.ms",
                         .member = &AppOptions::timestamp_after_max_ms,
                         .min = -1,
                         .one_of = {},
                         .doc = "Records further ahead of the clock are dropped; -1: no limit."},
    Property<AppOptions>{.name = "weir.timestamp.unit",
                         .member = &AppOptions::timestamp_unit,
                         .one_of = "check,ms",
                         .doc = "With ms, event times that look like seconds are not refused."},
    Property<AppOptions>{.name = "weir.repartition.order",
                         .member = &AppOptions::repartition_order,
                         .one_of = "event_time,arrival",
                         .doc = "The order in which repartitioned records are processed."},
    Property<AppOptions>{.name = "weir.repartition.ahead.max.bytes",
                         .member = &AppOptions::repartition_ahead_max_bytes,
                         .min = 1,
                         .one_of = {},
                         .doc = "How far a thread may write ahead of the tasks that order it."},
    Property<AppOptions>{.name = "weir.repartition.omit.values",
                         .member = &AppOptions::repartition_omits_values,
                         .one_of = {},
                         .doc = "Repartition records without their values if only counts follow."},
};

bool is_serde_flag(std::string_view name) {
  return name == "auto.register.schemas" || name == "use.latest.version" ||
         name == "json.fail.invalid.schema";
}

bool is_serde_setting(std::string_view name) {
  return is_serde_flag(name) || name == "key.subject.name.strategy" ||
         name == "value.subject.name.strategy" || name == "key.schema.id.serializer" ||
         name == "value.schema.id.serializer" || name.starts_with("weir.schema.");
}

// Moves the settings of lanes to `taken`, and removes unknown names, for which it suggests a
// setting of either kind.
void take_session_settings(std::map<std::string, std::string>& given,
                           std::map<std::string, std::string>& taken,
                           std::vector<std::string>& problems) {
  const std::vector<SettingDescription> of_sessions = describe_session_options();
  std::vector<std::string_view> known(kProperties.size());
  std::ranges::transform(kProperties, known.begin(), &Property<AppOptions>::name);
  for (const SettingDescription& setting : of_sessions) {
    known.emplace_back(setting.name);
    taken.insert(given.extract(setting.name));
  }
  std::ranges::copy(internal::unknown_key_problems(given, known), std::back_inserter(problems));
  std::erase_if(given, [&](const auto& one) { return std::ranges::count(known, one.first) == 0; });
  for (const auto& setting : taken) {
    SessionOptions unused;
    if (const Status applied = apply_session_settings({setting}, unused); !applied.ok()) {
      problems.push_back(applied.error().message());
    }
  }
}

}  // namespace

std::span<const Property<AppOptions>> app_properties() {
  return kProperties;
}

Result<AppOptions> AppOptions::parse(const std::map<std::string, std::string>& given) {
  AppOptions defaults;
  // Once parsed, this interval cannot be told from the default.
  if (const auto interval = given.find("commit.interval.ms");
      interval != given.end() && interval->second == std::to_string(defaults.commit_interval_ms)) {
    defaults.early_commit = "never";
  }
  if (given.contains("deserialization.exception.handler")) {  // nor can its value "fail"
    defaults.serde_settings.emplace(internal::kHasErrorPolicy, "true");
  }
  std::map<std::string, std::string> own;
  std::vector<std::string> problems;
  for (const auto& [name, text] : given) {
    (is_serde_setting(name) ? defaults.serde_settings : own).emplace(name, text);
    if (const Result<bool> flag = is_serde_flag(name) ? internal::parse_flag(name, text) : true;
        !flag.ok()) {
      problems.push_back(flag.error().message());
    }
  }
  take_session_settings(own, defaults.session_settings, problems);
  return parse_settings<AppOptions>("application", kProperties, own, std::move(defaults),
                                    std::move(problems));
}

ErrorPolicies error_policies_of(const AppOptions& options) {
  const auto response = [](const std::string& text) {
    return text == "continue" ? ErrorResponse::kContinue : ErrorResponse::kFail;
  };
  return {.deserialization = response(options.deserialization_exception_handler),
          .processing = response(options.processing_exception_handler),
          .production = response(options.production_exception_handler),
          .invalid_timestamp = options.timestamp_extractor.starts_with("LogAndSkip")
                                   ? InvalidTimestamp::kSkip
                               : options.timestamp_extractor.starts_with("UsePartitionTime")
                                   ? InvalidTimestamp::kUsePartitionTime
                                   : InvalidTimestamp::kFail,
          .dead_letter_topic = options.dead_letter_topic};
}

std::string_view app_state_name(AppState state) {
  switch (state) {
    case AppState::kCreated:
      return "CREATED";
    case AppState::kRebalancing:
      return "REBALANCING";
    case AppState::kRunning:
      return "RUNNING";
    case AppState::kPendingShutdown:
      return "PENDING_SHUTDOWN";
    case AppState::kNotRunning:
      return "NOT_RUNNING";
    case AppState::kError:
      return "ERROR";
  }
  return "UNKNOWN";
}

}  // namespace weir
