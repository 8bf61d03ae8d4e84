#include "log/client/embedded/embedded_source.h"
#include "tests/log/directory/directory_on_disk.h"

#include <gtest/gtest.h>

namespace weir::log::test::read_only_follower_test {
namespace {

using Offsets = std::vector<std::int64_t>;

// Follows a topic whose three records were written by a process that has exited.
class ReadOnlyFollower : public ::testing::Test {
 protected:
  void SetUp() override {
    writer_.open();
    writer_.create({{"segment.bytes", "200"}});
    writer_.send(3);
    writer_.close();
    LogDirectoryOptions options = writer_.options();
    options.read_only = true;
    reader_ = LogDirectory::open("data", options).value();
    source_ = std::make_unique<EmbeddedSource>(*reader_, SourceOptions());
    ASSERT_TRUE(source_->assign({kLines}).ok());
    ASSERT_EQ(read_from(0), (Offsets{0, 1, 2}));
    writer_.open();
  }

  // The next writer does not open the partition, so it publishes nothing about it.
  void replace_writer() {
    writer_.close();
    writer_.open();
  }

  Offsets read_from(std::int64_t offset) {
    EXPECT_TRUE(source_->seek(0, Offset(offset)).ok());
    error_.reset();
    Offsets offsets;
    for (int poll = 0; poll < 20; ++poll) {
      const std::vector<RecordBlock> blocks = source_->poll(Duration::zero()).value();
      for (const RecordBlock& block : blocks) {
        if (!block.status.ok()) {
          error_ = block.status.error().code();
        }
        for (const RecordView& record : block.records) {
          offsets.push_back(record.offset.value());
        }
      }
    }
    return offsets;
  }

  Directory writer_;
  std::unique_ptr<LogDirectory> reader_;
  std::unique_ptr<EmbeddedSource> source_;
  std::optional<Errc> error_;
};

TEST_F(ReadOnlyFollower, SeesRecordsOfAWriterThatRanBetweenTwoPolls) {
  writer_.send(2);
  replace_writer();

  EXPECT_EQ(read_from(3), (Offsets{3, 4}));
}

TEST_F(ReadOnlyFollower, ReportsADeletedTopic) {
  ASSERT_TRUE(writer_.log->delete_topic(kLines.topic).ok());

  EXPECT_EQ(read_from(3), Offsets());
  EXPECT_EQ(error_, Errc::kUnknownTopic);
}

TEST_F(ReadOnlyFollower, ReportsARecreatedTopicAndThenReadsTheNewOne) {
  ASSERT_TRUE(writer_.log->delete_topic(kLines.topic).ok());
  writer_.create();
  writer_.send(1);
  replace_writer();

  EXPECT_EQ(read_from(3), Offsets());
  EXPECT_EQ(error_, Errc::kUnknownTopic);
  EXPECT_EQ(read_from(0), Offsets{0});
  EXPECT_EQ(error_, std::nullopt);
}

TEST_F(ReadOnlyFollower, ReadsAnAddedPartition) {
  const TopicPartition added{kLines.topic, PartitionId(1)};
  ASSERT_TRUE(source_->assign({added}).ok());
  ASSERT_EQ(read_from(0), Offsets());
  ASSERT_TRUE(writer_.log->grow_topic(kLines.topic, 2, OrderedGrowth::kRefuse).ok());
  ASSERT_TRUE(writer_.log->partition_for_append(added).value()->append(make_batch(2, 5)).ok());
  replace_writer();

  EXPECT_EQ(read_from(0), (Offsets{0, 1}));
  EXPECT_EQ(reader_->describe_topic(kLines.topic).value().partitions, 2);
}

TEST_F(ReadOnlyFollower, DoesNotTakeDeletedRecordsForLostOnes) {
  ASSERT_TRUE(writer_.log->delete_records(kLines, Offset(2)).ok());
  replace_writer();

  EXPECT_EQ(read_from(0), Offsets());
  EXPECT_EQ(error_, Errc::kOffsetOutOfRange);
}

TEST_F(ReadOnlyFollower, SkipsNothingAfterCompactionMergedItsSegments) {
  const TopicConfig merging{{"cleanup.policy", "compact"}, {"segment.bytes", "100000"}};
  ASSERT_TRUE(writer_.log->alter_topic(kLines.topic, merging, {}).ok());
  ASSERT_TRUE(writer_.log->compact_topic(kLines.topic).ok());
  writer_.send(1);

  EXPECT_EQ(read_from(1), (Offsets{1, 2, 3}));
}

TEST_F(ReadOnlyFollower, ReportsARemovedDataDirectory) {
  writer_.close();
  ASSERT_TRUE(remove_tree(writer_.disk, "data").ok());

  const auto polled = source_->poll(Duration::zero());

  ASSERT_FALSE(polled.ok());
  EXPECT_EQ(polled.error().code(), Errc::kNotFound);
}

}  // namespace
}  // namespace weir::log::test::read_only_follower_test
