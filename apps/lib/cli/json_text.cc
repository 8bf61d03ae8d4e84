#include "apps/lib/cli/json_text.h"

#include <fmt/format.h>

namespace weir::cli {

std::string json_record(const TopicPartition& partition, const RecordView& record) {
  std::string headers;
  for (const HeaderView& header : record.headers) {
    headers += fmt::format("{}[{},{}]", headers.empty() ? "" : ",", json_bytes(header.name),
                           json_bytes(header.value));
  }
  return fmt::format(
      R"({{"topic":{},"partition":{},"offset":{},"timestamp":{},"key":{},"value":{},"headers":[{}]}})",
      json_string(partition.topic), partition.partition.value(), record.offset.value(),
      record.timestamp, json_bytes(record.key), json_bytes(record.value), headers);
}

}  // namespace weir::cli
