// ProducerOptions::stops_at_failure in both producers.
#include "tests/support/log_fixture.h"

#include <weir/log/producer.h>
#include <weir/runtime/testing/memory_backend.h>

#include <gtest/gtest.h>

#include <atomic>
#include <latch>

namespace weir::log::stopping_producer_test {
namespace {

using testing::MemoryBackend;
using testing::MemoryFileSystem;
using Values = std::vector<std::string>;

// The parameter tells whether it is the producer of a directory.
class StoppingProducer : public ::testing::TestWithParam<bool> {
 protected:
  void open(std::function<bool()> may_resume = {}) {
    ProducerOptions options;
    options.batch_size = 0;
    options.stops_at_failure = true;
    options.may_resume = std::move(may_resume);
    if (GetParam()) {
      directory_.open();
    }
    Backend& backend = GetParam() ? static_cast<Backend&>(*directory_.log) : memory_;
    ASSERT_TRUE(backend.admin().create_topic({"lines", 1, {}}).ok());
    producer = Producer::open(backend, options).value();
  }

  // The next record does not fit, but later ones would.
  void fail_next_write() {
    const Error full(Errc::kNoSpace, "the disk is full");
    if (!GetParam()) {
      memory_.fail_next(MemoryBackend::FaultPoint::kSend, full);
      return;
    }
    directory_.files->set_fault(
        [full](MemoryFileSystem::Operation operation, const std::string& path) {
          return operation == MemoryFileSystem::Operation::kWrite && path.contains("lines-0")
                     ? Status(full)
                     : Status();
        });
  }

  Status send(ByteView value, Producer::Callback done = {}) const {
    Status sent = producer->send({"lines", {}, {}, value, kNoTimestamp, {}}, std::move(done));
    directory_.files->set_fault(nullptr);  // a directory's producer has appended by now
    return sent;
  }

  Values stored() {
    if (GetParam()) {
      return directory_.read("lines");
    }
    Values values;
    for (const MemoryBackend::OwnedRecord& record : memory_.records({"lines", PartitionId(0)})) {
      values.push_back(record.value.value_or(""));
    }
    return values;
  }

 private:
  testing::LogFixture directory_;
  MemoryBackend memory_{directory_.clock};

 public:
  std::unique_ptr<Producer> producer;
};

INSTANTIATE_TEST_SUITE_P(On, StoppingProducer, ::testing::Bool(),
                         [](const auto& test) { return test.param ? "directory" : "sink"; });

TEST_P(StoppingProducer, StoresAPrefix) {
  open();
  // The producer's thread waits in this callback, so that the later records queue up.
  std::latch is_stored(1);
  std::latch is_queued(1);
  ASSERT_TRUE(send("a", [&](const Result<RecordMetadata>& /*answer*/) {
                is_stored.count_down();
                is_queued.wait();
              }).ok());
  is_stored.wait();
  fail_next_write();
  std::atomic<int> failed{0};
  int accepted = 0;
  for (const char* value : {"b", "c", "d"}) {
    const auto count = [&failed](const Result<RecordMetadata>& answer) {
      failed += answer.ok() ? 0 : 1;
    };
    accepted += send(value, count).ok() ? 1 : 0;
  }
  is_queued.count_down();

  EXPECT_EQ(producer->flush().error().code(), Errc::kNoSpace);
  EXPECT_EQ(failed.load(), accepted);
  EXPECT_EQ(send("e").error().code(), Errc::kNoSpace);
  EXPECT_EQ(producer->flush().error().code(), Errc::kNoSpace);
  EXPECT_EQ(stored(), Values{"a"});
}

TEST_P(StoppingProducer, ResumesIfItsOwnerAgrees) {
  open([] { return true; });
  fail_next_write();
  ASSERT_TRUE(send("a").ok());
  EXPECT_EQ(producer->flush().error().code(), Errc::kNoSpace);

  ASSERT_TRUE(send("b").ok());
  EXPECT_TRUE(producer->flush().ok());
  EXPECT_EQ(stored(), Values{"b"});
}

}  // namespace
}  // namespace weir::log::stopping_producer_test
