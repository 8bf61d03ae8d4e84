#pragma once

#include "log/cluster/node/shard_log.h"
#include "log/format/metadata/metadata_delta.h"

#include <map>
#include <memory>
#include <utility>
#include <vector>

namespace weir::log {

// One shard for each partition of an internal topic that this node leads.
// A Shard has log(), tick(), list() and close(), which answers all its requests.
template <class Shard>
class ShardSet {
 public:
  using Factory = std::function<std::shared_ptr<Shard>(std::shared_ptr<ReplicaView>)>;
  ShardSet(const ShardContext& context, std::string_view topic, Factory make)
      : context_(context), topic_(topic), make_(std::move(make)) {}

  void apply(const MetadataDelta& delta) {
    for (const MetadataDelta::Changed& changed : delta.changed) {
      const PartitionId index = changed.name.partition;
      if (changed.name.topic != topic_) {
        continue;
      }
      std::shared_ptr<Shard>& shard = led_[index];
      if (changed.state.leader != context_.messenger.self().id) {
        drop(shard);
        led_.erase(index);
      }
    }
    follow_views();
  }

  void tick() {
    follow_views();
    for_each([](Shard& shard) { shard.tick(); });
  }

  template <class Visit>
  void for_each(const Visit& visit) {
    for (const auto& [index, shard] : led_) {
      if (shard != nullptr) {
        visit(*shard);
      }
    }
  }

  // The shard of `key`, which can be used if the code is NONE.
  std::pair<ErrorCode, Shard*> find(const std::string& key) const {
    const std::optional<TopicPartition> name = context_.partition_for(topic_, key);
    const auto found = name ? led_.find(name->partition) : led_.end();
    // The image can be ahead of the view. The next coordinator may not know all of its topics yet.
    if (found == led_.end() || found->second == nullptr ||
        found->second->log().epoch() != context_.leader_of(*name).epoch ||
        found->second->log().view().is_cut_off()) {
      return {protocol::error::kNotCoordinator, nullptr};
    }
    return {found->second->log().status(), found->second.get()};
  }

  // Calls `work(shard, done)` on the queue, or `done` with the reason why not. Thread-safe.
  template <class... Values, class Work>
  void run(const std::string& key, Done<Values...> done, Work work) {
    context_.queue.post([this, key, reply = std::move(done), task = std::move(work)]() mutable {
      const auto [code, shard] = find(key);
      if (code == protocol::error::kNone) {
        task(*shard, std::move(reply));
      } else {
        reply(code, Values()...);
      }
    });
  }

  // Thread-safe.
  template <class Item>
  void list(Done<std::vector<Item>> done) {
    context_.queue.post([this, reply = std::move(done)] {
      std::vector<Item> all;
      bool is_loading = false;
      for_each([&](Shard& shard) {
        const ErrorCode status = shard.log().status();
        is_loading = is_loading || status == protocol::error::kCoordinatorLoadInProgress;
        if (status == protocol::error::kNone) {
          std::ranges::move(shard.list(), std::back_inserter(all));
        }
      });
      if (is_loading) {
        reply(protocol::error::kCoordinatorLoadInProgress, {});
      } else {
        reply(protocol::error::kNone, std::move(all));
      }
    });
  }

 private:
  static void drop(std::shared_ptr<Shard>& shard) {
    if (shard != nullptr) {
      shard->close();
      shard.reset();
    }
  }

  // A shard that closed itself stays until its view ends, so that it is not loaded again.
  void follow_views() {
    for (auto& [index, shard] : led_) {
      if (shard != nullptr && !has_ended(shard->log().view())) {
        continue;
      }
      drop(shard);
      if (std::shared_ptr<ReplicaView> view = context_.led_view({topic_, index})) {
        shard = make_(std::move(view));
      }
    }
  }

  const ShardContext& context_;
  const std::string topic_;
  const Factory make_;
  std::map<PartitionId, std::shared_ptr<Shard>> led_;  // null while there is no view
};

}  // namespace weir::log
