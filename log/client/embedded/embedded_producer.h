#pragma once

#include "log/client/common/batch_accumulator.h"
#include "log/client/common/producer_core.h"
#include "log/client/embedded/embedded_log_state.h"
#include "log/client/embedded/transaction_session.h"
#include "log/storage/partition/await.h"

#include <weir/log/producer.h>
#include <weir/runtime/internal/keyed_sink.h>
#include <weir/runtime/logger.h>
#include <weir/runtime/rng.h>
#include <weir/runtime/thread_annotations.h>

#include <chrono>
#include <deque>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <thread>
#include <unordered_map>
#include <utility>
#include <vector>

namespace weir::log {

// A producer that encodes each record once, into the batch that is appended to a local partition.
//
// While a topic grows, a record for a partition that is not open yet is held, and so are all later
// records of the topic. They count against buffer.memory, and the producer's thread writes them. The
// records of a batch that a sealed parent refuses are put in front of them.
//
// Threading: as Producer.
class EmbeddedProducer final : public ProducerCore {
 public:
  // `id`: kNoProducerId without idempotence.
  EmbeddedProducer(LogDirectory& directory, ProducerOptions options, ProducerId id)
      : directory_(directory),
        options_(std::move(options)),
        id_(id),
        rng_(entropy_seed()),
        notifier_(std::make_shared<Notifier>()) {
    thread_ = std::thread([this] { run(); });
    own_thread_ = thread_.get_id();
  }
  ~EmbeddedProducer() override {
    close(Duration::max()).ignore("the caller had flush() or close() to learn of it");
  }
  EmbeddedProducer(const EmbeddedProducer&) = delete;
  EmbeddedProducer& operator=(const EmbeddedProducer&) = delete;

  Status send(const ProducerRecord& record, Callback done, Linger linger) override;
  Result<std::size_t> send_together(std::span<const ProducerRecord> records,
                                    const Callback& done) override;
  void seal_open() override;
  Timestamp now() const override { return directory_.clock().now(); }
  Status flush() override;
  Status close(Duration timeout) override;

  Status init_transactions() override;
  Status begin_transaction() override;
  Status send_offsets(std::span<const PartitionOffset> offsets,
                      const GroupMetadata& group) override;
  Status end_transaction(bool commit) override;

 private:
  Status take(const ProducerRecord& record, std::optional<PartitionId> chosen, Callback done,
              Linger linger) WEIR_REQUIRES(mutex_);
  // A record that somebody waits for.
  struct Awaited {
    std::int32_t index = 0;  // in its batch
    Timestamp timestamp = kNoTimestamp;
    std::int32_t key_size = -1;
    std::int32_t value_size = -1;
    Callback done;
  };
  struct Held {
    std::optional<PartitionId> partition;  // nullopt: that of its key
    std::optional<std::string> key;
    std::optional<std::string> value;
    Timestamp timestamp = kNoTimestamp;
    Headers headers;
    Callback done;
    MonotonicTime delivery_end{};

    static Held of(const RecordRef& record, std::optional<PartitionId> partition, Callback done,
                   MonotonicTime delivery_end);
    RecordRef ref() const;
    std::size_t bytes() const { return sizeof(Held) + payload_bytes(ref()); }
  };
  struct Topic;
  struct Open {  // one partition's open batch
    TopicPartition name;
    BatchAccumulator batch;
    std::unique_ptr<WatermarkWaiter> waiter;
    std::vector<Awaited> awaited;
    MonotonicTime linger_end{};    // of the open batch
    MonotonicTime delivery_end{};  // of the open batch
    std::int32_t next_sequence = 0;
    Topic* topic = nullptr;
    std::vector<std::int32_t> pinned = {};  // records with a key that did not choose the partition
    bool is_known_open = false;

    bool accepts_records();
  };
  // A batch that was sealed; in the order of sealing, so a partition's are in order.
  struct Sealed {
    TopicPartition name;
    std::shared_ptr<Partition> log;
    std::uint64_t number = 0;
    std::size_t bytes = 0;
    std::vector<Awaited> awaited;
    MonotonicTime delivery_end{};
    Status failure;  // of the append
    Partition::Appended appended{};
  };
  struct Topic {
    explicit Topic(const TopicPartitioner::Options& options) : partitioner(options) {}
    Uuid id;
    std::vector<std::unique_ptr<Open>> partitions;
    TopicPartitioner partitioner;
    weir::internal::KeyLayout layout;
    std::deque<Held> held;  // later than the records of the open batches

    void follow(const TopicDescription& description);
  };
  using Finished = std::vector<std::pair<Sealed, Status>>;

  bool on_own_thread() const override { return std::this_thread::get_id() == own_thread_; }

