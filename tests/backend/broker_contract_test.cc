#include "tests/backend/backend_fixture.h"

#include <weir/log/consumer.h>
#include <weir/log/lag.h>
#include <weir/log/producer.h>

#include <algorithm>

namespace weir::backend_test {

// Transactions, groups of several members and topic limits, which MemoryBackend does not have.
class BrokerContract : public BackendFixture {
 protected:
  static GroupOptions cooperative() {
    GroupOptions options;
    options.client_id = "client";
    options.assignors = {"cooperative-sticky"};
    return options;
  }
};
INSTANTIATE_TEST_SUITE_P(, BrokerContract,
                         ::testing::ValuesIn(available({"embedded", "server", "cluster", "kafka"})),
                         parameter_name);

TEST_P(BrokerContract, RejectsOnlyTheBadRecord) {
  const TopicPartition partition = create("t", 1,
                                          {{"cleanup.policy", "compact"},
                                           {"max.message.bytes", "2000"},
                                           {"message.timestamp.after.max.ms", "1000"}});
  const auto sink = must(backend_->make_sink({}));
  const SinkTopic topic = must(sink->open_topic(partition.topic)).handle;
  must(send(*sink, partition, numbers(100, 100)));
  EXPECT_TRUE(
      fails(send(*sink, partition, numbers(1, 2000)), Errc::kRecordTooLarge, "max.message.bytes"));
  EXPECT_TRUE(fails(sink->check(topic, partition.partition, {}), Errc::kInvalidRecord));
  EXPECT_TRUE(fails(sink->check(topic, partition.partition, record("", INT64_MAX)),
                    Errc::kInvalidTimestamp));
  EXPECT_EQ(must(sink->flush()).at(0).end_offset, Offset(100));
  EXPECT_TRUE(fails(admin().alter_topic(partition.topic, {{"no.such", "1"}}, {}),
                    Errc::kInvalidConfig, "no.such"));
}

TEST_P(BrokerContract, CompressesWithEveryCodec) {
  const TopicPartition partition = create("t", 1, {{"max.message.bytes", "20000"}});
  const std::string value(100'000, 'x');
  for (const Codec codec : {Codec::kGzip, Codec::kSnappy, Codec::kLz4, Codec::kZstd}) {
    SinkOptions options;
    options.compression.codec = codec;
    const auto sink = must(backend_->make_sink(options));
    must(send(*sink, partition, {value}));
    must(sink->flush());
  }
  EXPECT_TRUE(read(partition) == Strings(4, value));
}

TEST_P(BrokerContract, ShowsRecordsAndOffsetsOnlyAfterTheCommit) {
  const TopicPartition partition = create("t");
  const auto group = must(backend_->make_group(name("group")));
  const auto sink = transactional_sink();
  EXPECT_TRUE(fails(send(*sink, partition, {"early"}), Errc::kInvalidArgument));
  must(sink->begin());
  must(send(*sink, partition, {"kept"}));
  must(sink->flush());
  must(sink->send_offsets(offset_at(partition, 1, "m"), group->metadata()));
  EXPECT_EQ(must(admin().offsets(partition)).last_stable, Offset(0));
  EXPECT_EQ(drain(*source_of({partition})), Strings{"kept"});
  EXPECT_EQ(drain(*source_of({partition}, {.read_committed_topics = {partition.topic}})),
            Strings{});
  EXPECT_TRUE(fails(group->committed_stable({&partition, 1}), Errc::kUnstableOffset));
  EXPECT_EQ(must(group->committed({&partition, 1})).at(0), std::nullopt);
  EXPECT_EQ(must(sink->end(true)), TransactionOutcome::kCommitted);

  must(sink->begin());
  must(send(*sink, partition, {"aborted"}));
  must(sink->flush());
  EXPECT_EQ(must(sink->end(false)), TransactionOutcome::kAborted);
  EXPECT_EQ(read(partition), Strings{"kept"});
  EXPECT_EQ(must(group->committed_stable({&partition, 1})).at(0).value().metadata, "m");
  EXPECT_EQ(must(log::lag_between(*backend_, partition, Offset(1), Offset(4))), 0);
}

TEST_P(BrokerContract, ATimeLookupLooksPastATransactionMarker) {
  const TopicPartition partition = create("t");
  const auto sink = transactional_sink();
  must(sink->begin());
  must(send(*sink, partition, {"at time 1000"}));
  EXPECT_EQ(must(sink->end(true)), TransactionOutcome::kCommitted);
  EXPECT_EQ(read(partition).size(), 1U);  // the marker at offset 1 has the current time
  const auto consumer = must(log::Consumer::open(*backend_, {}));
  EXPECT_FALSE(must(consumer->offsets_for_times({{partition, 2000}})).at(partition).has_value());

  const std::string large(5000, 'x');  // too large to be fetched with the marker
  must(must(log::Producer::open(*backend_))
           ->send_sync({partition.topic, {}, {}, ByteView(large), 3000, {}}));
  const auto found = must(consumer->offsets_for_times({{partition, 2000}})).at(partition);
  ASSERT_TRUE(found.has_value());
  EXPECT_EQ(found->offset, Offset(2));
  EXPECT_EQ(found->timestamp, 3000);
}

TEST_P(BrokerContract, ANewSinkFencesTheOldOne) {
  const TopicPartition partition = create("t");
  const auto old_sink = transactional_sink();
  must(old_sink->begin());
  must(send(*old_sink, partition, {"old"}));
  must(old_sink->flush());
  const auto new_sink = transactional_sink();
  EXPECT_EQ(must(old_sink->end(true)), TransactionOutcome::kFenced);
  EXPECT_TRUE(fails(old_sink->begin(), Errc::kFenced));
  must(new_sink->begin());
  must(send(*new_sink, partition, {"new"}));
  EXPECT_EQ(must(new_sink->end(true)), TransactionOutcome::kCommitted);
  EXPECT_EQ(read(partition), Strings{"new"});
}

TEST_P(BrokerContract, ProducerCannotCommitAnIncompleteTransaction) {
  const TopicPartition partition = create("t");
  log::ProducerOptions options;
  options.transactional_id = name("tx");
  const auto producer = must(log::Producer::open(*backend_, options));
  EXPECT_TRUE(fails(producer->begin_transaction(), Errc::kInvalidArgument));
  must(producer->init_transactions());
  must(producer->begin_transaction());
  must(producer->send({partition.topic, {}, {}, ByteView("aborted"), 5, {}}));
  EXPECT_FALSE(producer->send({name("missing"), {}, {}, {}, 5, {}}).ok());
  EXPECT_TRUE(fails(producer->commit_transaction(), Errc::kUnknownTopic));
  must(producer->abort_transaction());
  must(producer->begin_transaction());
  must(producer->send({partition.topic, {}, {}, ByteView("kept"), 5, {}}));
  must(producer->send_offsets_to_transaction(offset_at(partition, 3), {name("group"), -1, ""}));
  must(producer->commit_transaction());
  EXPECT_EQ(read(partition), Strings{"kept"});
  eventually([&] { return must(admin().group_offsets(name("group"))) == offset_at(partition, 3); });
}

TEST_P(BrokerContract, HandsPartitionsOverAndFencesTheOldGeneration) {
  const TopicPartition partition = create("t", 4);
  const auto sink = transactional_sink();
  const auto first = join(partition.topic, cooperative());
  eventually([&] { return first->owns(4); });
  const GroupMetadata stale = first->group->metadata();
  first->before_revoke = [&](const TopicPartition& revoked) {
    must(sink->begin());
    must(sink->send_offsets(offset_at(revoked, 5), first->group->metadata()));
    EXPECT_EQ(must(sink->end(true)), TransactionOutcome::kCommitted);
  };
  const auto second = join(partition.topic, cooperative());
  eventually([&] {
    const bool has_share = second->owns(2);
    return first->owns(2) && has_share;
  });
  eventually([&] { return must(admin().group_offsets(name("group"))).size() == 2; });
  const GroupDescription description = must(admin().describe_group(name("group")));
  EXPECT_EQ(description.state, "Stable");
  EXPECT_EQ(description.members.at(1).client_id, "client");
  EXPECT_EQ(description.members.at(1).partitions.size(), 2U);
  EXPECT_EQ(
      std::ranges::count(description.members, stale.member_id, &GroupMemberDescription::member_id),
      1);
  EXPECT_TRUE(fails(admin().delete_group(name("group")), Errc::kLocked));

  must(sink->begin());
  EXPECT_TRUE(fails(sink->send_offsets(offset_at(partition, 9), stale), Errc::kFenced));
  EXPECT_EQ(must(sink->end(false)), TransactionOutcome::kAborted);
  first->before_revoke(partition);  // the sink still works

  must(second->group->leave());
  eventually([&] { return first->owns(4); });
  EXPECT_EQ(first->lost, 0U);
}

TEST_P(BrokerContract, AMemberLeavesAndJoinsAgain) {
  const TopicPartition partition = create("t");
  EXPECT_TRUE(fails(admin().describe_group(name("group")), Errc::kNotFound));
  GroupOptions options = cooperative();
  // Longer than eventually() waits, so that only leave() can empty the group.
  options.session_timeout = options.max_poll_interval = std::chrono::minutes(5);
  const auto member = join(partition.topic, options);
  // A client that leaves during its JoinGroup request may remain a member until its session ends.
  eventually([&] { return member->owns(1); });
  must(member->group->leave());
  member->owned.clear();
  must(member->group->join({partition.topic}, "", *member));
  eventually([&] { return member->owns(1); });
  must(member->group->commit(offset_at(partition, 1)));
  must(member->group->leave());
  // The coordinator may see the deletion before the LeaveGroup request.
  Status deleted;
  eventually([&] {
    deleted = admin().delete_group(name("group"));
    return !fails(deleted, Errc::kLocked);
  });
  must(deleted);
  EXPECT_TRUE(fails(admin().delete_group(name("group")), Errc::kNotFound));
}

TEST_P(BrokerContract, AStaticMemberReplacesItsPredecessor) {
  const TopicPartition partition = create("t");
  GroupOptions options = cooperative();
  options.instance_id = "instance";
  const auto first = join(partition.topic, options);
  eventually([&] { return first->owns(1); });
  const auto second = join(partition.topic, options);
  eventually([&] { return second->owns(1); });
  eventually([&] { return static_cast<bool>(fails(first->group->poll(), Errc::kFenced)); });
}

}  // namespace weir::backend_test
