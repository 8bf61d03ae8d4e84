#pragma once

#include "apps/lib/cli/window_text.h"
#include "apps/samples/orders/unmatched_payments.h"

#include <weir/operators/topology.h>
#include <weir/operators/windows.h>

#include <chrono>
#include <string>

namespace weir::orders {

inline constexpr const char* kRevenueStore = "revenue";

// A topic name or a file name for each kind of event.
struct Inputs {
  std::string customers;
  std::string orders;
  std::string payments;
};

struct Periods {
  std::chrono::milliseconds window = std::chrono::days(1);
  std::chrono::milliseconds pay_within = std::chrono::days(30);
  std::chrono::milliseconds grace = cli::kUnlimitedGrace;

  TimeWindows windows() const { return TimeWindows::tumbling(window, Grace{grace}); }
};

// Joins each payment with its order and with the customer's region at the time of the order, and
// sums the payments by region and window. `unmatched` outlives the application.
Topology revenue_by_region(const Inputs& topics, const std::string& output, const Periods& periods,
                           UnmatchedPayments& unmatched);

}  // namespace weir::orders
