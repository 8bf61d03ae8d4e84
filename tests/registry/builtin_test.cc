#include "apps/lib/registry/checked_registry.h"
#include "apps/lib/registry/log_registry.h"
#include "apps/lib/registry/recorded_ids.h"
#include "tests/schemas/fake_registry.h"
#include "tests/support/captured_log.h"
#include "tests/support/succeeds.h"

#include <weir/log/embedded_log.h>
#include <weir/registry/open_schema_registry.h>
#include <weir/runtime/testing/memory_backend.h>
#include <weir/runtime/testing/memory_file_system.h>
#include <weir/state/schemas/record_converter.h>

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <set>
#include <thread>

namespace weir::builtin_registry_test {
namespace {

using registry::DeletionKind;
using registry::LogRegistry;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using testing::succeeds;

const TopicSpec kTopic{.name = "_schemas", .config = {{"cleanup.policy", "compact"}}};
const BuiltinRegistryOptions kPatient{.timeout = std::chrono::minutes(5)};

SchemaDefinition avro(const std::string& name, const std::string& fields = "") {
  return {.text = R"({"type":"record","name":")" + name + R"(","fields":[)" + fields + "]}",
          .references = {}};
}

void append(Backend& log, std::string_view key, NullableBytes value) {
  const auto sink = log.make_sink({}).value();
  const RecordRef record{.key = key, .value = value, .headers = {}};
  ASSERT_TRUE(sink->send(sink->open_topic("_schemas")->handle, PartitionId(0), {&record, 1}).ok());
  ASSERT_TRUE(sink->flush().ok());
}

// As docs/internals/formats/schemas_topic.md describes it.
void append_version(Backend& log, std::string_view key, const std::string& subject, int id) {
  const std::string value = fmt::format(
      R"({{"type":"version","subject":"{}","version":1,"id":{},)"
      R"("guid":"00000000-0000-0000-0000-00000000000{}","schemaType":"AVRO","schema":"\"int\""}})",
      subject, id, id);
  append(log, key, ByteView(value));
}

std::unique_ptr<log::EmbeddedLog> open_log(testing::MemoryFileSystem& files) {
  log::EmbeddedLogOptions options;
  options.files = &files;
  return log::EmbeddedLog::open("/data", options).value();
}

class BuiltinRegistry : public ::testing::Test {
 public:
  Status set_level(const std::string& subject, std::string_view name) {
    return own.change_level({subject, registry::CompatibilityLevel::parse(name).value()});
  }
  testing::MemoryBackend memory{system_clock()};
  LogRegistry own{memory, kPatient};
};

TEST_F(BuiltinRegistry, DerivesIdsFromTheContentInANewHistory) {
  EXPECT_EQ(own.register_schema("a", avro("A")).value()->id, 1);
  ASSERT_TRUE(succeeds(memory.admin().alter_topic("_schemas", {{"weir.restored.ms", "5"}}, {})));
  EXPECT_EQ(own.register_schema("same", avro("A")).value()->id, 1);
  // Python's uuid5 gives the GUIDs of these schemas, as the page of the format describes them.
  EXPECT_EQ(own.register_schema("b", {.text = R"("int")", .references = {}}).value()->id,
            1120070088);
  EXPECT_EQ(own.register_schema("c", {.text = R"("long")", .references = {}}).value()->id,
            1722376121);
}

TEST(BuiltinRegistryIds, DifferIfAReferencedVersionDiffers) {
  const auto id_with = [](const char* field) {
    testing::MemoryBackend log{system_clock()};
    LogRegistry registry{log, kPatient};
    EXPECT_TRUE(registry.register_schema("first", avro("A")).ok());
    EXPECT_TRUE(succeeds(log.admin().alter_topic("_schemas", {{"weir.restored.ms", "5"}}, {})));
    const std::string part = R"({"type":"record","name":"Part","fields":[{"type":"int","name":")" +
                             std::string(field) + R"("}]})";
    EXPECT_TRUE(registry.register_schema("part", {.text = part, .references = {}}).ok());
    const SchemaDefinition order{.text = R"({"type":"array","items":"Part"})",
                                 .references = {{"Part", "part", 1}}};
    return registry.register_schema("order", order).value()->id;
  };
  EXPECT_NE(id_with("zip"), id_with("floor"));
}

