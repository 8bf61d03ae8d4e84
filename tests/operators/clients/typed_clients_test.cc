#include <weir/log/lag.h>
#include <weir/runtime/testing/memory_file_system.h>
#include <weir/weir.h>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace weir::typed_clients_test {
struct Unwritable {};
}  // namespace weir::typed_clients_test

template <>
struct weir::Serde<weir::typed_clients_test::Unwritable> {
  using Value = typed_clients_test::Unwritable;
  static constexpr std::string_view kName = "unwritable";
  static void write(const Value& /*value*/, std::string& /*out*/) {
    throw std::invalid_argument("refused");
  }
  static Result<Value> read(ByteView /*bytes*/) { throw std::invalid_argument("refused"); }
};

namespace weir::typed_clients_test {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

constexpr Topic<std::string, std::int64_t> kNumbers{"t"};
constexpr Topic<std::string, std::string> kTexts{"t"};
constexpr Duration kWait = std::chrono::seconds(30);

static_assert(std::is_same_v<decltype(*Result<int>(1)), int>);
static_assert(std::is_same_v<decltype(Result<int>(1).value()), int>);
static_assert(std::is_same_v<decltype(Result<int>(1).error()), Error>);
static_assert(std::is_same_v<decltype(Status().error()), Error>);

class TypedClients : public ::testing::Test {
 protected:
  void SetUp() override {
    log_ = log::EmbeddedLog::open(
               "data", {.files = &files_, .offsets_partitions = 1, .transaction_partitions = 1})
               .value();
    ASSERT_TRUE(log_->admin().create_topic({"t", 2, {}}).ok());
    producer_ = log::Producer::open(*log_).value();
    consumer_ =
        log::Consumer::open(*log_, {.group_id = "g", .auto_offset_reset = "earliest"}).value();
    ASSERT_TRUE(consumer_->assign(kNumbers).ok());
  }

  template <class T>
  void put(const T& topic, const typename T::Value& value, int partition = 0) {
    ASSERT_TRUE(
        producer_->send_sync(topic, "k", value, {.partition = PartitionId(partition)}).ok());
  }

  std::vector<std::int64_t> poll_numbers() {
    std::vector<std::int64_t> values;
    for (const auto& record : *consumer_->poll(kNumbers, kWait)) {
      values.push_back(record.value);
    }
    return values;
  }

  const TopicPartition first_{"t", PartitionId(0)};
  testing::MemoryFileSystem files_;
  std::unique_ptr<log::EmbeddedLog> log_;
  std::unique_ptr<log::Producer> producer_;
  std::unique_ptr<log::Consumer> consumer_;
};

TEST_F(TypedClients, WritesKafkasBytesAndLoopsOverATemporaryResult) {
  put(kNumbers, 258);
  std::string seen;
  for (const auto& [partition, record] : *consumer_->poll(kWait)) {
    seen.append(record.key.view()).append(record.value.view());
  }
  EXPECT_EQ(seen, std::string("k\0\0\0\0\0\0\1\2", 9));
}

struct Order {
  std::string item;
  std::int32_t count = 0;
};

TEST_F(TypedClients, CarriesAStructWithTimestampAndHeaders) {
  constexpr Topic<std::int32_t, Order> kOrders{"t"};
  Headers headers;
  headers.add("source", ByteView("shop"));
  const auto sender = log::Sender::open(*log_).value();
  ASSERT_TRUE(
      sender->send(kOrders, 7, {"tea", 2}, {.timestamp = 5, .headers = headers.view()}).ok());
  ASSERT_TRUE(sender->flush().ok());
  ASSERT_TRUE(consumer_->unsubscribe().ok());
  ASSERT_TRUE(consumer_->subscribe(kOrders).ok());

  const auto record = consumer_->poll(kOrders, kWait)->at(0);
  EXPECT_EQ(std::tie(record.key, record.value.item, record.value.count, record.timestamp),
            std::make_tuple(7, "tea", 2, 5));
  EXPECT_EQ(record.headers.view().last("source")->view(), "shop");
}

TEST_F(TypedClients, ReadsTombstonesOnlyAsOptional) {
  constexpr Topic<std::string, std::optional<std::int64_t>> kNullable{"t"};
  ASSERT_TRUE(producer_->send_value(kNullable, std::nullopt).ok());
  EXPECT_THAT(consumer_->poll(kNumbers, kWait).error().message(), HasSubstr("std::optional"));
  ASSERT_TRUE(consumer_->seek_to_beginning().ok());
  const auto record = consumer_->poll(kNullable, kWait)->at(0);
  EXPECT_FALSE(record.has_key);
  EXPECT_EQ(record.value, std::nullopt);
}

TEST_F(TypedClients, AnUndecodableRecordStopsOnlyItsPartitionAndIsNotCommitted) {
  put(kNumbers, 1);
  put(kTexts, "bad");
  put(kNumbers, 3);
  put(kNumbers, 10, 1);
  EXPECT_THAT(poll_numbers(), ElementsAre(1, 10));
  put(kNumbers, 11, 1);
  EXPECT_THAT(consumer_->poll(kNumbers, kWait).error().message(), HasSubstr("t-0 offset 1"));
  EXPECT_THAT(poll_numbers(), ElementsAre(11));
  EXPECT_EQ(consumer_->poll(kNumbers, kWait).error().code(), Errc::kCorrupt);
  ASSERT_TRUE(consumer_->commit().ok());
  EXPECT_EQ(consumer_->committed(first_).value()->offset, Offset(1));
  ASSERT_TRUE(consumer_->seek(first_, Offset(2)).ok());
  EXPECT_THAT(poll_numbers(), ElementsAre(3));
}

TEST_F(TypedClients, ReportsAThrowingSerdeAndAWrongTopic) {
  constexpr Topic<std::string, Unwritable> kThrows{"t"};
  constexpr Topic<std::string, std::int64_t> kOther{"other"};
  EXPECT_EQ(producer_->send(kThrows, "k", {}).error().code(), Errc::kInvalidRecord);
  put(kNumbers, 1);
  EXPECT_EQ(consumer_->poll(kThrows, kWait).error().code(), Errc::kCorrupt);
  ASSERT_TRUE(consumer_->seek_to_beginning().ok());
  EXPECT_EQ(consumer_->poll(kOther, kWait).error().code(), Errc::kInvalidArgument);
  EXPECT_EQ(consumer_->position(first_).value(), Offset(0));
}

TEST_F(TypedClients, LagIsZeroWhenOnlyMarkersAndAbortedRecordsRemain) {
  producer_ = log::Producer::open(*log_, {.transactional_id = "id"}).value();
  ASSERT_TRUE(producer_->init_transactions().ok());
  ASSERT_TRUE(producer_->begin_transaction().ok());
  put(kNumbers, 1);
  ASSERT_TRUE(producer_->commit_transaction().ok());
  ASSERT_TRUE(consumer_->commit({{first_, {Offset(1), kNoLeaderEpoch, ""}}}).ok());
  EXPECT_EQ(consumer_->committed_lag(first_).value(), 0);

  ASSERT_TRUE(producer_->begin_transaction().ok());
  put(kNumbers, 2);
  EXPECT_EQ(consumer_->committed_lag(first_).value(), 2);  // the marker and an undecided record
  ASSERT_TRUE(producer_->abort_transaction().ok());
  EXPECT_EQ(consumer_->committed_lag(first_).value(), 0);
  EXPECT_EQ(log::lag_between(*log_, first_, Offset(0), Offset(4)).value(), 4);
}

}  // namespace weir::typed_clients_test
