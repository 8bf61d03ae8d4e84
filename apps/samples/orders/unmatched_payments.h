#pragma once

#include "apps/samples/orders/events.h"

#include <weir/operators/record_context.h>
#include <weir/runtime/thread_annotations.h>

#include <cstdint>
#include <set>
#include <string>
#include <tuple>

namespace weir::orders {

// The payments that this process has read and that the join has not paired with an order so far.
// It is kept in memory only, so it adds nothing to the application's stored state.
// Threading: thread-safe. A payment that finds its order at once takes no lock.
class UnmatchedPayments {
 public:
  // Call these on a task's thread before and after the join receives a payment.
  static void begin_payment();
  void end_payment(const Payment& payment, const RecordContext& record);
  // Called by the joiner, whichever side arrived last.
  void matched(const Payment& payment);

  // Lines for the user; empty if every payment was counted. `partitions` is the partition count of
  // `topic`, the payments topic, or 0 if that is unknown.
  std::string report(const std::string& topic, std::int32_t partitions) const;

 private:
  // Further payments are only counted, and the report says that they were not checked.
  static constexpr std::size_t kPaymentsMax = 1'000'000;
  // Order, time, partition and offset, so a record that is processed again counts once.
  using Key = std::tuple<std::string, Timestamp, std::int32_t, std::int64_t>;

  mutable Mutex mutex_;
  std::set<Key> payments_ WEIR_GUARDED_BY(mutex_);
  std::uint64_t unchecked_ WEIR_GUARDED_BY(mutex_) = 0;
};

}  // namespace weir::orders
