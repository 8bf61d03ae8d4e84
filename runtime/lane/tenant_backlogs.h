#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <unordered_map>
#include <utility>

namespace weir::internal {

// Shares the dispatcher's memory among tenants. In each partition, a tenant may hold as much as is
// still free, and always a small amount. Its further records are left to the log, and are read again
// in order when it has room. Tenants are named by a hash; two with the same one merely share a limit.
// A session keeps its tenant while records of it wait, so that none can overtake them.
//
// Pure. Bounds: index_bytes(), which the dispatcher limits; kWaitingTenantsMax tenants of a
// partition, because each rereads it. Further ones stay in memory, until it is_overfull().
class TenantBacklogs {
 public:
  using Key = std::pair<std::uint32_t, std::uint64_t>;  // partition and tenant
  static constexpr std::size_t kWaitingTenantsMax = 64;
  // Of a record in memory: its lane, its allocations and its place among its tenant's waiters.
  static constexpr std::uint64_t kRecordOverheadBytes = 384;

  // The limits of the dispatcher and of its lanes.
  TenantBacklogs(std::uint64_t bytes_max, std::uint32_t lanes_max)
      : shared_bytes_(bytes_max / 2),
        assured_bytes_(bytes_max / 8 / kWaitingTenantsMax),
        record_bytes_min_(bytes_max / std::max(lanes_max, 1U)) {}

  void set_partitions(std::size_t count) { partitions_ = std::max<std::size_t>(count, 1); }
  // What a tenant may hold in a partition however full the memory is.
  std::uint64_t assured_bytes() const {
    return std::max<std::uint64_t>(assured_bytes_ / partitions_, 1);
  }
  std::size_t assured_records() const {
    return (assured_bytes() / std::max(record_bytes_min_, kRecordOverheadBytes)) + 1;
  }
  // A record enters or leaves memory.
  void charge(Key key, std::uint64_t bytes);
  void discharge(Key key, std::uint64_t bytes);

  // Whether the tenants hold more than their shares, because they are too many.
  bool is_overfull() const { return bytes_ > shared_bytes_ + (shared_bytes_ / 4); }

  // True: the record waits in the log.
  bool hold_back(Key key, std::uint64_t session, std::uint64_t seq);
  // The next tenant, in turn, that has waiting records and room.
  std::optional<Key> next_hungry();
  // Requires: records of the tenant wait.
  const std::deque<std::uint64_t>& waiting(Key key) const { return waiting_.at(key); }
  // Removes the first of them, which is of `session`.
  void pop(Key key, std::uint64_t session);
  // Forgets the partition's waiting records and returns their number.
  std::size_t drop(std::uint32_t partition);

  std::size_t records() const { return records_; }
  std::size_t records(std::uint32_t partition) const;
  // The memory that the waiting records and their sessions take here.
  std::uint64_t index_bytes() const;

 private:
  struct KeyHash {
    std::size_t operator()(const Key& key) const { return key.second + key.first; }
  };
  using Waiting = std::map<Key, std::deque<std::uint64_t>>;  // sequences
  struct WaitingSession {
    std::uint64_t tenant = 0;
    std::uint64_t records = 0;
  };
  using WaitingSessions = std::unordered_map<std::uint64_t, WaitingSession>;  // by session_hash()

  bool has_room(Key key) const;
  // Requires: no record of the tenant waits.
  bool may_begin_to_wait(Key key) const;

  std::uint64_t shared_bytes_;
  std::uint64_t assured_bytes_;
  std::uint64_t record_bytes_min_;  // each record may need a lane
  std::size_t partitions_ = 1;
  std::uint64_t bytes_ = 0;
  std::unordered_map<Key, std::uint64_t, KeyHash> held_;  // bytes
  Waiting waiting_;
  std::map<std::uint32_t, WaitingSessions> sessions_;  // by partition, while records of it wait
  std::size_t records_ = 0;
  Key served_;
};

}  // namespace weir::internal
