#include "apps/lib/cli/exit_codes.h"
#include "apps/lib/cli/progress.h"
#include "apps/lib/cli/stop_signal.h"
#include "apps/lib/input/text/escape.h"
#include "apps/lib/report/cluster_report.h"
#include "apps/lib/report/group_offsets.h"
#include "apps/lib/report/json_values.h"
#include "apps/lib/report/topic_report.h"
#include "apps/weir/cluster_commands.h"
#include "apps/weir/commands.h"
#include "apps/weir/growth_driver.h"
#include "apps/weir/report_access.h"
#include "apps/weir/topic_grow_command.h"

#include <weir/runtime/internal/key_sample.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <charconv>
#include <future>
#include <map>

namespace weir::cli {
namespace {

std::string config_text(const TopicConfig& config) {
  std::string text;
  for (const auto& [key, value] : config) {
    text += fmt::format("{}{}={}", text.empty() ? "" : ",", key, value);
  }
  return text.empty() ? "-" : escaped(text);
}

std::string replication_text(const log::PartitionState& state) {
  std::string text =
      fmt::format("\tLeader: {}\tReplicas: {}\tIsr: {}\tElr: {}",
                  state.is_offline() ? "none" : std::to_string(state.leader),
                  node_list(state.replicas), node_list(state.isr), node_list(state.elr));
  if (state.is_being_reassigned()) {
    text += fmt::format("\tAdding: {}\tRemoving: {}", node_list(state.adding),
                        node_list(state.removing));
  }
  return text;
}

std::string partition_text(const report::TopicReport::Partition& partition) {
  std::string text = partition.state != nullptr ? replication_text(*partition.state) : "";
  if (!partition.failure.ok()) {
    text += fmt::format("\tError: {}", errc_name(partition.failure.error().code()));
  }
  if (const std::optional<PartitionOffsets>& at = partition.offsets) {
    text +=
        fmt::format("\tLeaderEpoch: {}\tLogStartOffset: {}\tHighWatermark: {}\tLogEndOffset: {}",
                    at->leader_epoch.value(), at->log_start.value(), at->high_watermark.value(),
                    at->log_end.value());
  }
  if (partition.local_start) {
    text += fmt::format("\tLocalLogStartOffset: {}", partition.local_start->value());
  }
  return text;
}

void print_topic(const report::TopicReport& found, bool is_replicated, Output& out) {
  const TopicDescription& topic = found.topic;
  const std::string factor =
      is_replicated ? fmt::format("\tReplicationFactor: {}", topic.replication_factor) : "";
  out.line(fmt::format("Topic: {}\tTopicId: {}\tPartitionCount: {}{}\tConfigs: {}", topic.name,
                       topic.id.is_zero() ? "-" : topic.id.to_string(), topic.partitions, factor,
                       config_text(topic.config)));
  if (!found.inherited.empty()) {
    out.line(fmt::format("  Inherited: {}", config_text(found.inherited)));
  }
  for (const weir::internal::GrowthStep& step : found.growths) {
    std::string cuts;
    for (const Offset cut : step.cuts) {
      cuts += fmt::format("{}{}", cuts.empty() ? "\tCuts: " : ",", cut.value());
    }
    out.line(fmt::format("  Growth: {} to {}\tPhase: {}{}", step.from, step.to,
                         report::phase_name(step.phase), cuts));
  }
  for (std::size_t i = 0; i < found.partitions.size(); ++i) {
    out.line(fmt::format("  Partition: {}{}", i, partition_text(found.partitions[i])));
  }
}

// Returns the exit code.
int report_unreadable(const report::TopicReport& found) {
  int code = kOk;
  for (const report::TopicReport::Partition& partition : found.partitions) {
    if (!partition.failure.ok()) {
      const Error& error = partition.failure.error();
      code = std::max(code, partition.is_skipped ? exit_code(error) : report(kProgram, error));
    }
  }
  return code;
}

// Empty for a data directory, and for a cluster that only librdkafka can use.
std::vector<log::PartitionState> replication_states(const LogHandle& handle,
                                                    const std::string& topic) {
  if (handle.bootstrap_servers().empty()) {
    return {};
  }
  const auto admin = log::ClusterAdmin::open(handle.bootstrap_servers(), handle.kafka_options());
  Result<std::vector<log::PartitionState>> states =
      admin.ok() ? (*admin)->partitions(topic) : admin.error();
  if (!states.ok()) {
    say("{}: warning: replicas are not shown: {}\n", kProgram, escaped(states.error().message()));
    return {};
  }
  return *std::move(states);
}

Result<int> describe_matching(log::ClusterAdmin& admin, const TopicDescribeOptions& options,
                              Format format) {
  // This also selects a server that has a controller, if any has. It needs a further permission.
  const Result<log::ClusterState> cluster = admin.cluster();
  if (!cluster.ok() && exit_code(cluster.error()) == kTimedOut) {
    return cluster.error();
  }
  if (cluster.ok() && cluster->controller < 0) {
    say("{}: warning: no controller was found, so leaders and in-sync replicas may be stale; run "
        "`weir cluster status`\n",
        kProgram);
  }
  WEIR_TRY_ASSIGN(const std::vector<log::PartitionState> states, admin.partitions(options.name));
  Output out;
  for (const log::PartitionState& state : states) {
    if ((options.under_replicated && state.is_under_replicated()) ||
        (options.at_min_isr && state.is_at_min_isr()) ||
        (options.under_min_isr && state.is_under_min_isr()) ||
        (options.unavailable && state.is_offline())) {
      report::Json json = report::partition_json(state.name);
      json.update(report::replication_json(state));
      out.line(format == Format::kJson
                   ? report::json_text(json)
                   : fmt::format("Topic: {}\tPartition: {}{}", escaped(state.name.topic),
                                 state.name.partition.value(), replication_text(state)));
    }
  }
  return int{kOk};
}

void warn_of_capped_min_isr(const TopicDescription& topic) {
  std::int32_t wanted = 0;
  if (const auto set = topic.config.find("min.insync.replicas"); set != topic.config.end()) {
    std::from_chars(set->second.data(), set->second.data() + set->second.size(), wanted);
  }
  if (wanted > topic.replication_factor) {
    say("{}: warning: min.insync.replicas={} exceeds the replication factor of topic {}, so writes "
        "are acknowledged with only {}; add replicas with `weir cluster rebalance`\n",
        kProgram, wanted, topic.name,
        count_with_noun(static_cast<std::uint64_t>(topic.replication_factor), "replica"));
  }
}

// The hash by which the topic grows in order, if it can.
std::optional<weir::internal::KeyHash> key_hash_for_growth(Backend& log,
                                                           const TopicDescription& topic,
                                                           std::int32_t partitions) {
  using weir::internal::kKeyHashSetting;
  if (const auto named = topic.config.find(kKeyHashSetting); named != topic.config.end()) {
    return weir::internal::parse_key_hash(named->second);
  }
  const auto grown = weir::internal::describe_growth(log, topic.name);
  if (!grown.ok() || grown->hash) {
    return grown.ok() && partitions % topic.partitions == 0 ? grown->hash : std::nullopt;
  }
  if (!weir::internal::may_infer_key_hash(topic, partitions)) {
    return std::nullopt;
  }
  const auto sample = weir::internal::KeySample::read(log, topic.name, *grown);
  return sample.ok() ? sample->revealed() : std::nullopt;
}

Status grow_by_hash(LogHandle& log, GrowthRequest request) {
  if (log.embedded() != nullptr) {
    request.notice = {};  // no application is running
  }
  const auto on_phase = [&](const weir::internal::GrowthStep& step, GrowthMethod method) {
    if (method == GrowthMethod::kWatched && step.phase == weir::internal::GrowthPhase::kAnnounced) {
      say("Waiting until producers use the new count. After an interruption, run `weir topic "
          "grow`.\n");
    }
  };
  WEIR_TRY(grow_in_order(log.backend(), request, {on_phase}));
  report_misplaced(log.backend(), request.topic);
  return {};
}

void warn_of_moved_keys(const std::string& name) {
  say("{0}: warning: keys of topic {1} now belong to other partitions, and running producers "
      "use the old count until they refresh their metadata; restart them. If an application with "
      "state then stops, start it with weir.upgrade.accept=repartition:{1}. `weir topic grow` adds "
      "partitions and keeps the keys in order\n",
      kProgram, name);
}

Status add_partitions(LogHandle& log, const std::string& name, std::int32_t partitions,
                      OrderedGrowth ordered) {
  WEIR_TRY_ASSIGN(TopicDescription topic, log.admin().describe_topic(name));
  const auto hash = partitions > topic.partitions
                        ? key_hash_for_growth(log.backend(), topic, partitions)
                        : std::nullopt;
  const bool has_hash = topic.config.contains(weir::internal::kKeyHashSetting);
  const std::string demand = topic.config["weir.ordered"];
  const bool is_order_optional = demand == "false" || (!has_hash && demand.empty());
  if (hash && (!is_order_optional || partitions % topic.partitions == 0)) {
    Status grown = grow_by_hash(log, {.topic = name,
                                      .partitions = partitions,
                                      .hash = *hash,
                                      .is_order_optional = is_order_optional});
    // The log removes the hash if it has no room for the cuts.
    if (const auto after = weir::internal::describe_growth(log.backend(), name);
        grown.ok() && after.ok() && !after->hash) {
      warn_of_moved_keys(name);
    }
    // The permission to add partitions does not include that to record the cuts.
    if (grown.ok() || grown.error().code() != Errc::kUnauthorized || has_hash) {
      return grown;
    }
  }
  // A log in this process would give the warning below a second time.
  const LogLevel level = log_level();
  set_log_level(std::max(level, LogLevel::kError));
  Status grown = log.admin().grow_topic(name, partitions, ordered);
  set_log_level(level);
  if (!grown.ok()) {
    if (demand == "true" && partitions > topic.partitions) {
      say("{}: `weir topic grow` adds partitions and keeps the keys in order\n", kProgram);
    }
    return grown;
  }
  warn_of_moved_keys(name);
  return {};
}

}  // namespace

int topic_create(const CommonOptions& common, const TopicCreateOptions& options) {
  Result<std::map<std::string, std::string>> config = parse_pairs(options.config);
  if (!config.ok()) {
    return report(kProgram, config.error());
  }
  return with_log(common, Access::kCreate, [&](LogHandle& log) -> Status {
    const Result<TopicDescription> created = log.admin().create_topic(
        {options.name, options.partitions, *config, options.replication_factor});
    const bool existed =
        options.if_not_exists && !created.ok() && created.error().code() == Errc::kTopicExists;
    WEIR_TRY_ASSIGN(const TopicDescription topic,
                    existed ? log.admin().describe_topic(options.name) : created);
    if (!log.bootstrap_servers().empty()) {  // a directory logs its own warning
      warn_of_capped_min_isr(topic);
    }
    Output out;
    if (common.format == Format::kJson) {
      out.line(report::json_text(report::topic_json(topic)));
    } else {
      out.line(existed ? fmt::format("Topic {} already exists.", topic.name)
                       : fmt::format("Created topic {}.", topic.name));
    }
    return {};
  });
}

int topic_list(const CommonOptions& common) {
  return with_log(common, Access::kRead, [&](LogHandle& log) -> Status {
    WEIR_TRY_ASSIGN(const std::vector<TopicDescription> topics, log.admin().list_topics());
    Output out;
    for (const TopicDescription& topic : topics) {
      out.line(common.format == Format::kJson ? report::json_text(report::topic_json(topic))
                                              : topic.name);
    }
    return {};
  });
}

int topic_describe(const CommonOptions& common, const TopicDescribeOptions& options) {
  if (options.under_replicated || options.at_min_isr || options.under_min_isr ||
      options.unavailable) {
    return with_cluster(common, [&](log::ClusterAdmin& admin) {
      return describe_matching(admin, options, common.format);
    });
  }
  const std::string& name = options.name;
  int code = kOk;
  const int opened = with_log(common, Access::kRead, [&](LogHandle& log) -> Status {
    Admin& admin = log.admin();
    std::vector<TopicDescription> topics;
    if (name.empty()) {
      WEIR_TRY_ASSIGN(topics, admin.list_topics());
    } else {
      WEIR_TRY_ASSIGN(TopicDescription one, admin.describe_topic(name));
      topics.push_back(std::move(one));
    }
    const auto states = replication_states(log, name);
    Output out;
    report::TopicDescriber describer(access_of(log, common), states);
    for (TopicDescription& topic : topics) {
      const report::TopicReport found = describer.describe(std::move(topic));
      code = std::max(code, report_unreadable(found));
      if (common.format == Format::kJson) {
        out.line(report::json_text(report::topic_report_json(found)));
      } else {
        print_topic(found, !states.empty(), out);
      }
    }
    return {};
  });
  return std::max(opened, code);
}

int topic_alter(const CommonOptions& common, const TopicAlterOptions& options) {
  Result<std::map<std::string, std::string>> config = parse_pairs(options.config);
  if (!config.ok()) {
    return report(kProgram, config.error());
  }
  if (!options.partitions && config->empty() && options.delete_config.empty()) {
    return report(kProgram, Error(Errc::kInvalidArgument,
                                  "nothing to change; specify --partitions, --config or "
                                  "--delete-config"));
  }
  return with_log(common, Access::kWrite, [&](LogHandle& log) -> Status {
    Admin& admin = log.admin();
    if (!config->empty() || !options.delete_config.empty()) {
      WEIR_TRY(admin.alter_topic(options.name, *config, options.delete_config));
    }
    if (options.partitions) {
      WEIR_TRY(add_partitions(log, options.name, *options.partitions,
                              options.force ? OrderedGrowth::kForce : OrderedGrowth::kRefuse));
    }
    WEIR_TRY_ASSIGN(const TopicDescription topic, admin.describe_topic(options.name));
    Output out;
    out.line(common.format == Format::kJson
                 ? report::json_text(report::topic_json(topic))
                 : fmt::format("Altered topic {}: PartitionCount: {}\tConfigs: {}", topic.name,
                               topic.partitions, config_text(topic.config)));
    return {};
  });
}

int topic_delete_records(const CommonOptions& common, const DeleteRecordsOptions& options) {
  if (options.before < kNoOffset.value()) {
    return report(
        kProgram,
        Error(Errc::kInvalidArgument,
              fmt::format("--before {} is not a valid offset; use 0 or more, or -1 for everything "
                          "up to the high watermark",
                          options.before)));
  }
  return with_log(common, Access::kWrite, [&](LogHandle& log) -> Status {
    const TopicPartition partition{options.name, PartitionId(options.partition)};
    WEIR_TRY(log.admin().delete_records(partition, Offset(options.before)));
    WEIR_TRY_ASSIGN(const PartitionOffsets at, log.admin().offsets(partition));
    Output out;
    out.line(common.format == Format::kJson
                 ? report::json_text({{"topic", options.name},
                                      {"partition", options.partition},
                                      {"logStartOffset", at.log_start.value()}})
                 : fmt::format("Deleted records of {} before offset {}.", partition.to_string(),
                               at.log_start.value()));
    return {};
  });
}

int topic_compact(const CommonOptions& common, const std::string& name) {
  if (common.is_cluster()) {
    return report(kProgram, Error(Errc::kInvalidArgument,
                                  "Kafka compacts topics only in the background; to compact "
                                  "sooner, lower max.compaction.lag.ms with `weir topic alter`"));
  }
  return with_log(common, Access::kExclusive, [&](LogHandle& handle) -> Status {
    log::EmbeddedLog& log = *handle.embedded();
    {
      // A closed log ends the pass that is under way; what it has not replaced stays as it was.
      std::atomic<bool> is_stopped{false};
      std::future<void> closing;  // on a thread of its own, so that a second signal is heard
      const StopSignal signal([&] {
        is_stopped = true;
        closing = std::async(std::launch::async,
                             [&log] { log.close().ignore("with_log() closes it too, and tells"); });
      });
      const Progress progress(common, counted_reading());
      Status compacted = log.compact_topic(name);
      if (!compacted.ok() && compacted.error().code() == Errc::kClosed && is_stopped) {
        say("{}: stopped before topic {} was fully compacted; run the command again to continue\n",
            kProgram, name);
        return {};
      }
      WEIR_TRY(std::move(compacted));
    }
    const log::CleanerProgress done = log.cleaner_progress();
    Output out;
    out.line(common.format == Format::kJson
                 ? report::json_text({{"topic", name},
                                      {"records", done.records_compacted},
                                      {"bytesRead", done.bytes_read},
                                      {"bytesWritten", done.bytes_written}})
                 : fmt::format("Compacted topic {}: {} removed, {} of {} bytes are left.", name,
                               count_with_noun(done.records_compacted, "record"),
                               done.bytes_written, done.bytes_read));
    return {};
  });
}

}  // namespace weir::cli
