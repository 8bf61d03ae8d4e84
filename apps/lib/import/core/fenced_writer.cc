#include "apps/lib/import/core/fenced_writer.h"

#include <weir/runtime/internal/partition_scanner.h>

#include <fmt/format.h>

namespace weir::importing {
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
                 fmt::format("topic {} cannot hold a position because it does not have "
                             "cleanup.policy=compact; alter it, or choose another name",
                             name));
  }
  return {};
}

}  // namespace

Result<std::optional<StoredPosition>> load_position(Backend& log, const PositionPlace& place,
                                                    OpenTransactions open) {
  using Scanner = internal::PartitionScanner;
  const TopicPartition partition{place.topic, PartitionId(0)};
  WEIR_TRY_ASSIGN(const PartitionOffsets at, log.admin().offsets(partition));
  const bool waits = open == OpenTransactions::kAwait;
  std::optional<StoredPosition> found;
  Offset next = at.log_start;
  WEIR_TRY(Scanner(log, waits ? Scanner::Isolation::kSettled : Scanner::Isolation::kCommitted,
                   {.stall_max = std::chrono::seconds(90), .time_max = Duration::max()})
               .scan(partition, next, waits ? at.high_watermark : at.last_stable,
                     [&](const RecordView& record) {
                       if (record.key.view_or_empty() == place.key) {
                         found = {std::string(record.value.view_or_empty()), record.timestamp};
                       }
                       return true;
                     }));
  return found && found->text.empty() ? std::nullopt : found;
}

Result<std::unique_ptr<FencedWriter>> FencedWriter::open(Backend& log, PositionPlace place,
                                                         const SinkOptions& options) {
  WEIR_TRY(prepare_position_topic(log.admin(), place.topic));
  std::unique_ptr<FencedWriter> writer(new FencedWriter(std::move(place)));
  WEIR_TRY_ASSIGN(writer->sink_, log.make_sink(options));
  WEIR_TRY_ASSIGN(writer->positions_, writer->sink_->open_topic(writer->place_.topic));
  WEIR_TRY(writer->sink_->begin());
  writer->in_transaction_ = true;
  return writer;
}

FencedWriter::~FencedWriter() {
  if (in_transaction_) {
    sink_->end(false).status().ignore("the next writer or the timeout resolves the transaction");
  }
}

Status FencedWriter::write(SinkTopic topic, PartitionId partition, const RecordRef& record) {
  WEIR_TRY(failure_);
  WEIR_TRY(sink_->check(topic, partition, record));
  failure_ = send(topic, partition, record);
  return failure_;
}

Status FencedWriter::commit(std::string_view position) {
  if (failure_.ok()) {
    failure_ = try_commit(position);
  }
  return failure_;
}

Status FencedWriter::send(SinkTopic topic, PartitionId partition, const RecordRef& record) {
  if (!in_transaction_) {
    WEIR_TRY(sink_->begin());
    in_transaction_ = true;
  }
  return sink_->send(topic, partition, {&record, 1});
}

Status FencedWriter::try_commit(std::string_view position) {
  WEIR_TRY(send(positions_.handle, PartitionId(0),
                {ByteView(place_.key), ByteView(position), kNoTimestamp, {}}));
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

}  // namespace weir::importing
