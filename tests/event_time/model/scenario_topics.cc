#include "tests/event_time/model/scenario_topics.h"

#include <weir/runtime/murmur2.h>
#include <weir/state/serde.h>

#include <chrono>
#include <string>

namespace weir::test::event_time {

Status ScenarioTopics::create() {
  const TopicConfig config{{"retention.ms", "-1"}};
  for (std::size_t topic = 0; topic <= scenario_.steps.size(); ++topic) {
    if (topic == 0 || scenario_.steps[topic - 1].has_topic()) {
      WEIR_TRY(
          backend_.admin()
              .create_topic({scenario_.input_topic(topic), scenario_.partitions_of(topic), config})
              .status());
    }
  }
  return backend_.admin().create_topic({scenario_.results_topic(), 1, config}).status();
}

Status ScenarioTopics::store(std::size_t begin, std::size_t end, Storing storing) {
  for (std::size_t index = begin; index < end; ++index) {
    const Input& input = scenario_.inputs[index];
    WEIR_TRY(send(input, scenario_.partitions_of(input.topic)));
    WEIR_TRY(storing == Storing::kOneByOne ? flush() : Status());
  }
  return flush();
}

Status ScenarioTopics::send(const Input& input, std::int32_t partitions) {
  if (sink_ == nullptr) {
    WEIR_TRY_ASSIGN(sink_, backend_.make_sink({}));
  }
  SinkTopicInfo& topic = opened_[input.topic];
  if (topic.partitions < partitions) {
    WEIR_TRY(topic.partitions > 0 ? flush() : Status());  // two handles keep no common order
    WEIR_TRY_ASSIGN(topic, sink_->open_topic(scenario_.input_topic(input.topic)));
  }
  std::string value;
  Serde<std::int64_t>::write(input.value, value);
  const RecordRef record{ByteView(input.key),
                         input.value == kDeleted ? NullableBytes() : NullableBytes(value),
                         input.time,
                         {}};
  return sink_->send(topic.handle, partition_for_key(input.key, partitions), {&record, 1});
}

Status ScenarioTopics::flush() {
  return sink_ == nullptr ? Status() : sink_->flush().status();
}

Result<Results> ScenarioTopics::read_results() {
  const TopicPartition partition{scenario_.results_topic(), PartitionId(0)};
  WEIR_TRY_ASSIGN(const PartitionOffsets offsets, backend_.admin().offsets(partition));
  WEIR_TRY_ASSIGN(const auto source, backend_.make_source({.read_committed = true}));
  WEIR_TRY(source->assign({partition}));
  WEIR_TRY(source->seek(0, Offset(0)));
  Results results(scenario_.steps.size());
  for (int empty_polls = 0; source->position(0) < offsets.high_watermark;) {
    WEIR_TRY_ASSIGN(const auto blocks, source->poll(std::chrono::milliseconds(100)));
    if (blocks.empty() && ++empty_polls == 600) {
      return Error(Errc::kTimedOut, "a transaction on " + partition.topic + " is still open");
    }
    for (const RecordBlock& block : blocks) {
      WEIR_TRY(Status(block.status));
      for (const RecordView& record : block.records) {
        const std::string key(record.key.view());
        WEIR_TRY_ASSIGN(const std::int64_t value, Serde<std::int64_t>::read(record.value.view()));
        results.at(std::stoul(key) - 1)
            .push_back({record.timestamp, key.substr(key.find(' ') + 1), value});
      }
    }
  }
  return results;
}

}  // namespace weir::test::event_time
