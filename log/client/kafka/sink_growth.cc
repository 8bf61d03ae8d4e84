#include "log/client/kafka/kafka_sink.h"

#include <weir/runtime/logger.h>

#include <fmt/format.h>

// KafkaSink: following the growth of topics, and sending returned records again.

namespace weir::log::kafka {
namespace {

constexpr Duration kLayoutInterval = std::chrono::milliseconds(20);

bool was_refused(const ReturnedRecord& record) {
  return record.cause == ReturnedRecord::Cause::kRefused ||
         record.cause == ReturnedRecord::Cause::kOvertaken;
}

}  // namespace

Result<SinkTopicInfo> KafkaSink::open_keyed(const std::string& name) {
  WEIR_TRY_ASSIGN(const TopicInfo info, catalog_.find(name));
  const KeyLayout described = KeyLayout::of(info.description);
  const std::int32_t count =
      std::max(described.partitions, watcher_.count(name, PartitionWatcher::Age::kCurrent));
  // A handle with more partitions is one of a deleted topic.
  const auto found = std::ranges::find_if(topics_, [&](const Topic& topic) {
    return topic.is_keyed && topic.name == name && topic.layout.partitions <= count;
  });
  WEIR_TRY_ASSIGN(const SinkTopic handle, open_at(found, info));
  Topic& topic = topics_[handle];
  if (!std::exchange(topic.is_keyed, true)) {
    topic.layout = described;
  }
  WEIR_TRY(follow(topic, count));
  topic.told = {topic.layout.partitions};
  return SinkTopicInfo{handle, topic.layout.partitions, {}};
}

Result<KafkaSink::KeyLayout> KafkaSink::layout(SinkTopic topic) {
  Topic& to = topics_[topic];
  if (const MonotonicTime now = system_clock().monotonic(); now >= to.next_look) {
    WEIR_TRY(follow(to, watcher_.count(to.name, PartitionWatcher::Age::kRecent)));
    to.next_look = now + kLayoutInterval;
  }
  to.told = to.layout;
  return to.layout;
}

bool KafkaSink::report_moves(const MoveListener& listener) {
  on_move_ = listener;
  return true;
}

Status KafkaSink::follow(Topic& topic, std::int32_t count) {
  if (count <= topic.layout.partitions) {
    return {};
  }
  // No key may reach its new partition while the old one has yet to answer.
  WEIR_TRY(await_deliveries(request_timeout()));
  WEIR_TRY_ASSIGN(const TopicInfo info, catalog_.refresh(topic.name));
  adopt(topic, {count, KeyLayout::of(info.description).hash});
  return {};
}

// Requires: nothing is buffered.
void KafkaSink::adopt(Topic& topic, KeyLayout next) {
  next.partitions = std::max(next.partitions, topic.layout.partitions);
  if (next == topic.layout) {
    return;
  }
  WEIR_INFO("a writer follows the growth of its topic topic={} before={} after={}", topic.name,
            topic.layout.partitions, next.partitions);
  topic.layout = next;
  topic.ends.resize(static_cast<std::size_t>(next.partitions), kNoOffset);
  topic.handle.reset();  // so that librdkafka learns of the new partitions
  topic.awaits_partitions = true;
  spans_growth_ = true;
}

// After a refused batch, librdkafka leaves a gap in the partition's sequence. The next transaction
// that writes there fails too, and only its abort repairs that.
Error KafkaSink::explain(Error error) {
  const bool is_refusal = error.code() == Errc::kInvalidRecord;
  if (is_refusal && !spans_growth_.has_value()) {
    spans_growth_ = false;
    for (Topic& topic : topics_) {
      if (!topic.is_keyed) {
        continue;
      }
      // If the broker does not answer, the repeated transaction will tell.
      const Result<TopicInfo> info = catalog_.refresh(topic.name);
      if (info.ok() ? info->description.partitions > topic.layout.partitions
                    : is_retriable(info.error().code())) {
        topic.next_look = {};
        spans_growth_ = true;
      }
    }
  }
  if (is_refusal ? spans_growth_ != true
                 : error.code() != Errc::kOutOfOrderSequence || !has_sequence_gap_) {
    return error;
  }
  has_sequence_gap_ = true;
  return {Errc::kInvalidTxnState,
          fmt::format("a topic grew while {} wrote to it; abort the transaction and repeat it: {}",
                      options_.transactional_id, error.message())};
}

bool KafkaSink::is_interrupted() const {
  return client_ != nullptr &&
         rd_kafka_fatal_error(client_->get(), nullptr, 0) == RD_KAFKA_RESP_ERR__GAPLESS_GUARANTEE;
}

// Returns the layouts of the topics whose growth explains a refusal.
std::map<std::string, KafkaSink::KeyLayout> KafkaSink::find_grown(
    const ReturnedRecords::BySequence& records) {
  std::map<std::string, Result<TopicInfo>> described;
  std::map<std::string, KeyLayout> grown;
  for (const auto& [sequence, record] : records) {
    const auto& [name, partition] = record.partition;
    if (!was_refused(record) || grown.contains(name)) {
      continue;
    }
    if (!described.contains(name)) {
      described.emplace(name, catalog_.refresh(name));
    }
    const Result<TopicInfo>& info = described.at(name);
    // Without the permission to read the settings, the default hash is assumed.
    if (info.ok() && (!info->settings.ok() ||
                      info->description.config.contains(weir::internal::kKeyHashSetting))) {
      if (const KeyLayout now = KeyLayout::of(info->description);
          now.place(record.ref().key, partition) != partition) {
        grown.emplace(name, now);
      }
    }
  }
  return grown;
}

// `grown` is null unless the record's topic is among those of find_grown().
Status KafkaSink::check_resend(const ReturnedRecord& record, const KeyLayout* grown) {
  using Cause = ReturnedRecord::Cause;
  const std::string action = "write to " + record.partition.to_string();
  if (was_refused(record) && grown == nullptr) {
    return Error(
        Errc::kInvalidRecord,
        fmt::format("cannot {}: {}", action, rd_kafka_err2str(RD_KAFKA_RESP_ERR_INVALID_RECORD)));
  }
  const PartitionId sent_to = record.partition.partition;
  const bool moves = grown != nullptr && grown->place(record.ref().key, sent_to) != sent_to;
  if (moves && topics_[record.topic].layout != *grown) {  // not keyed, or recreated
    return weir::internal::misplaced_key_error(record.partition, *grown, record.ref().key.view());
  }
  const bool is_expired = delivery_timeout_ > Duration::zero() &&
                          system_clock().monotonic() - record.sent_at > delivery_timeout_;
  if (record.cause == Cause::kUncertain || is_expired) {
    return Error(Errc::kTimedOut,
                 fmt::format("cannot {}: the broker refused a batch, and did not acknowledge this "
                             "record {}",
                             action, is_expired ? "in time" : "before that"));
  }
  if (record.cause == Cause::kOvertaken && !moves) {
    return Error(Errc::kUnavailable,
                 fmt::format("cannot {} in order: the topic grew, and a later batch was accepted "
                             "first; use acks=all, or send the record again",
                             action));
  }
  return {};
}

Status KafkaSink::resend(std::uint64_t sequence, ReturnedRecord& record, const KeyLayout* grown) {
  WEIR_TRY(failure_);
  WEIR_TRY(check_resend(record, grown));
  Topic& to = topics_[record.topic];
  if (!to.handle) {
    WEIR_TRY(attach(to));
  }
  const RecordRef ref = record.ref();
  const PartitionId chosen = record.partition.partition;
  const PartitionId placed = to.is_keyed ? to.layout.place(ref.key, chosen) : chosen;
  const Code code = enqueue(sequence, record.topic, chosen, placed, ref);
  if (code == kNoError) {
    return {};
  }
  if (!is_interrupted()) {
    return client_->describe(code, "write to " + record.partition.to_string());
  }
  record.cause = ReturnedRecord::Cause::kUnsent;
  record.partition.partition = placed;  // as it was reported to on_move_
  returned_.add(sequence, record);
  return {};
}

// A record that is sent again must not outlive its first timeout, after which its partition can have
// another owner. The last tenth of a session is the margin for that, so a young one needs no care.
Duration KafkaSink::spent_timeout(const ReturnedRecords::BySequence& records) const {
  const MonotonicTime now = system_clock().monotonic();
  Duration spent{};
  for (const auto& [sequence, record] : records) {
    if (const Duration age = now - record.sent_at; age < delivery_timeout_) {
      spent = std::max(spent, age);
    }
  }
  return spent > delivery_timeout_ / 20 ? spent : Duration::zero();
}

// Each call gives up or moves at least one record, or follows the failure of a batch.
// Requires: nothing is buffered.
void KafkaSink::resend_returned() {
  ReturnedRecords::BySequence records = returned_.take();
  const std::map<std::string, KeyLayout> grown = find_grown(records);
  const Duration spent = spent_timeout(records);
  if (std::exchange(timeout_spent_, spent) != spent || is_interrupted()) {
    disconnect();
  }
  for (Topic& topic : topics_) {
    if (const auto found = grown.find(topic.name); found != grown.end() && topic.is_keyed) {
      adopt(topic, found->second);
    }
  }
  for (auto& [sequence, record] : records) {
    const auto found = grown.find(record.partition.topic);
    Status sent = resend(sequence, record, found == grown.end() ? nullptr : &found->second);
    if (!sent.ok()) {
      report({sequence, kNoOffset, record.timestamp, std::move(sent)});
    }
  }
}

}  // namespace weir::log::kafka
