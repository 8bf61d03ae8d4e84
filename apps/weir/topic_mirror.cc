#include "apps/weir/topic_mirror.h"

#include "apps/cli/history_config.h"

#include <weir/runtime/murmur2.h>

#include <fmt/core.h>

namespace weir::cli {
namespace {

constexpr Duration kMirrorCommitInterval = std::chrono::milliseconds(200);
constexpr const char* kFutureLimit = "message.timestamp.after.max.ms";

// Retention and timestamp settings are not inherited, because they could delete, reject or restamp
// copied records. Replication and storage settings belong to the target.
Result<TopicConfig> config_of_copy(const MirrorContext& context, const TopicDescription& source) {
  TopicConfig config = context.config;
  config.merge(history_config());
  config.emplace("message.timestamp.type", "CreateTime");
  config.emplace(kFutureLimit, std::to_string(INT64_MAX));
  for (const char* name :
       {"compression.type", "delete.retention.ms", "min.compaction.lag.ms", "weir.ordered"}) {
    if (const auto found = source.config.find(name); found != source.config.end()) {
      config.insert(*found);
    }
  }
  // These two matter even if they come from a broker's defaults.
  const auto settings = context.source.admin().topic_settings(source.name);
  if (!settings.ok() && settings.error().code() == Errc::kUnauthorized) {
    if (!context.quiet) {
      say("{}: warning: the copy of {} does not inherit its settings, which need the "
          "DescribeConfigs permission; set them with `weir topic alter`\n",
          kProgram, source.name);
    }
    return config;
  }
  WEIR_TRY(settings.status());
  for (const TopicSetting& setting : *settings) {
    if (setting.name == "cleanup.policy" || setting.name == "max.message.bytes") {
      config.emplace(setting.name, setting.value);
    }
  }
  return config;
}

Result<TopicDescription> create_copy(const MirrorContext& context, const TopicDescription& source) {
  TopicSpec spec{
      context.target_name(source.name), context.options.partitions.value_or(source.partitions), {}};
  WEIR_TRY_ASSIGN(spec.config, config_of_copy(context, source));
  Result<TopicDescription> created = context.target.admin().create_topic(spec);
  if (!created.ok() && created.error().code() == Errc::kInvalidConfig &&
      !context.config.contains(kFutureLimit)) {
    spec.config.erase(kFutureLimit);  // unknown before Kafka 3.6
    return context.target.admin().create_topic(spec);
  }
  return created;
}

Result<std::vector<PartitionOffsets>> offsets_of_topic(Admin& admin,
                                                       const TopicDescription& topic) {
  std::vector<TopicPartition> partitions;
  partitions.reserve(static_cast<std::size_t>(topic.partitions));
  for (std::int32_t i = 0; i < topic.partitions; ++i) {
    partitions.push_back({topic.name, PartitionId(i)});
  }
  return admin.list_partition_offsets(partitions);
}

// An upper bound on the number of records that were ever written to the topic.
Result<std::int64_t> sum_of_end_offsets(Admin& admin, const TopicDescription& topic) {
  std::int64_t sum = 0;
  WEIR_TRY_ASSIGN(const auto all, offsets_of_topic(admin, topic));
  for (const PartitionOffsets& at : all) {
    sum += at.high_watermark.value();
  }
  return sum;
}

}  // namespace

Result<std::unique_ptr<TopicMirror>> TopicMirror::open(const MirrorContext& context,
                                                       const std::string& topic) {
  std::unique_ptr<TopicMirror> self(new TopicMirror(context));
  WEIR_TRY_ASSIGN(self->source_, context.source.admin().describe_topic(topic));
  WEIR_TRY(self->prepare_target());
  const std::string key = topic + "/" + context.options.id;
  WEIR_TRY_ASSIGN(self->writer_,
                  MirrorWriter::open(context.target, self->target_.name, key, context.compression));
  WEIR_TRY(self->choose_position(key));
  WEIR_TRY(
      self->start_reading(self->position_.partitions.empty() ? context.from_time : std::nullopt));
  self->position_.is_clean = false;
  WEIR_TRY(self->commit());
  return self;
}

Status TopicMirror::prepare_target() {
  Result<TopicDescription> found =
      context_.target.admin().describe_topic(context_.target_name(source_.name));
  if (!found.ok() && found.error().code() == Errc::kUnknownTopic) {
    found = create_copy(context_, source_);
  }
  WEIR_TRY_ASSIGN(target_, std::move(found));
  if (context_.options.partitions.value_or(target_.partitions) != target_.partitions) {
    warn(
        fmt::format("the topic exists and keeps its partition count of {}; --partitions applies "
                    "only to new topics",
                    target_.partitions));
  }
  if (target_.config["message.timestamp.type"] == "LogAppendTime") {
    warn("message.timestamp.type=LogAppendTime replaces the timestamps of copied records");
  }
  return {};
}

Status TopicMirror::choose_position(const std::string& key) {
  WEIR_TRY_ASSIGN(auto saved,
                  load_mirror_position(context_.target, target_.name + kMirrorPositionSuffix, key));
  WEIR_TRY_ASSIGN(const std::int64_t offsets, sum_of_end_offsets(context_.target.admin(), target_));
  // A position outlives a deleted target, and does not apply to its successor.
  if (saved && offsets > 0 &&
      (saved->target_id == target_.id || saved->target_id.is_zero() || target_.id.is_zero())) {
    position_ = *std::move(saved);
    return check_resumed_position(offsets);
  }
  if (offsets > 0 && !context_.options.append) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("target topic {} has records that this mirror did not write; choose "
                             "another --to-topic, or add --append to copy after them",
                             target_.name));
  }
  position_.source_id = source_.id;
  position_.target_id = target_.id;
  position_.key_partitions = target_.partitions == source_.partitions ? 0 : target_.partitions;
  return {};
}

