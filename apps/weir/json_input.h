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
  // For a schema: the field as JSON, or decodedKey and decodedValue if the line has them.
  std::optional<std::string> key_json;
  std::optional<std::string> value_json;
};

enum class JsonFieldForms { kBytes, kBytesAndJson };

// Parses a line in the format of `consume -o json` or `kcat -J`. Errors: kInvalidRecord.
Result<JsonInputRecord> parse_json_record(std::string_view line, JsonFieldForms forms);

}  // namespace weir::cli
