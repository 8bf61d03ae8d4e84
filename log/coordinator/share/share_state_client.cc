#include "log/coordinator/share/share_state_client.h"

#include "log/coordinator/share/share_state_codec.h"
#include "log/format/protocol/share_messages.h"

#include <weir/runtime/rng.h>

#include <chrono>
#include <utility>
#include <vector>

namespace weir::log {
namespace {

// Long enough for an election, and shorter than the request timeout of clients.
constexpr auto kShareCallTimeout = std::chrono::seconds(20);
// The lag is left out if the partition has no leader.
constexpr auto kLogOffsetsTimeout = std::chrono::seconds(3);
constexpr auto kShareRepeatInterval = std::chrono::milliseconds(250);
constexpr auto kShareTimerInterval = std::chrono::milliseconds(50);
constexpr std::uint64_t kShareSeedSalt = 0x7368617265;

bool creates_state_topic(ShareOperation operation) {
  return operation == ShareOperation::kInitialize || operation == ShareOperation::kReset ||
         operation == ShareOperation::kRemove;
}

}  // namespace

ShareStateClient::ShareStateClient(const ShardHost& host)
    : host_(host), incarnation_(Rng(host.seed ^ kShareSeedSalt).uuid()) {
  host.on<protocol::ShareStateResult>(
      [this](NodeId /*from*/, const protocol::ShareStateResult& result) { on_result(result); });
}

std::optional<TopicPartition> ShareStateClient::target_of(const ShareRequest& request) const {
  if (request.operation != ShareOperation::kLogOffsets) {
    return host_.partition_for(kShareStateTopic, coordinator_key(request.key));
  }
  return partition_named(host_, request.key.partition);
}

ShardHost::Leader ShareStateClient::leader_for(const ShareRequest& request) const {
  std::optional<TopicPartition> target = target_of(request);
  if (!target && creates_state_topic(request.operation)) {
    host_.request_topic(kShareStateTopic).ignore("it is requested again until the call times out");
    target = target_of(request);
  }
  return target ? host_.leader_of(*target) : ShardHost::Leader();
}

void ShareStateClient::call(ShareRequest request, Callback done) {
  if (pending_.size() >= kCallsMax) {
    done({.code = protocol::error::kCoordinatorNotAvailable});
    return;
  }
  const Duration timeout =
      request.operation == ShareOperation::kLogOffsets ? kLogOffsetsTimeout : kShareCallTimeout;
  start({std::move(request), std::move(done), host_.clock.monotonic() + timeout});
}

void ShareStateClient::start(Pending pending) {
  const ShardHost::Leader leader = leader_for(pending.request);
  const ShareOperation operation = pending.request.operation;
  if (leader.topic_id.is_zero() && !creates_state_topic(operation)) {
    pending.done({.code = operation == ShareOperation::kDescribe
                              ? protocol::error::kNone
                              : protocol::error::kUnknownTopicOrPartition});
    return;
  }
  const std::int64_t id = next_id_++;
  send(id, pending_.emplace(id, std::move(pending)).first->second, leader);
  arm_timer();
}

void ShareStateClient::send(std::int64_t id, Pending& pending, const ShardHost::Leader& leader) {
  pending.sent_to = leader;
  // Repetitions become rarer, because they add to the load of a leader that is only slow. A message
  // to this host itself is not lost.
  pending.repeats_at =
      leader.node == host_.node_id()
          ? MonotonicTime::max()
          : host_.clock.monotonic() + kShareRepeatInterval * (1 + pending.unanswered);
  ++pending.unanswered;
  if (leader.node == kNoNode) {
    return;
  }
  const ShareRequest& request = pending.request;
  protocol::ShareStateCall message{incarnation_,
                                   id,
                                   static_cast<std::int8_t>(request.operation),
                                   request.key.group,
                                   request.key.partition.topic_id,
                                   request.key.partition.partition.value(),
                                   request.new_state_epoch};
  store_share_state(request.state, message.state);
  host_.send(leader.node, message);
}

void ShareStateClient::on_result(const protocol::ShareStateResult& result) {
  const auto found = pending_.find(result.id);
  std::optional<ShareState> state = share_state_in(result.state);
  if (result.incarnation != incarnation_ || found == pending_.end() || !state) {
    return;
  }
  const ErrorCode code = result.error_code;
  if (code == protocol::error::kNotCoordinator ||
      code == protocol::error::kCoordinatorLoadInProgress ||
      code == protocol::error::kCoordinatorNotAvailable) {
    found->second.repeats_at = {};
    found->second.unanswered = 0;
    return;
  }
  Pending pending = std::move(pending_.extract(found).mapped());
  if (code == protocol::error::kFencedStateEpoch &&
      pending.request.operation != ShareOperation::kWrite) {
    on_other_generation(std::move(pending), state->generation);
  } else {
    pending.done({code, *std::move(state), Offset(result.high_watermark)});
  }
}

// A reset or a removal names the generation that it ends, so that a late copy of the message does
// not end a later one. The first attempt finds out which that is.
void ShareStateClient::on_other_generation(Pending pending, const ShareGeneration& current) {
  const bool resets = pending.request.operation == ShareOperation::kReset;
  const std::int32_t epoch = pending.request.new_state_epoch;
  if (pending.knows_generation) {
    const bool is_done = !resets || current.state_epoch == epoch;  // by an earlier copy
    pending.done({.code = is_done ? protocol::error::kNone : protocol::error::kFencedStateEpoch});
  } else if (resets && current.state_epoch > epoch) {
    pending.done({.code = protocol::error::kFencedStateEpoch});
  } else {
    pending.knows_generation = true;
    pending.request.state.generation = current;
    start(std::move(pending));
  }
}

void ShareStateClient::follow_leaders() {
  for (auto& [id, pending] : pending_) {
    if (const ShardHost::Leader leader = leader_for(pending.request); leader != pending.sent_to) {
      send(id, pending, leader);
    }
  }
}

void ShareStateClient::arm_timer() {
  if (!pending_.empty() && !std::exchange(is_timer_armed_, true)) {
    host_.queue.post_after(kShareTimerInterval, [this] { on_timer(); });
  }
}

void ShareStateClient::on_timer() {
  is_timer_armed_ = false;
  const MonotonicTime now = host_.clock.monotonic();
  std::vector<Callback> expired;
  for (auto at = pending_.begin(); at != pending_.end();) {
    Pending& pending = at->second;
    if (pending.deadline <= now) {
      expired.push_back(std::move(pending.done));
      at = pending_.erase(at);
      continue;
    }
    if (pending.repeats_at <= now) {
      send(at->first, pending, leader_for(pending.request));
    }
    ++at;
  }
  for (const Callback& done : expired) {
    done({.code = protocol::error::kCoordinatorNotAvailable});
  }
  arm_timer();
}

std::optional<TopicPartition> partition_named(const ShardHost& host, const TopicIdPartition& id) {
  return host.read_metadata([&id](const MetadataImage& image) {
    const TopicImage* topic = image.find(id.topic_id);
    return topic == nullptr ? std::nullopt
                            : std::optional(TopicPartition{topic->name, id.partition});
  });
}

}  // namespace weir::log
