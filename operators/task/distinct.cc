#include "operators/plan/plan.h"
#include "operators/task/expiry_queue.h"
#include "operators/task/node_clock.h"

#include <weir/operators/internal/distinct.h>
#include <weir/operators/internal/store_cache.h>

#include <fmt/format.h>

#include <algorithm>

namespace weir::internal {
namespace {

// A record adds at most one row, so deletion keeps up without long pauses.
constexpr std::size_t kDistinctDeletesPerRecord = 8;
constexpr std::size_t kDistinctDeletesWhenIdle = 65'536;

}  // namespace

DistinctCore::DistinctCore(const NodeSlot& slot, Wiring& wiring, std::int64_t within_ms)
    : site_{wiring.task(), slot.name},
      store_(wiring.store(slot.stores.front()).store()),
      queue_(std::make_unique<ExpiryQueue>(store_)),
      clock_(node_clock_of(wiring)),
      time_(wiring.operator_time(slot.stores.front())),
      within_ms_(within_ms) {}

DistinctCore::~DistinctCore() = default;

void DistinctCore::advance_time(Timestamp time, Flow& /*flow*/) {
  time_ = std::max(time_, time);
  if (Status deleted = delete_expired(kDistinctDeletesWhenIdle); !deleted.ok()) {
    fail(std::move(deleted).error());
  }
}

// After a gap in the input, there are more expired rows than the next records delete.
void DistinctCore::flush_buffered(Timestamp /*stream_time*/, bool early) {
  if (!early && time_ >= 0 && !store_.needs_early_commit()) {
    Flow flow;
    advance_time(time_, flow);
  }
}

bool DistinctCore::is_first(ByteView identity, const Flow& flow) {
  Result<bool> is_new = remember(identity, flow);
  if (!is_new.ok()) {
    fail(std::move(is_new).error());
    return false;
  }
  return *is_new;
}

Result<bool> DistinctCore::remember(ByteView identity, const Flow& flow) {
  const Timestamp timestamp = flow.record.timestamp;
  const Timestamp own = site_.task.future().is_future(timestamp) ? kNoTimestamp : timestamp;
  time_ = std::max(time_, clock_.admit(own));
  WEIR_TRY(delete_expired(kDistinctDeletesPerRecord));
  const Timestamp expired = std::max(time_, own) - within_ms_;
  WEIR_TRY_ASSIGN(const state::NullableValue seen, store_.peek(identity));
  if (seen.has_value() && seen->timestamp > expired) {
    return false;
  }
  if (timestamp <= expired) {
    site_.task.late_records().add(
        {LateKind::kDistinct, store_.options().name, time_ - timestamp, within_ms_});
    site_.drop(DropReason::kLate, flow);
    return false;
  }
  std::string value;
  append_bytes(timestamp, value);
  WEIR_TRY(store_.put(identity, ByteView(value), timestamp));
  queue_->written(identity, timestamp);
  return true;
}

Status DistinctCore::delete_expired(std::size_t rows_max) {
  for (std::size_t rows = 0; rows < rows_max; ++rows) {
    WEIR_TRY_ASSIGN(ExpiryQueue::Entry* const entry, queue_->pop(time_ - within_ms_));
    if (entry == nullptr) {
      break;
    }
    WEIR_TRY(store_.put(entry, NullableBytes(), time_));
    if (store_.needs_early_commit()) {
      break;
    }
  }
  return {};
}

void DistinctCore::fail(Error error) {
  site_.task.fail(std::move(error).with_context("store " + store_.options().name),
                  FailureKind::kInfrastructure);
}

Handle plan_distinct(const Handle& parent, const StoreDeclaration& store, std::int64_t within_ms,
                     bool is_by_key, FactoryPtr factory) {
  PlanBuilder& builder = *parent.plan;
  if (within_ms <= 0) {
    builder.mistake(fmt::format("distinct '{}' has a period of {} ms: pass a positive duration",
                                store.name, within_ms));
  }
  const NodeId node = builder.add_processor(Operator::kDistinct, "KSTREAM-DISTINCT-", {parent.node},
                                            std::move(factory));
  builder.add_store(node, std::string(store.name), store, false);
  builder.plan().stores.back().is_keyed_by_record = is_by_key;
  builder.plan().stores.back().has_paired_keys = !is_by_key;
  builder.plan().stores.back().row_lifetime_ms = within_ms;
  return {parent.plan, node};
}

}  // namespace weir::internal
