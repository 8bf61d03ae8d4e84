#pragma once

#include "log/client/kafka/client.h"
#include "log/client/kafka/partition_buffer.h"

#include <weir/log/isolation_level.h>
#include <weir/runtime/memory_budget.h>

namespace weir::log::kafka {

// The fetch state of one assigned partition.
struct Feed {
  TopicPartition name;
  TopicPtr topic;
  PartitionBuffer buffer;
  Offset high_watermark = kNoOffset;
  bool is_fetching = false;
  bool has_responded = false;  // since the last seek
  bool reached_end = false;    // nothing readable follows the buffer
};

// Fills the buffers of partitions from one librdkafka consumer, outside any group.
//
// All partitions share one librdkafka queue, which bounds the prefetched data regardless of their
// number. A partition whose buffer is full stops fetching until half of it has been read. The
// buffers are smaller while the memory budget's share for fetches is used up.
//
// An idle client waits in long fetches (FetchWait), and is replaced if they would delay a partition.
//
// Threading: confined to its source. `on_data` runs on librdkafka's threads.
class Fetcher {
 public:
  static Result<std::unique_ptr<Fetcher>> create(std::shared_ptr<ClientContext> context,
                                                 const SourceOptions& options,
                                                 IsolationLevel isolation,
                                                 std::function<void()> on_data);
  ~Fetcher();

  IsolationLevel isolation() const { return isolation_; }
  // Null if this fetcher already has the partition. The feed is valid until clear().
  Result<Feed*> add(const TopicPartition& partition);
  void clear();
  static void seek(Feed& feed, Offset offset);
  // Starts fetching if the feed has a position and its buffer has room.
  void start_if_needed(Feed& feed);
  bool has_queued() const { return rd_kafka_queue_length(queue_.get()) > 0; }
  // Moves what librdkafka has fetched into the buffers.
  Status collect();
  // Reports the size of the buffers to the memory budget.
  void update_charge();

 private:
  Fetcher() = default;
  void open_queue();
  void close_queue();
  void note_activity();
  Status replace_client();
  void start(Feed& feed);
  static void stop(Feed& feed);
  static void fail(Feed& feed, Error error);
  std::size_t buffer_bytes_max() const;
  void drain(std::size_t count);
  void on_event(Feed& feed, const rd_kafka_message_t& event);
  void update_progress();
  void wake_broker_threads();
  void check_topics();

  std::shared_ptr<ClientContext> context_;
  ClientSpec spec_;
  std::function<void()> on_data_;
  IsolationLevel isolation_ = IsolationLevel::kReadUncommitted;
  std::size_t buffer_bytes_max_ = 0;
  std::unique_ptr<Client> client_;
  QueuePtr queue_;
  std::map<std::pair<const rd_kafka_topic_t*, std::int32_t>, Feed> feeds_;
  MemoryCharge charge_{MemoryUse::kFetch};
  bool alert_pending_ = false;
  Deadline next_topic_check_{Duration::zero()};
};

}  // namespace weir::log::kafka
