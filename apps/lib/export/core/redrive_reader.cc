#include "apps/lib/export/core/redrive_reader.h"

#include "apps/lib/export/core/newer_records.h"

#include <weir/runtime/crc32c.h>
#include <weir/runtime/internal/history.h>
#include <weir/runtime/internal/job_record.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>

namespace weir::exporting {
namespace {

constexpr std::size_t kRedrivenBytesMax = 16U << 20U;
constexpr Duration kUnlikelyRedriveInterval = std::chrono::minutes(1);

// Two redrives of one record differ only in their headers.
std::uint32_t checksum_with_headers(const RecordView& record) {
  return crc32c_extend(internal::record_checksum(record), record.headers.encoded());
}

}  // namespace

RedriveReader::RedriveReader(Backend& log, const ExportDestination& destination,
                             const ExportOptions& options, Delivery& delivery)
    : log_(log),
      destination_(destination),
      options_(options),
      delivery_(delivery),
      topic_(fmt::format("{}-{}-redrive",
                         internal::export_group(options.topic, destination.location(options.topic)),
                         options.topic)) {}

Status RedriveReader::start(const internal::GrownTopic& source) {
  is_checked_ = false;
  return catch_up(source);
}

Status RedriveReader::pass_all() {
  WEIR_TRY(list_offsets());
  Positions positions(offsets_.size(), {Offset(0), Offset(0)});
  Scanner scanner(log_, Scanner::Isolation::kCommitted);
  for (bool has_more = true; has_more;) {
    WEIR_TRY_ASSIGN(const std::vector<RedrivenRecord> records, read(scanner, positions));
    has_more = !records.empty();
  }
  return positions.empty() ? Status() : delivery_.redrive(topic_, {}, positions);
}

Status RedriveReader::catch_up_if_due(const internal::GrownTopic& source) {
  const bool is_due = options_.on_error == ExportErrorPolicy::kDeadLetter || !offsets_.empty() ||
                      system_clock().monotonic() - looked_at_ >= kUnlikelyRedriveInterval;
  return options_.follow && is_due ? catch_up(source) : Status();
}

Status RedriveReader::list_offsets() {
  constexpr std::size_t kTopicNameMax = 249;
  offsets_.clear();
  looked_at_ = system_clock().monotonic();
  if (!destination_.accepts_redrives() || topic_.size() > kTopicNameMax) {
    return {};
  }
  const Result<TopicDescription> found = log_.admin().describe_topic(topic_);
  if (!found.ok()) {
    // An export needs no permission for the topic before a redrive.
    const Errc code = found.error().code();
    return code == Errc::kUnknownTopic || code == Errc::kUnauthorized ? Status() : found.status();
  }
  std::vector<TopicPartition> partitions(static_cast<std::size_t>(found->partitions));
  for (std::size_t i = 0; i < partitions.size(); ++i) {
    partitions[i] = partition(i);
  }
  auto offsets = log_.admin().list_partition_offsets(partitions);
  if (!offsets.ok() && offsets.error().code() == Errc::kUnknownTopic) {
    return {};  // it is being created or deleted
  }
  WEIR_TRY_ASSIGN(offsets_, std::move(offsets));
  return {};
}

Status RedriveReader::catch_up(const internal::GrownTopic& source) {
  WEIR_TRY(list_offsets());
  const auto& stored = delivery_.position().redriven;
  Positions positions = stored.contains(topic_) ? stored.at(topic_) : Positions();
  positions.resize(std::max(positions.size(), offsets_.size()), {Offset(0), Offset(0)});
  Positions committed = positions;
  Scanner scanner(log_, Scanner::Isolation::kCommitted);
  for (std::size_t i = 0; i < offsets_.size(); ++i) {
    if (!is_checked_ || positions[i].next != offsets_[i].last_stable) {
      WEIR_TRY(check_position(scanner, i, positions[i]));
    }
  }
  is_checked_ = !offsets_.empty();
  for (; !offsets_.empty(); committed = positions) {
    if (options_.stop.stop_requested()) {
      return Error(Errc::kClosed, "the export was stopped");
    }
    WEIR_TRY_ASSIGN(std::vector<RedrivenRecord> records, read(scanner, positions));
    if (records.empty() && positions == committed) {
      break;
    }
    // No transaction of the destination stays open during the search.
    WEIR_TRY(delivery_.commit());
    if (destination_.applies_tombstones()) {
      WEIR_TRY(find_newer_records(log_, options_, source, delivery_.position(), records));
    }
    WEIR_TRY(delivery_.redrive(topic_, records, positions));
    WEIR_TRY(delivery_.commit());
  }
  return {};
}

Status RedriveReader::check_position(Scanner& scanner, std::size_t index,
                                     ExportPosition::Partition& at) {
  const PartitionOffsets& log = offsets_[index];
  bool is_same = at.next <= std::max(log.log_end, log.high_watermark);
  if (Offset next = at.last; is_same && at.last >= log.log_start) {
    is_same = false;
    WEIR_TRY(scanner.scan(partition(index), next, at.last.next(), [&](const RecordView& record) {
      is_same = checksum_with_headers(record) == at.last_checksum;
      return false;
    }));
  }
  if (!is_same) {
    const std::string problem =
        fmt::format("{} was recreated or restored after its records were exported to {}",
                    partition(index).to_string(), destination_.name());
    if (!options_.accept_new_topic) {
      return Error(Errc::kOffsetOutOfRange,
                   problem + "; export all records that it has now with --accept-new-topic");
    }
    WEIR_WARN("{}; exporting it from its start", problem);
    at = {log.log_start, Offset(0)};
  }
  if (at.next < log.log_start) {
    WEIR_WARN("offsets {} to {} of {} were deleted before they were exported to {}",
              at.next.value(), log.log_start.value() - 1, partition(index).to_string(),
              destination_.name());
    at.next = log.log_start;
  }
  if (!options_.follow && log.last_stable < log.high_watermark) {
    WEIR_WARN("{} has an unfinished redrive, which is left for the next export",
              partition(index).to_string());
  }
  return {};
}

Result<std::vector<RedrivenRecord>> RedriveReader::read(Scanner& scanner, Positions& positions) {
  std::vector<RedrivenRecord> records;
  std::size_t bytes = 0;
  for (std::size_t i = 0; i < offsets_.size() && bytes < kRedrivenBytesMax; ++i) {
    ExportPosition::Partition& at = positions[i];
    const auto take = [&](const RecordView& letter) {
      at.last = letter.offset;
      at.last_checksum = checksum_with_headers(letter);
      std::optional<RedrivenRecord> record = DeadLetters::restore(letter);
      if (!record) {
        WEIR_WARN("offset {} of {} is skipped, because no redrive wrote it", letter.offset.value(),
                  partition(i).to_string());
        return true;
      }
      record->redrive_partition = i;
      record->passed = {at.last.next(), Offset(0), at.last, at.last_checksum};
      record->fate = is_unread(*record) ? RedrivenRecord::Fate::kUnread : record->fate;
      records.push_back(*std::move(record));
      bytes += letter.key.size() + letter.value.size() + letter.headers.encoded().size();
      return bytes < kRedrivenBytesMax;
    };
    WEIR_TRY(scanner.scan(partition(i), at.next, offsets_[i].last_stable, take));
  }
  return records;
}

bool RedriveReader::is_unread(const RedrivenRecord& record) const {
  const Positions& source = delivery_.position().partitions;
  const auto index = static_cast<std::size_t>(record.partition.value());
  return index < source.size() && record.offset >= source[index].next;
}

}  // namespace weir::exporting