TEST_F(BuiltinRegistry, StopsIfANewHistoryMayLackWhatItHasCached) {
  ASSERT_TRUE(own.register_schema("a", avro("A")).ok());
  ASSERT_TRUE(succeeds(memory.admin().delete_topic("_schemas")));
  ASSERT_TRUE(succeeds(memory.admin().create_topic(kTopic).status()));
  ASSERT_TRUE(succeeds(memory.admin().alter_topic("_schemas", {{"weir.restored.ms", "5"}}, {})));
  const SchemaHandle other = LogRegistry(memory, kPatient).register_schema("b", avro("B")).value();
  // The topic is as long as before, so only its last record tells.
  const Result<SchemaHandle> found = own.schema_by_id(other->id);
  ASSERT_FALSE(found.ok());
  EXPECT_THAT(found.error().message(), HasSubstr("restart the process"));
}

TEST_F(BuiltinRegistry, EqualSchemasShareAnIdThatIsNeverReused) {
  const SchemaHandle first = own.register_schema("a", avro("A")).value();
  const SchemaDefinition spaced{.text = R"({"name":"A", "fields":[], "type":"record"})",
                                .references = {}};
  EXPECT_EQ(own.register_schema("a", spaced).value()->version, 1);
  EXPECT_EQ(own.register_schema("b", spaced).value()->id, 1);
  EXPECT_EQ(own.register_schema("c", avro("C")).value()->id, 2);
  EXPECT_THAT(own.delete_versions("c", std::nullopt, DeletionKind::kSoft)->versions,
              ElementsAre(1));

  LogRegistry other(memory, kPatient);
  EXPECT_THAT(other.subjects().value(), ElementsAre("a", "b"));
  EXPECT_EQ(other.schema_by_guid(first->guid).value()->id, 1);
  EXPECT_EQ(other.schema_by_id(2).value()->definition, avro("C"));
  EXPECT_EQ(other.schema_version("c", 1).value()->id, 2);
  EXPECT_EQ(other.look_up("c", avro("C")).error().code(), Errc::kNotFound);
  const SchemaHandle next = other.register_schema("c", avro("D")).value();
  EXPECT_EQ(std::pair(next->id, next->version), std::pair(3, 2));
}

TEST_F(BuiltinRegistry, AppliesEachLevel) {
  const std::string a = R"({"name":"a","type":"int"})";
  const std::string optional_a = R"({"name":"a","type":"int","default":0})";
  const std::string optional_b = R"({"name":"b","type":"int","default":0})";
  // Two versions, a candidate, and the levels that accept it by Avro's rules of resolution.
  const struct {
    std::array<std::string, 3> fields;
    std::set<std::string> accepting;
  } cases[] = {
      {{"", optional_b, a}, {"NONE", "FORWARD", "FORWARD_TRANSITIVE"}},
      {{"", a, optional_b}, {"NONE", "BACKWARD", "BACKWARD_TRANSITIVE"}},
      {{"", optional_a, a}, {"NONE", "BACKWARD", "FORWARD", "FORWARD_TRANSITIVE", "FULL"}},
      {{a, optional_a, ""}, {"NONE", "BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD", "FULL"}}};
  ASSERT_TRUE(succeeds(set_level("", "NONE")));
  int number = 0;
  for (const auto& [fields, accepting] : cases) {
    const std::string subject = std::to_string(++number);
    ASSERT_TRUE(own.register_schema(subject, avro("A", fields[0])).ok());
    ASSERT_TRUE(own.register_schema(subject, avro("A", fields[1])).ok());
    for (const char* const level : {"NONE", "BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD",
                                    "FORWARD_TRANSITIVE", "FULL", "FULL_TRANSITIVE"}) {
      ASSERT_TRUE(succeeds(set_level(subject, level)));
      EXPECT_EQ(own.incompatibilities(subject, avro("A", fields[2]))->empty(),
                accepting.contains(level))
          << subject << " " << level;
    }
  }
}

TEST_F(BuiltinRegistry, RefusesWhatItCannotCheck) {
  const auto json = [](const std::string& pattern) {
    return SchemaDefinition{
        SchemaFormat::kJsonSchema, R"({"type":"string","pattern":")" + pattern + "\"}", {}};
  };
  ASSERT_TRUE(own.register_schema("a", json("^a")).ok());
  EXPECT_THAT(own.register_schema("a", json("^[ab]")).error().message(), HasSubstr("cannot check"));
  EXPECT_EQ(own.register_schema("a", avro("A")).error().code(), Errc::kInvalidArgument);
  ASSERT_TRUE(succeeds(set_level("a", "none")));
  EXPECT_TRUE(own.register_schema("a", json("^[ab]")).ok());
}

