#include "tests/backend/backend_fixture.h"
#include "tests/support/key_history.h"
#include "tests/support/size_of_run.h"

#include <weir/log/producer.h>
#include <weir/log/sender.h>
#include <weir/runtime/internal/keyed_sink.h>

#include <algorithm>

// Writers whose topic grows.
namespace weir::backend_test::growing_writers_test {
namespace {

using internal::KeyedTopic;
using internal::KeyHash;
using internal::KeyLayout;
using testing::KeyHistory;

class GrowingWriters : public BackendFixture {
 protected:
  std::string create_keyed(const std::string& suffix, const char* hash = "murmur2") {
    return create(suffix, 2, {{internal::kKeyHashSetting, hash}}).topic;
  }
  // It refuses misplaced keys, which a remote writer then places again.
  std::string create_ordered(const std::string& suffix, int partitions = 2) {
    return create(suffix, partitions,
                  {{internal::kKeyHashSetting, "murmur2"}, {"weir.ordered", "true"}})
        .topic;
  }
  bool is_growing(const std::string& topic) {
    return must(internal::describe_growth(*backend_, topic)).growth.is_in_progress();
  }
  void grow_and_wait(const Strings& topics) {
    for (const std::string& topic : topics) {
      must(admin().grow_topic(topic, 6));
    }
    for (const std::string& topic : topics) {
      eventually([&] { return !is_growing(topic); });
    }
  }
  template <class Writer>
  static Status send_keys(Writer& writer, const std::string& topic, KeyHistory& history,
                          int count = KeyHistory::kKeys) {
    for (int i = 0; i < count; ++i) {
      const auto [key, value] = history.next();
      WEIR_TRY(writer.send({.topic = topic, .key = ByteView(key), .value = ByteView(value)}));
    }
    return {};
  }
  // Places the keys by `layout`, however old that is.
  Status send_placed(RecordSink& sink, const KeyedTopic& topic, const KeyLayout& layout,
                     KeyHistory& history, int count) const {
    for (int i = 0; i < count; ++i) {
      const auto [key, value] = history.next();
      Headers headers;
      headers.add("value", ByteView(value));
      const RecordRef record{ByteView(key), ByteView(value), placed_at_, headers.view()};
      WEIR_TRY(sink.send(topic.info().handle, layout.place(ByteView(key)), {&record, 1}));
    }
    return {};
  }

