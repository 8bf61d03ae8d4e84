#pragma once

#include "apps/lib/main/spool.h"

#include <weir/runtime/backend.h>
#include <weir/runtime/thread_annotations.h>

#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace weir::main_program {

// The offsets [start, end) of a partition.
struct OffsetRange {
  Offset start;
  Offset end;
};
using OffsetRanges = std::map<TopicPartition, OffsetRange>;

// The topics and group offsets of a TransientLog. A changelog takes offsets but keeps no records.
// Threading: thread-safe.
class TransientTopics final : public Admin {
 public:
  struct Topic {
    TopicDescription description;
    bool is_changelog = false;
    std::vector<Spool> partitions = {};
  };

  // For the log's clients. `changed` is signaled when a partition has new records.
  Mutex mutex;
  CondVar changed;
  // Null if there is none. A topic is never deleted and never grows.
  Topic* find(const std::string& name) WEIR_REQUIRES(mutex);
  Result<Spool*> partition(const TopicPartition& partition) WEIR_REQUIRES(mutex);

  // Creates a topic of the program, unless it exists. `records` become its first partitions.
  void add(const std::string& name, std::int32_t partitions, std::vector<Spool> records = {});
  // From now on, a sink creates the topics that it opens.
  void create_on_write();
  std::vector<std::string> created_on_write();
  // For a sink; null if there is no such topic and it is not created.
  Topic* find_for_writing(const std::string& name) WEIR_REQUIRES(mutex);
  // For a HistoryLog: a topic whose records are in another log, and the offsets of all such topics.
  void borrow(TopicDescription topic);
  void set_ranges(OffsetRanges ranges);
  std::shared_ptr<const OffsetRanges> ranges();

  void commit(const std::string& group, std::span<const PartitionOffset> offsets);

  Result<TopicDescription> create_topic(const TopicSpec& spec) override;
  Result<std::vector<TopicDescription>> list_topics() override;
  Result<TopicDescription> describe_topic(const std::string& name) override;
  Status delete_topic(const std::string& name) override;
  Result<PartitionOffsets> offsets(const TopicPartition& partition) override;
  Result<std::optional<Offset>> offset_for_time(const TopicPartition& partition,
                                                Timestamp time) override;
  Result<std::optional<Offset>> epoch_end_offset(const TopicPartition& partition,
                                                 LeaderEpoch epoch) override;
  Result<std::optional<Offset>> tombstone_horizon(const TopicPartition& partition) override;
  Status delete_records(const TopicPartition& partition, Offset before) override;
  Status grow_topic(const std::string& name, std::int32_t partitions,
                    OrderedGrowth ordered) override;
  Status alter_topic(const std::string& name, const TopicConfig& set,
                     const std::vector<std::string>& remove) override;
  Result<std::vector<TopicSetting>> topic_settings(const std::string& name) override;
  Result<std::vector<std::string>> list_groups() override;
  Result<std::vector<PartitionOffset>> group_offsets(const std::string& group) override;
  Status delete_group_offsets(const std::string& group,
                              std::span<const TopicPartition> partitions) override;

 private:
  Topic& insert(const TopicSpec& spec) WEIR_REQUIRES(mutex);

  std::shared_ptr<SpoolSpace> space_ = std::make_shared<SpoolSpace>();
  std::map<std::string, Topic> topics_ WEIR_GUARDED_BY(mutex);
  std::map<std::string, std::map<TopicPartition, CommittedOffset>> groups_ WEIR_GUARDED_BY(mutex);
  std::optional<std::vector<std::string>> created_on_write_ WEIR_GUARDED_BY(mutex);
  // Shared with the sources, which notice a new one by its address.
  std::shared_ptr<const OffsetRanges> ranges_ WEIR_GUARDED_BY(mutex) =
      std::make_shared<OffsetRanges>();
};

Error no_transient_topic(const std::string& name);

}  // namespace weir::main_program
