#pragma once

#include "log/client/common/batch_accumulator.h"
#include "log/client/embedded/maintained_directory.h"
#include "log/client/embedded/sync_deferral.h"
#include "log/client/embedded/transaction_session.h"
#include "log/directory/log_directory.h"

#include <weir/runtime/backend.h>
#include <weir/runtime/internal/keyed_sink.h>
#include <weir/runtime/memory_budget.h>

#include <deque>
#include <memory>
#include <vector>

namespace weir::log {

// RecordSink over partitions of this process's directory. A batch is encoded once, into the buffer
// that is then written and read; a full batch is compressed and appended on the caller's thread. A
// topic with a codec of its own gets its batches in that, whatever SinkOptions says, so that they
// are compressed once. A partition's records keep their order across the handles of its topic,
// because a change of handle ends the partition's batch.
//
// With a TransactionSession every record is sent in a transaction: its batches carry producer id,
// epoch and sequences, and become durable with the end of the transaction at the latest.
//
// Threading: confined to one thread at a time.
// Bounds:    batches that were appended but are not yet acknowledged hold at most
//            SinkOptions::buffer_bytes_max before compression; then send() waits. It also waits
//            up to SinkOptions::block_max for a new partition to open. Batches are smaller
//            than SinkOptions::batch_bytes if one for each partition would strain the memory budget.
// Cost:      a record that fits its topic only if it compresses is compressed by check() and by
//            send() besides.
class EmbeddedSink : public RecordSink, public weir::internal::KeyedSink {
 public:
  using KeyLayout = weir::internal::KeyLayout;

  // `session`: null without a transactional id.
  EmbeddedSink(MaintainedDirectory& owner, SinkOptions options,
               std::unique_ptr<TransactionSession> session = nullptr)
      : owner_(owner),
        directory_(owner.directory()),
        options_(std::move(options)),
        session_(std::move(session)) {}

  Result<SinkTopicInfo> open_topic(const std::string& name) override;
  Status check(SinkTopic topic, PartitionId partition, const RecordRef& record) override;
  Status send(SinkTopic topic, PartitionId partition, std::span<const RecordRef> records) override;
  Result<std::vector<FlushedPartition>> flush() override;
  Status begin() override;
  Status send_offsets(std::span<const std::pair<TopicPartition, CommittedOffset>> offsets,
                      const GroupMetadata& group) override;
  Result<TransactionOutcome> end(bool commit) override;

  Result<SinkTopicInfo> open_keyed(const std::string& name) override;
  Result<KeyLayout> layout(SinkTopic topic) override;

 private:
  struct Target {
    BatchAccumulator batch;
    Offset end = kNoOffset;  // behind what was appended since the last flush
    LeaderEpoch epoch;
    bool open = false;                    // listed in open_targets_
    Timestamp not_in_future = INT64_MIN;  // the clock has passed it
    SinkTopic topic = 0;
    bool has_turn = false;  // no other handle has an open batch for the partition

    // Known to be within the topic's bounds without a look at the clock, as most are.
    bool is_timely(Timestamp time) const;
  };
  struct Topic {
    TopicDescription description;
    std::vector<std::unique_ptr<Target>> targets;
    bool is_keyed = false;
    KeyLayout layout = {};  // of a keyed handle; its open batches are placed by it
    KeyLayout told = {};    // what the writer uses; the sink places the keys while it differs
    std::uint64_t generation = 0;  // of the directory's topics, when `layout` was checked
  };
  struct Unacknowledged {
    std::shared_ptr<Partition> log;
    Offset end;
    std::size_t bytes = 0;
  };

  SinkTopicInfo add_topic(TopicDescription description);
  Result<Target*> target(SinkTopic handle, PartitionId partition);
  // The same, ready for records: it has the turn and is listed in open_targets_.
  Result<Target*> open_target(SinkTopic topic, PartitionId partition);
  // Appends what was sent to the target's partition through another handle.
  Status take_turn(Target& target);
  // Returns true if the topic has grown; its open batches are then placed again, after the batch
  // that `parent` has refused, if there is one. An error is kept in failure_.
  bool follow(SinkTopic handle, PartitionId parent = {}, SharedBytes refused = {});
  Status move_batch(SinkTopic topic, PartitionId from, SharedBytes batch);
  Status stamp_and_add(Target& target, const RecordRef& record);
  Status check_time(Target& target, Timestamp time) const;
  bool has(SinkTopic topic, PartitionId partition) const;
  Status send_now(SinkTopic topic, PartitionId partition, std::span<const RecordRef> records);
  Status note_missing(Status status);
  Status add(Target& target, const RecordRef& record);
  enum class Batch { kFull, kLast };
  Status append(Target& target, Batch batch);
  Result<Partition::Appended> write(Target& target, const BatchBuilder::Producer& producer,
                                    const AppendOptions& how) const;
  Status add_to_transaction(const Target& target);
  void append_all();
  void forget_open();
  void forget_sent();
  Status wait_for_room();
  Status take_failure();

  MaintainedDirectory& owner_;
  LogDirectory& directory_;
  const SinkOptions options_;
  std::vector<Topic> topics_;
  std::vector<std::pair<SinkTopic, PartitionId>>
      open_targets_;                               // with records since the last flush
  MemoryCharge open_charge_{MemoryUse::kProduce};  // a batch for each of those
  std::deque<Unacknowledged> unacknowledged_;
  std::size_t unacknowledged_bytes_ = 0;
  SyncDeferral deferral_;
  Status failure_;  // of an append, until flush() reported it
  // What is missing in the open transaction, whoever was told of it: it can only be aborted.
  Status transaction_failure_;
  // Likewise, unless the same offsets are sent again, as a member does in its new generation.
  Status offsets_failure_;
  std::vector<PartitionOffset> failed_offsets_;
  const std::unique_ptr<TransactionSession> session_;
};

}  // namespace weir::log
