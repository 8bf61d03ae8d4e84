#include "operators/instances/assignment_topic.h"

#include <weir/runtime/internal/topic_adoption.h>

#include <chrono>
#include <utility>

namespace weir::internal {

Result<std::unique_ptr<AssignmentTopic>> AssignmentTopic::open(Backend& backend,
                                                               const AppOptions& options) {
  const TopicPartition partition{assignment_topic_name(options.application_id), PartitionId(0)};
  // Nobody reads a record that is older than its own start.
  WEIR_TRY(create_or_adopt_topic(
      backend.admin(),
      {.name = partition.topic,
       .partitions = 1,
       .config = {{"cleanup.policy", "delete"}, {"retention.ms", "3600000"}},
       .replication_factor = static_cast<std::int32_t>(options.replication_factor)},
      Adoption::kCorrect));
  auto topic = std::make_unique<AssignmentTopic>();
  WEIR_TRY_ASSIGN(const PartitionOffsets offsets, backend.admin().offsets(partition));
  WEIR_TRY_ASSIGN(topic->source_, backend.make_source({}));
  WEIR_TRY(topic->source_->assign({partition}));
  WEIR_TRY(topic->source_->seek(0, offsets.high_watermark));
  SinkOptions producer;
  producer.client_id = options.application_id;
  producer.delivery_timeout = std::chrono::seconds(5);
  WEIR_TRY_ASSIGN(topic->sink_, backend.make_sink(producer));
  WEIR_TRY_ASSIGN(const SinkTopicInfo opened, topic->sink_->open_topic(partition.topic));
  topic->handle_ = opened.handle;
  return topic;
}

Result<std::vector<AssignmentMessage>> AssignmentTopic::read(Duration timeout) {
  WEIR_TRY_ASSIGN(const std::vector<RecordBlock> blocks, source_->poll(timeout));
  std::vector<AssignmentMessage> messages;
  for (const RecordBlock& block : blocks) {
    WEIR_TRY(Status(block.status));
    for (const RecordView& record : block.records) {
      if (std::optional<AssignmentMessage> message =
              decode_assignment_message(record.value.view())) {
        messages.push_back(*std::move(message));
      }
    }
  }
  return messages;
}

Status AssignmentTopic::write(const AssignmentMessage& message) {
  const std::string value = encode_assignment_message(message);
  const RecordRef record{.key = {}, .value = ByteView(value), .headers = {}};
  WEIR_TRY(sink_->send(handle_, PartitionId(0), {&record, 1}));
  return sink_->flush().status();
}

}  // namespace weir::internal
