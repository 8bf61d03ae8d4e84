#pragma once

#include "tests/streams_cases/case_file.h"
#include "tests/streams_cases/values.h"

#include <weir/operators/testing/topology_test_driver.h>
#include <weir/runtime/record.h>

#include <string>

// Records as the case files write them: [topic,key,value,timestamp(,headers)].

namespace weir::streams_cases {

struct InputRecord {
  std::string topic;
  MaybeBytes key;
  MaybeBytes value;
  Timestamp timestamp = kNoTimestamp;
  Headers headers;

  RecordRef view() const;
};
// Errors: kInvalidArgument (not one of `topics`), those of encode().
Result<InputRecord> input_record(const Json& line, const TopicSerdes& topics);

Json line_of(const testing::RawTestRecord& record, Json key, Json value);
// Replaces the texts of Java's errors in the headers of these lines, as line_of() does with ours.
Json without_error_texts(Json records);
// Shortened for a message.
std::string shown(const Json& value);

}  // namespace weir::streams_cases
