#pragma once

#include <weir/runtime/backend.h>

#include <functional>
#include <optional>
#include <string>
#include <vector>

// Blocking reads of committed records. Transaction markers and aborted records are never visited.

namespace weir::internal {

// Returns false to stop the scan.
using RecordVisitor = std::function<Result<bool>(PartitionId, const RecordView&)>;

// nullopt if the topic does not exist.
Result<std::optional<TopicDescription>> describe_if_exists(Admin& admin, const std::string& topic);

// Visits the records from `from` (or the log start) to the current last stable offset. Returns false
// if the visitor stopped. Errors: the log's and the visitor's; kTimedOut if the log stalls.
Result<bool> scan_committed(Backend& log, const TopicPartition& partition, Offset from,
                            const RecordVisitor& visit);
// Visits the committed records of [from, end), and waits for open transactions. Errors: the same.
Status read_range(Backend& log, const TopicPartition& partition, Offset from, Offset end,
                  const std::function<Status(const RecordView&)>& take);
// Like scan_committed() for every partition, starting at `from[partition]`.
Result<bool> scan_topic(Backend& log, const std::string& topic, const std::vector<Offset>& from,
                        const RecordVisitor& visit);
// Visits the last record of each key in each partition of a changelog, unless it is a tombstone.
// Bounds: holds the keys of one partition in memory.
Result<bool> scan_live_entries(Backend& log, const std::string& changelog,
                               const RecordVisitor& visit);
// The same for the records of one partition from an offset on.
Result<bool> scan_live_partition(Backend& log, const TopicPartition& changelog, Offset from,
                                 const RecordVisitor& visit);

Result<bool> has_live_entries(Backend& log, const std::string& changelog);

enum class UncommittedStart { kEarliest, kLatest };
inline UncommittedStart uncommitted_start(const std::string& auto_offset_reset) {
  return auto_offset_reset == "latest" ? UncommittedStart::kLatest : UncommittedStart::kEarliest;
}

// The offset at which `group` (empty: a new group) resumes each partition. Empty if the topic does not exist.
Result<std::vector<Offset>> resume_offsets(Admin& admin, const std::string& group,
                                           const std::string& topic, UncommittedStart uncommitted);
Result<bool> has_unread_records(Backend& log, const std::string& group, const std::string& topic);

}  // namespace weir::internal
