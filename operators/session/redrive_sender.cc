#include "operators/session/redrive_sender.h"

#include "operators/commit/committer.h"
#include "operators/commit/log_scan.h"
#include "operators/commit/redrive_topic.h"
#include "operators/commit/redriven_letters.h"
#include "operators/commit/state_topics.h"
#include "operators/session/dead_letter_headers.h"
#include "operators/session/dead_letter_reader.h"
#include "operators/session/redrive_routes.h"

#include <weir/runtime/internal/topic_adoption.h>

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <chrono>
#include <optional>
#include <utility>

namespace weir::internal {
namespace {

constexpr std::size_t kUnmarkedMax = 1'000;
// Above the time between renewals of the lock, each of which commits.
constexpr Duration kRedriveTransactionTimeout = std::chrono::seconds(20);

}  // namespace

Status RedriveSender::open() {
  WEIR_TRY_ASSIGN(const TopicDescription letters, log_.admin().describe_topic(topic_));
  topic_id_ = letters.id;
  const std::string name = redriven_topic_of(topic_);
  WEIR_TRY(create_or_adopt_topic(log_.admin(), {name, 1, {{"cleanup.policy", "compact"}}},
                                 Adoption::kCorrect));
  WEIR_TRY_ASSIGN(lock_, RedriveLock::acquire(log_, topic_));
  WEIR_TRY_ASSIGN(sink_, log_.make_sink({.client_id = "weir-redrive", .transactional_id = {}}));
  return sink_->open_topic(name).status();
}

Status RedriveSender::read(const DeadLetterFilter& filter, const TakeDeadLetter& take) {
  return scan_dead_letters(log_, topic_, filter, take, [this]() -> Status {
    if (lock_ == nullptr || !lock_->is_due()) {
      return {};
    }
    WEIR_TRY(flush());
    return lock_->renew();
  });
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

// It keeps its records until the group deletes them, and accepts whatever the dead-letter topic has.
Status RedriveSender::create_redrive_topic(const std::string& name,
                                           const TopicDescription& source) {
  constexpr std::int64_t kAddedHeaderBytes = 4 << 10;
  Admin& admin = log_.admin();
  TopicConfig config = keeping_all_records();
  config.insert({{"message.timestamp.type", "CreateTime"},
                 {"message.timestamp.after.max.ms", std::to_string(INT64_MAX)}});
  WEIR_TRY_ASSIGN(const auto existing, describe_if_exists(admin, name));
  if (existing.has_value()) {
    WEIR_TRY(adopt_topic(admin, name, config, Adoption::kCorrect));
    return existing->partitions < source.partitions
               ? admin.grow_topic(name, source.partitions, OrderedGrowth::kForce)
               : Status();
  }
  WEIR_TRY_ASSIGN(TopicDescription letters, admin.describe_topic(topic_));
  const std::string& limit = letters.config["max.message.bytes"];
  if (std::int32_t bytes = 0;
      std::from_chars(limit.data(), limit.data() + limit.size(), bytes).ec == std::errc()) {
    config["max.message.bytes"] =
        std::to_string(std::min<std::int64_t>(bytes + kAddedHeaderBytes, INT32_MAX));
  }
  return create_if_missing(admin,
                           {name, source.partitions, std::move(config), source.replication_factor});
}

// Group "a" with the input "b-c" has the same redrive topic as group "a-b" with the input "c".
Status RedriveSender::check_sole_reader(const std::string& name, const std::string& source) {
  for (std::size_t dash = name.find('-'); dash != name.rfind('-');
       dash = name.find('-', dash + 1)) {
    const std::string group = name.substr(0, dash);
    const std::string input = name.substr(dash + 1, name.rfind('-') - dash - 1);
    if (input == source || !log_.admin().describe_topic(input).ok()) {
      continue;
    }
    const Result<std::vector<PartitionOffset>> commits = log_.admin().group_offsets(group);
    if (commits.ok() && std::ranges::any_of(*commits, [&](const PartitionOffset& commit) {
          return commit.first.topic == input;
        })) {
      return Error(Errc::kInvalidConfig,
                   fmt::format("topic {} is also the redrive topic of group {} for its input {}; "
                               "copy the records to {} with --to-source",
                               name, group, input, source));
    }
  }
  return {};
}

Status RedriveSender::open_transactions() {
  if (transactions_ != nullptr || !may_have_transactions(log_)) {
    return {};
  }
  auto sink = log_.make_sink({.client_id = "weir-redrive",
                              .transactional_id = redriven_topic_of(topic_),
                              .transaction_timeout = kRedriveTransactionTimeout});
  if (!sink.ok() && sink.error().code() == Errc::kUnauthorized) {
    routes_.warn("records may be sent twice if this is interrupted; allow the transactional id " +
                 redriven_topic_of(topic_) + " to prevent that");
    return {};
  }
  WEIR_TRY_ASSIGN(transactions_, std::move(sink));
  return {};
}

Result<RedriveSender::Target> RedriveSender::open_target(const std::string& topic,
                                                         const std::string& source) {
  if (topic == source) {
    WEIR_TRY_ASSIGN(const SinkTopicInfo opened, sink_->open_topic(topic));
    return Target{sink_.get(), opened.handle, opened.partitions};
  }
  WEIR_TRY_ASSIGN(const TopicDescription input, log_.admin().describe_topic(source));
  WEIR_TRY(check_sole_reader(topic, source));
  WEIR_TRY(create_redrive_topic(topic, input));
  WEIR_TRY(open_transactions());
  RecordSink& sink = transactions_ != nullptr ? *transactions_ : *sink_;
  WEIR_TRY_ASSIGN(const SinkTopicInfo opened, sink.open_topic(topic));
  WEIR_TRY_ASSIGN(auto offsets, offsets_of_first(log_.admin(), source, input.partitions));
  return Target{&sink, opened.handle, input.partitions, std::move(offsets)};
}

Status RedriveSender::send(const StoredDeadLetter& letter, const std::string& topic) {
  WEIR_ASSERT(letter.source.has_value());
  if (!targets_.contains(topic)) {
    WEIR_TRY_ASSIGN(Target opened, open_target(topic, letter.source->topic));
    targets_.emplace(topic, std::move(opened));
  }
  const Target& target = targets_.at(topic);
  WEIR_TRY_ASSIGN(const PartitionId partition,
                  target.source_offsets.empty()
                      ? placement_.place(letter, target.source_partitions)
                      : placement_.place_for_group(letter, target.source_offsets));
  Headers headers(letter.record.headers);
  headers.remove(kRedriveAfter);
  if (const auto index = static_cast<std::size_t>(partition.value());
      index < target.source_offsets.size()) {
    headers.add(kRedriveAfter,
                ByteView(std::to_string(target.source_offsets[index].last_stable.value())));
  }
  headers.remove(kRedriveCount);
  headers.add(kRedriveCount, ByteView(std::to_string(letter.redrive_count + 1)));
  if (!letter.is_from_pipeline && !letter.record.headers.last(kEventId).has_value()) {
    headers.add(kEventId, letter.event_id);
  }
  // A null value would be a tombstone.
  const RecordRef record{
      .key = letter.record.key,
      .value = letter.is_value_omitted ? NullableBytes(ByteView("")) : letter.record.value,
      .timestamp = is_of_export(letter) ? letter.record.timestamp : original_timestamp(letter),
      .headers = headers.view()};
  if (target.sink != sink_.get() && !is_in_transaction_) {
    WEIR_TRY(target.sink->begin());
    is_in_transaction_ = true;
  }
  return target.sink->send(target.handle, partition, {&record, 1});
}

Status RedriveSender::mark(const TopicPartition& partition, Offset offset, std::uint32_t checksum,
                           std::string_view mark) {
  unwritten_.push_back({redriven_key(topic_id_, partition, offset), mark, checksum});
  return unwritten_.size() >= kUnmarkedMax ? flush() : Status();
}

// The records first: a mark without its record would lose it.
Status RedriveSender::write_marks(RecordSink& sink, const std::vector<Mark>& marks) {
  WEIR_TRY(sink_->flush().status());
  WEIR_TRY_ASSIGN(const SinkTopicInfo topic, sink.open_topic(redriven_topic_of(topic_)));
  for (const auto& [key, value, checksum] : marks) {
    Headers headers;
    headers.add(kMarkChecksum, ByteView(std::to_string(checksum)));
    const RecordRef mark{.key = ByteView(key), .value = value, .headers = headers.view()};
    WEIR_TRY(sink.send(topic.handle, PartitionId(0), {&mark, 1}));
  }
  return sink.flush().status();
}

Status RedriveSender::flush() {
  // A sink reports a lost record only once, so a later call must not write these marks.
  const auto marks = std::exchange(unwritten_, {});
  if (!std::exchange(is_in_transaction_, false)) {
    return marks.empty() ? Status() : write_marks(*sink_, marks);
  }
  Status written = write_marks(*transactions_, marks);
  const Result<TransactionOutcome> ended = transactions_->end(written.ok());
  WEIR_TRY(std::move(written));
  WEIR_TRY(ended.status());
  if (*ended != TransactionOutcome::kCommitted) {
    return Error(Errc::kIo, "the log did not confirm the last transaction with records of " +
                                topic_ + "; run the command again to send what is left");
  }
  return {};
}

}  // namespace weir::internal
