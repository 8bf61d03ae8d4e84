#include "tests/backend/backend_fixture.h"
#include "tests/support/captured_log.h"
#include "tests/support/key_history.h"
#include "tests/support/size_of_run.h"

#include <weir/log/consumer.h>
#include <weir/log/producer.h>
#include <weir/runtime/testing/manual_clock.h>

#include <gmock/gmock.h>

// Consumers whose topic grows.
namespace weir::backend_test::growing_consumer_test {
namespace {

using ::testing::HasSubstr;
using testing::KeyHistory;

class GrowingConsumer : public BackendFixture {
 protected:
  void SetUp() override {
    BackendFixture::SetUp();
    topic_ = create("t", 1, {{internal::kKeyHashSetting, "murmur2"}}).topic;
    producer_ = must(log::Producer::open(*backend_));
    options_.group_id = name("group");
    options_.poll_records_max = 7;
    options_.clock = &clock_;
  }
  TopicPartition at(std::int32_t partition) const { return {topic_, PartitionId(partition)}; }
  void produce(int count) {
    for (int i = 0; i < count; ++i) {
      const auto [key, value] = history_.next();
      must(producer_->send({.topic = topic_, .key = ByteView(key), .value = ByteView(value)}));
    }
    must(producer_->flush());
  }
  void grow(std::int32_t partitions) {
    must(admin().grow_topic(topic_, partitions));
    eventually([&] {
      return !must(internal::describe_growth(*backend_, topic_)).growth.is_in_progress();
    });
  }
  std::unique_ptr<log::Consumer> open() { return must(log::Consumer::open(*backend_, options_)); }
  std::size_t poll(log::Consumer& consumer) {
    const log::ConsumerRecords records = must(consumer.poll(std::chrono::milliseconds(5)));
    for (const auto& [partition, record] : records) {
      seen_[std::string(record.key.view())].emplace_back(record.value.view());
    }
    return records.count();
  }
  void read_all(const std::vector<log::Consumer*>& consumers) {
    const auto total = [](const KeyHistory::Values& values) {
      std::size_t count = 0;
      for (const auto& [key, some] : values) {
        count += some.size();
      }
      return count;
    };
    eventually([&] {
      for (log::Consumer* consumer : consumers) {
        poll(*consumer);
      }
      return total(seen_) >= total(history_.values());
    });
    EXPECT_EQ(std::exchange(seen_, {}), history_.values());
  }

  std::string topic_;
  KeyHistory history_;
  KeyHistory::Values seen_;
  testing::ManualClock clock_;  // so automatic commits are never due
  log::ConsumerOptions options_;
  std::unique_ptr<log::Producer> producer_;
};

INSTANTIATE_TEST_SUITE_P(
    , GrowingConsumer, ::testing::ValuesIn(available({"memory", "embedded", "server", "cluster"})),
    parameter_name);

TEST_P(GrowingConsumer, ReadsEachKeyInOrderAlsoAfterASeek) {
  produce(200);
  grow(2);
  produce(100);
  if (GetParam() == "memory") {
    grow(6);
    produce(100);
  }
  std::vector<TopicPartition> partitions;
  for (int i = must(admin().describe_topic(topic_)).partitions; i-- > 0;) {
    partitions.push_back(at(i));
  }
  options_.auto_offset_reset = "earliest";
  options_.auto_commit = false;
  const auto consumer = open();
  must(consumer->assign(partitions));
  read_all({consumer.get()});
  must(consumer->seek_to_beginning());
  read_all({consumer.get()});

  // A parent that is not assigned is not awaited.
  must(consumer->assign({at(1)}));
  must(consumer->seek_to_beginning());
  eventually([&] { return poll(*consumer) > 0; });
  seen_.clear();

  // The group stopped before the growth, so the new partitions continue what it was reading.
  must(consumer->commit({{at(0), {Offset(0), kNoLeaderEpoch, ""}}}));
  options_.auto_offset_reset = "latest";
  const auto successor = open();
  must(successor->assign(partitions));
  read_all({successor.get()});
}

// Two members, of which one has the only partition.
class GrowingGroup : public GrowingConsumer {
 protected:
  void join() {
    options_.session_timeout = std::chrono::seconds(6);
    parent_ = open();
    must(parent_->subscribe({topic_}));
    eventually([&] { return poll(*parent_) == 0 && !parent_->assignment().empty(); });
    must(parent_->position(at(0)));
    child_ = open();
    must(child_->subscribe({topic_}));
    eventually([&] {
      poll(*parent_);
      poll(*child_);
      const GroupDescription group = must(admin().describe_group(options_.group_id));
      return group.state == "Stable" && group.members.size() == 2;
    });
    for (int i = 0; i < 3; ++i) {
      poll(*parent_);
      poll(*child_);
    }
  }
  // The parent's owner does not read meanwhile.
  void grow_with_backlog(int backlog) {
    must(parent_->pause({at(0)}));
    produce(backlog);
    grow(2);
    produce(50);
    eventually([&] {
      poll(*parent_);
      poll(*child_);
      return !child_->assignment().empty();
    });
    ASSERT_EQ(child_->assignment(), std::vector{at(1)});
  }

  std::unique_ptr<log::Consumer> parent_;
  std::unique_ptr<log::Consumer> child_;
};

// A remote group takes seconds for each rebalance.
INSTANTIATE_TEST_SUITE_P(, GrowingGroup,
                         ::testing::ValuesIn(testing::is_full_run()
                                                 ? available({"embedded", "server", "cluster"})
                                                 : Strings{"embedded"}),
                         parameter_name);

TEST_P(GrowingGroup, AChildWaitsUntilItsParentsOwnerCommitsTheCut) {
  const testing::CapturedLog logged;
  join();
  grow_with_backlog(100);
  eventually([&] {
    poll(*child_);
    return logged.text().find("finished up to offset 100") != std::string::npos;
  });
  EXPECT_TRUE(seen_.empty());
  must(parent_->resume({at(0)}));
  read_all({child_.get(), parent_.get()});
}

TEST_P(GrowingGroup, AChildDoesNotWaitForeverForAManualCommit) {
  const testing::CapturedLog logged;
  options_.auto_commit = false;
  join();
  grow_with_backlog(100);
  for (int i = 0; i < 10; ++i) {
    EXPECT_EQ(poll(*child_), 0U);
  }
  eventually([&] {
    clock_.advance(options_.max_poll_interval);
    return poll(*child_) > 0;
  });
  EXPECT_THAT(logged.text(), HasSubstr("its keys may be out of order"));
}

TEST_P(GrowingGroup, RecordsThatTheGroupSkippedAreNotAwaited) {
  produce(30);
  options_.auto_commit = false;
  join();
  grow_with_backlog(0);
  eventually([&] {
    poll(*child_);
    return !seen_.empty();
  });
}

}  // namespace
}  // namespace weir::backend_test::growing_consumer_test
