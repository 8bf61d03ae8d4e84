#pragma once

#include "log/cluster/net/transport.h"
#include "log/format/metadata/metadata_image.h"

#include <weir/runtime/clock.h>
#include <weir/runtime/thread_annotations.h>

#include <map>
#include <string>

namespace weir::log {

// Earlier than any reading of a clock, but safe to subtract from one.
inline constexpr MonotonicTime kLongAgo = MonotonicTime::min() / 2;

// The registered nodes, and when each last fetched from this one.
//
// Threading: thread-safe.
class PeerTable {
 public:
  struct State {
    std::int64_t broker_epoch = -1;  // -1: not registered
    bool is_active = false;
    MonotonicTime last_heard = kLongAgo;
    MonotonicTime disk_full_until = kLongAgo;
  };

  void set_brokers(const std::map<NodeId, BrokerImage>& brokers);
  void note_contact(NodeId node, MonotonicTime now);
  void note_disk_full(NodeId node, MonotonicTime until);

  NodeIds nodes() const;
  State state(NodeId node) const;
  // The broker epoch of this process; -1 unless it is the registered incarnation of its node.
  std::int64_t epoch_of(const Peer& peer) const;
  bool is_in_rack(NodeId node, const std::string& rack) const;

 private:
  struct Entry {
    State state;
    Uuid incarnation;
    std::string rack;
  };

  mutable Mutex mutex_;
  std::map<NodeId, Entry> nodes_ WEIR_GUARDED_BY(mutex_);
};

}  // namespace weir::log