  const Timestamp placed_at_ = system_clock().now() - 3'600'000;
};

INSTANTIATE_TEST_SUITE_P(
    , GrowingWriters, ::testing::ValuesIn(available({"memory", "embedded", "server", "cluster"})),
    parameter_name);

TEST_P(GrowingWriters, BusyProducersKeepEachKeyInOrder) {
  const Strings topics = {create_keyed("producer", "crc32"), create_keyed("sender"),
                          create_keyed("transactions")};
  std::vector<KeyHistory> histories(topics.size());
  const auto producer = must(log::Producer::open(*backend_));
  const auto sender = must(log::Sender::open(*backend_));
  log::ProducerOptions options;
  options.transactional_id = name("id");
  const auto transactional = must(log::Producer::open(*backend_, options));
  must(transactional->init_transactions());
  const auto send_round = [&] {
    must(send_keys(*producer, topics[0], histories[0]));
    must(send_keys(*sender, topics[1], histories[1]));
  };
  send_round();
  must(producer->flush());
  must(sender->flush());
  // Its records in the parents do not keep the growth from ending.
  must(transactional->begin_transaction());
  must(send_keys(*transactional, topics[2], histories[2]));
  must(transactional->flush());

  for (const std::string& topic : topics) {
    must(admin().grow_topic(topic, 6));
  }
  int rounds = 0;
  eventually([&] {
    if (rounds++ < 40) {
      send_round();
    }
    return std::ranges::none_of(topics, [&](const std::string& t) { return is_growing(t); });
  });
  send_round();
  // Refreshes the backend's count, which a slow machine may not have done yet.
  must(KeyedTopic::open(*must(backend_->make_sink({})), topics[2]));
  must(send_keys(*transactional, topics[2], histories[2]));
  must(transactional->commit_transaction());
  must(producer->flush());
  must(sender->flush());
  histories[0].expect_in(*backend_, topics[0], KeyHash::kCrc32);
  histories[1].expect_in(*backend_, topics[1]);
  histories[2].expect_in(*backend_, topics[2]);
}

// The batches are small, so that later ones are in flight when the first is refused.
TEST_P(GrowingWriters, PausedWritersLoseAndRepeatNothing) {
  // With several parents, a stalled server could close the connection before it has answered all.
  const int parents = backend_->is_shared() && !testing::is_full_run() ? 1 : 2;
  const Strings topics = {create_ordered("plain", parents), create_ordered("transactional")};
  std::vector<KeyHistory> histories(topics.size());
  const auto plain = must(backend_->make_sink({.batch_bytes = 200}));
  const auto atomic =
      must(backend_->make_sink({.batch_bytes = 200, .transactional_id = name("id")}));
  const KeyedTopic first = must(KeyedTopic::open(*plain, topics[0]));
  const KeyedTopic second = must(KeyedTopic::open(*atomic, topics[1]));
  const KeyLayout old = must(first.layout());
  must(send_placed(*plain, first, old, histories[0], 50));
  must(atomic->begin());
  must(send_placed(*atomic, second, old, histories[1], 50));
  must(atomic->end(true));
  grow_and_wait(topics);

  must(send_placed(*plain, first, old, histories[0], 500));
  must(send_placed(*plain, first, must(first.layout()), histories[0], 50));
  must(plain->flush());
  histories[0].expect_in(*backend_, topics[0]);
  KeyHistory::read(*backend_, topics[0], [&](PartitionId /*partition*/, const RecordView& record) {
    EXPECT_EQ(record.timestamp, placed_at_);
    ASSERT_EQ(record.headers.count(), 1U);
    EXPECT_EQ((*record.headers.begin()).value.view(), record.value.view());
  });

  for (int attempt = 0;; ++attempt) {
    ASSERT_LT(attempt, backend_->is_shared() ? 3 : 1);
    KeyHistory tried = histories[1];
    must(atomic->begin());
    Status done =
        send_placed(*atomic, second, attempt == 0 ? old : must(second.layout()), tried, 500);
    done = done.ok() ? atomic->end(true).status() : done;
    if (done.ok()) {
      tried.expect_in(*backend_, topics[1]);
      break;
    }
    ASSERT_TRUE(fails(done, Errc::kInvalidTxnState, "a topic grew"));
    must(atomic->end(false));
  }
}

TEST_P(GrowingWriters, OnlyARecordWithAMisplacedKeyFails) {
  const std::string topic = create_ordered("t");
  KeyHistory history;
  log::ProducerOptions options;
  options.linger_ms = 600'000;
  options.delivery_timeout_ms = 900'000;
  const auto producer = must(log::Producer::open(*backend_, options));
  std::map<std::string, std::pair<PartitionId, Offset>> reported;  // by value
  const auto send_round = [&] {
    for (int i = 0; i < KeyHistory::kKeys; ++i) {
      const auto record = history.next();
      must(producer->send(
          {.topic = topic, .key = ByteView(record.first), .value = ByteView(record.second)},
          [&reported, value = record.second](const Result<log::RecordMetadata>& written) {
            if (written.ok()) {
              reported[value] = {written->partition.partition, written->offset};
            }
          }));
    }
  };
  send_round();  // these linger until the parents are sealed
  grow_and_wait({topic});
  const PartitionId wrong(partition_for_key("k0", 2) == PartitionId(0) ? 1 : 0);
  Status refusal;
  must(producer->send({.topic = topic, .partition = wrong, .key = ByteView("k0"), .value = {}},
                      [&](const Result<log::RecordMetadata>& done) { refusal = done.status(); }));
  send_round();
  EXPECT_TRUE(fails(producer->flush(), Errc::kInvalidRecord));
  EXPECT_TRUE(fails(refusal, Errc::kInvalidRecord, "key"));
  history.expect_in(*backend_, topic);
  KeyHistory::read(*backend_, topic, [&](PartitionId partition, const RecordView& record) {
    EXPECT_EQ(reported[std::string(record.value.view())], std::pair(partition, record.offset));
  });
}

TEST_P(GrowingWriters, AProducerThatStopsWritesNothingBehindAMisplacedKey) {
  const std::string topic = create_ordered("t");
  grow_and_wait({topic});
  const PartitionId wrong(partition_for_key("k0", 2) == PartitionId(0) ? 1 : 0);
  const Offset end = must(admin().offsets({topic, wrong})).log_end;
  log::ProducerOptions options;
  options.linger_ms = 600'000;
  options.delivery_timeout_ms = 900'000;
  options.stops_at_failure = true;
  const auto producer = must(log::Producer::open(*backend_, options));
  const log::ProducerRecord later{topic, wrong, {}, ByteView("later"), kNoTimestamp, {}};
  must(producer->send({topic, wrong, ByteView("k0"), {}, kNoTimestamp, {}}));
  must(producer->send(later));
  EXPECT_TRUE(fails(producer->flush(), Errc::kInvalidRecord));
  EXPECT_TRUE(fails(producer->send(later), Errc::kClosed, "stopped at an earlier record"));
  EXPECT_EQ(must(admin().offsets({topic, wrong})).log_end, end);
}

TEST_P(GrowingWriters, ARecordWithItsOwnPartitionIsStoredThere) {
  const std::string topic = create_keyed("t");
  grow_and_wait({topic});
  const auto producer = must(log::Producer::open(*backend_));
  const PartitionId wrong(partition_for_key("k0", 2) == PartitionId(0) ? 1 : 0);
  must(producer->send({.topic = topic, .partition = wrong, .key = ByteView("k0"), .value = {}}));
  must(producer->flush());
  EXPECT_EQ(must(admin().offsets({topic, wrong})).high_watermark, Offset(1));
}

TEST_P(GrowingWriters, ASinkFollowsGrowthByOtherMeans) {
  const std::string topic = create("t", 2).topic;
  KeyHistory history;
  const auto sink = must(backend_->make_sink({}));
  const KeyedTopic opened = must(KeyedTopic::open(*sink, topic));
  must(send_placed(*sink, opened, must(opened.layout()), history, 50));
  must(admin().grow_topic(topic, 4));
  eventually([&] { return must(opened.layout()).partitions == 4; });
  must(send_placed(*sink, opened, must(opened.layout()), history, 50));
  must(admin().grow_topic(topic, 8));
  // After a handover, the count is not older than what the previous owner saw.
  EXPECT_EQ(must(KeyedTopic::open(*sink, topic)).info().partitions, 8);
  must(send_placed(*sink, opened, must(opened.layout()), history, 50));
  must(sink->flush());
  history.expect_in(*backend_, topic);
}

}  // namespace
}  // namespace weir::backend_test::growing_writers_test
