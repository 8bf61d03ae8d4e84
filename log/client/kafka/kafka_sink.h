#pragma once

#include "log/client/common/gapless_sink.h"
#include "log/client/kafka/partition_watcher.h"
#include "log/client/kafka/record_limits.h"
#include "log/client/kafka/returned_records.h"
#include "log/client/kafka/transaction.h"

#include <weir/runtime/internal/keyed_sink.h>
#include <weir/runtime/memory_budget.h>

namespace weir::log::kafka {

// A librdkafka producer. Without a transactional id it is created at the first send().
//
// After flush() times out, the records stay queued in order, and another flush() waits for them.
//
// After a refused batch, an idempotent librdkafka producer would write the later ones, and the
// refused records could not follow in order. So it is told to stop instead
// (enable.gapless.guarantee), and the sink sends what is left through a new producer.
//
// Threading: confined to one thread at a time.
// Bounds:    SinkOptions::buffer_bytes_max, a quarter of the memory budget's share for producers
//            and 32,768 unacknowledged records; then send() waits.
class KafkaSink final : public RecordSink, public weir::internal::KeyedSink, public GaplessSink {
 public:
  using KeyLayout = weir::internal::KeyLayout;

  static Result<std::unique_ptr<RecordSink>> create(std::shared_ptr<ClientContext> context,
                                                    TopicCatalog& catalog,
                                                    PartitionWatcher& watcher,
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

  Result<SinkTopicInfo> open_keyed(const std::string& name) override;
  Result<KeyLayout> layout(SinkTopic topic) override;
  bool report_moves(const MoveListener& listener) override;
  void stop_at_failure() override { stops_at_failure_ = true; }

 private:
  struct Topic {
    std::string name;
    RecordLimits limits;
    std::vector<Offset> ends;   // by partition; kNoOffset if not written since the last flush
    TopicPtr handle = nullptr;  // opened at the first send
    std::size_t buffered_bytes = 0;
    bool is_keyed = false;
    bool awaits_partitions = false;  // it has grown, and librdkafka may not know yet
    KeyLayout layout = {};           // of a keyed handle; changes only while nothing is buffered
    KeyLayout told = {};  // what the writer uses; the sink places the keys while it differs
    MonotonicTime next_look{};
  };

  KafkaSink(std::shared_ptr<ClientContext> context, TopicCatalog& catalog,
            PartitionWatcher& watcher, SinkOptions options)
      : context_(std::move(context)),
        catalog_(catalog),
        watcher_(watcher),
        options_(std::move(options)) {}
  static std::size_t buffer_bytes_within_budget(const SinkOptions& options);
  Duration request_timeout() const;
  Status connect();
  Status connect_transactional();
  void disconnect();
  // `found` is the end to add a topic.
  Result<SinkTopic> open_at(std::vector<Topic>::iterator found, const TopicInfo& info);
  Status attach(Topic& topic);
  Status send_all(SinkTopic topic, PartitionId partition, std::span<const RecordRef> records);
  Status wait_for_room(const Topic& topic, std::size_t bytes);
  Status produce(SinkTopic topic, PartitionId partition, const RecordRef& record);
  Code enqueue(std::uint64_t sequence, SinkTopic topic, PartitionId chosen, PartitionId partition,
               const RecordRef& record);
  void on_delivery(const rd_kafka_message_t& message);
  void report(DeliveryReport delivery);
  void purge_abandoned();
  Status check_stop();
  Status await_deliveries(Duration timeout);
  Status take_failure();
  std::vector<FlushedPartition> take_written();
  Status require_transactional() const;

  Status follow(Topic& topic, std::int32_t count);
  void adopt(Topic& topic, KeyLayout next);
  // For an error of a transaction: kInvalidTxnState if a growth has caused it.
  Error explain(Error error);
  // Whether the producer has stopped after a failed batch.
  bool is_interrupted() const;
  bool must_resend() const { return !returned_.empty() || is_interrupted(); }
  std::map<std::string, KeyLayout> find_grown(const ReturnedRecords::BySequence& records);
  Status check_resend(const ReturnedRecord& record, const KeyLayout* grown);
  Status resend(std::uint64_t sequence, ReturnedRecord& record, const KeyLayout* grown);
  Duration spent_timeout(const ReturnedRecords::BySequence& records) const;
  void resend_returned();

  const std::shared_ptr<ClientContext> context_;
  TopicCatalog& catalog_;
  PartitionWatcher& watcher_;
  SinkOptions options_;
  std::unique_ptr<Client> client_;
  std::optional<Transaction> transaction_;
  std::vector<Topic> topics_;
  std::size_t batch_bytes_ = 0;
  std::uint64_t accepted_ = 0;
  std::uint64_t accepted_at_begin_ = 0;             // of the last transaction
  std::optional<std::uint64_t> delivered_at_wait_;  // records, when waiting_since_ was set
  MonotonicTime waiting_since_{};
  std::size_t buffered_records_ = 0;
  std::size_t buffered_bytes_ = 0;
  const std::size_t buffered_bytes_max_ = buffer_bytes_within_budget(options_);
  MemoryCharge charge_{MemoryUse::kProduce};
  Status failure_;                                 // of a delivery, until flush() reports it
  bool stops_at_failure_ = !options_.on_delivery;  // whether a failed delivery sets failure_
  ReturnedRecords returned_;
  Duration delivery_timeout_{};  // zero: none
  Duration timeout_spent_{};     // by the records that the current producer sends again
  MoveListener on_move_;
  std::optional<bool> spans_growth_;  // of the open transaction; nullopt: not known
  bool has_sequence_gap_ = false;     // a transaction was refused because of a growth
};

}  // namespace weir::log::kafka
