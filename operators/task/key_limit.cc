#include "operators/plan/plan.h"

#include <weir/operators/internal/key_limit.h>
#include <weir/operators/internal/store_cache.h>

#include <fmt/format.h>

#include <list>
#include <map>
#include <unordered_map>

namespace weir::internal {
namespace {

// Owns an aggregation and tracks the order in which it updates its keys.
class KeyLimitNode final : public Node {
 public:
  KeyLimitNode(std::unique_ptr<Node> aggregation, StoreCache& cache, std::size_t keys_max)
      : aggregation_(std::move(aggregation)), cache_(cache), keys_max_(keys_max) {
    cache.disable_caching();  // an eviction would discard a waiting result
    cache.watch_updates([this](const StoreCache::Entry& entry) { check(updated(entry)); });
  }

  bool init() override {
    check(load());
    return aggregation_->init();
  }

 private:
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
      append(key);
    }
    return rows->status();
  }

  Status updated(const StoreCache::Entry& entry) {
    const ByteView key = state::KeyValueStore::key(entry);
    remove(key);
    if (!state::KeyValueStore::value(entry).is_null()) {
      append(key);
    }
    while (order_.size() > keys_max_) {
      WEIR_TRY(cache_.store().put(order_.front(), NullableBytes(),
                                  state::KeyValueStore::timestamp(entry)));
      remove(order_.front());
    }
    return {};
  }

  void append(ByteView key) {
    const auto position = order_.emplace(order_.end(), key);
    positions_.emplace(*position, position);
  }
  void remove(ByteView key) {
    if (const auto found = positions_.extract(key)) {
      order_.erase(found.mapped());
    }
  }

  std::unique_ptr<Node> aggregation_;
  StoreCache& cache_;
  std::size_t keys_max_;
  std::list<std::string> order_;  // least recently updated first
  std::unordered_map<ByteView, std::list<std::string>::iterator> positions_;
};

class KeyLimitFactory final : public NodeFactory {
 public:
  KeyLimitFactory(FactoryPtr aggregation, std::size_t keys_max)
      : aggregation_(std::move(aggregation)), keys_max_(keys_max) {}

  std::unique_ptr<Node> make(const NodeSlot& slot, Wiring& wiring) const override {
    return std::make_unique<KeyLimitNode>(aggregation_->make(slot, wiring),
                                          wiring.store(slot.stores.front()), keys_max_);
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
