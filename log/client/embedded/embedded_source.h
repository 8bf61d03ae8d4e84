#pragma once

#include "log/client/common/transaction_waits.h"
#include "log/directory/log_directory.h"
#include "log/storage/partition/await.h"

#include <weir/runtime/backend.h>

#include <atomic>
#include <memory>
#include <vector>

namespace weir::log {

// RecordSource over partitions of this process's directory: hands out whole batches as they lie in
// memory or on disk; with read_committed without records of aborted transactions. Threading:
// confined to one thread at a time, except wakeup().
class EmbeddedSource : public RecordSource {
 public:
  EmbeddedSource(LogDirectory& directory, SourceOptions options);
  ~EmbeddedSource() override;

  Status assign(std::vector<TopicPartition> partitions) override;
  Status seek(std::uint32_t assignment, Offset offset) override;
  Offset position(std::uint32_t assignment) const override;
  void pause(std::uint32_t assignment) override;
  void resume(std::uint32_t assignment) override;
  Result<std::vector<RecordBlock>> poll(Duration timeout) override;
  bool at_end(std::uint32_t assignment) const override;
  void wakeup() override;

 private:
  struct Assigned {
    TopicPartition name;
    std::shared_ptr<Partition> log;       // null while the topic does not exist
    std::shared_ptr<PartitionView> view;  // `log` with its tiered records
    std::unique_ptr<WatermarkWaiter> waiter;
    Offset position = kNoOffset;  // unset
    bool paused = false;
    bool failed = false;  // reported; idle until seek()
    bool at_end = false;
    bool read_committed = false;
    TransactionWaits::Wait wait = {};

    FetchIsolation isolation() const {
      return read_committed ? FetchIsolation::kCommitted : FetchIsolation::kHighWatermark;
    }
  };

  bool wants_records(const Assigned& assigned) const;
  void resolve(Assigned& assigned, std::vector<RecordBlock>& blocks);
  void fail_read(std::uint32_t index, Error error, std::vector<RecordBlock>& blocks);
  void resolve_all(std::vector<RecordBlock>& blocks);
  Status collect(std::vector<RecordBlock>& blocks);
  Result<RecordBlock> open_batch(const Assigned& assigned, FetchedBatch& batch,
                                 const AbortedTransactions& aborted) const;
  Error unreadable(const Assigned& assigned, const BatchHeader& batch, const Error& why) const;
  // Sound batches in front of a damaged one are handed out; the read that begins with it fails.
  Status read(std::uint32_t index, std::size_t bytes_max, std::vector<RecordBlock>& blocks,
              std::size_t* bytes);
  Status handle_read_error(std::uint32_t index, Error error, std::vector<RecordBlock>& blocks);
  void fail(std::uint32_t index, Error error, std::vector<RecordBlock>& blocks);

  LogDirectory& directory_;
  const SourceOptions options_;
  std::shared_ptr<Notifier> notifier_;
  std::vector<Assigned> assigned_;
  TransactionWaits waits_;
  std::uint64_t topics_seen_ = 0;
  std::size_t next_ = 0;        // round robin
  bool awaits_bucket_ = false;  // a read has met an outage, whose end nobody announces
  std::atomic<bool> woken_{false};
};

}  // namespace weir::log
