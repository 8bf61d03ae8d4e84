#pragma once

#include <weir/runtime/json_text.h>
#include <weir/runtime/record.h>
#include <weir/runtime/types.h>

#include <string>

namespace weir::cli {

using weir::hex_text;
using weir::is_utf8;
using weir::json_bytes;
using weir::json_string;

// {"topic","partition","offset","timestamp","key","value","headers":[[name,value]]}
std::string json_record(const TopicPartition& partition, const RecordView& record);

}  // namespace weir::cli
