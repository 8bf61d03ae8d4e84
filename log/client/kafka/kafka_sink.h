#pragma once

#include "log/client/kafka/record_limits.h"
#include "log/client/kafka/transaction.h"

#include <weir/runtime/memory_budget.h>

namespace weir::log::kafka {

// A librdkafka producer. Without a transactional id it is created at the first send().
//
// After flush() times out, the records stay queued in order, and another flush() waits for them.
//
// Threading: confined to one thread at a time.
// Bounds:    SinkOptions::buffer_bytes_max, a quarter of the memory budget's share for producers
//            and 32,768 unacknowledged records; then send() waits.
class KafkaSink final : public RecordSink {
 public:
  static Result<std::unique_ptr<RecordSink>> create(std::shared_ptr<ClientContext> context,
                                                    TopicCatalog& catalog,
                                                    const SinkOptions& options);
  ~KafkaSink() override;

  Result<SinkTopicInfo> open_topic(const std::string& name) override;
  Status check(SinkTopic topic, PartitionId partition, const RecordRef& record) override;
  Status send(SinkTopic topic, PartitionId partition, std::span<const RecordRef> records) override;
  Result<std::vector<FlushedPartition>> flush() override;
  Status begin() override;
  Status send_offsets(std::span<const PartitionOffset> offsets,
                      const GroupMetadata& group) override;
  Result<TransactionOutcome> end(bool commit) override;

 private:
  struct Topic {
    std::string name;
    RecordLimits limits;
    std::vector<Offset> ends;   // by partition; kNoOffset if not written since the last flush
    TopicPtr handle = nullptr;  // opened at the first send
    std::size_t buffered_bytes = 0;
  };

  KafkaSink(std::shared_ptr<ClientContext> context, TopicCatalog& catalog, SinkOptions options)
      : context_(std::move(context)), catalog_(catalog), options_(std::move(options)) {}
  static std::size_t buffer_bytes_within_budget(const SinkOptions& options);
  Duration request_timeout() const;
  Status connect();
  void disconnect();
  Status attach(Topic& topic);
  Status send_all(SinkTopic topic, PartitionId partition, std::span<const RecordRef> records);
  Status wait_for_room(const Topic& topic, std::size_t bytes);
  Status produce(SinkTopic topic, PartitionId partition, const RecordRef& record);
  void on_delivery(const rd_kafka_message_t& message);
  Status await_deliveries(Duration timeout);
  Status take_failure();
  std::vector<FlushedPartition> take_written();
  Status require_transactional() const;

  const std::shared_ptr<ClientContext> context_;
  TopicCatalog& catalog_;
  SinkOptions options_;
  std::unique_ptr<Client> client_;
  std::optional<Transaction> transaction_;
  std::vector<Topic> topics_;
  std::size_t batch_bytes_ = 0;
  std::uint64_t accepted_ = 0;
  std::uint64_t accepted_at_begin_ = 0;  // of the last transaction
  std::size_t buffered_records_ = 0;
  std::size_t buffered_bytes_ = 0;
  const std::size_t buffered_bytes_max_ = buffer_bytes_within_budget(options_);
  MemoryCharge charge_{MemoryUse::kProduce};
  Status failure_;  // of a delivery, until flush() reports it
};

}  // namespace weir::log::kafka
