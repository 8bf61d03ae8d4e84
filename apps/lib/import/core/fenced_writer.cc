#include "apps/lib/import/core/fenced_writer.h"

#include <weir/runtime/internal/partition_scanner.h>
#include <weir/runtime/internal/topic_adoption.h>

#include <fmt/format.h>

namespace weir::importing {
namespace {

// A topic that has records may be another's, which compaction would damage.
Status prepare_position_topic(Admin& admin, const std::string& name) {
  const TopicSpec spec{name, 1, {{"cleanup.policy", "compact"}, {"segment.bytes", "4194304"}}};
  const Result<TopicDescription> topic = admin.describe_topic(name);
  if (!topic.ok() && topic.error().code() == Errc::kUnknownTopic) {
    return internal::create_or_adopt_topic(admin, spec, internal::Adoption::kRequire);
  }
  WEIR_TRY(topic.status());
  bool has_records = false;
  for (std::int32_t p = 0; p < topic->partitions && !has_records; ++p) {
    WEIR_TRY_ASSIGN(const PartitionOffsets at, admin.offsets({name, PartitionId(p)}));
    has_records = at.high_watermark > Offset(0);
  }
  if (!has_records) {
    return internal::adopt_topic(admin, name, spec.config, internal::Adoption::kRequire);
  }
  WEIR_TRY_ASSIGN(const auto review,
                  internal::SettingsReview::read(admin, name, internal::Adoption::kWarn));
  if (review.actual().find("cleanup.policy").value_or("compact") != "compact") {
    return Error(Errc::kInvalidArgument,
                 fmt::format("topic {} cannot hold a position because it does not have "
                             "cleanup.policy=compact; alter it, or choose another name",
                             name));
  }
  return {};
}

}  // namespace

Result<std::optional<StoredPosition>> load_position(Backend& log, const PositionPlace& place,
                                                    OpenTransactions open) {
  using Scanner = internal::PartitionScanner;
  const TopicPartition partition{place.topic, PartitionId(0)};
  WEIR_TRY_ASSIGN(const PartitionOffsets at, log.admin().offsets(partition));
  const bool waits = open == OpenTransactions::kAwait;
  std::optional<StoredPosition> found;
  const std::string amendment_key = place.amendment_key();
  Offset next = at.log_start;
  WEIR_TRY(Scanner(log, waits ? Scanner::Isolation::kSettled : Scanner::Isolation::kCommitted,
                   {.stall_max = std::chrono::seconds(90), .time_max = Duration::max()})
               .scan(partition, next, waits ? at.high_watermark : at.last_stable,
                     [&](const RecordView& record) {
                       if (record.key.view_or_empty() == place.key) {
                         found = {std::string(record.value.view_or_empty()), record.timestamp};
                       } else if (found && record.key.view_or_empty() == amendment_key) {
                         found->amendment = record.value.view_or_empty();
                       }
                       return true;
                     }));
  return found && found->text.empty() ? std::nullopt : found;
}

Result<std::unique_ptr<FencedWriter>> FencedWriter::open(Backend& log, PositionPlace place,
                                                         const SinkOptions& options) {
  WEIR_TRY(prepare_position_topic(log.admin(), place.topic));
  std::unique_ptr<FencedWriter> writer(new FencedWriter(std::move(place)));
  WEIR_TRY_ASSIGN(writer->sink_, log.make_sink(options));
  WEIR_TRY_ASSIGN(writer->positions_, writer->sink_->open_topic(writer->place_.topic));
  WEIR_TRY(writer->sink_->begin());
  writer->in_transaction_ = true;
  return writer;
}

FencedWriter::~FencedWriter() {
  if (in_transaction_) {
    sink_->end(false).status().ignore("the next writer or the timeout resolves the transaction");
  }
}

Status FencedWriter::write(SinkTopic topic, PartitionId partition, const RecordRef& record) {
  WEIR_TRY(failure_);
  WEIR_TRY(sink_->check(topic, partition, record));
  failure_ = send(topic, partition, record);
  return failure_;
}

Status FencedWriter::commit_as(std::string_view key, std::string_view text) {
  if (failure_.ok()) {
    failure_ = try_commit(key, text);
  }
  return failure_;
}

Status FencedWriter::send(SinkTopic topic, PartitionId partition, const RecordRef& record) {
  if (!in_transaction_) {
    WEIR_TRY(sink_->begin());
    in_transaction_ = true;
  }
  return sink_->send(topic, partition, {&record, 1});
}

Status FencedWriter::try_commit(std::string_view key, std::string_view text) {
  WEIR_TRY(
      send(positions_.handle, PartitionId(0), {ByteView(key), ByteView(text), kNoTimestamp, {}}));
  WEIR_TRY_ASSIGN(const TransactionOutcome outcome, sink_->end(true));
  in_transaction_ = false;
  if (outcome == TransactionOutcome::kFenced) {
    return Error(Errc::kFenced, "the transaction was fenced");
  }
  if (outcome != TransactionOutcome::kCommitted) {
    return Error(Errc::kTimedOut, "the target did not confirm the transaction");
  }
  return {};
}

}  // namespace weir::importing
