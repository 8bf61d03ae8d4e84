#pragma once

#include "log/cluster/replica/log_matching.h"
#include "log/cluster/replica/replica_key.h"

#include <deque>
#include <map>

namespace weir::log {

// A leader's record of one follower's fetch session (KIP-227): where the follower is in each
// partition, and which partitions have something to send. Pure.
//
// Threading: confined to its owner.
// Bounds:    a request that would exceed kPartitionsMax is refused. A partition is queued once.
class FetchSession {
 public:
  static constexpr std::size_t kPartitionsMax = 1'000'000;

  struct Entry {
    // Its high watermark and log start are raised to the values that were sent since.
    FetchPosition position;
    bool is_counted = false;  // the leader has taken the position into account
    bool has_data = false;
    bool has_news = false;
  };
  enum class Admission {
    kAccepted,  // it is now the open request
    kRepeated,  // a copy of the open request
    kStale,     // to be ignored
    kBroken,    // the follower must start a new session
  };

  Admission admit(const protocol::ReplicaFetchRequest& request);
  // Frees the partitions and refuses the session's further requests. A repeated first request would
  // otherwise start it again, and the follower would ignore the records in that second response.
  void expire();
  bool has_open_request() const { return is_open_; }
  // An empty response to the open request, which is thereby closed.
  protocol::ReplicaFetchResponse close_request();
  std::int64_t broker_epoch() const { return broker_epoch_; }

  const std::map<ReplicaKey, Entry>& entries() const { return entries_; }
  Entry* find(const ReplicaKey& key);
  // Records or a verdict on the follower's log. Partitions take turns.
  void queue_data(Entry& entry);
  // Only a high watermark or a log start.
  void queue_news(Entry& entry);
  std::size_t data_count() const { return data_.size(); }
  bool has_news() const { return !news_.empty(); }
  // Each is null when its queue is empty.
  Entry* next_data();
  Entry* next_news();

 private:
  Entry* next_of(std::deque<ReplicaKey>& queue, bool Entry::* is_queued);

  std::int64_t broker_epoch_ = -1;
  std::int64_t id_ = -1;
  std::int64_t sequence_ = -1;
  bool is_open_ = false;
  bool is_expired_ = false;
  std::map<ReplicaKey, Entry> entries_;
  std::deque<ReplicaKey> data_;
  std::deque<ReplicaKey> news_;
};

}  // namespace weir::log
