#include "tests/schemas/fake_registry.h"

#include <weir/operators/debezium.h>
#include <weir/operators/testing/topology_test_driver.h>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <cmath>

namespace weir::debezium_table_test {
namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;
using std::chrono::sys_days;
using std::chrono::year;
using ::testing::HasSubstr;
using testing::TopologyTestDriver;

struct Order {
  std::optional<std::string> note;
  std::optional<double> price;
  std::optional<std::string> total;
  std::optional<sys_days> day;
  std::optional<std::chrono::sys_time<microseconds>> at;
  std::optional<milliseconds> took;
  std::optional<std::vector<std::uint8_t>> blob;
};
WEIR_JSON(Order, note, price, total, day, at, took, blob)

struct LineId {
  std::int64_t id = 0;
  std::string line;
};
WEIR_JSON(LineId, id, line)

constexpr KvStore<std::int64_t, Order> kOrders{"orders"};
constexpr KvStore<LineId, Order> kLines{"lines"};
constexpr Topic<std::int64_t, std::string> kViews{"views"};
constexpr Topic<std::int64_t, std::string> kSeen{"seen"};

std::string event(const std::string& operation, const std::string& after) {
  return R"({"before":null,"after":)" + after + R"(,"source":{"table":"orders"},"op":")" +
         operation + R"("})";
}

std::string with_schema(const std::string& payload) {
  return R"({"schema":{"type":"struct","fields":[{"field":"after","type":"struct","fields":[)"
         R"({"field":"price","type":"bytes","name":"org.apache.kafka.connect.data.Decimal",)"
         R"("parameters":{"scale":"2"}},)"
         R"({"field":"total","type":"struct","name":"io.debezium.data.VariableScaleDecimal"},)"
         R"({"field":"day","type":"int32","name":"io.debezium.time.Date"},)"
         R"({"field":"at","type":"int64","name":"io.debezium.time.Timestamp"},)"
         R"({"field":"took","type":"int64","name":"io.debezium.time.MicroDuration"},)"
         R"({"field":"blob","type":"bytes"}]}]},"payload":)" +
         payload + "}";
}

class DebeziumTable : public ::testing::Test {
 protected:
  DebeziumTable() { restart(); }

  void restart() {
    StreamBuilder builder;
    const auto orders = debezium_table(builder, "orders", kOrders);
    debezium_table(builder, "lines", kLines);
    builder.from(kViews)
        .join(orders, [](const std::string& view,
                         const Order& order) { return view + order.note.value_or(""); })
        .to(kSeen);
    TopologyTestDriver::Options options;
    options.schema_registry = registry_;
    driver_ = std::make_unique<TopologyTestDriver>(std::move(builder).build(), options);
  }

  // Returns the error's message, after which the table is empty.
  std::string send(const std::optional<std::string>& key, const std::optional<std::string>& value,
                   std::string_view topic = "orders") {
    const Status status =
        driver_->pipe_bytes(topic, {.key = key ? NullableBytes(*key) : NullableBytes(),
                                    .value = value ? NullableBytes(*value) : NullableBytes(),
                                    .timestamp = 1,
                                    .headers = {}});
    if (status.ok()) {
      return "";
    }
    restart();
    return status.error().message();
  }
  Order row(std::int64_t id) { return driver_->get(kOrders, id).value_or(Order{.note = "absent"}); }

  std::shared_ptr<testing::FakeRegistry> registry_ = std::make_shared<testing::FakeRegistry>();
  std::unique_ptr<TopologyTestDriver> driver_;
};

TEST_F(DebeziumTable, FollowsSnapshotsUpdatesDeletionsAndTombstones) {
  const std::string wrapped = R"({"schema":{"type":"struct"},"payload":{"id":1}})";
  EXPECT_EQ(send(R"({"id":1})", event("r", R"({"id":1,"note":"a"})")), "");
  EXPECT_EQ(send(R"({"id":2})", event("c", R"({"id":2,"note":"b"})")), "");
  EXPECT_EQ(send(wrapped, event("u", R"({"id":1,"note":"c"})")), "");
  EXPECT_EQ(row(1).note, "c");
  ASSERT_TRUE(driver_->pipe(kViews, 1, "saw ", 2).ok());
  const auto seen = driver_->read_all(kSeen);
  ASSERT_EQ(seen.size(), 1U);
  EXPECT_EQ(seen[0].value, "saw c");

  EXPECT_EQ(send(R"({"id":1})", event("d", "null")), "");
  EXPECT_EQ(row(1).note, "absent");
  EXPECT_EQ(row(2).note, "b");
  EXPECT_EQ(send(R"({"id":2})", std::nullopt), "");
  EXPECT_TRUE(driver_->rows("orders").empty());
}

TEST_F(DebeziumTable, ConvertsByTheEmbeddedSchema) {
  // 0xF831 is -1999, and 0x3039 is 12345.
  const std::string after = R"({"price":"+DE=","total":{"scale":3,"value":"MDk="},"day":20513,)"
                            R"("at":-86400000,"took":-1500000,"blob":"AP8="})";
  for (const std::int64_t id : {1, 2}) {  // the second finds the schema in the cache
    EXPECT_EQ(send(std::to_string(id), with_schema(event("c", after))), "");
    const Order order = row(id);
    EXPECT_EQ(order.price, -19.99);
    EXPECT_EQ(order.total, "12.345");
    EXPECT_EQ(order.day, sys_days(year(2026) / 3 / 1));
    EXPECT_EQ(order.at, sys_days(year(1969) / 12 / 31));
    EXPECT_EQ(order.took, milliseconds(-1500));
    EXPECT_EQ(order.blob, (std::vector<std::uint8_t>{0, 255}));
  }
  EXPECT_THAT(send("1", with_schema(event("c", R"({"took":1})"))), HasSubstr("a finer one"));
}

