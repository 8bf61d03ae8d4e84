#pragma once

#include "log/server/broker/share_partition_leader.h"
#include "log/server/broker/wire_errors.h"

#include <map>
#include <memory>
#include <string>
#include <utility>

namespace weir::log::broker {

struct Session;  // log/server/broker/call.h

// The partitions of one member of a share group on this node.
// Threading: a member can use several connections, so a request holds `mutex`. It is taken before
//            the locks of ShareLeaders and SharePartitionLeader, and held while the log is read, so
//            that closing the session cannot miss an acquisition.
struct ShareSession {
  static constexpr std::size_t kPartitionsMax = 10'000;

  struct Slot {
    std::shared_ptr<SharePartitionLeader> leader = {};  // null unless this node leads it
    bool is_fetched = false;  // otherwise it stays only while the member holds records
    bool has_failed = false;  // in the last response
  };

  explicit ShareSession(LockHolder id) : holder(id) {}
  // Releases the member's records.
  void close();

  const LockHolder holder;
  Mutex mutex;
  std::map<TopicIdPartition, Slot> slots WEIR_GUARDED_BY(mutex);
  // Only the latest fetch acquires records.
  std::uint64_t latest_fetch WEIR_GUARDED_BY(mutex) = 0;
  bool is_closed WEIR_GUARDED_BY(mutex) = false;
};

// The share sessions of this node (KIP-932). A session ends with the connection that has opened it.
// Threading: thread-safe.
class ShareSessions {
 public:
  static constexpr std::int32_t kOpenEpoch = 0;
  static constexpr std::int32_t kCloseEpoch = -1;
  using Name = std::pair<std::string, std::string>;  // group and member

  explicit ShareSessions(std::size_t sessions_max) : sessions_max_(sessions_max) {}

  struct Found {
    Outcome outcome = {};
    std::shared_ptr<ShareSession> session = {};
  };
  // Checks and advances the epoch. A member that opens its session again keeps its records. With
  // kCloseEpoch the session is removed, and the caller closes it.
  Found use(const Name& name, std::int32_t epoch, const Session& connection);
  void close_all_of(const Session& connection);

 private:
  struct Entry {
    std::shared_ptr<ShareSession> session = {};
    const Session* connection = nullptr;
    std::int32_t next_epoch = 1;
  };

  const std::size_t sessions_max_;
  Mutex mutex_;
  std::map<Name, Entry> entries_ WEIR_GUARDED_BY(mutex_);
  LockHolder last_holder_ WEIR_GUARDED_BY(mutex_);
};

// Finds the share-partitions that are in memory. One stays there while a session or a write uses it.
// Threading: thread-safe.
class ShareLeaders {
 public:
  explicit ShareLeaders(ShareStateApi& store) : store_(store) {}

  // Null if a later epoch is in use.
  std::shared_ptr<SharePartitionLeader> find(const ShareKey& key, LeaderEpoch epoch);

 private:
  ShareStateApi& store_;
  Mutex mutex_;
  std::map<ShareKey, std::weak_ptr<SharePartitionLeader>> leaders_ WEIR_GUARDED_BY(mutex_);
  std::size_t prunes_at_ WEIR_GUARDED_BY(mutex_) = 0;  // a size of `leaders_`
};

}  // namespace weir::log::broker
