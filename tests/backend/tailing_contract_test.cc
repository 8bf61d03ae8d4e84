#include "tests/backend/backend_fixture.h"

// A reader that has caught up with a partition before the next record is written.

namespace weir::backend_test {

class TailingContract : public BackendFixture {
 protected:
  // A remote source is at the end before the broker's empty response arrives, so this waits longer
  // than a fetch does.
  static void idle_at_end(RecordSource& source) {
    const MonotonicTime end = system_clock().monotonic() + std::chrono::milliseconds(250);
    eventually([&] {
      EXPECT_EQ(drain(source), Strings{});
      return system_clock().monotonic() >= end;
    });
  }
  static Strings read_to(RecordSource& source, Offset end) {
    Strings values;
    eventually([&] {
      std::ranges::move(drain(source), std::back_inserter(values));
      return source.position(0) >= end;
    });
    return values;
  }
};
INSTANTIATE_TEST_SUITE_P(, TailingContract,
                         ::testing::ValuesIn(available({"embedded", "server", "cluster", "kafka"})),
                         parameter_name);

TEST_P(TailingContract, ReadsEachRecordThatIsWrittenAfterItReachedTheEnd) {
  const TopicPartition partition = create("t");
  const auto source = source_of({partition});
  const auto sink = must(backend_->make_sink({}));
  Offset end(0);
  for (const Strings& values : {Strings{"a"}, Strings{"b"}, Strings{"c", "d", "e"}}) {
    idle_at_end(*source);
    ASSERT_EQ(source->position(0), end);
    must(send(*sink, partition, values));
    end = must(sink->flush()).at(0).end_offset;
    EXPECT_EQ(read_to(*source, end), values);
  }
}

TEST_P(TailingContract, PassesMarkersAndAbortedRecordsButNoCommittedRecord) {
  const TopicPartition partition = create("t");
  const auto source = source_of({partition}, {.read_committed = true});
  const auto sink = transactional_sink();
  std::int64_t end = 0;
  for (const bool commit : {true, false, true}) {
    must(sink->begin());
    must(send(*sink, partition, {"value"}));
    must(sink->flush());
    idle_at_end(*source);
    ASSERT_EQ(source->position(0), Offset(end));
    must(sink->end(commit));
    end += 2;  // the record and the marker
    EXPECT_EQ(read_to(*source, Offset(end)), commit ? Strings{"value"} : Strings{});
  }
}

}  // namespace weir::backend_test
