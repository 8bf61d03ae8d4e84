#pragma once

#include "log/client/common/transaction_waits.h"
#include "log/client/kafka/fetcher.h"

namespace weir::log::kafka {

// Pausing a partition only stops reading its buffer, so resuming takes effect at once.
// Threading: confined to one thread at a time, except wakeup().
class KafkaSource final : public RecordSource {
 public:
  KafkaSource(std::shared_ptr<ClientContext> context, SourceOptions options)
      : context_(std::move(context)), options_(std::move(options)) {}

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
    Fetcher* fetcher = nullptr;
    Feed* feed = nullptr;
    bool is_paused = false;
    bool at_end = false;
    TransactionWaits::Wait wait = {};
  };

  Result<Assigned> add(const TopicPartition& partition);
  Status collect();
  std::vector<RecordBlock> take_blocks();
  // True if a partition has just reached its end, which a caller that merges inputs waits for.
  bool update_ends();
  // False after wakeup().
  bool wait(Duration timeout);

  const std::shared_ptr<ClientContext> context_;
  const SourceOptions options_;
  Mutex mutex_;
  CondVar signal_;
  bool has_data_ WEIR_GUARDED_BY(mutex_) = false;
  bool is_woken_ WEIR_GUARDED_BY(mutex_) = false;
  // Usually one. A second isolation level, or a partition that is assigned twice, needs another.
  std::vector<std::unique_ptr<Fetcher>> fetchers_;
  std::vector<Assigned> assigned_;
  TransactionWaits waits_;
  std::size_t next_ = 0;  // round robin
};

}  // namespace weir::log::kafka
