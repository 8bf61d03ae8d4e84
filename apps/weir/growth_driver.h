#pragma once

#include <weir/runtime/internal/topic_growth.h>

#include <chrono>
#include <functional>
#include <string>

namespace weir::cli {

struct GrowthRequest {
  std::string topic;
  std::int32_t partitions = 0;
  weir::internal::KeyHash hash = weir::internal::KeyHash::kMurmur2;
  // On a log that cannot seal a partition: for how long no misplaced key must have arrived.
  Duration quiet = std::chrono::seconds(30);
  // The time for running applications, which cache a topic's description, to see a change.
  Duration notice = std::chrono::milliseconds(1500);
  // The user has not asked for order, so a later growth may give it up (weir.ordered=false).
  bool is_order_optional = false;
};

enum class GrowthMethod : std::uint8_t {
  kSealed,   // the log drives the phases
  kWatched,  // this process watches the parents and records the cuts
};

// Either function may be empty.
struct GrowthListener {
  std::function<void(const weir::internal::GrowthStep&, GrowthMethod)> on_phase = {};
  std::function<bool()> is_cancelled = {};
};

// Fails unless `partitions` is a multiple of `present`, with the counts that would do.
Status check_growth_count(const std::string& topic, std::int32_t present, std::int32_t partitions);

// Grows the topic in order, or completes an interrupted growth, and returns once it is open.
// Errors: kInvalidArgument, kClosed (cancelled), kTimedOut, the log's. Calling it again continues.
Status grow_in_order(Backend& log, const GrowthRequest& request, const GrowthListener& listener);

// Waits. Errors: kClosed, if the listener cancels the growth.
Status pause_growth(Duration time, const GrowthRequest& request, const GrowthListener& listener);

}  // namespace weir::cli
