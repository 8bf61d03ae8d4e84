#include "apps/lib/registry/schemas_topic.h"

#include <weir/runtime/internal/pause.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace weir::registry {
namespace {

constexpr Duration kPollTime = std::chrono::milliseconds(100);
constexpr Duration kConflictPause = std::chrono::milliseconds(5);
constexpr int kConflictDoublingsMax = 7;

TopicPartition schemas_partition() {
  return {kSchemasTopic, PartitionId(0)};
}

Error unusable_topic(std::string_view problem) {
  return {Errc::kInvalidConfig, fmt::format("topic {} {}", kSchemasTopic, problem)};
}

Error lost_records(Offset before) {
  return unusable_topic(
      fmt::format("has lost records before offset {}, or is a copy with other offsets, so schema "
                  "ids could be reused; restore the original topic",
                  before.value()));
}

Error replaced_topic() {
  return unusable_topic(
      "was deleted or truncated while this process was using it; restore it, or restart the "
      "process to accept the loss of its schemas");
}

Duration time_until(MonotonicTime deadline) {
  return std::max(deadline - system_clock().monotonic(), Duration::zero());
}

}  // namespace

Status SchemasTopic::find(IfMissing if_missing) {
  Result<TopicDescription> topic = log_.admin().describe_topic(kSchemasTopic);
  if (!topic.ok() && topic.error().code() == Errc::kUnknownTopic) {
    if (if_missing == IfMissing::kIgnore) {
      return {};
    }
    topic = log_.admin().create_topic(
        {.name = kSchemasTopic, .partitions = 1, .config = {{"cleanup.policy", "compact"}}});
    const Errc code = topic.ok() ? Errc::kInternal : topic.error().code();
    if (code == Errc::kTopicExists) {
      topic = log_.admin().describe_topic(kSchemasTopic);
    } else if (if_missing == IfMissing::kTryToCreate &&
               (code == Errc::kReadOnly || code == Errc::kUnauthorized)) {
      return {};
    }
  }
  WEIR_TRY(topic.status());
  if (topic->partitions != 1) {
    return unusable_topic(
        fmt::format("has {} partitions instead of one; delete it, and the registry will create it",
                    topic->partitions));
  }
  exists_ = true;
  return {};
}

Status SchemasTopic::catch_up(IfMissing if_missing, MonotonicTime deadline) {
  if (!exists_) {
    WEIR_TRY(find(if_missing));
    if (!exists_) {
      return {};
    }
  }
  WEIR_TRY_ASSIGN(const PartitionOffsets offsets, log_.admin().offsets(schemas_partition()));
  if (offsets.log_start > position_) {
    return lost_records(offsets.log_start);
  }
  if (offsets.high_watermark < position_) {
    return replaced_topic();
  }
  WEIR_TRY(check_history());
  if (offsets.high_watermark > position_) {
    const auto next = std::make_shared<Catalog>(*catalog_);
    catalog_ = next;  // first, because a read that fails may have moved the position
    WEIR_TRY(read_until(offsets.high_watermark, deadline, *next));
  }
  return displaced_ ? lost_records(*displaced_) : Status();
}

// Keys are unique, so compaction leaves the last record in place.
Status SchemasTopic::check_history() {
  WEIR_TRY_ASSIGN(const auto history, internal::history_of(log_.admin(), kSchemasTopic));
  if (!history || *history == history_) {
    return {};
  }
  if (records_end_ > Offset(0)) {
    const internal::ReadPosition read{position_, records_end_.plus(-1), last_checksum_};
    WEIR_TRY_ASSIGN(const auto found, internal::compare_with_log(log_, kSchemasTopic, {&read, 1}));
    if (found.front() != internal::Continuity::kSame) {
      return replaced_topic();
    }
  }
  history_ = *history;
  return {};
}

Status SchemasTopic::read_until(Offset end, MonotonicTime deadline, Catalog& catalog) {
  WEIR_TRY_ASSIGN(const auto source, log_.make_source({}));
  WEIR_TRY(source->assign({schemas_partition()}));
  WEIR_TRY(source->seek(0, position_));
  for (;;) {
    WEIR_TRY_ASSIGN(const std::vector<RecordBlock> blocks, source->poll(kPollTime));
    for (const RecordBlock& block : blocks) {
      WEIR_TRY(take_block(block, catalog));
    }
    if (position_ >= end) {
      return {};
    }
    if (time_until(deadline) == Duration::zero()) {
      return Error(Errc::kTimedOut,
                   fmt::format("topic {} was read only up to offset {} of {} in time; try again",
                               kSchemasTopic, position_.value(), end.value()));
    }
  }
}

