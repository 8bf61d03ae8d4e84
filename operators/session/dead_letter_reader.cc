#include "operators/session/dead_letter_reader.h"

#include "operators/commit/log_scan.h"
#include "operators/commit/redriven_letters.h"
#include "operators/session/dead_letter_headers.h"
#include "operators/session/quarantine_format.h"
#include "operators/session/quarantine_progress.h"

#include <weir/operators/dead_letters.h>
#include <weir/operators/internal/flow.h>
#include <weir/runtime/internal/history.h>
#include <weir/runtime/internal/text.h>

#include <fmt/format.h>

#include <vector>

namespace weir {

namespace internal {

namespace {

constexpr std::string_view kPipelinePrefix = "__streams.errors.";

std::string_view header(const RecordView& record, std::string_view name,
                        std::string_view prefix = kDeadLetterPrefix) {
  const std::optional<NullableBytes> value =
      record.headers.last(ByteView(fmt::format("{}{}", prefix, name)));
  return value.has_value() ? value->view_or_empty() : std::string_view();
}

// A redriven record keeps the headers of its earlier failure, so the last family counts. Session
// processors can write __streams.errors.* too, but without a stack trace.
bool is_from_pipeline(const RecordView& record) {
  bool is_pipeline = false;
  for (const HeaderView& one : record.headers) {
    is_pipeline = one.name == "__streams.errors.stacktrace" ||
                  (is_pipeline && one.name != "__session.dlq.topic");
  }
  return is_pipeline;
}

std::optional<TopicPartition> source_of(const RecordView& record, std::string_view prefix) {
  const std::string_view topic = header(record, "topic", prefix);
  const auto partition =
      weir::internal::parse_integer<std::int32_t>(header(record, "partition", prefix));
  if (topic.empty() || !partition.has_value() || *partition < 0) {
    return std::nullopt;
  }
  return TopicPartition{std::string(topic), PartitionId(*partition)};
}

// One before the last stack trace is left from an earlier failure.
std::string_view header_of_task(const RecordView& record, std::string_view name) {
  std::string_view value;
  for (const HeaderView& one : record.headers) {
    if (one.name == name) {
      value = one.value.view_or_empty();
    } else if (one.name == "__streams.errors.stacktrace") {
      value = {};
    }
  }
  return value;
}

// A pipeline tries each record once.
StoredDeadLetter parse_of_pipeline(const TopicPartition& partition, const RecordView& record) {
  const std::string_view reason = header_of_task(record, kTaskLetterReason);
  return {.partition = partition,
          .record = record,
          .source = source_of(record, kPipelinePrefix),
          .source_offset = header(record, "offset", kPipelinePrefix),
          .event_id = header(record, kEventId, ""),
          .session = record.key,
          .reason = reason.empty() ? dead_letter_reason_name(DeadLetterReason::kPermanent) : reason,
          .attempts = "1",
          .error_class = header(record, "exception", kPipelinePrefix),
          .error_message = header(record, "message", kPipelinePrefix),
          .is_from_pipeline = true,
          .group = header_of_task(record, kTaskLetterGroup),
          .has_stopped_pipeline = header_of_task(record, kTaskLetterStopped) == "true"};
}

StoredDeadLetter parse_of_session(const TopicPartition& partition, const RecordView& record) {
  return {.partition = partition,
          .record = record,
          .source = source_of(record, kDeadLetterPrefix),
          .source_offset = header(record, "offset"),
          .event_id = header(record, "event.id"),
          .session = record.headers.last("__session.dlq.session").value_or(record.key),
          .reason = header(record, "reason"),
          .attempts = header(record, "attempts"),
          .error_class = header(record, "error.class"),
          .error_message = header(record, "error.message"),
          .is_value_omitted = header(record, "value.omitted") == "true",
          .group = header(record, "group")};
}

StoredDeadLetter parse(const TopicPartition& partition, const RecordView& record) {
  StoredDeadLetter letter = is_from_pipeline(record) ? parse_of_pipeline(partition, record)
                                                     : parse_of_session(partition, record);
  letter.redrive_count =
      weir::internal::parse_integer<std::uint32_t>(header(record, "redrive.count")).value_or(0);
  return letter;
}

}  // namespace

Timestamp original_timestamp(const StoredDeadLetter& letter) {
  return parse_integer<Timestamp>(
             letter.is_from_pipeline ? header_of_task(letter.record, kLetterTimestamp) : "")
      .value_or(letter.record.timestamp);
}

bool has_quarantine_ticket(const StoredDeadLetter& letter) {
  return !letter.is_from_pipeline && QuarantineTicket::read(letter.record.headers).has_value();
}

Status read_to_end(Backend& log, const std::string& topic,
                   const std::function<Status(const TopicPartition&, const RecordView&)>& take) {
  WEIR_TRY_ASSIGN(const TopicDescription description, log.admin().describe_topic(topic));
  std::vector<TopicPartition> partitions;
  partitions.reserve(static_cast<std::size_t>(description.partitions));
  for (std::int32_t i = 0; i < description.partitions; ++i) {
    partitions.push_back({topic, PartitionId(i)});
  }
  // All ends first, or a redrive could read the records that fail again while it runs.
  WEIR_TRY_ASSIGN(const auto offsets, log.admin().list_partition_offsets(partitions));
  for (std::size_t i = 0; i < partitions.size(); ++i) {
    if (offsets[i].log_start < offsets[i].last_stable) {
      WEIR_TRY(read_range(log, partitions[i], offsets[i].log_start, offsets[i].last_stable,
                          [&](const RecordView& record) { return take(partitions[i], record); }));
    }
  }
  return {};
}

std::string redriven_topic_of(const std::string& topic) {
  return topic + ".redriven";
}

std::string redriven_key(const Uuid& topic_id, const TopicPartition& partition, Offset offset) {
  return fmt::format("{}/{}/{}", topic_id.to_string(), partition.partition.value(), offset.value());
}

// A remote client does not learn topic ids, so an unknown id on either side matches every id.
Result<RedrivenLetters> RedrivenLetters::read(Backend& log, const std::string& topic) {
  RedrivenLetters redriven;
  WEIR_TRY_ASSIGN(const TopicDescription letters, log.admin().describe_topic(topic));
  const std::string own_id = letters.id.to_string();
  const std::string unknown_id = Uuid().to_string();
  const auto take = [&](const TopicPartition&, const RecordView& record) -> Status {
    const ByteView key = record.key.view_or_empty();
    const ByteView id = key.substr(0, key.find('/'));
    if (!key.starts_with(kRedriveLockPrefix) &&
        (id == own_id || id == unknown_id || own_id == unknown_id)) {
      redriven.marks_.emplace(
          std::string(unknown_id).append(key.substr(id.size())),
          Mark{record.value.view_or_empty() == kMarkDiscarded,
               weir::internal::parse_integer<std::uint32_t>(header(record, kMarkChecksum, ""))});
    }
    return {};
  };
  Status read = read_to_end(log, redriven_topic_of(topic), take);
  if (!read.ok() && read.error().code() != Errc::kUnknownTopic) {
    return std::move(read).error();
  }
  return redriven;
}

std::string_view RedrivenLetters::mark_of(const TopicPartition& partition,
                                          const RecordView& letter) const {
  const auto [first, end] = marks_.equal_range(redriven_key(Uuid(), partition, letter.offset));
  for (auto found = first; found != end; ++found) {
    const Mark& mark = found->second;
    if (!mark.checksum.has_value() || *mark.checksum == record_checksum(letter)) {
      return mark.is_discarded ? kMarkDiscarded : kMarkSent;
    }
  }
  return {};
}

}  // namespace internal

bool DeadLetterFilter::matches(const StoredDeadLetter& letter) const {
  return (!session || letter.session == NullableBytes(*session)) &&
         (!reason || letter.reason == *reason) &&
         (!group || letter.group == *group ||
          (!letter.is_from_pipeline && internal::header(letter.record, "app.id") == *group)) &&
         (!error || letter.error_message == *error || letter.error_class == *error) &&
         (!record || *record == std::pair(letter.partition.partition, letter.record.offset));
}

Status read_dead_letters(Backend& log, const std::string& topic, const DeadLetterFilter& filter,
                         const TakeDeadLetter& take) {
  return internal::scan_dead_letters(log, topic, filter, take, [] { return Status(); });
}

Status internal::scan_dead_letters(Backend& log, const std::string& topic,
                                   const DeadLetterFilter& filter, const TakeDeadLetter& take,
                                   const std::function<Status()>& before_record) {
  WEIR_TRY_ASSIGN(const internal::RedrivenLetters redriven,
                  internal::RedrivenLetters::read(log, topic));
  internal::QuarantineProgress progress(log);
  return internal::read_to_end(
      log, topic, [&](const TopicPartition& partition, const RecordView& record) -> Status {
        WEIR_TRY(before_record());
        StoredDeadLetter letter = internal::parse(partition, record);
        if (!filter.matches(letter)) {
          return {};
        }
        const std::string_view mark = redriven.mark_of(partition, record);
        letter.is_discarded = mark == internal::kMarkDiscarded;
        letter.is_redriven = mark == internal::kMarkSent;
        letter.is_redriven = progress.has_run(letter) || letter.is_redriven;
        return take(letter);
      });
}

}  // namespace weir
