#include "tests/event_time/graphs/topics.h"

#include <weir/runtime/murmur2.h>

#include <chrono>
#include <optional>

namespace weir::test::graphs {
namespace {

std::optional<std::string> copy_of(NullableBytes bytes) {
  return bytes.is_null() ? std::nullopt : std::optional(std::string(bytes.view()));
}

}  // namespace

Status Topics::create(const std::string& topic, std::int32_t partitions) {
  return log_.admin().create_topic({topic, partitions, {{"retention.ms", "-1"}}}).status();
}

Status Topics::send(const std::string& topic, const std::string& key, const std::string& value,
                    Timestamp time) {
  if (sink_ == nullptr) {
    WEIR_TRY_ASSIGN(sink_, log_.make_sink({}));
  }
  if (!opened_.contains(topic)) {
    WEIR_TRY_ASSIGN(opened_[topic], sink_->open_topic(topic));
  }
  const SinkTopicInfo& opened = opened_[topic];
  const RecordRef record{ByteView(key), NullableBytes(value), time, {}};
  return sink_->send(opened.handle, partition_for_key(key, opened.partitions), {&record, 1});
}

Status Topics::flush() {
  return sink_ == nullptr ? Status() : sink_->flush().status();
}

Result<std::vector<FileRun::Output>> Topics::read(const std::string& topic) {
  constexpr int kEmptyPollsMax = 600;
  const TopicPartition partition{topic, PartitionId(0)};
  WEIR_TRY_ASSIGN(const PartitionOffsets offsets, log_.admin().offsets(partition));
  WEIR_TRY_ASSIGN(const auto source, log_.make_source({.read_committed = true}));
  WEIR_TRY(source->assign({partition}));
  WEIR_TRY(source->seek(0, Offset(0)));
  std::vector<FileRun::Output> records;
  for (int empty_polls = 0; source->position(0) < offsets.high_watermark;) {
    WEIR_TRY_ASSIGN(const auto blocks, source->poll(std::chrono::milliseconds(100)));
    if (blocks.empty() && ++empty_polls == kEmptyPollsMax) {
      return Error(Errc::kTimedOut, "a transaction on " + topic + " is still open");
    }
    for (const RecordBlock& block : blocks) {
      WEIR_TRY(Status(block.status));
      for (const RecordView& record : block.records) {
        records.push_back({copy_of(record.key), copy_of(record.value), record.timestamp});
      }
    }
  }
  return records;
}

}  // namespace weir::test::graphs