TEST_F(BuiltinRegistry, AMissIsNeverAnsweredFromAStaleView) {
  EXPECT_EQ(own.schema_by_id(1).error().code(), Errc::kNotFound);
  ASSERT_TRUE(LogRegistry(memory, kPatient).register_schema("a", avro("A")).ok());
  memory.fail_next(testing::MemoryBackend::FaultPoint::kPoll, Error(Errc::kCorrupt, "damaged"));
  EXPECT_EQ(own.schema_by_id(1).error().code(), Errc::kUnavailable);
  EXPECT_TRUE(own.schema_by_id(1).ok());
}

TEST_F(BuiltinRegistry, ConcurrentWritersAgree) {
  constexpr std::size_t kWriters = 4;
  constexpr std::size_t kEach = 10;
  std::array<SchemaHandle, kWriters * kEach> registered;
  std::vector<std::jthread> writers;
  writers.reserve(kWriters);
  for (std::size_t writer = 0; writer < kWriters; ++writer) {
    writers.emplace_back([&, writer] {
      LogRegistry separate(memory, kPatient);
      for (std::size_t i = writer * kEach; i < (writer + 1) * kEach; ++i) {
        const std::string field = fmt::format(R"({{"name":"f{}","type":"int","default":0}})", i);
        registered.at(i) =
            (writer < 2 ? own : separate).register_schema("a", avro("A", field)).value();
      }
    });
  }
  writers.clear();
  LogRegistry reader(memory, kPatient);
  EXPECT_EQ(reader.versions("a")->size(), registered.size());
  for (const SchemaHandle& schema : registered) {
    EXPECT_EQ(reader.schema_by_id(schema->id).value()->definition, schema->definition);
    EXPECT_EQ(reader.schema_version("a", schema->version).value()->id, schema->id);
  }
}

TEST_F(BuiltinRegistry, ARecordAtAnotherOffsetDoesNotCountEvenAfterCompaction) {
  testing::MemoryFileSystem files;
  const auto log = open_log(files);
  TopicSpec small = kTopic;
  small.config["segment.bytes"] = "400";
  ASSERT_TRUE(log->admin().create_topic(small).ok());
  append_version(*log, "weir/1/0/0/aa", "winner", 1);
  append_version(*log, "weir/1/0/0/bb", "loser", 1);
  append_version(*log, "weir/1/1/1/cc", "late", 2);
  append(*log, "stray", ByteView("1"));
  append(*log, "stray", ByteView("2"));
  LogRegistry before(*log, kPatient);
  for (const char* const level : {"FULL", "NONE", "FORWARD"}) {
    ASSERT_TRUE(before.change_level({"", registry::CompatibilityLevel::parse(level).value()}).ok());
  }
  EXPECT_EQ(before.register_schema("next", avro("A")).value()->id, 2);
  ASSERT_TRUE(succeeds(log->compact_topic("_schemas")));

  const auto source = log->make_source({}).value();
  ASSERT_TRUE(source->assign({{"_schemas", PartitionId(0)}}).ok());
  ASSERT_TRUE(source->seek(0, Offset(3)).ok());
  Offset first = kNoOffset;
  while (first == kNoOffset) {
    for (const RecordBlock& block : source->poll(std::chrono::seconds(60)).value()) {
      first = first == kNoOffset && !block.records.empty() ? block.records[0].offset : first;
    }
  }
  EXPECT_EQ(first, Offset(4));  // the pass has removed something
  LogRegistry after(*log, kPatient);
  EXPECT_THAT(after.subjects().value(), ElementsAre("next", "winner"));
  EXPECT_EQ(after.current().value()->level("").name, "FORWARD");
}

