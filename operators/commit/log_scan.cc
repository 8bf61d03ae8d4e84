#include "operators/commit/log_scan.h"

#include <weir/runtime/internal/partition_scanner.h>

#include <algorithm>
#include <chrono>
#include <unordered_map>

namespace weir::internal {
namespace {

Result<bool> stop_at_first(PartitionId /*partition*/, const RecordView& /*record*/) {
  return false;
}

// No record may be missing, and only a stall limits the time.
Result<bool> scan_whole(Backend& log, const TopicPartition& partition, Offset from, Offset end,
                        PartitionScanner::Isolation isolation, const RecordVisitor& visit) {
  // By default, an abandoned transaction blocks readers for a minute.
  const std::chrono::seconds stall(isolation == PartitionScanner::Isolation::kSettled ? 90 : 30);
  Result<bool> more = true;
  WEIR_TRY(PartitionScanner(log, isolation, {stall, Duration::max(), false})
               .scan(partition, from, end, [&](const RecordView& record) {
                 more = visit(partition.partition, record);
                 return more.ok() && *more;
               }));
  return more;
}

}  // namespace

Result<std::optional<TopicDescription>> describe_if_exists(Admin& admin, const std::string& topic) {
  Result<TopicDescription> found = admin.describe_topic(topic);
  if (found.ok()) {
    return std::optional(std::move(found).value());
  }
  if (found.error().code() == Errc::kUnknownTopic) {
    return std::optional<TopicDescription>();
  }
  return std::move(found).error();
}

Result<bool> scan_committed(Backend& log, const TopicPartition& partition, Offset from,
                            const RecordVisitor& visit) {
  WEIR_TRY_ASSIGN(const PartitionOffsets offsets, log.admin().offsets(partition));
  return scan_whole(log, partition, std::max(from, offsets.log_start), offsets.last_stable,
                    PartitionScanner::Isolation::kCommitted, visit);
}

Status read_range(Backend& log, const TopicPartition& partition, Offset from, Offset end,
                  const std::function<Status(const RecordView&)>& take) {
  const auto visit = [&](PartitionId /*partition*/, const RecordView& record) -> Result<bool> {
    WEIR_TRY(take(record));
    return true;
  };
  return scan_whole(log, partition, from, end, PartitionScanner::Isolation::kSettled, visit)
      .status();
}

Result<bool> scan_topic(Backend& log, const std::string& topic, const std::vector<Offset>& from,
                        const RecordVisitor& visit) {
  std::int32_t p = 0;
  for (const Offset start : from) {
    if (Result<bool> more = scan_committed(log, {topic, PartitionId(p++)}, start, visit);
        !more.ok() || !*more) {
      return more;
    }
  }
  return true;
}

Result<bool> scan_live_partition(Backend& log, const TopicPartition& changelog, Offset from,
                                 const RecordVisitor& visit) {
  std::unordered_map<std::string, Offset> last;
  const auto index = [&](PartitionId /*partition*/, const RecordView& record) -> Result<bool> {
    if (record.key.is_null()) {
      return true;
    }
    if (record.value.is_null()) {
      last.erase(std::string(record.key.view()));
    } else {
      last[std::string(record.key.view())] = record.offset;
    }
    return true;
  };
  WEIR_TRY(scan_committed(log, changelog, from, index).status());
  return scan_committed(log, changelog, from, [&](PartitionId partition, const RecordView& record) {
    const auto found = last.find(std::string(record.key.view_or_empty()));
    return found != last.end() && found->second == record.offset ? visit(partition, record)
                                                                 : Result<bool>(true);
  });
}

Result<bool> scan_live_entries(Backend& log, const std::string& changelog,
                               const RecordVisitor& visit) {
  WEIR_TRY_ASSIGN(const auto topic, describe_if_exists(log.admin(), changelog));
  for (std::int32_t p = 0; topic && p < topic->partitions; ++p) {
    if (Result<bool> more = scan_live_partition(log, {changelog, PartitionId(p)}, Offset(0), visit);
        !more.ok() || !*more) {
      return more;
    }
  }
  return true;
}

Result<bool> has_live_entries(Backend& log, const std::string& changelog) {
  WEIR_TRY_ASSIGN(const bool is_empty, scan_live_entries(log, changelog, stop_at_first));
  return !is_empty;
}

Result<std::vector<Offset>> resume_offsets(Admin& admin, const std::string& group,
                                           const std::string& topic, UncommittedStart uncommitted) {
  WEIR_TRY_ASSIGN(const auto found, describe_if_exists(admin, topic));
  std::vector<Offset> offsets;
  for (std::int32_t p = 0; found && p < found->partitions; ++p) {
    WEIR_TRY_ASSIGN(const PartitionOffsets log, admin.offsets({topic, PartitionId(p)}));
    offsets.push_back(uncommitted == UncommittedStart::kLatest ? log.high_watermark
                                                               : log.log_start);
  }
  if (group.empty()) {
    return offsets;
  }
  WEIR_TRY_ASSIGN(const std::vector<PartitionOffset> commits, admin.group_offsets(group));
  for (const auto& [partition, committed] : commits) {
    const auto index = static_cast<std::size_t>(partition.partition.value());
    if (partition.topic == topic && index < offsets.size()) {
      offsets[index] = committed.offset;
    }
  }
  return offsets;
}

Result<bool> has_unread_records(Backend& log, const std::string& group, const std::string& topic) {
  WEIR_TRY_ASSIGN(const std::vector<Offset> from,
                  resume_offsets(log.admin(), group, topic, UncommittedStart::kEarliest));
  WEIR_TRY_ASSIGN(const bool is_read, scan_topic(log, topic, from, stop_at_first));
  return !is_read;
}

}  // namespace weir::internal
