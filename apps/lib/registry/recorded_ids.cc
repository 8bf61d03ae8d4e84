#include "apps/lib/registry/recorded_ids.h"

#include <weir/runtime/endian.h>
#include <weir/runtime/logger.h>
#include <weir/state/schemas/record_converter.h>

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <functional>
#include <sstream>
#include <vector>

namespace weir::registry {
namespace {

constexpr Duration kIdsWaitMax = std::chrono::seconds(10);
constexpr Duration kIdsPollTime = std::chrono::milliseconds(100);
constexpr std::int32_t kSampledPartitionsMax = 8;

// Visits the stored records until `is_last` is true for one.
Status visit_records(Backend& log, const TopicPartition& partition,
                     const std::function<bool(const RecordView&)>& is_last) {
  WEIR_TRY_ASSIGN(const PartitionOffsets offsets, log.admin().offsets(partition));
  if (offsets.high_watermark <= offsets.log_start) {
    return {};
  }
  WEIR_TRY_ASSIGN(const auto source, log.make_source({}));
  WEIR_TRY(source->assign({partition}));
  WEIR_TRY(source->seek(0, offsets.log_start));
  const MonotonicTime deadline = system_clock().monotonic() + kIdsWaitMax;
  while (system_clock().monotonic() < deadline) {
    WEIR_TRY_ASSIGN(const std::vector<RecordBlock> blocks, source->poll(kIdsPollTime));
    for (const RecordBlock& block : blocks) {
      WEIR_TRY(block.status);
      bool is_done = false;
      for (const RecordView& record : block.records) {
        is_done = is_done || is_last(record);
      }
      if (is_done || block.next_offset >= offsets.high_watermark) {
        return {};
      }
    }
  }
  return Error(Errc::kTimedOut, partition.to_string() + " was not read in time; try again");
}

// Zero if it is unknown.
std::string topic_id_text(Backend& log, const std::string& topic) {
  const Result<TopicDescription> found = log.admin().describe_topic(topic);
  return (found.ok() ? found->id : Uuid()).to_string();
}

}  // namespace

Result<RecordedIds> read_recorded_ids(Backend& log, const std::string& topic) {
  RecordedIds ids;
  if (const Result<TopicDescription> found = log.admin().describe_topic(kSchemaIdsTopic);
      !found.ok()) {
    if (found.error().code() == Errc::kUnknownTopic) {
      return ids;
    }
    return found.error();
  }
  const std::string prefix = topic + "/";
  const std::string unknown = Uuid().to_string();
  const std::string current = topic_id_text(log, topic);
  const auto take = [&](const RecordView& record) {
    const std::string key(record.key.view_or_empty());
    if (!key.starts_with(prefix)) {
      return false;
    }
    std::istringstream fields(key.substr(prefix.size()) + " " +
                              std::string(record.value.view_or_empty()));
    std::int32_t id = 0;
    std::int32_t hash = 0;
    std::string topic_id;
    fields >> id >> hash >> topic_id;
    if (!fields.fail() && (topic_id == current || topic_id == unknown || current == unknown)) {
      ids[id] = hash;
    } else {
      ids.erase(id);
    }
    return false;
  };
  const TopicPartition partition{kSchemaIdsTopic, PartitionId(0)};
  WEIR_TRY(visit_records(log, partition, take));
  return ids;
}

Status write_recorded_id(Backend& log, const std::string& topic, std::int32_t id,
                         std::int32_t hash) {
  if (!log.admin().describe_topic(kSchemaIdsTopic).ok()) {
    const Result<TopicDescription> created = log.admin().create_topic(
        {.name = kSchemaIdsTopic, .partitions = 1, .config = {{"cleanup.policy", "compact"}}});
    if (!created.ok() && created.error().code() != Errc::kTopicExists) {
      return created.error();
    }
  }
  SinkOptions options;
  options.client_id = "weir-schema-registry";
  options.block_max = kIdsWaitMax;
  options.delivery_timeout = kIdsWaitMax;
  WEIR_TRY_ASSIGN(const auto sink, log.make_sink(options));
  WEIR_TRY_ASSIGN(const SinkTopicInfo opened, sink->open_topic(kSchemaIdsTopic));
  const std::string key = fmt::format("{}/{}", topic, id);
  const std::string value = fmt::format("{} {}", hash, topic_id_text(log, topic));
  const RecordRef record{.key = ByteView(key), .value = ByteView(value), .headers = {}};
  WEIR_TRY(sink->send(opened.handle, PartitionId(0), {&record, 1}));
  return sink->flush().status();
}

void warn_of_earlier_ids(Backend& log, std::string_view subject) {
  const bool is_key = subject.ends_with("-key");
  if (!is_key && !subject.ends_with("-value")) {
    return;
  }
  const std::string topic(subject.substr(0, subject.rfind('-')));
  const Result<TopicDescription> found = log.admin().describe_topic(topic);
  const std::int32_t partitions =
      found.ok() ? std::min(found->partitions, kSampledPartitionsMax) : 0;
  std::int32_t id = 0;
  const auto take_id = [&](const RecordView& record) {
    const ByteView bytes = is_key ? record.key.view_or_empty() : record.value.view_or_empty();
    if (has_schema_id(bytes, {}, is_key ? RecordPart::kKey : RecordPart::kValue)) {
      id = load_be<std::int32_t>(bytes.data() + 1);
    }
    return true;
  };
  for (std::int32_t i = 0; i < partitions && id <= 0; ++i) {
    if (!visit_records(log, {topic, PartitionId(i)}, take_id).ok()) {
      break;  // each further partition could take as long
    }
  }
  if (id > 0) {
    WEIR_WARN(
        "subject {} is new in the built-in schema registry, but topic {} already has records with "
        "schema id {}; if their producer uses another registry, they will be misread, so set "
        "schema.registry.url or --schema-registry to that one",
        subject, topic, id);
  }
}

}  // namespace weir::registry
