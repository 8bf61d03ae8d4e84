#pragma once

#include "log/coordinator/runtime/shard_host.h"
#include "log/coordinator/runtime/view_watch.h"

#include <chrono>
#include <deque>
#include <vector>

namespace weir::log {

// How long a request waits for its record to be committed (offsets.commit.timeout.ms).
inline constexpr Duration kShardWriteTimeout = std::chrono::seconds(5);
inline constexpr Duration kLocalWriteTimeout = std::chrono::seconds(30);

// The partition of one shard. It replays the committed records, in steps so that other shards get
// their turns, and reports when an append is committed and replayed.
//
// A callback gets NOT_COORDINATOR if the epoch ends, and COORDINATOR_NOT_AVAILABLE at its timeout.
// In both cases the record may still be committed. Callbacks can run inline.
//
// In a standalone directory the epoch never ends. A callback gets COORDINATOR_NOT_AVAILABLE if the
// partition fails or closes, and a timeout is at least kLocalWriteTimeout of real time.
class ShardLog {
 public:
  struct Owner {
    std::function<Status(const BatchHeader&, const RecordView&)> replay;
    // All that an earlier leader can have committed is replayed.
    std::function<void()> on_loaded;
    bool replays_after_load = false;
    std::string unused_key;  // a record key that no client can use
  };
  // A null `view` stands for a topic that does not exist: the log is empty and refuses appends.
  ShardLog(const ShardHost& host, std::shared_ptr<PartitionView> view, Owner owner);

  // NONE, COORDINATOR_LOAD_IN_PROGRESS or NOT_COORDINATOR.
  ErrorCode status() const;
  PartitionView& view() const { return watch_.value().view(); }
  const TopicPartition& name() const { return name_; }
  LeaderEpoch epoch() const { return epoch_; }
  // Everything below is committed and replayed.
  Offset position() const { return position_; }
  // In a cluster, the wall time at the election plus the monotonic time since, so that a jump of
  // the clock expires nothing.
  Timestamp now() const;
  // The cause of the last failed append or wait, or null.
  const Error* last_error() const { return last_error_ ? &*last_error_ : nullptr; }

  // Without a timeout, an error other than NOT_COORDINATOR means that nothing was appended.
  // Returns the end of the batch, or kNoOffset if it was refused.
  Offset append(SharedBytes batch, std::optional<Duration> timeout, Done<> done);
  // One record; a tombstone without `value`.
  SharedBytes batch_of(const std::string& key, const std::optional<std::string>& value) const;
  // Waits for all that has been appended.
  void catch_up(Done<> done);
  // Proves that no other node had taken over at the time of the call, by committing a tombstone.
  // A deposed leader does not know that its state is stale, but it cannot commit. In a standalone
  // directory this is catch_up().
  void confirm_leadership(Done<> done);
  // For a standalone directory: replays all that is committed before it returns.
  Status replay_now();

  void tick();
  void close();

 private:
  struct Waiter {
    Offset end;
    MonotonicTime deadline;
    Done<> done;
  };
  void wait_for(Offset end, std::optional<Duration> timeout, Done<> done);
  MonotonicTime timeout_time() const;
  void advance();
  void complete_waiters();
  void fail_waiters(ErrorCode code);
  Status replay_up_to(Offset high_watermark);
  void write_confirmation();

  const ShardHost& host_;
  const Owner owner_;
  TopicPartition name_;
  LeaderEpoch epoch_ = kNoLeaderEpoch;
  Offset load_end_{0};
  const Timestamp elected_wall_;
  const MonotonicTime elected_at_;
  Offset position_{0};
  bool is_loaded_ = false;
  bool is_closed_ = false;
  std::optional<MonotonicTime> retry_at_;  // after a failed read
  std::deque<Waiter> waiters_;             // by `end`
  std::vector<Done<>> confirming_;
  std::optional<Error> last_error_;
  std::optional<ViewWatch> watch_;  // unless the topic does not exist
};

}  // namespace weir::log
