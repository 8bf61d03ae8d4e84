#pragma once

#include "log/server/socket/connection.h"

#include <weir/runtime/memory_budget.h>
#include <weir/runtime/metrics.h>

#include <atomic>
#include <deque>
#include <map>
#include <memory>
#include <unordered_map>
#include <vector>

namespace weir::log {

// Owns the open connections and enforces the limits that concern all of them.
// Bounds: large requests of each kind are admitted in turn while they take less than their part of
// the memory of all connections. The last one may exceed that, so that any permitted size fits.
// Threading: confined to the tasks of `threads`, except for collect(), is_draining() and
// is_drained().
class ConnectionSet final : private Connection::Owner {
 public:
  // The arguments outlive the set.
  ConnectionSet(NetworkThreads& threads, const Clock& clock, const ConnectionLimits& limits,
                RequestServices& services);

  void add(AcceptedClient client);
  void close_all();
  // Turns new clients away, and closes each connection when its requests are answered.
  void drain();
  bool is_draining() const { return is_draining_; }
  bool is_drained() const { return is_draining_ && network_count_ + attached_count_ == 0; }
  // Logs at most 10 messages in 10 seconds, and counts the others.
  void warn(std::string_view message);
  void collect(std::vector<MetricSample>& samples) const;

 private:
  void on_resized(Connection::Size before, Connection::Size after) override;
  void on_closed(Connection& connection, std::string_view reason) override;
  bool is_short_of_memory() const override;
  bool ask_for_room(Connection& connection) override;
  // The memory of all connections: weir.server.buffer.bytes, or their share of the budget.
  std::size_t bytes_max() const;
  std::size_t room_bytes(RequestKind kind) const;
  bool has_room(RequestKind kind) const;
  void admit_waiting();
  void close_stalled_reservations();
  std::shared_ptr<Connection> next_to_close_for_memory() const;
  void report_drop(std::string_view peer, std::string_view reason);
  void schedule_sweep();
  std::vector<std::shared_ptr<Connection>> snapshot() const;

  const Connection::Context context_;
  const std::size_t connections_max_;
  std::unordered_map<const Connection*, std::shared_ptr<Connection>> open_;
  std::map<RequestKind, std::deque<Connection*>> waiting_;  // for room; each is in open_
  // Counted separately, so that network clients cannot lock out local processes.
  std::atomic<std::size_t> network_count_{0};
  std::atomic<std::size_t> attached_count_{0};
  std::atomic<std::size_t> buffered_bytes_{0};
  MemoryCharge charge_{MemoryUse::kConnections};  // the allocated bytes of all
  std::atomic<std::size_t> accepted_{0};
  std::atomic<std::size_t> dropped_{0};
  std::atomic<bool> is_draining_{false};
  bool is_sweep_scheduled_ = false;
  MonotonicTime warning_window_end_{};
  std::size_t warnings_ = 0;  // in the window, including those not logged
};

}  // namespace weir::log
