#include "tests/event_time/graphs/topics.h"

#include "tests/event_time/graphs/row_json.h"

#include <weir/runtime/murmur2.h>

#include <chrono>
#include <optional>

namespace weir::test::graphs {
namespace {

// Says nothing about event time, like the time of a write.
constexpr Timestamp kWriteTime = kOrigin + (1000 * kDay);

std::optional<std::string> copy_of(NullableBytes bytes) {
  return bytes.is_null() ? std::nullopt : std::optional(std::string(bytes.view()));
}

}  // namespace

Status Topics::create(const std::string& topic, std::int32_t partitions) {
  return log_.admin().create_topic({topic, partitions, {{"retention.ms", "-1"}}}).status();
}

Status Topics::send(const std::string& topic, const std::string& key,
                    const std::optional<std::string>& value, Timestamp time,
                    std::optional<std::int32_t> partitions) {
  if (sink_ == nullptr) {
    WEIR_TRY_ASSIGN(sink_, log_.make_sink({}));
  }
  SinkTopicInfo& opened = opened_[topic];
  if (opened.partitions < partitions.value_or(1)) {
    WEIR_TRY(opened.partitions > 0 ? flush() : Status());  // two handles keep no common order
    WEIR_TRY_ASSIGN(opened, sink_->open_topic(topic));
  }
  const RecordRef record{
      ByteView(key), value.has_value() ? NullableBytes(*value) : NullableBytes(), time, {}};
  return sink_->send(opened.handle, partition_for_key(key, partitions.value_or(opened.partitions)),
                     {&record, 1});
}

Status Topics::flush() {
  return sink_ == nullptr ? Status() : sink_->flush().status();
}

Result<std::vector<Written>> Topics::read(const std::string& topic) {
  constexpr int kEmptyPollsMax = 600;
  const TopicPartition partition{topic, PartitionId(0)};
  WEIR_TRY_ASSIGN(const PartitionOffsets offsets, log_.admin().offsets(partition));
  WEIR_TRY_ASSIGN(const auto source, log_.make_source({.read_committed = true}));
  WEIR_TRY(source->assign({partition}));
  WEIR_TRY(source->seek(0, Offset(0)));
  std::vector<Written> records;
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

Status GraphTopics::create(std::int32_t partitions, const Style& style) {
  for (std::size_t node = 0; node < graph_.nodes.size(); ++node) {
    if (graph_.nodes[node].is_source()) {
      WEIR_TRY(topics_.create(graph_.topic_prefix + input_topic(node), partitions));
    }
    if (is_written(graph_, style, node)) {
      WEIR_TRY(topics_.create(graph_.topic_prefix + output_topic(node), 1));
    }
  }
  return {};
}

Status GraphTopics::create_side_topics() {
  WEIR_TRY(topics_.create(kLateTopic, 1));
  WEIR_TRY(topics_.create(kGlobalTopic, 2));
  for (const Row& row : global_rows()) {
    WEIR_TRY(topics_.send(kGlobalTopic, row.shop, bytes_of(row), kOrigin));
  }
  return flush();
}

Status GraphTopics::store(std::size_t begin, std::size_t end, Storing storing) {
  for (std::size_t index = begin; index < end; ++index) {
    WEIR_TRY(send(graph_.inputs[index]));
    WEIR_TRY(storing == Storing::kOneByOne ? flush() : Status());
  }
  return flush();
}

Status GraphTopics::send(const Input& input, std::optional<std::int32_t> partitions) {
  const Node& source = graph_.nodes[input.source];
  const bool is_deleted =
      source.deletes_rows() && !mapped_or_deleted(input.row, source.salt).has_value();
  return topics_.send(graph_.topic_prefix + input_topic(input.source), input.row.user,
                      is_deleted ? std::nullopt : std::optional(bytes_of(input.row)),
                      graph_.has_record_times ? input.time() : kWriteTime, partitions);
}

Result<Results> GraphTopics::results(const Style& style) {
  Results results;
  for (std::size_t node = 0; node < graph_.nodes.size(); ++node) {
    if (is_written(graph_, style, node)) {
      WEIR_TRY_ASSIGN(const auto records, topics_.read(graph_.topic_prefix + output_topic(node)));
      results.nodes[node] = lines_of(graph_.nodes[node], records);
    }
  }
  return results;
}

}  // namespace weir::test::graphs
