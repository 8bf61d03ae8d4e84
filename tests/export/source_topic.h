#pragma once

#include "tests/support/succeeds.h"

#include <weir/runtime/testing/memory_backend.h>

#include <gtest/gtest.h>

#include <string>

namespace weir::testing {

// The topic "t" in a log of its own.
class SourceTopic {
 public:
  explicit SourceTopic(std::int32_t partitions) { create(partitions); }

  void create(std::int32_t partitions) {
    ASSERT_TRUE(succeeds(log.admin().create_topic({"t", partitions, {}}).status()));
  }
  void send(std::int32_t partition, const std::string& value, Timestamp timestamp = 1000) {
    const std::unique_ptr<RecordSink> sink = log.make_sink({}).value();
    const RecordRef record{ByteView("k"), ByteView(value), timestamp, {}};
    ASSERT_TRUE(
        succeeds(sink->send(sink->open_topic("t")->handle, PartitionId(partition), {&record, 1})));
    ASSERT_TRUE(succeeds(sink->flush().status()));
  }

  MemoryBackend log{system_clock()};
};

}  // namespace weir::testing
