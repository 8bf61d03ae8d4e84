#include "operators/plan/plan.h"

#include <weir/operators/internal/key_limit.h>
#include <weir/operators/internal/store_cache.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <list>
#include <map>
#include <unordered_map>
#include <utility>

namespace weir::internal {
namespace {

// Owns an aggregation and tracks the order in which it updates its keys.
class KeyLimitNode final : public Node {
 public:
  KeyLimitNode(std::unique_ptr<Node> aggregation, StoreCache& cache, std::size_t keys_max,
               Timestamp& disorder)
      : aggregation_(std::move(aggregation)),
        cache_(cache),
        keys_max_(keys_max),
        disorder_(disorder) {
    cache.disable_caching();  // an eviction would discard a waiting result
    cache.watch_updates([this](const StoreCache::Entry& entry) { check(updated(entry)); });
  }

  bool init() override {
    check(load());
    return aggregation_->init();
  }

 private:
  struct Key {
    std::string key;
    Timestamp loaded_time = kNoTimestamp;  // until it is updated
  };

  void check(Status status) {
    if (!status.ok()) {
      cache_.task().fail(std::move(status).error(), FailureKind::kInfrastructure);
    }
  }

  // The order is not stored, so the timestamps take its place after a restart.
  Status load() {
    std::multimap<Timestamp, std::string> by_time;
    WEIR_TRY_ASSIGN(const auto rows, cache_.store().scan({}, std::nullopt));
    for (; rows->valid(); rows->next()) {
      by_time.emplace(rows->timestamp(), rows->key());
    }
    for (const auto& [time, key] : by_time) {
      remove(key);
      append(key, time);
      latest_ = time;
    }
    return rows->status();
  }

  Status updated(const StoreCache::Entry& entry) {
    const ByteView key = state::KeyValueStore::key(entry);
    const Timestamp time = state::KeyValueStore::timestamp(entry);
    if (time < latest_ || (time == latest_ && !order_.empty() && order_.back().key != key)) {
      disorder_ = std::max(disorder_, latest_);
    }
    latest_ = std::max(latest_, time);
    remove(key);
    if (!state::KeyValueStore::value(entry).is_null()) {
      append(key);
    }
    while (order_.size() > keys_max_) {
      warn_of_unknown_order();
      WEIR_TRY(cache_.store().put(order_.front().key, NullableBytes(), time));
      remove(order_.front().key);
    }
    return {};
  }

  // Requires: there are two keys.
  void warn_of_unknown_order() {
    const Timestamp time = order_.front().loaded_time;
    if (time != kNoTimestamp && time <= disorder_ &&
        std::next(order_.begin())->loaded_time != kNoTimestamp &&
        !std::exchange(has_warned_, true)) {
      WEIR_WARN(
          "the results of store '{}' can differ between runs: after a restart, max_keys evicts "
          "keys by their timestamps, which were equal or out of order; raise the limit, or use "
          "expire_after()",
          cache_.store().options().name);
    }
  }

  void append(ByteView key, Timestamp loaded_time = kNoTimestamp) {
    const auto position = order_.insert(order_.end(), {std::string(key), loaded_time});
    positions_.emplace(position->key, position);
  }
  void remove(ByteView key) {
    if (const auto found = positions_.extract(key)) {
      order_.erase(found.mapped());
    }
  }

  std::unique_ptr<Node> aggregation_;
  StoreCache& cache_;
  std::size_t keys_max_;
  std::list<Key> order_;  // least recently updated first
  std::unordered_map<ByteView, std::list<Key>::iterator> positions_;
  Timestamp latest_ = kNoTimestamp;
  Timestamp&
      disorder_;  // committed: up to this time, the timestamps of rows may have another order
  bool has_warned_ = false;
};

class KeyLimitFactory final : public NodeFactory {
 public:
  KeyLimitFactory(FactoryPtr aggregation, std::size_t keys_max)
      : aggregation_(std::move(aggregation)), keys_max_(keys_max) {}

  std::unique_ptr<Node> make(const NodeSlot& slot, Wiring& wiring) const override {
    return std::make_unique<KeyLimitNode>(aggregation_->make(slot, wiring),
                                          wiring.store(slot.stores.front()), keys_max_,
                                          wiring.operator_time(slot.stores.front() + ":disorder#"));
  }

 private:
  FactoryPtr aggregation_;
  std::size_t keys_max_;
};

}  // namespace

void limit_keys(PlanBuilder& plan, NodeId node, std::size_t keys_max) {
  PlanNode& aggregation = plan.plan().nodes[node];
  if (keys_max == 0 || aggregation.table.is_versioned) {
    plan.mistake(fmt::format("store '{}': max_keys() needs a KvStore and a limit of at least 1",
                             aggregation.stores.front()));
  }
  aggregation.become(Operator::kLimitedAggregate,
                     std::make_shared<KeyLimitFactory>(aggregation.factory, keys_max));
}

}  // namespace weir::internal