TEST_F(DebeziumTable, TakesTheUnitsFromTheMembersIfThereIsNoSchema) {
  EXPECT_EQ(send("1", event("c", R"({"price":"19.99","total":{"scale":-2,"value":"MDk="},)"
                                 R"("day":20513,"at":1772323200000001,"blob":"AP8="})")),
            "");
  const Order order = row(1);
  EXPECT_EQ(order.price, 19.99);
  EXPECT_EQ(order.total, "1234500");
  EXPECT_EQ(order.day, sys_days(year(2026) / 3 / 1));
  EXPECT_EQ(order.at, sys_days(year(2026) / 3 / 1) + microseconds(1));
  EXPECT_EQ(order.blob, (std::vector<std::uint8_t>{0, 255}));
  EXPECT_THAT(send("1", event("c", R"({"price":"+DE="})")), HasSubstr("decimal.handling.mode"));
  EXPECT_THAT(send("1", event("c", R"({"at":1772323200000000000})")), HasSubstr("member's unit"));
}

TEST_F(DebeziumTable, KeepsNumbersThatAreNotFiniteAndReadsIntervals) {
  EXPECT_EQ(send("1", event("c", R"({"price":"NAN","took":"P0Y0M1DT1H-2M3.5S"})")), "");
  EXPECT_TRUE(std::isnan(row(1).price.value_or(0)));
  EXPECT_EQ(row(1).took, milliseconds(89'883'500));
  EXPECT_EQ(send("1", event("c", R"({"price":"-Infinity","took":"-838:59:59.5"})")), "");
  EXPECT_EQ(row(1).price, -HUGE_VAL);
  EXPECT_EQ(row(1).took, milliseconds(-3'020'399'500));
  EXPECT_THAT(send("1", event("c", R"({"took":"P0Y1M0DT0H0M0S"})")), HasSubstr("has months"));
}

TEST_F(DebeziumTable, ReadsAvroWhoseRowIsInAReferencedSchema) {
  registry_->add(
      "key", {.text = R"({"type":"record","name":"Key","fields":[{"name":"id","type":"int"}]})"});
  registry_->add("row", {.text = R"({"type":"record","name":"Value","namespace":"shop","fields":[
      {"name":"at","type":["null",{"type":"long","connect.name":"io.debezium.time.Timestamp"}]},
      {"name":"price","type":{"type":"bytes","logicalType":"decimal","precision":9,"scale":2,
                              "connect.name":"org.apache.kafka.connect.data.Decimal"}}]})"});
  registry_->add("value",
                 {.text = R"({"type":"record","name":"Envelope","namespace":"shop","fields":[
      {"name":"before","type":["null","Value"]},{"name":"after","type":["null","shop.Value"]},
      {"name":"op","type":"string"}]})",
                  .references = {{"shop.Value", "row", 1}}});
  const std::string key("\0\0\0\0\1\x0e", 6);
  EXPECT_EQ(send(key, std::string("\0\0\0\0\3\0\2\2\x0a\4\xf8\x31\2c", 14)), "");
  EXPECT_EQ(row(7).at, sys_days(year(1970) / 1 / 1) + milliseconds(5));
  EXPECT_EQ(row(7).price, -19.99);
  EXPECT_EQ(send(key, std::string("\0\0\0\0\3\0\0\2d", 9)), "");
  EXPECT_EQ(row(7).note, "absent");

  registry_ = nullptr;
  restart();
  EXPECT_THAT(send(key, std::nullopt), HasSubstr("no schema registry"));
}

TEST_F(DebeziumTable, NeedsEveryColumnOfTheKey) {
  const std::string created = event("c", R"({"note":"a"})");
  EXPECT_EQ(send(R"({"line":"x","id":1})", created, "lines"), "");
  EXPECT_EQ(driver_->get(kLines, {1, "x"}).value_or(Order()).note, "a");
  EXPECT_THAT(send(R"({"id":1,"line":"x","shop":2})", created, "lines"), HasSubstr("\"shop\""));
  EXPECT_THAT(send(R"({"id":1,"line":"x"})", created), HasSubstr("all columns of the primary key"));
  EXPECT_THAT(send(std::nullopt, created), HasSubstr("message.key.columns"));
}

TEST_F(DebeziumTable, RefusesWhatItCannotApply) {
  EXPECT_THAT(send(std::nullopt, R"({"op":"t"})"), HasSubstr("truncated"));
  EXPECT_THAT(send("1", R"({"id":1,"note":"a"})"), HasSubstr("ExtractNewRecordState"));
  EXPECT_THAT(send("1", "{"), HasSubstr("invalid JSON"));
  EXPECT_THAT(send("1", event("u", R"({"note":"__debezium_unavailable_value"})")),
              HasSubstr("REPLICA IDENTITY"));
  EXPECT_EQ(send("1", event("u", R"({"note":"a","unread":"__debezium_unavailable_value"})")), "");
  EXPECT_EQ(row(1).note, "a");
}

}  // namespace
}  // namespace weir::debezium_table_test
