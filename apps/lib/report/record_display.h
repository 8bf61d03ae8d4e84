#pragma once

#include "apps/lib/report/field_decoder.h"

#include <weir/runtime/record.h>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace weir::report {

struct RecordFormats {
  std::string key = "auto";
  std::string value = "auto";
  std::size_t field_bytes_max = kFieldBytesDefault;
  std::size_t headers_max = 100;
  internal::OutputType recorded = {};  // for a format that is "auto"
  std::string topic = {};              // see FieldDecoder::use_topic()
};

// A record matches if it meets both conditions.
struct RecordFilter {
  std::optional<std::string> key = {};
  std::string contains = {};  // empty: any record
  bool in_key = true;
  bool in_value = true;
  bool in_headers = true;
};

struct ShownRecord {
  std::int32_t partition = 0;
  Offset offset;
  Timestamp timestamp = kNoTimestamp;
  std::optional<Field> key = {};
  std::optional<Field> value = {};
  std::vector<std::pair<std::string, std::optional<Field>>> headers = {};
  std::size_t headers_omitted = 0;

  std::size_t text_bytes() const;
};

Json shown_record_json(const ShownRecord& record);

// Decodes and searches the records of one topic.
// Threading: confined to its owner.
class RecordDisplay {
 public:
  // `registry` may be null; otherwise it outlives this object.
  RecordDisplay(const RecordFormats& formats, SchemaRegistry* registry);

  // Errors: an outage of the registry, without which the answer is not known.
  Result<bool> matches(const RecordFilter& filter, const RecordView& record);
  ShownRecord show(std::int32_t partition, const RecordView& record);
  // As FieldDecoder::registry_failure().
  const Status& registry_failure() const;

 private:
  bool contains(const RecordFilter& filter, const RecordView& record);

  RecordFormats formats_;
  FieldDecoder keys_;
  FieldDecoder values_;
  FieldDecoder headers_;
};

}  // namespace weir::report
