#include "operators/plan/plan.h"
#include "operators/plan/time_plan.h"
#include "operators/task/expiry_queue.h"
#include "operators/task/node_clock.h"
#include "operators/task/orphaned_values.h"
#include "operators/task/release_pauses.h"
#include "operators/task/task_trace.h"

#include <weir/operators/internal/column_list.h>
#include <weir/operators/internal/row_states.h>
#include <weir/operators/internal/store_cache.h>
#include <weir/operators/internal/table_ttl.h>

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>

namespace weir::internal {
namespace {

// Deletes through the table's cache, so that the table emits the tombstones like its own updates.
class TableTtlNode final : public Node, public StreamTimer {
 public:
  TableTtlNode(const NodeSlot& slot, Wiring& wiring, std::int64_t ttl_ms)
      : cache_(wiring.store(slot.stores.front())),
        clock_(node_clock_of(wiring)),
        piece_(release_pauses_of(wiring)),
        release_(release_pauses_of(wiring).declare(
            slot, slot.name,
            [this](ByteView /*cursor*/, Flow& cause) {
              advance_time(cause.record.timestamp, cause);
            },
            ReleasePauses::Cause::kTimeOnly)),
        queue_(cache_.store()),
        ttl_ms_(ttl_ms) {
    cache_.watch_updates([this](const StoreCache::Entry& entry) { updated(entry); });
    const auto& columns = slot.plan->store(slot.stores.front()).columns;
    if (columns != nullptr && columns->distinct_counts > 0) {
      const std::string values = slot.stores.front() + std::string(kDistinctValuesSuffix);
      orphans_.emplace(cache_.store(), wiring.store(values).store(), store_bounds_of(wiring));
    }
  }

  bool init() override {
    flush_buffered(kNoTimestamp, false);
    return orphans_.has_value() && orphans_->has_changes();
  }

  void flush_buffered(Timestamp /*stream_time*/, bool early) override {
    if (orphans_.has_value() && !early) {
      check(orphans_->sweep());
    }
  }

  Timestamp due() const override { return add_or_max(queue_.oldest(), ttl_ms_); }
  Timestamp next_release_time() override { return due(); }

  // The task fires the timer again before its next record, so there is nothing to save.
  void fire(Timestamp stream_time) override {
    piece_.restart();
    check(expire(clock_.limit_task_time(stream_time), [this] {
      const bool is_over = piece_.is_over() || cache_.store().needs_early_commit();
      cache_.task().set_awaits_commit(is_over || cache_.task().awaits_commit());
      return is_over;
    }));
  }

  void advance_time(Timestamp time, Flow& flow) override {
    if (due() <= time) {
      release_.begin();
      check(expire(time, [&] { return release_.should_pause() && release_.pause(flow); }));
    }
  }

 private:
  using Store = state::KeyValueStore;

  void check(Status done) {
    if (!done.ok()) {
      cache_.task().fail(
          std::move(done).error().with_context("store " + cache_.store().options().name),
          FailureKind::kInfrastructure);
    }
  }

  void updated(const StoreCache::Entry& entry) {
    if (Store::value(entry).is_null()) {
      return;
    }
    clock_.admit(Store::timestamp(entry));
    if (Store::timestamp(entry) < queue_.oldest()) {
      cache_.task().interrupt();
    }
    queue_.written(Store::key(entry), Store::timestamp(entry));
  }

  template <class Stops>
  Status expire(Timestamp stream_time, Stops stops) {
    while (!cache_.task().failed()) {
      WEIR_TRY_ASSIGN(StoreCache::Entry* const entry, queue_.pop(stream_time - ttl_ms_));
      if (entry == nullptr) {
        break;
      }
      release_.begin_row(Store::key(*entry));
      Flow flow;
      flow.record.timestamp = Store::timestamp(*entry) + ttl_ms_;
      flow.record.stream_time = stream_time;
      const CauseScope cause(cache_.task(), TraceCause::Kind::kExpiry, flow.record.timestamp);
      const std::string old_value(Store::value(*entry).view());
      WEIR_TRY(cache_.store().put(entry, NullableBytes(), flow.record.timestamp));
      if (orphans_.has_value()) {
        WEIR_TRY(orphans_->delete_of(Store::key(*entry), flow.record.timestamp));
      }
      cache_.updated(entry, cache_.wants_old_value() ? NullableBytes(old_value) : NullableBytes(),
                     flow.record.timestamp, flow);
      if (stops()) {
        break;
      }
    }
    return {};
  }

  StoreCache& cache_;
  NodeClock& clock_;
  Piece piece_;
  Release& release_;
  ExpiryQueue queue_;
  std::optional<OrphanedValues> orphans_;  // with distinct counts
  std::int64_t ttl_ms_;
};

class TableTtlFactory final : public NodeFactory {
 public:
  explicit TableTtlFactory(std::int64_t ttl_ms) : ttl_ms_(ttl_ms) {}

  std::unique_ptr<Node> make(const NodeSlot& slot, Wiring& wiring) const override {
    auto node = std::make_unique<TableTtlNode>(slot, wiring, ttl_ms_);
    wiring.add_timer(*node);
    return node;
  }

 private:
  std::int64_t ttl_ms_;
};

}  // namespace

void add_table_ttl(const Handle& table, std::chrono::milliseconds ttl) {
  PlanBuilder& builder = *table.plan;
  Plan& plan = builder.plan();
  const PlanNode& last = plan.nodes[table.node];
  // The store of a cogroup belongs to its inputs.
  const PlanNode& owner =
      last.op == Operator::kCogroupMerge ? plan.nodes[last.parents.front()] : last;
  if (owner.stores.empty() || plan.store(owner.stores.front()).is_buffer ||
      plan.store(owner.stores.front()).schema.is_timed()) {
    builder.mistake(fmt::format(
        "expire_after() needs a table with a key-value store: pass a KvStore to '{}'", owner.name));
    return;
  }
  const std::string store = owner.stores.front();
  const std::string name = store + "-ttl";
  if (ttl.count() <= 0 || std::ranges::count(plan.nodes, name, &PlanNode::name) != 0) {
    builder.mistake(
        fmt::format("store '{}': call expire_after() once, with a positive duration", store));
    return;
  }
  const NodeId node = builder.add_node(Operator::kExpiry, {table.node}, name,
                                       std::make_shared<TableTtlFactory>(ttl.count()));
  plan.nodes[node].stores.push_back(store);
  plan.nodes[node].traits.grace_ms = ttl.count();
}

}  // namespace weir::internal