TEST_F(BuiltinRegistry, APermanentDeletionFreesNoIdEvenAfterCompaction) {
  testing::MemoryFileSystem files;
  const auto log = open_log(files);
  TopicSpec small = kTopic;
  small.config["segment.bytes"] = "400";
  ASSERT_TRUE(log->admin().create_topic(small).ok());
  LogRegistry before(*log, kPatient);
  for (const char* const name : {"A", "B", "C"}) {
    ASSERT_TRUE(before.register_schema("a", avro(name)).ok());
    for (const DeletionKind kind : {DeletionKind::kSoft, DeletionKind::kPermanent}) {
      EXPECT_EQ(before.delete_versions("a", std::nullopt, kind)->versions.size(), 1U);
    }
  }
  ASSERT_TRUE(succeeds(log->compact_topic("_schemas")));

  LogRegistry after(*log, kPatient);
  EXPECT_EQ(after.schema_version("a", 3).error().code(), Errc::kNotFound);
  EXPECT_EQ(after.schema_by_id(3).value()->definition, avro("C"));
  const SchemaHandle next = after.register_schema("a", avro("D")).value();
  EXPECT_EQ(std::pair(next->id, next->version), std::pair(4, 4));
  EXPECT_EQ(after.register_schema("b", avro("B")).value()->id, 2);
}

TEST_F(BuiltinRegistry, AcknowledgedSchemasSurvivePowerCuts) {
  testing::MemoryFileSystem files;
  std::map<std::int32_t, std::string> acknowledged;
  for (std::uint64_t cut = 1; cut <= 6; ++cut) {
    {
      const auto log = open_log(files);
      LogRegistry schemas(*log, kPatient);
      for (const auto& [id, name] : acknowledged) {
        EXPECT_EQ(schemas.schema_by_id(id).value()->definition, avro(name));
      }
      for (int i = 0; !files.power_is_off(); ++i) {
        const std::string name = fmt::format("R{}_{}", cut, i);
        const auto added = schemas.register_schema(name, avro(name));
        EXPECT_TRUE(!added.ok() || acknowledged.emplace((*added)->id, name).second);
        ASSERT_TRUE(added.ok() || files.power_is_off()) << added.error().message();
        if (i == 0) {
          files.cut_power_at(cut);
        }
      }
    }
    files.power_cut();
  }
  EXPECT_GE(acknowledged.size(), 6U);
}

TEST_F(BuiltinRegistry, TheLogProtectsTheTopic) {
  testing::MemoryFileSystem files;
  const auto log = open_log(files);
  ASSERT_TRUE(open_schema_registry(*log).value()->register_schema("a", avro("A")).ok());
  Admin& admin = log->admin();
  for (const Status& refused :
       {admin.delete_topic("_schemas"), admin.grow_topic("_schemas", 2),
        admin.alter_topic("_schemas", {{"cleanup.policy", "compact,delete"}}, {}),
        admin.alter_topic("_schemas", {}, {"cleanup.policy"}),
        admin.alter_topic("_schemas", {{"weir.durability", "memory"}}, {}),
        admin.delete_records({"_schemas", PartitionId(0)}, Offset(1))}) {
    ASSERT_FALSE(refused.ok());
    EXPECT_THAT(refused.error().message(), HasSubstr("schema"));
  }
  ASSERT_TRUE(succeeds(admin.alter_topic("_schemas", {{"cleanup.policy", ""}}, {})));
  EXPECT_TRUE(succeeds(admin.delete_topic("_schemas")));
}

TEST_F(BuiltinRegistry, LeavesTheTopicOfAnotherProductAlone) {
  ASSERT_TRUE(memory.admin().create_topic(kTopic).ok());
  append(memory, R"({"keytype":"NOOP","magic":0})", {});
  EXPECT_THAT(open_schema_registry(memory).error().message(), HasSubstr("another product"));
  EXPECT_EQ(own.schema_by_id(1).error().code(), Errc::kInvalidConfig);
  EXPECT_FALSE(own.register_schema("a", avro("A")).ok());
  EXPECT_EQ(memory.records({"_schemas", PartitionId(0)}).size(), 1U);
}

TEST_F(BuiltinRegistry, RefusesATopicThatItCannotReadWhole) {
  for (const auto& [key, problem] : {std::pair{"weir/1/1/2/bb", "lost records"},
                                     {"weir/1/2/1/bb", "other offsets"},
                                     {"weir/2/anything", "upgrade"}}) {
    testing::MemoryBackend log(system_clock());
    ASSERT_TRUE(log.admin().create_topic(kTopic).ok());
    append_version(log, "weir/1/0/0/aa", "a", 1);
    append_version(log, key, "b", 2);
    EXPECT_THAT(open_builtin_registry(log).error().message(), HasSubstr(problem));
  }
}

