#include "apps/cli/escape.h"
#include "apps/cli/exit_codes.h"
#include "apps/cli/json_text.h"
#include "apps/cli/progress.h"
#include "apps/cli/stop_signal.h"
#include "apps/weir/cluster_commands.h"
#include "apps/weir/commands.h"

#include <fmt/core.h>

#include <algorithm>
#include <atomic>
#include <charconv>
#include <future>
#include <map>

namespace weir::cli {
namespace {

std::string config_json(const TopicConfig& config) {
  std::string text = "{";
  for (const auto& [key, value] : config) {
    text +=
        fmt::format("{}{}:{}", text.size() == 1 ? "" : ",", json_string(key), json_string(value));
  }
  return text + "}";
}

std::string config_text(const TopicConfig& config) {
  std::string text;
  for (const auto& [key, value] : config) {
    text += fmt::format("{}{}={}", text.empty() ? "" : ",", key, value);
  }
  return text.empty() ? "-" : escaped(text);
}

std::string topic_json(const TopicDescription& topic, const std::string& partitions,
                       const TopicConfig& inherited = {}) {
  return fmt::format(
      R"({{"topic":{},"id":{},"partitions":{},"internal":{},"config":{},"replicationFactor":{}{}}})",
      json_string(topic.name), topic.id.is_zero() ? "null" : json_string(topic.id.to_string()),
      partitions, topic.internal, config_json(topic.config), topic.replication_factor,
      inherited.empty() ? "" : R"(,"inherited":)" + config_json(inherited));
}

// What is known of a partition, as the rest of a line and as further JSON members.
struct PartitionFacts {
  std::string text;
  std::string json;
};

PartitionFacts replication_facts(const log::PartitionState& state) {
  PartitionFacts facts{
      fmt::format("\tLeader: {}\tReplicas: {}\tIsr: {}\tElr: {}",
                  state.is_offline() ? "none" : std::to_string(state.leader),
                  node_list(state.replicas), node_list(state.isr), node_list(state.elr)),
      fmt::format(
          R"(,"leader":{},"replicas":{},"isr":{},"elr":{},"addingReplicas":{},"removingReplicas":{},"minIsr":{})",
          state.is_offline() ? "null" : std::to_string(state.leader), node_array(state.replicas),
          node_array(state.isr), node_array(state.elr), node_array(state.adding),
          node_array(state.removing), state.min_isr == 0 ? "null" : std::to_string(state.min_isr))};
  if (state.is_being_reassigned()) {
    facts.text += fmt::format("\tAdding: {}\tRemoving: {}", node_list(state.adding),
                              node_list(state.removing));
  }
  return facts;
}

// The leaders that did not answer, so that each is awaited only once.
using SilentLeaders = std::map<std::int32_t, Error>;

// `state` is null outside a cluster. Returns the exit code.
int add_offset_facts(Admin& admin, const TopicPartition& name, const log::PartitionState* state,
                     SilentLeaders& silent, PartitionFacts& facts) {
  const bool is_skipped = state != nullptr && silent.contains(state->leader);
  const Result<PartitionOffsets> at =
      is_skipped ? Error(silent.at(state->leader).code(),
                         fmt::format("its leader, node {}, did not answer for another partition",
                                     state->leader))
                 : admin.offsets(name);
  if (!at.ok()) {
    facts.json += fmt::format(R"(,"error":{})", json_string(at.error().to_string()));
    facts.text += fmt::format("\tError: {}", errc_name(at.error().code()));
    const Errc code = at.error().code();
    if (state != nullptr && (code == Errc::kTimedOut || code == Errc::kUnavailable)) {
      silent.try_emplace(state->leader, at.error());
    }
    return is_skipped ? exit_code(at.error()) : report(kProgram, at.error());
  }
  const LeaderEpoch epoch = state != nullptr ? state->leader_epoch : at->leader_epoch;
  facts.json += fmt::format(
      R"(,"leaderEpoch":{},"logStartOffset":{},"highWatermark":{},"logEndOffset":{})",
      epoch.value(), at->log_start.value(), at->high_watermark.value(), at->log_end.value());
  facts.text += fmt::format(
      "\tLeaderEpoch: {}\tLogStartOffset: {}\tHighWatermark: {}\tLogEndOffset: {}", epoch.value(),
      at->log_start.value(), at->high_watermark.value(), at->log_end.value());
  return kOk;
}

// The broker-wide defaults that decide which records the topic keeps, where they are not the
// built-in ones. Empty if the client may not describe the topic's settings.
TopicConfig inherited_retention(Admin& admin, const std::string& topic) {
  const TopicConfig built_in = {
      {"cleanup.policy", "delete"}, {"retention.bytes", "-1"}, {"retention.ms", "604800000"}};
  const Result<std::vector<TopicSetting>> settings = admin.topic_settings(topic);
  TopicConfig inherited;
  if (!settings.ok()) {
    return inherited;
  }
  for (const TopicSetting& setting : *settings) {
    const auto usual = built_in.find(setting.name);
    if (setting.source == SettingSource::kDefault && usual != built_in.end() &&
        usual->second != setting.value) {
      inherited.emplace(setting.name, setting.value);
    }
  }
  return inherited;
}

std::string inherited_line(const TopicConfig& inherited) {
  return inherited.empty() ? "" : fmt::format("  Inherited: {}\n", config_text(inherited));
}

// Reports unreadable partitions and describes the others. Returns the exit code.
int describe_one(Admin& admin, TopicDescription topic,
                 const std::vector<log::PartitionState>& states, SilentLeaders& silent,
                 Format format, Output& out) {
  int code = kOk;
  std::string partitions;
  std::string lines;
  for (std::int32_t i = 0; i < topic.partitions; ++i) {
    const TopicPartition name{topic.name, PartitionId(i)};
    const auto found = std::ranges::lower_bound(states, name, {}, &log::PartitionState::name);
    const log::PartitionState* state =
        found != states.end() && found->name == name ? &*found : nullptr;
    if (state != nullptr && topic.id.is_zero()) {
      topic.id = state->topic_id;  // librdkafka does not report it
    }
    PartitionFacts facts = state != nullptr ? replication_facts(*state) : PartitionFacts();
    if (state == nullptr || !state->is_offline()) {  // only a leader knows the offsets
      code = std::max(code, add_offset_facts(admin, name, state, silent, facts));
    }
    partitions += fmt::format(R"({}{{"partition":{}{}}})", i == 0 ? "" : ",", i, facts.json);
    lines += fmt::format("  Partition: {}{}\n", i, facts.text);
  }
  const TopicConfig inherited = inherited_retention(admin, topic.name);
  lines.insert(0, inherited_line(inherited));
  if (format == Format::kJson) {
    out.line(topic_json(topic, "[" + partitions + "]", inherited));
  } else {
    const std::string factor =
        states.empty() ? "" : fmt::format("\tReplicationFactor: {}", topic.replication_factor);
    out.write(fmt::format("Topic: {}\tTopicId: {}\tPartitionCount: {}{}\tConfigs: {}\n{}",
                          topic.name, topic.id.is_zero() ? "-" : topic.id.to_string(),
                          topic.partitions, factor, config_text(topic.config), lines));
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
      const PartitionFacts facts = replication_facts(state);
      const std::int32_t index = state.name.partition.value();
      out.line(format == Format::kJson
                   ? fmt::format(R"({{"topic":{},"partition":{}{}}})",
                                 json_string(state.name.topic), index, facts.json)
                   : fmt::format("Topic: {}\tPartition: {}{}", escaped(state.name.topic), index,
                                 facts.text));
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

void warn_of_moved_keys(const std::string& topic) {
  say("{0}: warning: most keys of topic {1} now belong to another partition, and running producers "
      "use the old count until they refresh their metadata; restart them. If an application with "
      "state then stops, start it with weir.upgrade.accept=repartition:{1}\n",
      kProgram, topic);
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
      out.line(topic_json(topic, std::to_string(topic.partitions)));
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
      out.line(common.format == Format::kJson ? topic_json(topic, std::to_string(topic.partitions))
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
    SilentLeaders silent;
    for (TopicDescription& topic : topics) {
      code =
          std::max(code, describe_one(admin, std::move(topic), states, silent, common.format, out));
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
      WEIR_TRY(admin.grow_topic(options.name, *options.partitions,
                                options.force ? OrderedGrowth::kForce : OrderedGrowth::kRefuse));
      warn_of_moved_keys(options.name);
    }
    WEIR_TRY_ASSIGN(const TopicDescription topic, admin.describe_topic(options.name));
    Output out;
    out.line(common.format == Format::kJson
                 ? topic_json(topic, std::to_string(topic.partitions))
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
                 ? fmt::format(R"({{"topic":{},"partition":{},"logStartOffset":{}}})",
                               json_string(options.name), options.partition, at.log_start.value())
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
                 ? fmt::format(R"({{"topic":{},"records":{},"bytesRead":{},"bytesWritten":{}}})",
                               json_string(name), done.records_compacted, done.bytes_read,
                               done.bytes_written)
                 : fmt::format("Compacted topic {}: {} removed, {} of {} bytes are left.", name,
                               count_with_noun(done.records_compacted, "record"),
                               done.bytes_written, done.bytes_read));
    return {};
  });
}

}  // namespace weir::cli
