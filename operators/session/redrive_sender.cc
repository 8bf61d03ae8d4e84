#include "operators/session/redrive_sender.h"

#include "operators/commit/redriven_letters.h"
#include "operators/session/dead_letter_headers.h"

#include <optional>
#include <utility>

namespace weir::internal {
namespace {

constexpr std::size_t kUnmarkedMax = 1'000;

}  // namespace

Status RedriveSender::open() {
  WEIR_TRY_ASSIGN(const TopicDescription letters, log_.admin().describe_topic(topic_));
  topic_id_ = letters.id;
  const std::string name = redriven_topic_of(topic_);
  const auto made = log_.admin().create_topic({name, 1, {{"cleanup.policy", "compact"}}});
  if (!made.ok() && made.error().code() != Errc::kTopicExists) {
    return made.status();
  }
  WEIR_TRY_ASSIGN(lock_, RedriveLock::acquire(log_, topic_));
  WEIR_TRY_ASSIGN(sink_, log_.make_sink({.client_id = "weir-redrive", .transactional_id = {}}));
  WEIR_TRY_ASSIGN(marks_, sink_->open_topic(name));
  return {};
}

Result<std::int32_t> RedriveSender::partitions_of(const std::string& topic) {
  const auto known = partitions_.find(topic);
  if (known != partitions_.end()) {
    return known->second;
  }
  const Result<TopicDescription> description = log_.admin().describe_topic(topic);
  if (!description.ok() && description.error().code() != Errc::kUnknownTopic) {
    return description.error();
  }
  return partitions_[topic] = description.ok() ? description->partitions : 0;
}

Status RedriveSender::send(const StoredDeadLetter& letter) {
  WEIR_ASSERT(letter.source.has_value());
  if (lock_->is_due()) {
    // With its own code, the caller would take the error for a refusal of `letter`.
    if (const Status flushed = flush(); !flushed.ok()) {
      return Error(Errc::kIo, "an earlier record was not written: " + flushed.error().message());
    }
    WEIR_TRY(lock_->renew());
  }
  const TopicPartition& source = *letter.source;
  if (!targets_.contains(source.topic)) {
    WEIR_TRY_ASSIGN(const SinkTopicInfo target, sink_->open_topic(source.topic));
    targets_.emplace(source.topic, target);
  }
  const SinkTopicInfo& target = targets_.at(source.topic);
  Headers headers(letter.record.headers);
  headers.remove(kRedriveCount);
  headers.add(kRedriveCount, ByteView(std::to_string(letter.redrive_count + 1)));
  if (!letter.is_from_pipeline && !letter.record.headers.last(kEventId).has_value()) {
    headers.add(kEventId, letter.event_id);
  }
  // A null value would be a tombstone.
  const RecordRef record{
      .key = letter.record.key,
      .value = letter.is_value_omitted ? NullableBytes(ByteView("")) : letter.record.value,
      .timestamp = letter.record.timestamp,
      .headers = headers.view()};
  WEIR_TRY_ASSIGN(const PartitionId partition, placement_.place(letter, target.partitions));
  return sink_->send(target.handle, partition, {&record, 1});
}

Status RedriveSender::mark(const TopicPartition& partition, Offset offset, std::uint32_t checksum,
                           std::string_view mark) {
  unwritten_.push_back({redriven_key(topic_id_, partition, offset), mark, checksum});
  return unwritten_.size() >= kUnmarkedMax ? flush() : Status();
}

// The records first: a mark without its record would lose it.
Status RedriveSender::flush() {
  if (unwritten_.empty()) {
    return {};
  }
  // A sink reports a lost record only once, so a later call must not write these marks.
  const auto marks = std::exchange(unwritten_, {});
  WEIR_TRY(sink_->flush().status());
  for (const auto& [key, value, checksum] : marks) {
    Headers headers;
    headers.add(kMarkChecksum, ByteView(std::to_string(checksum)));
    const RecordRef mark{.key = ByteView(key), .value = value, .headers = headers.view()};
    WEIR_TRY(sink_->send(marks_.handle, PartitionId(0), {&mark, 1}));
  }
  return sink_->flush().status();
}

}  // namespace weir::internal