  bool has_stopped() const WEIR_REQUIRES(mutex_) {
    return options_.stops_at_failure && !transaction_failure_.ok();
  }
  Result<Topic*> topic(const std::string& name) WEIR_REQUIRES(mutex_);
  // Does nothing unless a topic has changed.
  void refresh_topics() WEIR_REQUIRES(mutex_);
  void drop(Topic& topic, const std::string& name) WEIR_REQUIRES(mutex_);
  Result<Open*> open(Topic& topic, const std::string& name, PartitionId partition)
      WEIR_REQUIRES(mutex_);
  Result<PartitionId> ask_partition_function(const ProducerRecord& record) WEIR_EXCLUDES(mutex_);
  // What the log would refuse a record's whole batch for, and with it the records of others.
  Status check_record(const Open& open, const RecordRef& record, Timestamp now) const;
  bool has_room(std::size_t bytes) const WEIR_REQUIRES(mutex_);
  // Lets go of the lock while it waits, so topics may go.
  Status wait_for_room(std::size_t bytes) WEIR_REQUIRES(mutex_);
  // What chose a record's partition.
  enum class Choice { kKey, kPartitioner, kCaller };
  // Appends the record to the open batch, or holds it.
  void put(const RecordRef& record, Choice choice, Open& to, Callback done, Linger linger)
      WEIR_REQUIRES(mutex_);
  // False, with `done` untouched, if the full batch was refused and its records are held.
  bool append(const RecordRef& record, Choice choice, Open& to, Callback& done, Linger linger)
      WEIR_REQUIRES(mutex_);
  MonotonicTime delivery_end_from(MonotonicTime now) const;
  // False if no key of the batch belongs elsewhere.
  bool hold_refused(Open& open, SharedBytes refused) WEIR_REQUIRES(mutex_);
  // Writes the held records whose partitions are open.
  void release_held(MonotonicTime now) WEIR_REQUIRES(mutex_);
  void release_held(Topic& topic, const std::string& name, MonotonicTime now) WEIR_REQUIRES(mutex_);
  void fail_held(Held record, const std::string& topic, const Error& why) WEIR_REQUIRES(mutex_);
  bool holds_records() const WEIR_REQUIRES(mutex_);
  // Seals all batches, and lets go of the lock while records are held.
  void write_all() WEIR_REQUIRES(mutex_);
  Sealed take_batch(Open& open) WEIR_REQUIRES(mutex_);
  void seal(Open& open) WEIR_REQUIRES(mutex_);
  MonotonicTime seal_due(MonotonicTime now, bool all) WEIR_REQUIRES(mutex_);
  // The answer, or nullopt while it is to be waited for.
  std::optional<Status> answer(const Sealed& batch, MonotonicTime now) const WEIR_REQUIRES(mutex_);
  Finished take_finished(MonotonicTime now, MonotonicTime* next) WEIR_REQUIRES(mutex_);
  void give_up() WEIR_REQUIRES(mutex_);
  void lose_unsent(const Error& why) WEIR_REQUIRES(mutex_);
  Status check_transaction(std::string_view call) const WEIR_REQUIRES(mutex_);
  Status check_end(bool commit) const WEIR_REQUIRES(mutex_);
  Error cannot_commit() const WEIR_REQUIRES(mutex_);
  Result<BatchBuilder::Producer> stamp(Open& open) WEIR_REQUIRES(mutex_);
  void wait_for_answers(std::uint64_t behind) WEIR_REQUIRES(mutex_);
  RecordMetadata metadata_of(const Sealed& batch, const Awaited& record) const;
  void call_back(const Sealed& batch, const Status& status) const;
  void finish(const Finished& finished) WEIR_EXCLUDES(mutex_);
  void run();

  LogDirectory& directory_;
  const ProducerOptions options_;
  const ProducerId id_;
  Mutex mutex_;
  CondVar progress_;  // batches were answered, or the producer closes
  Rng rng_ WEIR_GUARDED_BY(mutex_);
  std::unordered_map<std::string, Topic> topics_ WEIR_GUARDED_BY(mutex_);
  std::uint64_t topics_seen_ WEIR_GUARDED_BY(mutex_) = 0;
  std::deque<Sealed> sealed_ WEIR_GUARDED_BY(mutex_);
  std::uint64_t next_number_ WEIR_GUARDED_BY(mutex_) = 0;
  std::set<std::uint64_t> unanswered_ WEIR_GUARDED_BY(mutex_);  // numbers of sealed batches
  std::size_t buffered_ WEIR_GUARDED_BY(mutex_) = 0;            // bytes of open and sealed batches
  std::size_t buffered_max_ WEIR_GUARDED_BY(mutex_) = producer_buffer_bytes(options_);
  MemoryCharge charge_ WEIR_GUARDED_BY(mutex_){MemoryUse::kProduce};  // buffered_, once per batch
  Status first_error_ WEIR_GUARDED_BY(mutex_);
  bool closing_ WEIR_GUARDED_BY(mutex_) = false;
  MonotonicTime close_end_ WEIR_GUARDED_BY(mutex_){};
  // Null without a transactional id and before init_transactions(). Used under the lock, but for
  // the end of a transaction: while ending_ nobody else uses it.
  std::unique_ptr<TransactionSession> session_;
  bool ending_ WEIR_GUARDED_BY(mutex_) = false;
  // Why a record is missing. A transaction can then only be aborted; see also has_stopped().
  Status transaction_failure_ WEIR_GUARDED_BY(mutex_);
  std::shared_ptr<Notifier> notifier_;
  std::thread thread_;
  std::thread::id own_thread_;
};

}  // namespace weir::log
