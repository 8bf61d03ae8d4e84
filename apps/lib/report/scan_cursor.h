#pragma once

#include "apps/lib/report/merged_reader.h"

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace weir::report {

// Where a scan begins in each partition.
struct ScanStart {
  enum class Kind : std::uint8_t { kEarliest, kLatest, kOffset, kTime, kTailTime };
  Kind kind = Kind::kLatest;
  std::int64_t value = 0;  // an offset or a timestamp, not negative

  // Reads "earliest", "latest", "offset:N" or "time:T". Errors: kInvalidArgument.
  static Result<ScanStart> parse(std::string_view text);
};

// A record that a scan has seen. A remote log has no topic ids, but if another record is at this
// offset, the topic has been created again.
struct ScanAnchor {
  std::int32_t partition = 0;
  Offset offset;
  std::uint32_t checksum = 0;

  static ScanAnchor of(std::int32_t partition, const RecordView& record);
};

// The whole state of a scan between two requests.
struct ScanCursor {
  ScanOrder order = ScanOrder::kNewestFirst;
  bool read_committed = true;
  bool has_all_partitions = true;
  ScanStart start = {};
  std::uint64_t topic_id = 0;  // its last 64 bits; 0 if it is unknown
  std::optional<ScanAnchor> anchor = {};
  // By partition: the next offset, or for kNewestFirst the end of what is left. kNoOffset if `start`
  // has not been resolved yet.
  std::map<std::int32_t, Offset> positions = {};

  // Digits, letters and dots.
  std::string encode(std::string_view topic) const;
  // Errors: kInvalidArgument if the text is damaged or belongs to another topic.
  static Result<ScanCursor> decode(std::string_view topic, std::string_view text);
};

}  // namespace weir::report
