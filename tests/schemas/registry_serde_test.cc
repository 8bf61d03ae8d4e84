#include "tests/schemas/fake_registry.h"
#include "tests/schemas/outcome.h"
#include "tests/support/captured_log.h"
#include "tests/support/hex.h"

#include <weir/state/schemas/avro_serde.h>
#include <weir/state/schemas/json_schema_serde.h>
#include <weir/state/schemas/protobuf_registry_serde.h>
#include <weir/state/schemas/record_converter.h>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <limits>
#include <shop/order.pb.h>

namespace weir::registry_serde_test {

struct Order {
  std::string item;
  std::int64_t cents = 0;
};
BOOST_DESCRIBE_STRUCT(Order, (), (item, cents))

enum class Size { kSmall, kLarge };
BOOST_DESCRIBE_ENUM(Size, kSmall, kLarge)

struct Tree {
  Size size = Size::kSmall;
  std::optional<double> weight;
  std::map<int, std::string> names;
  std::vector<Tree> children;
  std::optional<std::chrono::sys_time<std::chrono::nanoseconds>> planted = {};
};
BOOST_DESCRIBE_STRUCT(Tree, (), (size, weight, names, children, planted))

struct Price {
  int cents = 0;
};
BOOST_DESCRIBE_STRUCT(Price, (), (cents))

}  // namespace weir::registry_serde_test

template <>
struct weir::Serde<weir::registry_serde_test::Price>
    : weir::JsonSchemaSerde<weir::registry_serde_test::Price> {
  static constexpr std::string_view kSchema = R"({"properties":{"cents":{"minimum":0}}})";
};

namespace weir::registry_serde_test {

using ::testing::ElementsAre;
using testing::from_hex;
using testing::is_error;
using testing::outcome;
using testing::to_hex;
using Avro = AvroSerde<Order>;
using Protobuf = ProtobufSerde<shop::Order>;

static_assert(ContextSerdeable<avro::Value> && ContextSerdeable<AvroScalar<std::string>> &&
              ContextSerdeable<Price>);

SchemaDefinition avro_order(const std::string& fields) {
  return {SchemaFormat::kAvro, R"({"type":"record","name":"Order","fields":[)" + fields + "]}", {}};
}
SchemaDefinition shop_proto(const std::string& body) {
  return {SchemaFormat::kProtobuf, "syntax = 'proto3'; package shop; " + body, {}};
}
constexpr const char* kOrderFields =
    R"({"name":"item","type":"string"},{"name":"cents","type":"long"})";

class RegistrySerde : public ::testing::Test {
 public:
  // Starts with an empty cache.
  void configure(std::map<std::string, std::string> settings) {
    environment.settings = std::move(settings);
    context.cache = nullptr;
  }
  // The bytes in hex, or the error.
  template <class S, class T>
  std::string written(const T& value) {
    std::string out;
    const Status status = S::write(value, out, context);
    EXPECT_TRUE(status.ok() || out.empty());
    return status.ok() ? to_hex(out) : outcome(status);
  }
  template <class S>
  std::string read_outcome(const std::string& hex) {
    return outcome(S::read(from_hex(hex), context).status());
  }

