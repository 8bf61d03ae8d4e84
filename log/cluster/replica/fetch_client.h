#pragma once

#include "log/cluster/replica/log_matching.h"
#include "log/cluster/replica/replica_key.h"
#include "log/format/protocol/replica_messages.h"

#include <weir/runtime/clock.h>

#include <functional>
#include <map>
#include <optional>
#include <set>

namespace weir::log {

// A follower's side of its fetch session with one leader (KIP-227). One request is open at a time.
// It is repeated until the leader answers it or reports that the session is broken. Pure.
//
// Threading: confined to its owner.
class FetchClient {
 public:
  struct Timing {
    Duration repeat{};   // of a request without a response
    Duration backoff{};  // between the starts of two sessions
  };
  using Locate = std::function<FetchPosition(const ReplicaKey&)>;

  explicit FetchClient(Timing timing) : timing_(timing) {}

  void add(const ReplicaKey& key);
  void remove(const ReplicaKey& key);
  // The next request carries the partition's position.
  void mark_changed(const ReplicaKey& key) { changed_.insert(key); }
  // Takes the partition out of the session for a while.
  void pause(const ReplicaKey& key, MonotonicTime until);
  void resume(const ReplicaKey& key);
  // The next request starts a new session.
  void restart();

  // The request to send now, or null. It is valid until the next call.
  const protocol::ReplicaFetchRequest* poll(std::int64_t broker_epoch, const Locate& locate,
                                            MonotonicTime now);
  // Whether `response` answers the open request, without an error.
  bool accept(const protocol::ReplicaFetchResponse& response);

 private:
  void resume_due(MonotonicTime now);
  void open_request(std::int64_t broker_epoch, const Locate& locate);

  Timing timing_;
  std::set<ReplicaKey> members_;
  std::map<ReplicaKey, MonotonicTime> paused_;
  std::set<ReplicaKey> changed_;
  std::int64_t session_id_ = 0;
  std::int64_t next_sequence_ = 0;
  std::optional<protocol::ReplicaFetchRequest> open_;
  bool has_new_member_ = false;  // that the open request does not list
  bool has_hurried_ = false;     // the open request was repeated for that reason
  std::optional<MonotonicTime> session_started_;
  MonotonicTime sent_{};
  MonotonicTime next_resume_ = MonotonicTime::max();
};

}  // namespace weir::log
