#include "tests/backend/backend_fixture.h"

#include <weir/log/consumer.h>
#include <weir/log/sender.h>

#include <algorithm>
#include <thread>

namespace weir::backend_test {

class BackendContract : public BackendFixture {};
INSTANTIATE_TEST_SUITE_P(, BackendContract,
                         ::testing::ValuesIn(available({"memory", "embedded", "server", "cluster",
                                                        "kafka"})),
                         parameter_name);

TEST_P(BackendContract, CreatesGrowsAndDeletesTopics) {
  const TopicPartition first = create("t", 2, {{"weir.durability", "fsync"}});
  const TopicPartition third{first.topic, PartitionId(2)};
  EXPECT_TRUE(fails(admin().create_topic({first.topic, 1, {}}), Errc::kTopicExists));
  EXPECT_TRUE(fails(admin().create_topic({"a b", 1, {}}), Errc::kInvalidTopic));
  EXPECT_EQ(std::ranges::count(must(admin().list_topics()), first.topic, &TopicDescription::name),
            1);
  EXPECT_TRUE(fails(admin().offsets(third), Errc::kUnknownTopic));
  const auto sink = must(backend_->make_sink({}));
  must(send(*sink, first, {"a"}));

  EXPECT_TRUE(fails(admin().grow_topic(first.topic, 2), Errc::kInvalidArgument));
  must(admin().grow_topic(first.topic, 3));
  must(send(*sink, third, {"b"}));
  EXPECT_EQ(must(sink->flush()).size(), 2U);
  EXPECT_EQ(read(third), Strings{"b"});

  must(admin().delete_topic(first.topic));
  EXPECT_TRUE(fails(sink->open_topic(first.topic), Errc::kUnknownTopic));
  EXPECT_TRUE(fails(admin().describe_topic(first.topic), Errc::kUnknownTopic, first.topic));
  EXPECT_TRUE(fails(admin().offsets(first), Errc::kUnknownTopic));
}

TEST_P(BackendContract, AltersOnlyTheNamedSettings) {
  const std::string topic =
      create("t", 1, {{"retention.ms", "900000"}, {"segment.ms", "800000"}}).topic;
  must(admin().alter_topic(topic, {{"cleanup.policy", "compact"}}, {"segment.ms"}));
  EXPECT_EQ(must(admin().describe_topic(topic)).config,
            (TopicConfig{{"cleanup.policy", "compact"}, {"retention.ms", "900000"}}));
  const auto settings = must(admin().topic_settings(topic));
  const auto policy = std::ranges::find(settings, "cleanup.policy", &TopicSetting::name);
  ASSERT_NE(policy, settings.end());
  EXPECT_EQ(policy->source, SettingSource::kTopic);
}

TEST_P(BackendContract, KeepsNullsHeadersAndTimestamps) {
  const TopicPartition partition = create("t");
  Headers headers;
  headers.add("h", ByteView("\0\xff", 2));
  headers.add("h", {});
  headers.add("", ByteView());
  const std::string large(700'000, 'x');
  const std::vector<RecordRef> sent = {
      {{}, ByteView(), 5, {}}, {ByteView(), {}, 9, headers.view()}, record(large, 7)};
  const auto sink = must(backend_->make_sink({}));
  must(sink->send(must(sink->open_topic(partition.topic)).handle, partition.partition, sent));
  EXPECT_EQ(must(sink->flush()).at(0).end_offset, Offset(3));
  EXPECT_TRUE(must(sink->flush()).empty());

  auto source = source_of({partition});
  std::vector<RecordBlock> blocks;
  eventually([&] {
    std::ranges::move(must(source->poll(std::chrono::seconds(1))), std::back_inserter(blocks));
    return source->position(0) == Offset(3);
  });
  source.reset();  // blocks outlive their source
  std::size_t count = 0;
  for (const RecordBlock& block : blocks) {
    for (const RecordView& got : block.records) {
      const RecordRef& want = sent.at(count++);
      EXPECT_TRUE(got.key == want.key && got.value == want.value) << count;
      EXPECT_EQ(got.timestamp, want.timestamp);
      EXPECT_EQ(got.headers.encoded(), want.headers.encoded());
    }
  }
  EXPECT_EQ(count, 3U);
  EXPECT_EQ(must(admin().offset_for_time(partition, 6)), Offset(1));
  EXPECT_EQ(must(admin().offset_for_time(partition, 10)), std::nullopt);
}

TEST_P(BackendContract, ReportsAPositionOutsideTheLog) {
  const TopicPartition partition = create("t", 2);
  write(partition, {"a", "b", "c"});
  must(admin().delete_records(partition, Offset(2)));
  EXPECT_TRUE(fails(admin().delete_records(partition, Offset(4)), Errc::kOffsetOutOfRange));
  const auto offsets = must(admin().list_partition_offsets(
      std::vector<TopicPartition>{{partition.topic, PartitionId(1)}, partition}));
  EXPECT_EQ(offsets.at(0).high_watermark, Offset(0));
  EXPECT_EQ(offsets.at(1).log_start, Offset(2));
  EXPECT_EQ(offsets.at(1).high_watermark, Offset(3));
  EXPECT_EQ(must(admin().list_high_watermarks(
                std::vector<TopicPartition>{{partition.topic, PartitionId(1)}, partition})),
            (std::vector{Offset(0), Offset(3)}));

  const auto source = source_of({partition});
  EXPECT_TRUE(fails(first_error(*source), Errc::kOffsetOutOfRange));
  must(source->seek(0, Offset(9)));
  EXPECT_TRUE(fails(first_error(*source), Errc::kOffsetOutOfRange));
  must(source->seek(0, Offset(2)));
  EXPECT_EQ(drain(*source), Strings{"c"});
}

TEST_P(BackendContract, PausesSeeksAndReassignsWithoutLoss) {
  const TopicPartition first = create("t", 2);
  const TopicPartition second{first.topic, PartitionId(1)};
  const Strings values = numbers(20'000, 100);
  write(first, values);
  write(second, values);
  const auto source =
      source_of({first, second}, {.poll_bytes_max = 100'000, .partition_bytes_max = 100'000});
  must(source->poll(Duration::zero()));
  must(source->seek(0, Offset(0)));
  must(source->seek(1, Offset(0)));
  source->pause(0);
  EXPECT_TRUE(drain(*source, 1) == values);
  EXPECT_EQ(source->position(0), Offset(0));
  source->resume(0);
  EXPECT_TRUE(drain(*source, 0) == values);

  must(source->assign({second}));
  must(source->seek(0, Offset(19'999)));
  EXPECT_EQ(drain(*source), Strings{values.back()});
  const std::jthread waker([&] { source->wakeup(); });
  EXPECT_TRUE(must(source->poll(std::chrono::hours(1))).empty());
}

TEST_P(BackendContract, FollowsATopicFromCreationToDeletion) {
  const auto source = source_of({{name("t"), PartitionId(0)}});
  EXPECT_TRUE(must(source->poll(std::chrono::milliseconds(50))).empty());
  write(create("t"), {"a"});
  Strings values;
  eventually([&] {  // the source can reach the end of the new topic before the record is written
    values = drain(*source);
    return !values.empty();
  });
  EXPECT_EQ(values, Strings{"a"});
  must(admin().delete_topic(name("t")));
  EXPECT_TRUE(fails(first_error(*source), Errc::kUnknownTopic));
}

// The client of a server does not see the topic missing, which crashed librdkafka 2.8.
TEST_P(BackendContract, SurvivesATopicThatIsCreatedAgainAndAgain) {
  for (const std::string& value : numbers(GetParam() == "server" ? 12 : 2)) {
    const TopicPartition partition = create("t");
    write(partition, {value});
    EXPECT_EQ(read(partition), Strings{value});
    must((GetParam() == "server" ? served_->admin() : admin()).delete_topic(partition.topic));
  }
}

TEST_P(BackendContract, CommitsAllOffsetsOrNone) {
  const TopicPartition first = create("t", 2);
  const std::vector<TopicPartition> both = {{first.topic, PartitionId(1)}, first};
  const auto group = must(backend_->make_group(name("group")));
  const auto stored = offset_at(first, 7, std::string(4096, 'm'));
  must(group->commit(stored));
  auto rejected = offset_at(both[0], 1, std::string(4097, 'm'));
  rejected.push_back(offset_at(first, 8).front());
  EXPECT_TRUE(fails(group->commit(rejected), Errc::kInvalidArgument));
  rejected[0] = offset_at({name("missing"), PartitionId(0)}, 1).front();
  EXPECT_TRUE(fails(group->commit(rejected), Errc::kUnknownTopic));

  const auto committed = must(group->committed(both));
  EXPECT_EQ(committed.at(0), std::nullopt);
  EXPECT_EQ(committed.at(1), stored[0].second);
  EXPECT_EQ(must(admin().group_offsets(name("group"))), stored);
  EXPECT_EQ(std::ranges::count(must(admin().list_groups()), name("group")), 1);
  must(admin().delete_group_offsets(name("group"), both));
  EXPECT_TRUE(must(admin().group_offsets(name("group"))).empty());
}

TEST_P(BackendContract, ProducerReportsEachOffset) {
  const TopicPartition partition = create("t");
  const auto producer = must(log::Producer::open(*backend_));
  const Strings values = numbers(20'000);
  Strings offsets;
  for (const std::string& value : values) {
    must(producer->send({partition.topic, {}, {}, ByteView(value), 5, {}}, [&](const auto& sent) {
      offsets.push_back(std::to_string(must(sent).offset.value()));
    }));
  }
  must(producer->flush());
  EXPECT_TRUE(offsets == values);
  EXPECT_TRUE(read(partition) == values);
  const std::string large(2'000'000, 'x');
  EXPECT_TRUE(fails(producer->send({partition.topic, {}, {}, ByteView(large), 5, {}}),
                    Errc::kRecordTooLarge));
  EXPECT_TRUE(fails(producer->send({name("missing"), {}, {}, {}, 5, {}}), Errc::kUnknownTopic));
  EXPECT_TRUE(
      fails(producer->send({partition.topic, PartitionId(1), {}, {}, 5, {}}), Errc::kUnknownTopic));
  EXPECT_EQ(must(producer->send_sync({partition.topic, {}, {}, {}, 6, {}})).timestamp, 6);
  must(producer->close());
  EXPECT_TRUE(fails(producer->send({partition.topic, {}, {}, {}, 5, {}}), Errc::kClosed));
}

TEST_P(BackendContract, ConsumerReadsWhatASenderWroteInOrder) {
  const TopicPartition partition = create("t");
  const auto sender = must(log::Sender::open(*backend_));
  const Strings values = numbers(500);
  for (const std::string& value : values) {
    must(sender->send({partition.topic, {}, ByteView("session"), ByteView(value), 5, {}}));
  }
  must(sender->close());

  log::ConsumerOptions options;
  options.group_id = name("group");
  options.auto_offset_reset = "earliest";
  const auto consumer = must(log::Consumer::open(*backend_, options));
  must(consumer->subscribe({partition.topic}));
  Strings got;
  eventually([&] {
    const auto records = must(consumer->poll(std::chrono::milliseconds(50)));
    for (const auto& batch : records.batches()) {
      for (const RecordView& view : batch.records) {
        got.emplace_back(view.value.view());
      }
    }
    return got.size() >= values.size();
  });
  EXPECT_EQ(got, values);
  EXPECT_EQ(must(consumer->offsets_for_times({{partition, 1}})).at(partition).value().timestamp, 5);
  must(consumer->commit());
  must(consumer->close());
  EXPECT_EQ(must(admin().group_offsets(name("group"))).at(0).second.offset, Offset(500));
}

}  // namespace weir::backend_test
