#pragma once

#include "apps/lib/report/record_display.h"
#include "apps/lib/report/scan_plan.h"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace weir::report {

struct RecordQuery {
  std::string topic;
  ScanCursor cursor = {};  // of an earlier page, or one without resolved positions
  RecordFilter filter = {};
  RecordFormats formats = {};
  // A page ends at the first of these limits.
  std::size_t records_max = 50;
  std::uint64_t scanned_bytes_max = 32U << 20U;
  Duration time_max = std::chrono::seconds(1);  // from its first record
};

struct ScannedRange {
  OffsetRange range;
  Offset log_start;
  Offset end;
};

struct RecordPage {
  std::string topic;
  ScanOrder order = ScanOrder::kNewestFirst;
  std::vector<ShownRecord> records = {};
  std::uint64_t scanned_records = 0;
  std::uint64_t scanned_bytes = 0;
  std::vector<ScannedRange> ranges = {};
  bool is_complete = false;
  std::string next = {};
  std::string tail = {};  // continues behind a first newest-first page; otherwise empty
  std::vector<ScanNotice> notices = {};
};

Json record_page_json(const RecordPage& page);

// One page of a topic's records. It joins no group and writes nothing.
//
// Errors:    kUnknownTopic, kInvalidArgument, kClosed (cancelled), the log's and the registry's. A
//            partition that cannot be read is a notice of the page instead.
// Bounds:    those of the query, and 4 MiB of text plus one record.
// Threading: confined to its owner.
class RecordScan {
 public:
  // Reads the page. `environment` outlives the result.
  static Result<std::unique_ptr<RecordScan>> read(const ScanEnvironment& environment,
                                                  RecordQuery query);

  // Whether the page is empty because an oldest-first scan has reached the end.
  bool may_wait() const;
  // Continues until a record matches. It ends early if there is something to report.
  Status wait(Duration timeout);
  RecordPage take_page();

 private:
  RecordScan(const ScanEnvironment& environment, RecordQuery query);

  Status start();
  Status plan_again();
  Status read_available();
  bool is_full() const;
  bool has_unreadable_partition() const;
  bool has_topic_changed() const;

  const ScanEnvironment& environment_;
  RecordQuery query_;
  RecordDisplay display_;
  std::unique_ptr<RecordSource> source_;
  std::optional<ScanPlan> plan_;
  std::optional<MergedReader> reader_;
  RecordPage page_;
  std::size_t text_bytes_ = 0;
};

// Calls `take` with the record at an offset.
// Errors: kNotFound (says why there is none), kUnknownTopic, the log's and those of `take`.
Status read_record(const ScanEnvironment& environment, const TopicPartition& partition,
                   Offset offset, bool read_committed,
                   const std::function<Status(const RecordView&)>& take);

}  // namespace weir::report
