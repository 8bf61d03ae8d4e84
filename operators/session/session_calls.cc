#include "operators/session/session_calls.h"

#include <weir/runtime/commit_metadata.h>
#include <weir/runtime/rng.h>
#include <weir/runtime/session_hash.h>

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace weir::internal {
namespace {

CommitReach reach_of_commit(const CommittedOffset& commit) {
  CommitReach reach{commit.offset, {}};
  const Result<CommitMetadata> metadata = decode_commit_metadata(commit.metadata);
  if (metadata.ok() && !metadata->lane_map.empty()) {
    if (Result<LaneMap> map = decode_lane_map(metadata->lane_map); map.ok()) {
      reach.ahead.emplace(std::move(map).value());
    }
  }
  return reach;
}

}  // namespace

// The mutex of `owner` guards all that changes.
class SessionCalls::Call final : public SessionCall {
 public:
  Call(SessionCalls& owner, std::uint64_t number, PartitionId expected, MonotonicTime deadline)
      : partition(expected),
        owner_(owner),
        id_(fmt::format("{:016x}", number)),
        deadline_(deadline) {}
  ~Call() override {
    const MutexLock lock(owner_.mutex_);
    leave();
  }
  Call(const Call&) = delete;
  Call& operator=(const Call&) = delete;

  const std::string& id() const override { return id_; }

  void note_written(PartitionId written, Offset at) override {
    const MutexLock lock(owner_.mutex_);
    if (written != partition) {
      owner_.has_misplaced_ = true;
    }
    partition = written;
    offset = at;
    changed.notify_one();
  }

  void note_write_failure(const Error& error) override {
    const MutexLock lock(owner_.mutex_);
    write_ = error;
    changed.notify_one();
  }

  Result<std::vector<CallReply>> wait() override {
    const MutexLock lock(owner_.mutex_);
    // An abandoned call waits for its offset, which the error names.
    while (!is_committed && write_.ok() && (!is_abandoned || offset == kNoOffset)) {
      const Duration left = deadline_ - owner_.clock_.monotonic();
      if (left <= Duration::zero()) {
        break;
      }
      changed.wait_for(owner_.mutex_, left);
    }
    leave();
    if (is_committed) {
      return result.ok() ? std::move(result) : std::move(result).error().with_context(describe());
    }
    WEIR_TRY(Status(write_));
    return Error(Errc::kTimedOut,
                 fmt::format("{}: {}; the record may still be handled, so check the session's "
                             "state or the reply topic before repeating the call",
                             describe(),
                             is_abandoned ? "a rebalance or a stop came before its commit"
                                          : "no reply was committed within the timeout"));
  }

  PartitionId partition;
  Offset offset = kNoOffset;
  std::uint64_t lane = 0;                    // lane_hash() of its session, once it is finished
  std::optional<MonotonicTime> finished_at;  // set together with `result`
  // It remains if a commit passes a record that neither a worker nor the writer has reported.
  Result<std::vector<CallReply>> result =
      Error(Errc::kTimedOut,
            "the record ended without a reply or a dead letter, as with session.on.exhausted=drop; "
            "check the session's state before repeating the call");
  bool is_committed = false;
  bool is_abandoned = false;
  CondVar changed;

 private:
  void leave() WEIR_NO_THREAD_SAFETY_ANALYSIS {
    owner_.calls_.erase(id_);
    owner_.has_calls_ = !owner_.calls_.empty();
  }

  std::string describe() const {
    const std::string name = TopicPartition{owner_.topic_, partition}.to_string();
    return offset == kNoOffset ? fmt::format("call to {}, whose write is not acknowledged", name)
                               : fmt::format("call at {} offset {}", name, offset.value());
  }

  SessionCalls& owner_;
  const std::string id_;
  const MonotonicTime deadline_;
  Status write_;
};

int& SessionCalls::HandlerScope::depth() {
  thread_local int count = 0;
  return count;
}

Result<std::shared_ptr<SessionCall>> SessionCalls::add(PartitionId partition, Duration wait,
                                                       MonotonicTime deadline) {
  const MutexLock lock(mutex_);
  if (!owned_.contains(partition) && wait > Duration::zero()) {
    assigned_.wait_for(mutex_, wait);
  }
  if (!owned_.contains(partition)) {
    return std::shared_ptr<SessionCall>();
  }
  if (calls_.size() >= kCallsMax) {
    return Error(Errc::kUnavailable,
                 fmt::format("{} calls to topic {} are waiting, so this one was not written; "
                             "retry later",
                             kCallsMax, topic_));
  }
  last_id_ = last_id_.has_value() ? *last_id_ + 1 : entropy_seed();
  auto call = std::make_shared<Call>(*this, *last_id_, partition, deadline);
  calls_.emplace(call->id(), call.get());
  has_calls_ = true;
  return std::shared_ptr<SessionCall>(std::move(call));
}

void SessionCalls::open(std::function<void()> wake) {
  const MutexLock lock(mutex_);
  wake_ = std::move(wake);
}

void SessionCalls::close() {
  const MutexLock lock(mutex_);
  wake_ = nullptr;
  owned_.clear();
  abandon(std::nullopt);
}

void SessionCalls::own(PartitionId partition) {
  const MutexLock lock(mutex_);
  owned_.insert(partition);
  assigned_.notify_all();
}

void SessionCalls::release(PartitionId partition) {
  const MutexLock lock(mutex_);
  owned_.erase(partition);
  abandon(partition);
}

void SessionCalls::abandon(std::optional<PartitionId> partition) {
  for (const auto& [id, call] : calls_) {
    if (call->partition == partition.value_or(call->partition)) {
      call->is_abandoned = true;
      call->changed.notify_one();
    }
  }
}

bool SessionCalls::awaits_commit(PartitionId partition, Duration time_max) const {
  if (!has_calls_.load(std::memory_order_acquire)) {
    return false;
  }
  const MonotonicTime now = clock_.monotonic();
  const MutexLock lock(mutex_);
  return std::ranges::any_of(calls_, [&](const auto& entry) {
    const Call& call = *entry.second;
    return call.partition == partition && !call.is_committed && !call.is_abandoned &&
           call.finished_at.has_value() && now - *call.finished_at < time_max;
  });
}

void SessionCalls::note_commit(std::span<const PartitionOffset> offsets) {
  for (const auto& [partition, commit] : offsets) {
    if (!has_calls_.load(std::memory_order_acquire) || partition.topic != topic_) {
      continue;
    }
    const CommitReach reach = reach_of_commit(commit);
    const MutexLock lock(mutex_);
    for (const auto& [id, call] : calls_) {
      if (call->partition != partition.partition || call->offset == kNoOffset ||
          call->is_abandoned) {
        continue;
      }
      // The lane map can be read only with the session, which a finished record has.
      if (call->finished_at.has_value() ? reach.contains(call->offset, call->lane)
                                        : call->offset < reach.end) {
        call->is_committed = true;
        call->changed.notify_one();
      }
    }
  }
}

void SessionCalls::finish(PartitionId partition, const RecordView& record, NullableBytes session,
                          const Result<std::vector<CallReply>>& result) {
  const ByteView id = record.headers.last(kCallHeader).value_or(NullableBytes()).view_or_empty();
  const MutexLock lock(mutex_);
  const auto found = calls_.find(id);
  if (found == calls_.end() || found->second->is_committed) {
    return;
  }
  Call& call = *found->second;
  // A handler may copy the header to another record. A gap timeout writes its dead letter while the
  // handler runs, and a later success does not revoke it.
  const bool is_other =
      call.offset != kNoOffset && (call.offset != record.offset || call.partition != partition);
  if (is_other || (call.finished_at.has_value() && result.ok())) {
    return;
  }
  if (partition != call.partition) {
    has_misplaced_ = true;
  }
  call.partition = partition;
  call.offset = record.offset;
  call.lane = lane_hash(session);
  call.finished_at = clock_.monotonic();
  call.result = result;
  if (wake_) {
    wake_();  // under the lock, so that close() waits for it
  }
}

std::vector<CallReply> replies_of(std::span<const OutputRecord> outputs, SinkTopic topic) {
  std::vector<CallReply> replies;
  for (const OutputRecord& output : outputs) {
    if (output.topic == topic) {
      replies.push_back({output.key, output.value, output.timestamp, output.headers});
    }
  }
  return replies;
}

}  // namespace weir::internal
