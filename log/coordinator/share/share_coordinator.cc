#include "log/coordinator/share/share_coordinator.h"

#include "log/coordinator/share/share_state_codec.h"
#include "log/format/protocol/share_messages.h"

#include <algorithm>
#include <utility>

namespace weir::log {
namespace {

using ShareAnswer = ShareStateClient::Answer;

std::vector<ShareRequest> share_requests(ShareOperation operation, const std::string& group,
                                         const std::vector<TopicIdPartition>& partitions,
                                         std::int32_t state_epoch) {
  std::vector<ShareRequest> requests;
  requests.reserve(partitions.size());
  for (const TopicIdPartition& partition : partitions) {
    requests.push_back({operation, {group, partition}, {}, state_epoch});
  }
  return requests;
}

// Records below the log start do not count, although the stored start offset may trail it.
std::int64_t share_lag(ShareProgress progress, const ShareAnswer& log) {
  if (log.code != protocol::error::kNone) {
    return -1;
  }
  progress.merge(log.state.progress);
  return std::max<std::int64_t>(
      0, log.high_watermark.value() - progress.start.value() - progress.finished_count());
}

}  // namespace

ShareCoordinator::ShareCoordinator(const ShardHost& host)
    : host_(host),
      shards_(host, kShareStateTopic,
              [&host](std::shared_ptr<PartitionView> view) {
                return std::make_shared<ShareShard>(host, std::move(view));
              }),
      client_(host) {
  host.on<protocol::ShareStateCall>(
      [this](NodeId from, const protocol::ShareStateCall& call) { serve(from, call); });
}

void ShareCoordinator::apply(const MetadataDelta& delta) {
  shards_.apply(delta);
  if (!delta.changed.empty()) {
    client_.follow_leaders();
  }
  if (delta.removed.empty()) {
    return;
  }
  std::vector<Uuid> removed;
  removed.reserve(delta.removed.size());
  for (const MetadataDelta::Removed& topic : delta.removed) {
    removed.push_back(topic.topic_id);
  }
  shards_.load_all().ignore("a shard also looks for deleted topics after it has loaded");
  shards_.for_each([&removed](ShareShard& shard) { shard.remove_topics(removed); });
}

void ShareCoordinator::serve(NodeId from, const protocol::ShareStateCall& call) {
  const auto reply = [this, from, incarnation = call.incarnation,
                      id = call.id](const ShareAnswer& answer) {
    protocol::ShareStateResult result{incarnation, id, answer.code, answer.high_watermark.value()};
    store_share_state(answer.state, result.state);
    host_.send(from, result);
  };
  std::optional<ShareState> state = share_state_in(call.state);
  if (!state || call.group.size() > kShareGroupIdBytesMax) {
    reply({.code = protocol::error::kInvalidRequest});
    return;
  }
  const ShareRequest request{static_cast<ShareOperation>(call.operation),
                             {call.group, {call.topic_id, PartitionId(call.partition)}},
                             *std::move(state),
                             call.new_state_epoch};
  if (request.operation == ShareOperation::kLogOffsets) {
    reply(log_offsets(request.key.partition));
    return;
  }
  const auto [code, shard] = shards_.find(coordinator_key(request.key), ShardUse::kRead);
  if (code != protocol::error::kNone) {
    reply({.code = code});
    return;
  }
  shard->execute(request, [reply](ErrorCode outcome, ShareState current) {
    reply({outcome, std::move(current)});
  });
}

ShareAnswer ShareCoordinator::log_offsets(const TopicIdPartition& partition) const {
  if (const std::optional<TopicPartition> name = partition_named(host_, partition)) {
    const Result<std::shared_ptr<PartitionView>> view = host_.open_led(*name);
    if (view.ok() && host_.has_current_high_watermark(**view)) {
      const PartitionOffsets offsets = (*view)->offsets();
      return {.state = {.progress = {.start = offsets.log_start}},
              .high_watermark = offsets.high_watermark};
    }
  }
  return {.code = protocol::error::kNotCoordinator};
}

void ShareCoordinator::call_all(std::vector<ShareRequest> requests, Callback done) {
  struct Outcome {
    std::size_t missing = 0;
    ErrorCode code = protocol::error::kNone;
  };
  host_.queue.post([this, all = std::move(requests), then = std::move(done)]() mutable {
    const auto arrive =
        [outcome = std::make_shared<Outcome>(Outcome{all.size() + 1}),
         last = std::make_shared<Callback>(std::move(then))](const ShareAnswer& answer) {
          outcome->code = outcome->code == protocol::error::kNone ? answer.code : outcome->code;
          if (--outcome->missing == 0) {
            (*last)(outcome->code);
          }
        };
    for (ShareRequest& request : all) {
      client_.call(std::move(request), arrive);
    }
    arrive({});
  });
}

void ShareCoordinator::initialize(const std::string& group, std::int32_t state_epoch,
                                  std::vector<TopicIdPartition> partitions, Callback done) {
  call_all(share_requests(ShareOperation::kInitialize, group, partitions, state_epoch),
           std::move(done));
}

void ShareCoordinator::reset(const std::string& group, std::int32_t state_epoch,
                             std::vector<ShareStart> starts, Callback done) {
  std::vector<ShareRequest> requests;
  requests.reserve(starts.size());
  for (const ShareStart& start : starts) {
    requests.push_back({ShareOperation::kReset,
                        {group, start.partition},
                        {.progress = {.start = start.start}},
                        state_epoch});
  }
  call_all(std::move(requests), std::move(done));
}

void ShareCoordinator::remove(const std::string& group, std::vector<TopicIdPartition> partitions,
                              Callback done) {
  call_all(share_requests(ShareOperation::kRemove, group, partitions, 0), std::move(done));
}

void ShareCoordinator::describe(const std::string& group, std::vector<TopicIdPartition> partitions,
                                std::function<void(std::vector<ShareOffsets>)> done) {
  struct Gathered {
    std::vector<ShareOffsets> results;
    std::size_t missing = 0;
    std::function<void(std::vector<ShareOffsets>)> done;

    void arrive() {
      if (--missing == 0) {
        done(std::move(results));
      }
    }
  };
  const auto gathered = std::make_shared<Gathered>(Gathered{
      std::vector<ShareOffsets>(partitions.size()), partitions.size() + 1, std::move(done)});
  host_.queue.post([this, group, all = std::move(partitions), gathered] {
    for (std::size_t i = 0; i < all.size(); ++i) {
      describe_one({group, all[i]}, [gathered, i](const ShareOffsets& offsets) {
        gathered->results[i] = offsets;
        gathered->arrive();
      });
    }
    gathered->arrive();
  });
}

void ShareCoordinator::describe_one(const ShareKey& key,
                                    const std::function<void(ShareOffsets)>& done) {
  client_.call({ShareOperation::kDescribe, key}, [this, key, done](ShareAnswer stored) {
    if (stored.code != protocol::error::kNone || stored.state.progress.start == kNoOffset) {
      done({.error_code = stored.code});
      return;
    }
    client_.call({ShareOperation::kLogOffsets, key},
                 [done, state = std::move(stored.state)](const ShareAnswer& log) {
                   done({.start = state.progress.start,
                         .leader_epoch = state.leader_epoch,
                         .lag = share_lag(state.progress, log)});
                 });
  });
}

void ShareCoordinator::claim(const ShareKey& key, LeaderEpoch epoch, StateCallback done) {
  host_.queue.post([this, key, epoch, then = std::move(done)] {
    client_.call({ShareOperation::kClaim, key, {.leader_epoch = epoch}},
                 [then](ShareAnswer answer) { then(answer.code, std::move(answer.state)); });
  });
}

void ShareCoordinator::write(const ShareKey& key, ShareState change, Callback done) {
  host_.queue.post([this, request = ShareRequest{ShareOperation::kWrite, key, std::move(change)},
                    then = std::move(done)]() mutable {
    client_.call(std::move(request),
                 [last = std::move(then)](const ShareAnswer& answer) { last(answer.code); });
  });
}

}  // namespace weir::log
