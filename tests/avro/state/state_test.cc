#include "operators/commit/log_scan.h"
#include "operators/commit/schema_archive.h"
#include "tests/avro/support.h"
#include "tests/operators/upgrade/upgrade_world.h"
#include "tests/support/captured_log.h"

#include <weir/operators/store_reader.h>
#include <weir/state/json_serde.h>
#include <weir/state/layout_compatibility.h>
#include <weir/state/schemas/avro_stored.h>
#include <weir/state/schemas/described_avro.h>
#include <weir/state/serde_text.h>

namespace weir::avro_state_test {

struct First {
  std::int32_t count = 0;
};
BOOST_DESCRIBE_STRUCT(First, (), (count))

// Its `step` has a default if HasDefault.
template <bool HasDefault>
struct Stepped {
  std::int64_t step = 1;
  std::int64_t count = 0;
};
using Second = Stepped<true>;
using Strict = Stepped<false>;
BOOST_DESCRIBE_STRUCT(Second, (), (step, count))
BOOST_DESCRIBE_STRUCT(Strict, (), (step, count))

enum class Side { kBuy, kSell };
BOOST_DESCRIBE_ENUM(Side, kBuy, kSell)
struct NumberedKey {
  Side side = Side::kSell;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(NumberedKey, side)
struct NamedKey {
  Side side = Side::kSell;
};
BOOST_DESCRIBE_STRUCT(NamedKey, (), (side))

}  // namespace weir::avro_state_test

template <>
struct weir::avro::Traits<weir::avro_state_test::First> {
  static constexpr std::string_view kName = "Stepped";
};
template <>
struct weir::avro::Traits<weir::avro_state_test::Second> {
  static constexpr MemberOptions kMembers[] = {{.member = "step", .default_json = "10"}};
};
template <>
struct weir::Serde<weir::avro_state_test::First> : avro::StoredSerde<avro_state_test::First> {};
template <bool HasDefault>
struct weir::Serde<weir::avro_state_test::Stepped<HasDefault>>
    : avro::StoredSerde<avro_state_test::Stepped<HasDefault>> {};
template <>
struct weir::Serde<weir::avro_state_test::NumberedKey> : JsonSerde<avro_state_test::NumberedKey> {};
template <>
struct weir::Serde<weir::avro_state_test::NamedKey> : JsonSerde<avro_state_test::NamedKey> {};

namespace weir::avro_state_test {

// A generic value. weir::schemas has the serde of avro::Value itself, which also reads topics.
struct Generic {
  avro::Value value;
};

}  // namespace weir::avro_state_test

template <>
struct weir::Serde<weir::avro_state_test::Generic> : avro::StoredValueSerde {
  static void write(const avro_state_test::Generic& generic, std::string& out) {
    StoredValueSerde::write(generic.value, out);
  }
  static Result<avro_state_test::Generic> read(ByteView bytes) {
    WEIR_TRY_ASSIGN(avro::Value value, StoredValueSerde::read(bytes));
    return avro_state_test::Generic{std::move(value)};
  }
};

namespace weir::avro_state_test {

using test::Counts;
using test::each_has;
using test::UpgradeWorld;
using ::testing::AllOf;
using ::testing::HasSubstr;

template <class T>
Topology avro_counter(StreamBuilder b = StreamBuilder(), const std::string& store = "counts") {
  const auto add = [](const std::string& /*value*/, T total) {
    if constexpr (requires { total.step; }) {
      total.count += total.step;
    } else {
      ++total.count;
    }
    return total;
  };
  b.from(UpgradeWorld::kIn)
      .group_by_key()
      .aggregate(
          KvStore<std::string, T>::named(store), [] { return T{}; }, add)
      .to_stream()
      .map_values([](const T& total) { return std::int64_t{total.count}; })
      .to(UpgradeWorld::kOut);
  return std::move(b).build();
}

template <class Key>
Topology keyed_by() {
  StreamBuilder b;
  b.from(UpgradeWorld::kIn)
      .select_key([](const std::string& /*key*/, const std::string& /*value*/) { return Key{}; })
      .group_by_key()
      .count(KvStore<Key, std::int64_t>{"counts"});
  return std::move(b).build();
}

// Each record's value becomes the name of a field, so its schema appears at run time.
Topology generic_table() {
  StreamBuilder b;
  b.from(UpgradeWorld::kIn)
      .map_values([](const std::string& name) {
        const std::string field = fmt::format("{{'name':'{}','type':'int','default':1}}", name);
        return Generic{
            avro::Value::from_json(avro::test::schema(avro::test::record(field)), "{}").value()};
      })
      .to_table(KvStore<std::string, Generic>{"counts"});
  return std::move(b).build();
}

std::string archived_schemas(Backend& log) {
  std::string all;
  const auto visit = [&](PartitionId /*partition*/, const RecordView& record) -> Result<bool> {
    all += record.key.view().starts_with("schema/") ? record.value.view() : "";
    return true;
  };
  EXPECT_TRUE(internal::scan_live_entries(log, internal::kPlansTopic, visit).ok());
  return all;
}

std::string stored_json(UpgradeWorld& world, const std::string& key) {
  const auto reader =
      StoreReader::open(world.memory, world.files, {world.options().state_dir, "wc", "counts"})
          .value();
  return state::value_json(reader->value_layout(), reader->get(key).value().value().value);
}

// Records a schema as another process would, and returns a stored value of it.
std::string foreign_value(UpgradeWorld& world, std::string_view fields, std::string_view json) {
  const avro::Schema schema = avro::test::schema(avro::test::record(fields, "Stepped"));
  const std::string id = fmt::format("{:016x}", schema.id());
  const std::string key = "schema/" + id;
  world.produce(internal::kPlansTopic, 0,
                {{.key = ByteView(key), .value = ByteView(schema.json()), .headers = {}}});
  return testing::from_hex("a1" + id) + avro::Value::from_json(schema, json)->bytes();
}

TEST(AvroState, StaysReadableAfterTheStructChanges) {
  UpgradeWorld world(4);
  world.send("abc");
  EXPECT_EQ(world.run(avro_counter<First>()), each_has("abc", 1));
  world.send("ad");
  EXPECT_EQ(world.run(avro_counter<Second>()), (Counts{{"a", 11}, {"b", 1}, {"c", 1}, {"d", 1}}));
  EXPECT_EQ(stored_json(world, "a"), R"({"step":10,"count":11})");
  EXPECT_EQ(stored_json(world, "b"), R"({"count":1})");
  EXPECT_THAT(archived_schemas(world.memory),
              AllOf(HasSubstr(avro::schema_of<First>()->json()), HasSubstr(R"("name":"step")")));
  EXPECT_THAT(world.refusal(avro_counter<First>()),
              HasSubstr("(field count of Stepped: the writer's long cannot be read as int; change "
                        "the reader's type). Convert the values"));
}

TEST(AvroState, ChecksEveryEarlierSchemaUntilTheValuesAreConverted) {
  UpgradeWorld world;
  world.send("a");
  world.run(avro_counter<First>());
  EXPECT_THAT(world.refusal(avro_counter<Strict>()), HasSubstr("has no field step"));
  world.run(avro_counter<Second>());
  world.run(avro_counter<Second>(StreamBuilder(), "moved"), "rename:counts=moved");
  EXPECT_THAT(world.refusal(avro_counter<Strict>(StreamBuilder(), "moved")),
              AllOf(HasSubstr("values of the earlier type"), HasSubstr("has no field step")));
  world.run(avro_counter<Strict>(StreamBuilder(), "moved"), "discard:moved");
  world.send("a");
  EXPECT_EQ(world.run(avro_counter<Strict>(StreamBuilder(), "moved")), each_has("a", 1));
}

TEST(AvroState, ConvertsWhatAvroCannotResolve) {
  UpgradeWorld world;
  world.send("a");
  world.run(avro_counter<First>());
  StreamBuilder b;
  b.upgrade<First>(KvStore<std::string, Strict>{"counts"},
                   [](const First& old) { return Strict{100, old.count}; });
  world.send("a");
  EXPECT_EQ(world.run(avro_counter<Strict>(b)), each_has("a", 101));
  world.send("a");
  EXPECT_EQ(world.run(avro_counter<Strict>()), each_has("a", 201));
}

TEST(AvroState, RefusesAnyChangeOfAKey) {
  UpgradeWorld world;
  world.send("a");
  world.run(keyed_by<First>());
  EXPECT_THAT(world.refusal(keyed_by<Second>()),
              AllOf(HasSubstr("the key type changed"), HasSubstr("avro::Traits")));
}

TEST(AvroState, RecordsTheSchemaOfAGenericValueBeforeItsState) {
  for (std::uint64_t call = 0;; ++call) {
    UpgradeWorld world;
    test::DyingBackend dying(world.memory);
    world.backend = &dying;
    world.run(generic_table());
    const std::unique_ptr<App> app = world.create(generic_table());
    ASSERT_TRUE(app->start().ok());
    const std::string name = fmt::format("at_call_{}", call);  // new to the process
    world.produce("in", 0, {{.key = ByteView("k"), .value = ByteView(name), .timestamp = 1000}});
    dying.die_at(dying.calls() + call);
    const bool is_done = drain(world, *app).ok();
    if (internal::has_live_entries(world.memory, "wc-counts-changelog").value()) {
      ASSERT_THAT(archived_schemas(world.memory), HasSubstr('"' + name + '"'));
    }
    if (is_done) {
      EXPECT_GT(call, 0U);
      EXPECT_EQ(stored_json(world, "k"), fmt::format(R"({{"{}":1}})", name));
      return;
    }
    ASSERT_LT(call, 200U);
  }
}

TEST(AvroState, RecordsTheSchemasOfAGlobalTableBeforeItsCheckpoint) {
  UpgradeWorld world;
  StreamBuilder b;
  b.global_table_from(Topic<std::string, Generic>{"in"}, KvStore<std::string, Generic>{"rows"});
  const std::unique_ptr<App> app = world.create(std::move(b).build());
  ASSERT_TRUE(app->start().ok());
  const avro::Schema schema = avro::test::schema(avro::test::record("", "OnlyGlobal"));
  std::string row;
  Serde<Generic>::write({avro::Value::from_json(schema, "{}").value()}, row);
  world.produce("in", 0, {{.key = ByteView("k"), .value = ByteView(row), .timestamp = 1000}});
  const auto is_recorded = [&] {
    world.clock.advance(std::chrono::seconds(1));
    return archived_schemas(world.memory).find("OnlyGlobal") != std::string::npos;
  };
  EXPECT_TRUE(step_until(world, *app, is_recorded).ok());
}

TEST(AvroState, LoadsASchemaThatAnotherInstanceRecordsLater) {
  UpgradeWorld world;
  const std::unique_ptr<App> app = world.create(avro_counter<First>());
  ASSERT_TRUE(app->start().ok());
  const std::string value =
      foreign_value(world, "{'name':'newer','type':'string'},{'name':'count','type':'int'}",
                    R"({"newer":"x","count":7})");
  const testing::CapturedLog captured;
  EXPECT_EQ(Serde<First>::read(value).value().count, 7);
  EXPECT_THAT(captured.text(), HasSubstr("field=Stepped.newer"));
}

TEST(AvroState, ShowsValuesOfSchemasThatOnlyTheLogHas) {
  UpgradeWorld world;
  world.run(avro_counter<First>());
  const std::string value = foreign_value(world, "{'name':'older','type':'int'}", R"({"older":3})");
  world.produce("wc-counts-changelog", 0, {{.key = ByteView("k"), .value = ByteView(value)}});
  EXPECT_EQ(stored_json(world, "k"), R"({"older":3})");
}

TEST(AvroLayout, IsComparedInsideOtherTypes) {
  const std::string first = internal::layout_of<std::vector<First>>();
  const std::string second = internal::layout_of<std::vector<Second>>();
  EXPECT_TRUE(internal::is_readable_layout(first, second));
  EXPECT_FALSE(internal::is_readable_layout(second, first));
  EXPECT_FALSE(internal::is_same_layout(first, second));
  EXPECT_TRUE(internal::is_readable_layout(first, "vector<avro>"));
  EXPECT_FALSE(internal::is_readable_layout("vector<avro>", first));
}

TEST(AvroLayout, RefusesANumberThatBecomesATime) {
  const std::string number = avro::StoredSerde<std::int64_t>::type_layout();
  const std::string seconds = avro::StoredSerde<std::chrono::seconds>::type_layout();
  const std::string micros = avro::StoredSerde<std::chrono::microseconds>::type_layout();
  EXPECT_THAT(internal::avro_obstacle(number, seconds), HasSubstr("could change its unit"));
  EXPECT_FALSE(internal::is_readable_layout(seconds, number));
  EXPECT_TRUE(internal::is_readable_layout(seconds, micros));
  EXPECT_FALSE(internal::is_readable_layout(micros, seconds));
}

TEST(JsonKeyUpgrade, RefusesAnEnumThatChangesFromANumberToAName) {
  UpgradeWorld world;
  world.send("a");
  world.run(keyed_by<NumberedKey>());
  EXPECT_THAT(world.refusal(keyed_by<NamedKey>()), HasSubstr("an enum is a name"));
  EXPECT_TRUE(internal::may_respell_enums("json<object<a<enum<kX>>>>", "json<object<a<any>>>"));
  EXPECT_FALSE(internal::may_respell_enums("json", "json<object<a<int32>>>"));
  EXPECT_FALSE(internal::may_respell_enums("json<object<a<any>,b<enum<any>>>>",
                                           "json<object<a<any>,b<enum<any>>>>"));
}

}  // namespace weir::avro_state_test
