#include "apps/weir/mirror_writer.h"

#include <fmt/core.h>

namespace weir::cli {
namespace {

Status prepare_position_topic(Admin& admin, const std::string& name) {
  Result<TopicDescription> topic = admin.describe_topic(name);
  if (!topic.ok() && topic.error().code() == Errc::kUnknownTopic) {
    topic = admin.create_topic(
        {name, 1, {{"cleanup.policy", "compact"}, {"segment.bytes", "4194304"}}});
    return !topic.ok() && topic.error().code() == Errc::kTopicExists ? Status() : topic.status();
  }
  WEIR_TRY(topic.status());
  if (topic->config["cleanup.policy"] != "compact") {
    const Status readable = admin.topic_settings(name).status();
    if (!readable.ok() && readable.error().code() == Errc::kUnauthorized) {
      return {};  // without the DescribeConfigs permission, the policy is unknown
    }
    return Error(Errc::kInvalidArgument,
                 fmt::format("topic {} cannot hold the mirror's position because it does not have "
                             "cleanup.policy=compact; alter it or choose another --to-topic",
                             name));
  }
  return {};
}

}  // namespace

Result<std::unique_ptr<MirrorWriter>> MirrorWriter::open(Backend& log, const std::string& topic,
                                                         const std::string& key,
                                                         Compression compression) {
  WEIR_TRY(prepare_position_topic(log.admin(), topic + kMirrorPositionSuffix));
  std::unique_ptr<MirrorWriter> writer(new MirrorWriter(topic, key));
  SinkOptions options;
  options.client_id = "weir-mirror";
  options.batch_bytes = 256U << 10U;
  options.compression = compression;
  options.transactional_id = fmt::format("weir-mirror/{}/{}", topic, key);
  WEIR_TRY_ASSIGN(writer->sink_, log.make_sink(options));
  WEIR_TRY_ASSIGN(writer->positions_, writer->sink_->open_topic(topic + kMirrorPositionSuffix));
  WEIR_TRY(writer->sink_->begin());
  writer->in_transaction_ = true;
  return writer;
}

MirrorWriter::~MirrorWriter() {
  if (in_transaction_) {
    sink_->end(false).status().ignore("the next writer or the timeout resolves the transaction");
  }
}

Status MirrorWriter::refresh_topic() {
  WEIR_TRY_ASSIGN(records_, sink_->open_topic(topic_));
  return {};
}

Status MirrorWriter::write(PartitionId partition, const RecordView& record) {
  WEIR_TRY(failure_);
  const RecordRef copy{record.key, record.value, record.timestamp, record.headers};
  WEIR_TRY(sink_->check(records_.handle, partition, copy));
  failure_ = send(records_.handle, partition, copy);
  return failure_;
}

Status MirrorWriter::commit(const MirrorPosition& position) {
  if (failure_.ok()) {
    failure_ = try_commit(position);
  }
  return failure_;
}

Status MirrorWriter::send(SinkTopic topic, PartitionId partition, const RecordRef& record) {
  if (!in_transaction_) {
    WEIR_TRY(sink_->begin());
    in_transaction_ = true;
  }
  return sink_->send(topic, partition, {&record, 1});
}

Status MirrorWriter::try_commit(const MirrorPosition& position) {
  const std::string value = position.encode();
  WEIR_TRY(
      send(positions_.handle, PartitionId(0), {ByteView(key_), ByteView(value), kNoTimestamp, {}}));
  WEIR_TRY_ASSIGN(const TransactionOutcome outcome, sink_->end(true));
  in_transaction_ = false;
  if (outcome == TransactionOutcome::kFenced) {
    return Error(Errc::kFenced, "the transaction was fenced");
  }
  if (outcome != TransactionOutcome::kCommitted) {
    return Error(Errc::kTimedOut, "the target did not confirm the transaction");
  }
  return {};
}

}  // namespace weir::cli
