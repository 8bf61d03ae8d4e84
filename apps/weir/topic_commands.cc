#include "apps/cli/escape.h"
#include "apps/cli/exit_codes.h"
#include "apps/cli/json_text.h"
#include "apps/cli/progress.h"
#include "apps/cli/stop_signal.h"
#include "apps/weir/commands.h"

#include <fmt/core.h>

#include <algorithm>
#include <atomic>
#include <future>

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

std::string topic_json(const TopicDescription& topic, const std::string& partitions) {
  return fmt::format(
      R"({{"topic":{},"id":{},"partitions":{},"internal":{},"config":{},"replicationFactor":{}}})",
      json_string(topic.name), json_string(topic.id.to_string()), partitions, topic.internal,
      config_json(topic.config), topic.replication_factor);
}

// Reports unreadable partitions and describes the others. Returns the exit code.
int describe_one(Admin& admin, const TopicDescription& topic, Format format, Output& out) {
  int code = kOk;
  std::string partitions;
  std::string lines;
  for (std::int32_t i = 0; i < topic.partitions; ++i) {
    const Result<PartitionOffsets> offsets = admin.offsets({topic.name, PartitionId(i)});
    if (!offsets.ok()) {
      code = std::max(code, report(kProgram, offsets.error()));
      partitions += fmt::format(R"({}{{"partition":{},"error":{}}})", i == 0 ? "" : ",", i,
                                json_string(offsets.error().to_string()));
      lines += fmt::format("  Partition: {}\tError: {}\n", i, errc_name(offsets.error().code()));
      continue;
    }
    const PartitionOffsets& at = *offsets;
    partitions += fmt::format(
        R"({}{{"partition":{},"leaderEpoch":{},"logStartOffset":{},"highWatermark":{},"logEndOffset":{}}})",
        i == 0 ? "" : ",", i, at.leader_epoch.value(), at.log_start.value(),
        at.high_watermark.value(), at.log_end.value());
    lines += fmt::format(
        "  Partition: {}\tLeaderEpoch: {}\tLogStartOffset: {}\tHighWatermark: {}\tLogEndOffset: "
        "{}\n",
        i, at.leader_epoch.value(), at.log_start.value(), at.high_watermark.value(),
        at.log_end.value());
  }
  if (format == Format::kJson) {
    out.line(topic_json(topic, "[" + partitions + "]"));
  } else {
    out.write(fmt::format("Topic: {}\tTopicId: {}\tPartitionCount: {}\tConfigs: {}\n{}", topic.name,
                          topic.id.to_string(), topic.partitions, config_text(topic.config),
                          lines));
  }
  return code;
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

int topic_describe(const CommonOptions& common, const std::string& name) {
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
    Output out;
    for (const TopicDescription& topic : topics) {
      code = std::max(code, describe_one(admin, topic, common.format, out));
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