Status SchemasTopic::take_block(const RecordBlock& block, Catalog& catalog) {
  WEIR_TRY(block.status);
  if (!block.topic_id.is_zero()) {
    if (!topic_id_.is_zero() && block.topic_id != topic_id_) {
      return replaced_topic();
    }
    topic_id_ = block.topic_id;
  }
  for (const RecordView& record : block.records) {
    if (record.offset >= position_) {
      WEIR_TRY(take_record(record, catalog));
      position_ = records_end_ = record.offset.next();
      last_checksum_ = internal::record_checksum(record);
    }
  }
  position_ = std::max(position_, block.next_offset);
  return {};
}

Status SchemasTopic::take_record(const RecordView& record, Catalog& catalog) {
  const std::optional<RecordKey> key = RecordKey::decode(record.key.view_or_empty());
  if (!key && sequence_ == 0) {
    return unusable_topic(
        "was written by another product; set schema.registry.url (--schema-registry) to the "
        "address of that registry");
  }
  if (!key) {
    if (!std::exchange(has_warned_, true)) {
      WEIR_WARN("the schema registry ignores records that it did not write topic={} offset={}",
                kSchemasTopic, record.offset.value());
    }
    return {};
  }
  // The writer has seen records that this reader has not.
  if (key->sequence > sequence_ || key->expected_offset > record.offset) {
    return lost_records(record.offset);
  }
  if (key->format == RecordKey::kFormat && key->expected_offset != record.offset) {
    // A writer loses to another record. A gap in its place is typical of a copy, unless the writer
    // goes on to repeat the change.
    if (key->sequence == sequence_ && key->expected_offset >= records_end_ &&
        key->nonce != awaited_nonce_) {
      displaced_ = record.offset;
    }
    return {};
  }
  const std::optional<Change> change = key->format == RecordKey::kFormat
                                           ? decode_change(record.value.view_or_empty())
                                           : std::nullopt;
  if (!change || key->sequence != sequence_) {
    return unusable_topic(fmt::format(
        "has a record at offset {} that this release cannot read; upgrade Weir in this process",
        record.offset.value()));
  }
  catalog.apply(*change);
  ++sequence_;
  displaced_.reset();
  if (key->nonce == awaited_nonce_) {
    awaited_nonce_.clear();
  }
  return {};
}

Status SchemasTopic::check_writable() {
  WEIR_TRY_ASSIGN(const auto settings, log_.admin().topic_settings(kSchemasTopic));
  const auto policy = std::ranges::find(settings, "cleanup.policy", &TopicSetting::name);
  if (policy != settings.end() && policy->value.find("delete") != std::string::npos) {
    return unusable_topic(
        fmt::format("has cleanup.policy={}, which would delete schemas; run: weir topic alter {} "
                    "--config cleanup.policy=compact",
                    policy->value, kSchemasTopic));
  }
  return {};
}

Result<bool> SchemasTopic::append(const Change& change, MonotonicTime deadline) {
  WEIR_TRY(check_writable());
  SinkOptions options;
  options.client_id = "weir-schema-registry";
  options.block_max = std::max<Duration>(time_until(deadline), std::chrono::seconds(1));
  options.delivery_timeout = options.block_max;
  WEIR_TRY_ASSIGN(const auto sink, log_.make_sink(options));
  WEIR_TRY_ASSIGN(const SinkTopicInfo topic, sink->open_topic(kSchemasTopic));
  awaited_nonce_ = fmt::format("{:016x}", rng_.next());
  const std::string key =
      RecordKey{.expected_offset = position_, .sequence = sequence_, .nonce = awaited_nonce_}
          .encode();
  const std::string value = encode_change(change);
  const RecordRef record{.key = ByteView(key), .value = ByteView(value), .headers = {}};
  WEIR_TRY(sink->send(topic.handle, PartitionId(0), {&record, 1}));
  WEIR_TRY(sink->flush());
  WEIR_TRY(catch_up(IfMissing::kIgnore, deadline));
  if (awaited_nonce_.empty()) {
    conflicts_ = 0;
    return true;
  }
  conflicts_ = std::min(conflicts_ + 1, kConflictDoublingsMax);
  const Duration pause(rng_.between(0, kConflictPause.count() << conflicts_));
  weir::internal::pause_for(std::min(pause, time_until(deadline)));
  return false;
}

}  // namespace weir::registry
