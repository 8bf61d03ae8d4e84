#include "apps/samples/orders/unmatched_payments.h"

#include "apps/lib/cli/output.h"
#include "apps/lib/input/text/escape.h"

#include <weir/runtime/murmur2.h>

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace weir::orders {
namespace {

enum class Arrival { kNone, kUnmatched, kMatched };
// The payment that this thread's join is processing. A task runs its operators by direct calls.
thread_local Arrival g_arrival = Arrival::kNone;

}  // namespace

void UnmatchedPayments::begin_payment() {
  g_arrival = Arrival::kUnmatched;
}

void UnmatchedPayments::end_payment(const Payment& payment, const RecordContext& record) {
  if (std::exchange(g_arrival, Arrival::kNone) == Arrival::kMatched) {
    return;
  }
  const MutexLock lock(mutex_);
  if (payments_.size() < kPaymentsMax) {
    payments_.emplace(payment.order, payment.time, record.partition.value(), record.offset.value());
  } else {
    ++unchecked_;
  }
}

void UnmatchedPayments::matched(const Payment& payment) {
  if (g_arrival != Arrival::kNone) {
    g_arrival = Arrival::kMatched;
    return;
  }
  const MutexLock lock(mutex_);
  payments_.erase(payments_.lower_bound({payment.order, payment.time, INT32_MIN, 0}),
                  payments_.lower_bound({payment.order, payment.time, INT32_MAX, 0}));
}

std::string UnmatchedPayments::report(const std::string& topic, std::int32_t partitions) const {
  const MutexLock lock(mutex_);
  std::string text;
  if (!payments_.empty()) {
    text = fmt::format(
        "orders: warning: {} not counted, such as one for order '{}': the order is unknown so far, "
        "later than the payment, or more than --pay-within before it\n",
        cli::count_with_noun(payments_.size(), "payment"),
        cli::escaped(std::get<0>(*payments_.begin())));
  }
  const auto misplaced = std::ranges::count_if(payments_, [partitions](const Key& key) {
    return partitions > 0 &&
           partition_for_key(std::get<0>(key), partitions).value() != std::get<2>(key);
  });
  if (misplaced > 0) {
    text += fmt::format(
        "orders: warning: {} of them in the wrong partition of topic {}; give its producers "
        "partitioner=murmur2_random, and recount with a new --application-id and --config "
        "weir.upgrade.accept=repartition:{}\n",
        misplaced, topic, topic);
  }
  if (unchecked_ > 0) {
    text += fmt::format(
        "orders: warning: {} more arrived without an order and may not be counted\n", unchecked_);
  }
  return text;
}

}  // namespace weir::orders