Status TopicMirror::check_resumed_position(std::int64_t target_offsets) {
  if (target_offsets < position_.records || target_.partitions < position_.key_partitions) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("target topic {} was recreated or truncated after {} records were "
                             "copied; delete it to start over",
                             target_.name, position_.records));
  }
  WEIR_TRY_ASSIGN(const bool matches, position_matches_source(position_, context_.source, source_));
  if (!matches) {
    return Error(
        Errc::kInvalidArgument,
        fmt::format(
            "the source was recreated or truncated, or is in another log than before; delete "
            "target topic {} to start over, or add to it with --append and a new --mirror-id",
            target_.name));
  }
  if (!position_.is_clean) {
    warn(
        "the previous run was interrupted and may have left aborted records; read the topic with "
        "isolation.level=read_committed to skip them");
  }
  if (position_.key_partitions > 0 && position_.key_partitions < target_.partitions) {
    warn(fmt::format(
        "the topic has grown; to keep each key in order, only its first {} partitions are written",
        position_.key_partitions));
  }
  return {};
}

Status TopicMirror::start_reading(std::optional<Timestamp> from_time) {
  Admin& admin = context_.source.admin();
  WEIR_TRY_ASSIGN(const auto all, offsets_of_topic(admin, source_));
  std::vector<Offset> ends;
  for (std::int32_t i = 0; i < source_.partitions; ++i) {
    const TopicPartition partition{source_.name, PartitionId(i)};
    const PartitionOffsets& at = all[ends.size()];
    ends.push_back(at.last_stable);
    if (i < std::ssize(position_.partitions)) {
      WEIR_TRY(skip_deleted(partition, at.log_start));
    } else if (from_time) {
      WEIR_TRY_ASSIGN(const auto found, admin.offset_for_time(partition, *from_time));
      position_.partitions.push_back({found.value_or(at.last_stable)});
    } else {
      position_.partitions.push_back({at.log_start});
    }
  }
  const bool repartitions = position_.key_partitions > 0;
  if (!repartitions && target_.partitions < source_.partitions) {
    WEIR_TRY(context_.target.admin().grow_topic(target_.name, source_.partitions,
                                                OrderedGrowth::kForce));
    target_.partitions = source_.partitions;
  }
  WEIR_TRY(writer_->refresh_topic());
  WEIR_TRY_ASSIGN(reader_,
                  MirrorReader::open(context_.source, source_.name, position_.partitions, ends,
                                     {.merges = repartitions, .follows = context_.options.follow}));
  return {};
}

Status TopicMirror::skip_deleted(const TopicPartition& partition, Offset log_start) {
  Offset& next = position_.partitions[static_cast<std::size_t>(partition.partition.value())].next;
  if (next >= log_start) {
    return {};
  }
  const std::string loss =
      fmt::format("offsets {} to {} of {} were deleted before they were copied", next.value(),
                  log_start.value() - 1, partition.to_string());
  if (!context_.options.accept_loss) {
    return Error(Errc::kOffsetOutOfRange, loss + "; add --accept-loss to continue after them");
  }
  warn(loss);
  next = log_start;
  return {};
}

Status TopicMirror::refresh() {
  WEIR_TRY_ASSIGN(const TopicDescription now, context_.source.admin().describe_topic(source_.name));
  if (now.id != source_.id) {
    return Error(Errc::kUnknownTopic,
                 "the source was deleted and recreated; delete the target topic to start over");
  }
  if (now.partitions <= source_.partitions) {
    return {};
  }
  source_ = now;
  WEIR_TRY_ASSIGN(target_, context_.target.admin().describe_topic(target_.name));
  return start_reading(std::nullopt);
}

Result<std::uint64_t> TopicMirror::step(Duration timeout) {
  const std::int64_t before = position_.records;
  const auto take = [this](PartitionId from, const RecordView& record) {
    return copy(from, record);
  };
  WEIR_TRY_ASSIGN(bool arrived, reader_->read(timeout, take));
  if (!arrived && position_.records == before) {
    return std::uint64_t{0};
  }
  const MonotonicTime deadline = system_clock().monotonic() + kMirrorCommitInterval;
  while (arrived && system_clock().monotonic() < deadline) {
    WEIR_TRY_ASSIGN(arrived,
                    reader_->read(std::chrono::milliseconds(is_caught_up() ? 0 : 20), take));
  }
  WEIR_TRY(commit());
  return static_cast<std::uint64_t>(position_.records - before);
}

Status TopicMirror::copy(PartitionId from, const RecordView& record) {
  PartitionId to = from;
  if (const std::int32_t count = position_.key_partitions; count > 0) {
    to = record.key.is_null() ? PartitionId(from.value() % count)
                              : partition_for_key(record.key.view(), count);
  }
  WEIR_TRY(writer_->write(to, record));
  ++position_.records;
  return {};
}

Status TopicMirror::commit() {
  position_.partitions = reader_->positions();
  return writer_->commit(position_);
}

Status TopicMirror::close() {
  position_.is_clean = true;
  return commit();
}

void TopicMirror::warn(const std::string& message) const {
  if (!context_.quiet) {
    say("{}: warning: target {}: {}\n", kProgram, target_.name, message);
  }
}

}  // namespace weir::cli