TEST_F(BuiltinRegistry, DoesNotWriteToATopicWithRetention) {
  ASSERT_TRUE(memory.admin()
                  .create_topic({.name = "_schemas", .config = {{"cleanup.policy", "delete"}}})
                  .ok());
  EXPECT_THAT(own.register_schema("a", avro("A")).error().message(),
              HasSubstr("cleanup.policy=compact"));
}

// Topic t has records with the fields (a, b) and id 1 of an external registry.
class ForgottenRegistry : public BuiltinRegistry {
 public:
  ForgottenRegistry() { EXPECT_TRUE(memory.admin().create_topic({"t", 1, {}}).ok()); }

  std::shared_ptr<SchemaRegistry> external(const SchemaDefinition& schema) {
    const auto fake = std::make_shared<testing::FakeRegistry>();
    fake->add("t-value", schema);
    return registry::with_topic_checks(fake, memory, registry::RegistryKind::kExternal);
  }
  static bool reader_warns(const std::shared_ptr<SchemaRegistry>& schemas,
                           std::string_view topic = "t") {
    const testing::CapturedLog logged;
    RecordDecoder decoder(*schemas, RecordPart::kValue, topic);
    std::string json;
    EXPECT_TRUE(decoder.to_json(ByteView("\0\0\0\0\1\2\4", 7), {}, json).ok());
    return logged.text().find("another schema registry") != std::string::npos;
  }
  static bool writer_warns(const std::shared_ptr<SchemaRegistry>& schemas,
                           const SchemaDefinition& schema) {
    const testing::CapturedLog logged;
    const SerdeEnvironment environment{schemas, {}};
    EXPECT_TRUE(RecordEncoder::for_topic(environment, "t", schema, RecordEncoder::Options()).ok());
    return logged.text().find("another schema registry") != std::string::npos;
  }

  const SchemaDefinition right =
      avro("R", R"({"name":"a","type":"int"},{"name":"b","type":"int"})");
  const SchemaDefinition swapped =
      avro("R", R"({"name":"b","type":"int"},{"name":"a","type":"int"})");
};

TEST_F(ForgottenRegistry, IsReportedAfterAReaderHasUsedIt) {
  ASSERT_EQ(own.register_schema("t-value", swapped).value()->id, 1);
  EXPECT_FALSE(reader_warns(external(right)));
  EXPECT_TRUE(reader_warns(open_builtin_registry(memory).value()));
  EXPECT_TRUE(reader_warns(open_builtin_registry(memory).value(), "t.dlq"));
  EXPECT_TRUE(reader_warns(external(swapped)));
  EXPECT_FALSE(reader_warns(external(right)));
  EXPECT_FALSE(reader_warns(open_builtin_registry(memory).value(), "other"));
  ASSERT_TRUE(succeeds(memory.admin().delete_topic(registry::kSchemaIdsTopic)));
  EXPECT_FALSE(reader_warns(open_builtin_registry(memory).value()));
}

TEST_F(ForgottenRegistry, IsReportedAfterAWriterHasUsedIt) {
  EXPECT_FALSE(writer_warns(external(right), right));
  EXPECT_TRUE(writer_warns(open_builtin_registry(memory).value(), swapped));
}

TEST_F(ForgottenRegistry, IsNotReportedIfItWasTheBuiltinOneBehindAUrl) {
  ASSERT_EQ(own.register_schema("t-value", right).value()->id, 1);
  EXPECT_FALSE(reader_warns(external(right)));
  EXPECT_FALSE(reader_warns(open_builtin_registry(memory).value()));
}

TEST_F(BuiltinRegistry, AUrlSelectsTheRemoteRegistry) {
  const std::map<std::string, std::string> remote{{"schema.registry.url", "http://localhost:8081"}};
  EXPECT_TRUE(open_schema_registry(memory, remote).ok());  // which connects only when it is used
  EXPECT_THAT(open_schema_registry(memory, remote, {}, nullptr).error().message(),
              HasSubstr("weir::registry_client"));
  EXPECT_FALSE(open_schema_registry(memory, {{"schema.registry.uri", "x"}}).ok());
  EXPECT_TRUE(memory.admin().list_topics()->empty());
}

}  // namespace
}  // namespace weir::builtin_registry_test
