#include "apps/lib/export/core/dead_letters.h"

#include <weir/runtime/internal/job_record.h>
#include <weir/runtime/internal/topic_adoption.h>

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

namespace weir::exporting {
namespace {

constexpr std::string_view kFirstLetterHeader = "__streams.errors.exception";
constexpr std::string_view kLetterTimestamp = "__weir.dlq.timestamp";
constexpr std::string_view kLetterRedrives = "__session.dlq.redrive.count";

// Returns -1 if there is none.
template <class Number>
Number number_in_header(const RecordView& record, std::string_view name) {
  const ByteView text = record.headers.last(name).value_or(NullableBytes()).view_or_empty();
  Number number = -1;
  std::from_chars(text.data(), text.data() + text.size(), number);
  return number;
}

NullableBytes borrowed(const std::optional<std::string>& bytes) {
  return bytes ? NullableBytes(*bytes) : NullableBytes();
}

}  // namespace

DeadLetters::DeadLetters(Backend& log, const ExportDestination& destination,
                         const ExportOptions& options)
    : log_(log),
      source_topic_(options.topic),
      topic_(options.dead_letter_topic.empty() ? options.topic + ".export.dlq"
                                               : options.dead_letter_topic),
      group_(internal::export_group(options.topic, destination.location(options.topic))),
      accepts_redrives_(destination.accepts_redrives()) {}

std::optional<RedrivenRecord> DeadLetters::restore(const RecordView& letter) {
  RedrivenRecord record;
  record.partition =
      PartitionId(number_in_header<std::int32_t>(letter, "__streams.errors.partition"));
  record.offset = Offset(number_in_header<std::int64_t>(letter, "__streams.errors.offset"));
  if (record.partition.value() < 0 || record.offset < Offset(0)) {
    return std::nullopt;
  }
  record.timestamp = number_in_header<Timestamp>(letter, kLetterTimestamp);
  record.redrives = number_in_header<std::int64_t>(letter, kLetterRedrives);
  record.key = letter.key.to_owned();
  record.value = letter.value.to_owned();
  Headers before;
  for (const HeaderView& header : letter.headers) {
    if (header.name == kFirstLetterHeader) {
      record.headers = before;
    }
    before.add(header.name, header.value);
  }
  return record;
}

void DeadLetters::add(PartitionId partition, const RecordView& record, const Error& reason,
                      std::int64_t redrives) {
  Headers headers(record.headers);
  headers.add(kFirstLetterHeader, errc_name(reason.code()));
  headers.add("__streams.errors.message", ByteView(reason.message()));
  headers.add("__streams.errors.stacktrace", ByteView(reason.to_string()));
  headers.add("__streams.errors.topic", ByteView(source_topic_));
  headers.add("__streams.errors.partition", ByteView(std::to_string(partition.value())));
  headers.add("__streams.errors.offset", ByteView(std::to_string(record.offset.value())));
  headers.add(kLetterTimestamp, ByteView(std::to_string(record.timestamp)));
  headers.add("__weir.dlq.group", ByteView(group_));
  headers.add("__weir.dlq.redrivable", ByteView(accepts_redrives_ ? "true" : "false"));
  if (redrives > 0) {
    headers.add(kLetterRedrives, ByteView(std::to_string(redrives)));
  }
  waiting_bytes_ += record.key.size() + record.value.size() + headers.view().encoded().size();
  // The topic may refuse a timestamp in the future.
  const Timestamp time = std::min(record.timestamp, system_clock().now());
  waiting_.push_back({{partition, record.offset},
                      record.key.to_owned(),
                      record.value.to_owned(),
                      time,
                      std::move(headers)});
}

bool DeadLetters::is_full() const {
  constexpr std::size_t kWaitingBytesMax = 16U << 20U;
  return waiting_bytes_ >= kWaitingBytesMax;
}

Status DeadLetters::flush() {
  if (waiting_.empty()) {
    return {};
  }
  if (Status sent = send_all(); !sent.ok()) {
    sink_.reset();
    return std::move(sent).error().with_context(fmt::format("dead-letter topic {}", topic_));
  }
  for (const Letter& letter : waiting_) {
    sent_.insert(letter.source);
  }
  discard();
  return {};
}

void DeadLetters::discard() {
  waiting_.clear();
  waiting_bytes_ = 0;
}

// The topic keeps its records, and has room for the source's largest ones plus the headers.
Status DeadLetters::create_topic() {
  const Result<TopicDescription> existing = log_.admin().describe_topic(topic_);
  TopicConfig config = internal::keeping_all_records();
  if (existing.ok()) {
    return internal::adopt_topic(log_.admin(), topic_, config, internal::Adoption::kCorrect);
  }
  if (existing.error().code() != Errc::kUnknownTopic) {
    return existing.status();
  }
  WEIR_TRY_ASSIGN(TopicDescription source, log_.admin().describe_topic(source_topic_));
  constexpr std::int64_t kHeaderRoom = 64 << 10;
  std::int64_t bytes_max = 1 << 20;
  const std::string& configured = source.config["max.message.bytes"];
  std::from_chars(configured.data(), configured.data() + configured.size(), bytes_max);
  bytes_max = std::min<std::int64_t>(bytes_max + kHeaderRoom, INT32_MAX);
  config["max.message.bytes"] = std::to_string(bytes_max);
  return internal::create_or_adopt_topic(log_.admin(), {topic_, 1, config},
                                         internal::Adoption::kCorrect);
}

Status DeadLetters::send_all() {
  if (sink_ == nullptr) {
    WEIR_TRY(create_topic());
    SinkOptions options;
    options.delivery_timeout = std::chrono::minutes(1);
    WEIR_TRY_ASSIGN(sink_, log_.make_sink(options));
  }
  WEIR_TRY_ASSIGN(const SinkTopicInfo target, sink_->open_topic(topic_));
  for (const Letter& letter : waiting_) {
    if (!sent_.contains(letter.source)) {
      const RecordRef record{borrowed(letter.key), borrowed(letter.value), letter.timestamp,
                             letter.headers.view()};
      const PartitionId partition(letter.source.first.value() % target.partitions);
      WEIR_TRY(sink_->send(target.handle, partition, {&record, 1}));
    }
  }
  return sink_->flush().status();
}

}  // namespace weir::exporting
