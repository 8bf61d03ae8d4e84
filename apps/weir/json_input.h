#pragma once

#include <weir/runtime/record.h>

#include <optional>
#include <string>
#include <string_view>

namespace weir::cli {

struct JsonInputRecord {
  std::optional<std::string> key;
  std::optional<std::string> value;
  std::optional<PartitionId> partition;
  Timestamp timestamp = kNoTimestamp;
  Headers headers;
};

// Parses a line in the format of `consume -o json` or `kcat -J`. Errors: kInvalidRecord.
Result<JsonInputRecord> parse_json_record(std::string_view line);

}  // namespace weir::cli
