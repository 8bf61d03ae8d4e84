#pragma once

#include "apps/lib/report/json.h"

#include <weir/runtime/backend.h>
#include <weir/state/schemas/record_converter.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace weir::report {

struct NewRecord {
  std::optional<std::string> key = {};
  std::optional<std::string> value = {};
  Headers headers = {};
  std::optional<std::int32_t> partition = {};  // none: by the key, as Kafka's Java producer
  Timestamp timestamp = kNoTimestamp;          // none: now
};

struct WrittenRecord {
  TopicPartition partition;
  Offset offset;
};

// The bytes of a field that a user has typed. The format is "text", "json", "hex" or a number's.
// Errors: kInvalidArgument.
Result<std::string> encode_field(std::string_view format, std::string_view text);

// The bytes of JSON under the latest schema of the topic's subject. It registers nothing.
// Errors: kInvalidArgument, the registry's.
Result<std::string> encode_with_schema(const std::shared_ptr<SchemaRegistry>& registry,
                                       std::string_view topic, RecordPart part,
                                       std::string_view json);

// Errors: kInvalidArgument for a topic that only the log or the schema registry may write.
Status check_user_topic(std::string_view topic);

// Returns once the record is acknowledged by all in-sync replicas.
// Errors: kUnknownTopic, those of check_user_topic() and of a sink.
Result<WrittenRecord> write_record(Backend& log, const std::string& topic, const NewRecord& record);

Json written_record_json(const WrittenRecord& written);

}  // namespace weir::report
