#pragma once

#include "log/coordinator/runtime/shard_log.h"
#include "log/format/metadata/metadata_delta.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <memory>
#include <utility>
#include <vector>

namespace weir::log {

// How often the shards of a standalone directory tick.
inline constexpr Duration kLocalTickInterval = std::chrono::seconds(1);

// What a request needs of a standalone directory whose internal topic does not exist yet.
enum class ShardUse {
  kWrite,  // the topic is created
  kRead,   // it is not; the shard has a null view
};

// One shard for each partition of an internal topic that the host leads. A Shard has log(), tick(),
// close(), which answers all its requests, and optionally list().
//
// On a cluster node the owner calls apply() and tick(), and shards load in the background. In a
// standalone directory it calls neither: a request loads its shard, and the set ticks by itself.
template <class Shard>
class ShardSet {
 public:
  using Factory = std::function<std::shared_ptr<Shard>(std::shared_ptr<PartitionView>)>;
  ShardSet(const ShardHost& host, std::string_view topic, Factory make)
      : host_(host), topic_(topic), make_(std::move(make)) {}

  void apply(const MetadataDelta& delta) {
    for (const MetadataDelta::Changed& changed : delta.changed) {
      const PartitionId index = changed.name.partition;
      if (changed.name.topic != topic_) {
        continue;
      }
      std::shared_ptr<Shard>& shard = led_[index];
      if (changed.state.leader != host_.node_id()) {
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

  // In a standalone directory, the shards that have been loaded.
  template <class Visit>
  void for_each(const Visit& visit) {
    for (const auto& [index, shard] : led_) {
      if (shard != nullptr) {
        visit(*shard);
      }
    }
  }

  // The shard of `key`, which can be used if the code is NONE.
  std::pair<ErrorCode, Shard*> find(const std::string& key, ShardUse use = ShardUse::kWrite) {
    if (!host_.is_replicated()) {
      const Result<Shard*> loaded = load(key, use);
      return {loaded.ok() ? protocol::error::kNone : protocol::error::kCoordinatorNotAvailable,
              loaded.ok() ? *loaded : nullptr};
    }
    const std::optional<TopicPartition> name = host_.partition_for(topic_, key);
    const auto found = name ? led_.find(name->partition) : led_.end();
    // The image can be ahead of the view. The next coordinator may not know all of its topics yet.
    if (found == led_.end() || found->second == nullptr ||
        found->second->log().epoch() != host_.leader_of(*name).epoch ||
        host_.is_cut_off(found->second->log().view())) {
      return {protocol::error::kNotCoordinator, nullptr};
    }
    return {found->second->log().status(), found->second.get()};
  }

  // Calls `work(shard, done)` on the queue, or `done` with the reason why not. Thread-safe.
  template <class... Values, class Work>
  void run(const std::string& key, Done<Values...> done, Work work,
           ShardUse use = ShardUse::kWrite) {
    host_.queue.post([this, key, use, reply = std::move(done), task = std::move(work)]() mutable {
      const auto [code, shard] = find(key, use);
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
    host_.queue.post([this, reply = std::move(done)] {
      if (!load_all().ok()) {
        reply(protocol::error::kCoordinatorNotAvailable, {});
        return;
      }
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

  // --- In a standalone directory. Errors: those of creating, opening and reading a partition.

  // The shard of `key`, with all committed records replayed.
  Result<Shard*> load(const std::string& key, ShardUse use) {
    std::optional<TopicPartition> name = host_.partition_for(topic_, key);
    if (!name && use == ShardUse::kWrite) {
      WEIR_TRY(host_.request_topic(topic_));
      name = host_.partition_for(topic_, key);
    }
    if (name) {
      return load(name->partition);
    }
    if (absent_ == nullptr) {
      absent_ = make_(nullptr);
      WEIR_TRY(absent_->log().replay_now());
    }
    return absent_.get();
  }

  // Does nothing on a cluster node.
  Status load_all() {
    const std::int32_t count = host_.is_replicated() ? 0 : host_.partition_count(topic_);
    for (std::int32_t index = 0; index < count; ++index) {
      WEIR_TRY(load(PartitionId(index)));
    }
    return {};
  }

  // The next request reads its partition again.
  void unload() {
    for (auto& [index, shard] : std::exchange(led_, {})) {
      drop(shard);
    }
  }

 private:
  static void drop(std::shared_ptr<Shard>& shard) {
    if (shard != nullptr) {
      shard->close();
      shard.reset();
    }
  }

  Result<Shard*> load(PartitionId index) {
    if (const auto found = led_.find(index); found != led_.end()) {
      WEIR_TRY(found->second->log().replay_now());
      return found->second.get();
    }
    WEIR_TRY_ASSIGN(std::shared_ptr<PartitionView> view, host_.open_led({topic_, index}));
    // Listed first, because a shard may look itself up when it has loaded.
    Shard* const shard = (led_[index] = make_(std::move(view))).get();
    if (Status replayed = shard->log().replay_now(); !replayed.ok()) {
      led_.erase(index);
      return std::move(replayed).error();
    }
    if (!std::exchange(is_ticking_, true)) {
      host_.queue.every(kLocalTickInterval, [this] { tick(); });
    }
    return shard;
  }

  // A shard that closed itself stays until its view ends, so that it is not loaded again.
  void follow_views() {
    if (!host_.is_replicated()) {
      return;
    }
    for (auto& [index, shard] : led_) {
      if (shard != nullptr && !has_ended(shard->log().view())) {
        continue;
      }
      drop(shard);
      if (Result<std::shared_ptr<PartitionView>> view = host_.open_led({topic_, index});
          view.ok()) {
        shard = make_(*std::move(view));
      }
    }
  }

  const ShardHost& host_;
  const std::string topic_;
  const Factory make_;
  std::map<PartitionId, std::shared_ptr<Shard>> led_;  // null while there is no view
  std::shared_ptr<Shard> absent_;                      // see ShardUse::kRead
  bool is_ticking_ = false;
};

}  // namespace weir::log
