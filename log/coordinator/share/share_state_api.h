#pragma once

#include "log/coordinator/share/share_state.h"

#include <functional>
#include <string>
#include <vector>

namespace weir::log {

struct ShareStart {
  TopicIdPartition partition = {};
  Offset start = kNoOffset;  // kNoOffset: share.auto.offset.reset decides at the first fetch
};

struct ShareOffsets {
  std::int16_t error_code = 0;
  Offset start = kNoOffset;  // as stored; kNoOffset if the group has not fetched the partition
  LeaderEpoch leader_epoch = kNoLeaderEpoch;
  std::int64_t lag = -1;  // unfinished records below the high watermark; -1 if unknown
};

// Access to the state of share-partitions, on whichever node it is. Calls are repeated across
// changes of leader, and create `__share_group_state` if it is missing. Codes are those of the Kafka
// protocol. COORDINATOR_NOT_AVAILABLE means that a call has timed out; it may still take effect.
//
// Threading: thread-safe. A callback runs once, never inline, on the coordinators' queue, unless the
//            node stops first. It must not block.
class ShareStateApi {
 public:
  using Callback = std::function<void(std::int16_t code)>;
  using StateCallback = std::function<void(std::int16_t code, ShareState state)>;

  virtual ~ShareStateApi() = default;

  // For the group coordinator. The code is NONE once all partitions are committed.

  // Creates the state of the partitions that have none, and leaves the others alone.
  virtual void initialize(const std::string& group, std::int32_t state_epoch,
                          std::vector<TopicIdPartition> partitions, Callback done) = 0;
  // Replaces the state. FENCED_STATE_EPOCH if it has a higher epoch than `state_epoch`.
  virtual void reset(const std::string& group, std::int32_t state_epoch,
                     std::vector<ShareStart> starts, Callback done) = 0;
  // Succeeds for partitions that have no state.
  virtual void remove(const std::string& group, std::vector<TopicIdPartition> partitions,
                      Callback done) = 0;

  // For tools. One result for each partition, in order.
  virtual void describe(const std::string& group, std::vector<TopicIdPartition> partitions,
                        std::function<void(std::vector<ShareOffsets>)> done) = 0;

  // For partition leaders. Errors: FENCED_LEADER_EPOCH; UNKNOWN_TOPIC_OR_PARTITION if there is no
  // state.

  // Reads the state, and fences the leaders of earlier epochs.
  virtual void claim(const ShareKey& key, LeaderEpoch epoch, StateCallback done) = 0;
  // Merges `change.progress` into the state. FENCED_STATE_EPOCH if that is of another generation.
  virtual void write(const ShareKey& key, ShareState change, Callback done) = 0;
};

}  // namespace weir::log
