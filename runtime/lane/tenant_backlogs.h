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
//
// Pure. Bounds: 8 bytes for each waiting record; kWaitingTenantsMax tenants of a partition, because
// each rereads it. Further ones stay in memory, until the dispatcher pauses the partition.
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

  // True: the record waits in the log.
  bool hold_back(Key key, std::uint64_t seq);
  // The next tenant, in turn, that has waiting records and room.
  std::optional<Key> next_hungry();
  // Requires: records of the tenant wait.
  const std::deque<std::uint64_t>& waiting(Key key) const { return waiting_.at(key); }
  std::uint64_t pop(Key key);
  // Forgets the partition's waiting records and returns their number.
  std::size_t drop(std::uint32_t partition);

  std::size_t records() const { return records_; }
  std::size_t records(std::uint32_t partition) const;

 private:
  struct KeyHash {
    std::size_t operator()(const Key& key) const { return key.second + key.first; }
  };
  using Waiting = std::map<Key, std::deque<std::uint64_t>>;  // sequences

  bool has_room(Key key) const;

  std::uint64_t shared_bytes_;
  std::uint64_t assured_bytes_;
  std::uint64_t record_bytes_min_;  // each record may need a lane
  std::size_t partitions_ = 1;
  std::uint64_t bytes_ = 0;
  std::unordered_map<Key, std::uint64_t, KeyHash> held_;  // bytes
  Waiting waiting_;
  std::size_t records_ = 0;
  Key served_;
};

}  // namespace weir::internal
