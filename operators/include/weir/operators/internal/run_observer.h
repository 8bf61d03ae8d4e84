#pragma once

#include <weir/operators/app_snapshot.h>
#include <weir/operators/topology.h>
#include <weir/runtime/bytes.h>

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

namespace weir::internal {

// Learns as values what a run with an end loses, and where it fails. A service has none.
//
// Threading: implementations are thread-safe.
class RunObserver {
 public:
  virtual ~RunObserver() = default;

  // A result lacks a record. `reason` is as in the metrics.
  virtual void dropped(std::string_view reason) = 0;
  // Once for each late record that the operator with this store drops: the shortest grace period
  // that would have kept it.
  virtual void needed_grace(std::string_view store, std::int64_t grace_ms) = 0;
  // The record has caused `error`. The run's error includes it, unless lanes retry with success.
  virtual void blamed(const RecordPlace& record, const Error& error) = 0;
};

Topology with_observer(const Topology& topology, std::shared_ptr<RunObserver> observer);

}  // namespace weir::internal