  std::shared_ptr<testing::FakeRegistry> registry = std::make_shared<testing::FakeRegistry>();
  SerdeEnvironment environment{registry, {}};
  Headers added;
  SerdeContext context{.topic = "orders", .added_headers = &added, .environment = &environment};
};

TEST_F(RegistrySerde, WritesAvroWithAPrefixAndRegistersOnce) {
  ASSERT_EQ(outcome(Avro::prepare_output(context)), "OK");
  EXPECT_EQ(registry->schemas.at(0)->subject, "orders-value");
  const int calls = registry->calls;
  EXPECT_EQ(written<Avro>(Order{"tea", 250}), "000000000106746561f403");
  EXPECT_THAT(written<Avro>(Order{"\xff", 1}), is_error(Errc::kInvalidArgument, "UTF-8"));
  EXPECT_EQ(registry->calls, calls);
}

TEST_F(RegistrySerde, ReadsEachRecordWithItsOwnSchema) {
  registry->add("orders-value", avro_order(kOrderFields));
  registry->add("orders-value",
                avro_order(R"({"name":"cents","type":"int"},{"name":"gift","type":"boolean"},
                                   {"name":"item","type":"string"})"));
  std::set<std::string> stored;
  for (int round = 0; round < 3; ++round) {
    for (const char* hex : {"00 00000001 06746561 f403", "00 00000002 f403 01 06746561"}) {
      const Order order = Avro::read(from_hex(hex), context).value();
      EXPECT_EQ(std::pair(order.item, order.cents),
                std::pair(std::string("tea"), std::int64_t{250}));
      std::string bytes;
      Avro::write(order, bytes);
      stored.insert(bytes);
    }
  }
  EXPECT_EQ(registry->calls, 2);
  EXPECT_EQ(stored.size(), 1U);
}

TEST_F(RegistrySerde, WarnsOfAnIdThatBelongsOnlyToAnotherTopic) {
  registry->add("totals-value", avro_order(kOrderFields));
  for (const bool is_shared : {false, true}) {
    const testing::CapturedLog log;
    EXPECT_EQ(read_outcome<Avro>("00 00000001 06746561 f403"), "OK");
    EXPECT_EQ(log.text().find("set schema.registry.url") == std::string::npos, is_shared);
    registry->add("orders-value", avro_order(kOrderFields));
    configure({});
  }
}

TEST_F(RegistrySerde, WarnsOfAnIdWhoseSubjectDoesNotNameTheTopic) {
  const auto warns = [&](const char* subject) {
    registry->schemas.clear();
    registry->add(subject, avro_order(kOrderFields));
    context.cache = nullptr;
    const testing::CapturedLog log;
    EXPECT_EQ(read_outcome<Avro>("00 00000001 06746561 f403"), "OK");
    return log.text().find("set schema.registry.url") != std::string::npos;
  };
  EXPECT_TRUE(warns("money"));
  EXPECT_TRUE(warns("Order"));
  EXPECT_TRUE(warns("orders-key"));
  EXPECT_FALSE(warns("orders-Order"));
  EXPECT_FALSE(warns("orders-value"));
  configure({{"value.subject.name.strategy", "RecordNameStrategy"}});
  EXPECT_FALSE(warns("Order"));
}

TEST_F(RegistrySerde, OnlyBadBytesAndUnknownIdsAreBadRecords) {
  registry->add("s", avro_order(kOrderFields));
  registry->add("s", avro_order(""));
  registry->add("s", shop_proto("message Order {}"));
  registry->add("s", {SchemaFormat::kAvro, "{", {}});
  for (const Errc code : {Errc::kUnavailable, Errc::kUnauthorized}) {
    registry->failure = code;
    EXPECT_THAT(read_outcome<Avro>("00 00000001 06746561 f403"), is_error(code, "id 1"));
    EXPECT_THAT(written<Avro>(Order()), is_error(code, "orders-value"));
  }
  registry->failure = Errc::kInvalidArgument;  // an incompatible schema
  EXPECT_THAT(written<Avro>(Order()), is_error(Errc::kInvalidConfig, "cannot register"));
  registry->failure.reset();
  EXPECT_EQ(read_outcome<Avro>("00 00000001 06746561 f403"), "OK");
  EXPECT_THAT(read_outcome<Avro>("00 00000001 06746561"), is_error(Errc::kCorrupt, "cents"));
  EXPECT_THAT(read_outcome<Avro>("00 00000002"), is_error(Errc::kInvalidConfig, "item"));
  EXPECT_THAT(read_outcome<Avro>("00 00000003 00"), is_error(Errc::kInvalidConfig, "PROTOBUF"));
  EXPECT_THAT(read_outcome<Avro>("00 00000004"), is_error(Errc::kInvalidConfig, "id 4"));
  EXPECT_THAT(read_outcome<Avro>("00 00000009"), is_error(Errc::kCorrupt, "no schema with id 9"));
  EXPECT_THAT(read_outcome<Avro>("00 00000000 000007"), is_error(Errc::kCorrupt, "plain number"));
  EXPECT_THAT(read_outcome<Avro>("00 ffffffff"), is_error(Errc::kCorrupt, "id -1"));
  EXPECT_THAT(read_outcome<Avro>("00 0000"), is_error(Errc::kCorrupt, "no schema id"));
  EXPECT_THAT(read_outcome<Avro>("7b7d"), is_error(Errc::kCorrupt, "JsonSerde"));
  configure({{"weir.schema.mismatch", "bad_record"}});
  EXPECT_THAT(read_outcome<Avro>("00 00000002"), is_error(Errc::kCorrupt, "item"));
  EXPECT_THAT(read_outcome<Avro>("00 00000003 00"), is_error(Errc::kCorrupt, "PROTOBUF"));
}

TEST_F(RegistrySerde, SuspectsTheRegistryIfAnIdNamesAnotherSchema) {
  registry->add("s", {SchemaFormat::kAvro, R"({"type":"fixed","name":"Total","size":16})", {}});
  const std::string hex = "00 00000001 06746561 f403";
  EXPECT_THAT(read_outcome<Avro>(hex), is_error(Errc::kInvalidConfig, "schema.registry.url"));
  configure({});
  EXPECT_THAT(read_outcome<Serde<avro::Value>>(hex), is_error(Errc::kCorrupt, "producers use"));
  RecordDecoder decoder(*registry, RecordPart::kValue);
  std::string json;
  EXPECT_THAT(outcome(decoder.to_json(from_hex(hex), {}, json).status()),
              is_error(Errc::kCorrupt, "producers use"));
}

TEST_F(RegistrySerde, AMismatchInAUnionFollowsTheMismatchSetting) {
  registry->add("s", avro_order(R"({"name":"item","type":"string"},
                                   {"name":"cents","type":["long","string"]})"));
  const std::string text_branch = "00 00000001 06746561 02 0261";
  EXPECT_THAT(read_outcome<Avro>(text_branch),
              is_error(Errc::kInvalidConfig, "weir.schema.mismatch"));
  EXPECT_EQ(read_outcome<Avro>("00 00000001 06746561 00 f403"), "OK");
  EXPECT_THAT(read_outcome<Avro>("00 00000001 06746561 02 08"), is_error(Errc::kCorrupt, "cents"));
  configure({{"weir.schema.mismatch", "bad_record"}});
  EXPECT_THAT(read_outcome<Avro>(text_branch), is_error(Errc::kCorrupt, "cannot be read as"));
}

TEST_F(RegistrySerde, NamesTheNextStepWithoutARegistryOrWithBadSettings) {
  configure({{"value.subject.name.strategy", "Record"}});
  EXPECT_THAT(written<Avro>(Order()), is_error(Errc::kInvalidConfig, "RecordNameStrategy"));
  configure({{"auto.register.schemas", "true"}, {"use.latest.version", "true"}});
  EXPECT_THAT(written<Avro>(Order()), is_error(Errc::kInvalidConfig, "both"));
  environment.schema_registry = nullptr;
  EXPECT_THAT(read_outcome<Avro>("ff"), is_error(Errc::kInvalidConfig, "open_schema_registry"));
  EXPECT_THAT(outcome(Serde<avro::Value>::prepare_output(context)),
              is_error(Errc::kInvalidConfig, "values of topic orders"));
}

TEST_F(RegistrySerde, NamesSubjectsByTheStrategy) {
  context.is_key = true;
  for (const char* strategy : {"TopicNameStrategy", "RecordNameStrategy",
                               "io.confluent.kafka.serializers.subject.TopicRecordNameStrategy"}) {
    configure({{"key.subject.name.strategy", strategy}});
    ASSERT_EQ(outcome(Avro::prepare_output(context)), "OK");
  }
  std::vector<std::string> subjects;
  for (const SchemaHandle& schema : registry->schemas) {
    subjects.push_back(schema->subject);
  }
  EXPECT_THAT(subjects, ElementsAre("orders-key", "Order", "orders-Order"));
}

TEST_F(RegistrySerde, LooksUpInsteadOfRegistering) {
  configure({{"auto.register.schemas", "false"}});
  EXPECT_THAT(written<Avro>(Order()), is_error(Errc::kInvalidConfig, "auto.register.schemas"));
  registry->add("other", avro_order(""));
  registry->add("orders-value", {SchemaFormat::kAvro, avro::schema_of<Order>()->json(), {}});
  EXPECT_EQ(written<Avro>(Order()), "00000000020000");
}

TEST_F(RegistrySerde, ConvertsToTheLatestVersionButDropsNoField) {
  configure({{"use.latest.version", "true"}});
  EXPECT_THAT(written<Avro>(Order()), is_error(Errc::kInvalidConfig, "weir schema register"));
  registry->add("orders-value", avro_order(R"({"name":"item","type":"string"})"));
  EXPECT_THAT(written<Avro>(Order()), is_error(Errc::kInvalidConfig, "no field Order.cents"));
  registry->add("orders-value", avro_order(R"({"name":"cents","type":["null","long"]},
      {"name":"item","type":"string"},{"name":"count","type":"int","default":1})"));
  EXPECT_EQ(written<Avro>(Order{"tea", 250}), to_hex(from_hex("00 00000002 02f403 06746561 02")));
}

TEST_F(RegistrySerde, WritesAndReadsTheIdInAHeader) {
  configure({{"value.schema.id.serializer", "HeaderSchemaIdSerializer"}});
  EXPECT_EQ(written<Avro>(Order{"tea", 250}), "06746561f403");
  const std::string id(17, '\1');
  EXPECT_EQ(added.view().last("__value_schema_id")->view(), id);
  context.added_headers = nullptr;
  EXPECT_EQ(written<Avro>(Order{"tea", 250}), "000000000106746561f403");

  Headers headers;
  headers.add("__value_schema_id", ByteView("stale"));
  context.headers = headers.view();
  EXPECT_THAT(read_outcome<Avro>("06746561f403"), is_error(Errc::kCorrupt, "GUID"));
  headers.add("__value_schema_id", ByteView(id));
  headers.add("__key_schema_id", ByteView("other"));
  context.headers = headers.view();
  EXPECT_EQ(Avro::read(from_hex("06746561f403"), context).value().cents, 250);
}

TEST_F(RegistrySerde, GenericValuesAndScalarsKeepTheirSchemas) {
  using Generic = Serde<avro::Value>;
  registry->add("in", avro_order(kOrderFields));
  registry->add("in", {SchemaFormat::kAvro, R"("bytes")", {}});
  const avro::Value order = Generic::read(from_hex("00 00000001 06746561 f403"), context).value();
  const avro::Value bytes = Generic::read(from_hex("00 00000002 6162"), context).value();
  EXPECT_EQ(order["cents"].as_long(), 250);
  EXPECT_EQ(bytes.view().as_string(), "ab");
  EXPECT_EQ(written<Generic>(bytes), "00000000036162");
  EXPECT_EQ(written<Generic>(order), "000000000406746561f403");
  EXPECT_EQ(written<Generic>(bytes), "00000000036162");
  configure({});
  using Text = AvroScalar<std::string>;
  EXPECT_EQ(written<Serde<Text>>(Text{"ab"}), "0000000005046162");
  EXPECT_EQ(Serde<Text>::read(from_hex("0000000005046162"), context).value().value, "ab");
}

TEST_F(RegistrySerde, WarnsOfGenericKeysWithDifferentSchemas) {
  const auto read_from_another_topic = [&](const char* schema) {
    context.is_key = true;
    context.cache.reset();
    const std::int32_t id = registry->add("orders-key", {SchemaFormat::kAvro, schema, {}});
    EXPECT_EQ(read_outcome<Serde<avro::Value>>("00 0000000" + std::to_string(id) + "02"), "OK");
  };
  read_from_another_topic(R"("int")");
  const testing::CapturedLog log;
  read_from_another_topic(R"({"type":"int"})");
  EXPECT_EQ(log.text(), "");
  read_from_another_topic(R"("long")");
  EXPECT_THAT(log.text(), ::testing::HasSubstr("never equal"));
}

TEST_F(RegistrySerde, WritesMessageIndexesAndRegistersImports) {
  shop::Order order;
  order.set_item("a");
  EXPECT_EQ(written<Protobuf>(order), to_hex(from_hex("00 00000002 0202 0a0161")));
  EXPECT_THAT(registry->schemas.at(1)->definition.references,
              ElementsAre(SchemaReference{"shop/money.proto", "shop/money.proto", 1}));
  EXPECT_EQ(Protobuf::read(from_hex("00 00000002 0202 0a0161"), context).value().item(), "a");
  configure({});
  EXPECT_EQ(written<ProtobufSerde<shop::Customer>>(shop::Customer()), "000000000200");
  EXPECT_EQ(read_outcome<ProtobufSerde<shop::Customer>>("00 00000002 0200"), "OK");
  configure({});
  EXPECT_EQ(written<ProtobufSerde<shop::Order::Line>>(shop::Order::Line()), "0000000002040202");
  configure({{"value.schema.id.serializer", "HeaderSchemaIdSerializer"}});
  EXPECT_EQ(written<Protobuf>(order), "0a0161");
  EXPECT_EQ(added.view().last("__value_schema_id")->view(), "\1" + std::string(18, '\2'));
  context.headers = added.view();
  EXPECT_EQ(Protobuf::read(from_hex("0a0161"), context).value().item(), "a");
}

TEST_F(RegistrySerde, RefusesIndexesThatNameAnotherMessage) {
  configure({{"weir.schema.mismatch", "bad_record"}});
  registry->add("s", shop_proto("message A { map<int32, int32> m = 1; } message Order {}"));
  registry->add("s", shop_proto("message Order { int64 item = 1; }"));
  const std::pair<const char*, const char*> cases[] = {
      {"00 00000001 00", "is a message shop.A"}, {"00 00000001", "missing"},
      {"00 00000001 01 01", "zigzag"},           {"00 00000001 02 01", "negative"},
      {"00 00000001 feffffff07", "too many"},    {"00 00000001 04 00 02", "[0,1]"},
      {"00 00000001 04 00 00", "[0,0]"},         {"00 00000002 00 0801", "written as int64"}};
  for (const auto& [hex, cause] : cases) {
    EXPECT_THAT(read_outcome<Protobuf>(hex), is_error(Errc::kCorrupt, cause));
  }
}

TEST_F(RegistrySerde, ProtobufUsesTheIndexesOfTheLatestVersion) {
  const auto customer = [this] { return written<ProtobufSerde<shop::Customer>>(shop::Customer()); };
  configure({{"use.latest.version", "true"}});
  registry->add("orders-value", shop_proto("message A {}"));
  EXPECT_THAT(customer(), is_error(Errc::kInvalidConfig, "no such message"));
  registry->add("orders-value", shop_proto("message Customer {}"));
  EXPECT_THAT(customer(), is_error(Errc::kInvalidConfig, "(shop.Customer.name) is missing"));
  registry->add("orders-value",
                shop_proto("message A {} message B {} message Customer { string name = 1; }"));
  EXPECT_EQ(customer(), "00000000030204");
}

TEST_F(RegistrySerde, EqualProtobufKeysHaveEqualStoredBytes) {
  context.is_key = true;
  registry->add("s", shop_proto("message Order { map<string, string> tags = 3; int32 x = 9; }"));
  const std::string a = "1a06 0a0161 120131";
  const std::string b = "1a06 0a0162 120132";
  for (const std::string& payload : {a + b, std::string("4801").append(b).append(a)}) {
    std::string stored;
    Protobuf::write(Protobuf::read(from_hex("00 00000001 00" + payload), context).value(), stored);
    EXPECT_EQ(stored, from_hex(a + b));
  }
}

TEST_F(RegistrySerde, DerivesAJsonSchemaThatItsValuesMatch) {
  using Json = JsonSchemaSerde<Tree>;
  EXPECT_EQ(JsonSchemaSerde<Order>::schema(),
            R"({"$schema":"http://json-schema.org/draft-07/schema#","additionalProperties":false,)"
            R"("properties":{"cents":{"type":"integer"},"item":{"type":"string"}},)"
            R"("required":["cents","item"],"title":"Order","type":"object"})");
  configure({{"json.fail.invalid.schema", "true"}});
  const Tree tree{Size::kLarge, 1.5, {{1, "one"}}, {Tree()}, std::chrono::sys_days()};
  EXPECT_EQ(Json::read(from_hex(written<Json>(tree)), context).value().children.size(), 1U);
  const std::string other = R"({"size":"kSmall","names":[],"children":[],"color":1})";
  EXPECT_THAT(read_outcome<Json>("00 00000001" + to_hex(other)), is_error(Errc::kCorrupt, "color"));
  configure({});
  EXPECT_EQ(read_outcome<Json>("00 00000001" + to_hex(other)), "OK");
}

TEST_F(RegistrySerde, RefusesANumberThatItsDerivedJsonSchemaDoesNotAllow) {
  using Limits = std::numeric_limits<double>;
  Tree tree;
  for (const double weight : {Limits::quiet_NaN(), Limits::infinity(), -Limits::infinity()}) {
    tree.weight = weight;
    EXPECT_THAT(written<JsonSchemaSerde<Tree>>(tree), is_error(Errc::kInvalidArgument, "weight"));
  }
  EXPECT_EQ(written<JsonSchemaSerde<Order>>(Order{"NaN", 1}).substr(10),
            to_hex(R"({"cents":1,"item":"NaN"})"));
}

TEST_F(RegistrySerde, ValidatesAgainstAGivenJsonSchema) {
  EXPECT_EQ(written<Serde<Price>>(Price{1}), "0000000001" + to_hex(R"({"cents":1})"));
  EXPECT_EQ(registry->schemas.at(0)->definition.text, Serde<Price>::kSchema);
  EXPECT_THAT(written<Serde<Price>>(Price{-1}), is_error(Errc::kInvalidArgument, "'/cents'"));
  const std::string negative = "0000000001" + to_hex(R"({"cents":-1})");
  EXPECT_THAT(read_outcome<Serde<Price>>(negative), is_error(Errc::kCorrupt, "'/cents'"));
  configure({{"json.fail.invalid.schema", "false"}});
  EXPECT_EQ(written<Serde<Price>>(Price{-1}), negative);
  EXPECT_EQ(read_outcome<Serde<Price>>(negative), "OK");
}

TEST_F(RegistrySerde, TheDecoderKeepsAThousandSchemas) {
  RecordDecoder decoder(*registry, RecordPart::kValue);
  const auto decode = [&](std::int32_t id) {
    std::string bytes(6, '\0');
    store_be(bytes.data() + 1, id);
    std::string json;
    EXPECT_EQ(decoder.to_json(bytes, {}, json).value()->registered->id, id);
    EXPECT_EQ(json, "0");
  };
  for (int i = 0; i < 1001; ++i) {
    decode(registry->add(std::to_string(i), {SchemaFormat::kAvro, R"("int")", {}}));
    decode(1);
  }
  EXPECT_EQ(registry->calls, 1002);
}

}  // namespace weir::registry_serde_test
