#include "tests/operators/support/embedded_log_world.h"
#include "tests/support/captured_log.h"
#include "tests/support/succeeds.h"

#include <weir/log/log_erasure.h>
#include <weir/operators/collection_stores.h>
#include <weir/operators/internal/kept_rows.h>
#include <weir/operators/suppressed.h>
#include <weir/state/json_serde.h>
#include <weir/weir.h>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <optional>
#include <string>
#include <vector>

// The procedure of docs/tasks/erase.md for each kind of store, and errors in storing a user's row.

namespace weir::test::erasure_test {

struct Notes {
  std::string text;
};
WEIR_JSON(Notes, text)

struct Summary {
  std::int64_t values = 0;
  double mean = 0;
};
WEIR_JSON(Summary, values, mean)

namespace {

using std::chrono::minutes;
using ::testing::AnyOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;
using testing::succeeds;
using Text = std::string;
using Long = std::int64_t;
using Build = void (*)(StreamBuilder&);

constexpr Topic<Text, Text> kIn{"in"};
constexpr Topic<Text, Text> kRight{"right"};
constexpr Topic<Text, std::optional<Text>> kNullableRight{"right"};
constexpr Topic<Text, Text> kOut{"out"};
constexpr Timestamp kDayMs = 86'400'000;
constexpr Timestamp kNow = 1'767'225'600'000;  // 2026-01-01
constexpr Timestamp kFirst = kNow - (40 * kDayMs);
constexpr Timestamp kMonthLater = kFirst + (30 * kDayMs);

Text itself(const Text& value) {
  return value;
}
Long length_of(const Text& value) {
  return std::ssize(value);
}
Text both(const Text& left, const Text& right) {
  return left + right;
}
Text left_only(const Text& left, const Text* /*right*/) {
  return left;
}
GroupedStream<Text, Text> grouped(StreamBuilder& b) {
  return b.from(kIn).group_by_key();
}
TimeWindows tumbling() {
  return TimeWindows::tumbling(minutes(1), kNoGrace);
}
TimeWindows hopping() {
  return TimeWindows::hopping(minutes(3), minutes(1), kNoGrace);
}
TimeWindows sliding() {
  return TimeWindows::sliding(minutes(1), kNoGrace);
}
JoinWindows within() {
  return {minutes(1), minutes(1), kNoGrace};
}
Columns<Text, Summary> summary() {
  return Columns<Text, Summary>()
      .count_distinct(&Summary::values, &itself)
      .mean(&Summary::mean, &length_of);
}
Columns<Text, Notes> highest() {
  return Columns<Text, Notes>().max(&Notes::text, &itself);
}
Notes no_notes() {
  return {};
}
Notes add_note(const Text& value, Notes notes) {
  notes.text += value;
  return notes;
}

struct ErasureWorld : EmbeddedLogWorld {
  ErasureWorld() {
    clock.advance(std::chrono::milliseconds(kNow - clock.now()));
    const TopicConfig for_ever{{"retention.ms", "-1"}};
    for (const char* topic : {"in", "right", "out"}) {
      EXPECT_TRUE(succeeds(backend->admin().create_topic({topic, 1, for_ever}).status()));
    }
  }

  void send(const Text& topic, ByteView key, NullableBytes value, Timestamp time) const {
    const auto sink = backend->make_sink({}).value();
    const std::vector<RecordRef> records{
        {.key = key, .value = value, .timestamp = time, .headers = {}}};
    EXPECT_TRUE(
        succeeds(sink->send(sink->open_topic(topic).value().handle, PartitionId(0), records)));
    EXPECT_TRUE(sink->flush().ok());
  }
  void send_both(ByteView key, NullableBytes value, Timestamp time) const {
    send("right", key, value, time);
    send("in", key, value, time);
  }

  // Processes the input and stops cleanly.
  Status run(Build build) {
    StreamBuilder builder;
    build(builder);
    const std::unique_ptr<App> app = make_app(std::move(builder).build(), options("demo"));
    WEIR_TRY(app->start());
    WEIR_TRY(drain(*this, *app));
    return app->stop(std::chrono::seconds(10));
  }

  // Returns the reasons for what is kept.
  Result<std::vector<Text>> erase() {
    Admin& admin = backend->admin();
    WEIR_TRY_ASSIGN(const auto plan, read_application_plan(*backend, files, {"/state", "demo"}));
    std::vector<Text> topics{"in", "right", "out"};
    if (admin.describe_topic("demo-records.dlq").ok()) {
      topics.emplace_back("demo-records.dlq");
    }
    for (const Text& topic : topics) {
      const TopicPartition partition{topic, PartitionId(0)};
      WEIR_TRY_ASSIGN(const PartitionOffsets offsets, admin.offsets(partition));
      WEIR_TRY(admin.delete_records(partition, offsets.high_watermark));
    }
    const TopicConfig at_once{{"delete.retention.ms", "0"}};
    for (const ApplicationPlan::Store& store : plan.stores) {
      WEIR_TRY(admin.alter_topic(store.changelog_topic, at_once, {}));
    }
    WEIR_TRY(embedded->close());
    embedded.reset();
    WEIR_TRY_ASSIGN(const log::ErasureResult erased, log::erase_deleted_records("data", &files));
    log::EmbeddedLogOptions reading;
    reading.read_only = true;
    reading.files = &files;
    reading.clock = &clock;
    reading.executor = &executor;
    WEIR_TRY_ASSIGN(embedded, log::EmbeddedLog::open("data", reading));
    backend = embedded.get();
    WEIR_TRY_ASSIGN(const auto kept, internal::find_kept_rows(*backend, plan));
    std::vector<Text> reasons;
    reasons.reserve(erased.remnants.size() + kept.size());
    for (const log::ErasureRemnant& remnant : erased.remnants) {
      reasons.push_back(remnant.what);
    }
    for (const internal::KeptRows& rows : kept) {
      reasons.push_back(rows.what);
    }
    return reasons;
  }

  // The files with the user's key or value. `weir log seal` removes the checkpoints as a whole.
  std::vector<Text> traces(const Text& folder = "data") {
    std::vector<Text> found;
    const std::vector<DirectoryEntry> entries = files.list(folder).value();
    for (const DirectoryEntry& entry : entries) {
      const Text path = join_path(folder, entry.name);
      if (entry.kind == FileKind::kDirectory) {
        const std::vector<Text> below = traces(path);
        found.insert(found.end(), below.begin(), below.end());
        continue;
      }
      const Text bytes = read_file(files, path).value();
      if (bytes.find("annabel") != Text::npos || bytes.find("passport") != Text::npos) {
        found.push_back(path);
      }
    }
    return found;
  }

  testing::CapturedLog captured;
};

constexpr ListStore<Text, Text> kList{"list"};
constexpr MapStore<Text, Text, Text> kMap{"map"};

// Keeps the values of each key, and forgets the user after a month.
class Collector final : public Processor<Text, Text> {
 public:
  void init(Context& context) override { context_ = &context; }
  void process(const Input& record) override {
    auto list = context_->store(kList);
    auto map = context_->store(kMap);
    list.push_back(record.key, record.value);
    map.put(record.key, record.value, record.value);
    if (record.timestamp >= kMonthLater) {
      list.clear("annabel");
      map.clear("annabel");
    }
  }

 private:
  Context* context_ = nullptr;
};

void keyed_with_timer(StreamBuilder& b) {
  using Context = KeyedContext<Text, Text, Text>;
  grouped(b).process(
      Keyed<Text, Text, Text>{"s"},
      [](const Record<Text, Text>& record, Context& key) {
        key.state() = record.value;
        key.set_timer(record.timestamp + 60'000);
      },
      [](const Text& /*user*/, Timestamp /*time*/, Context& key) { key.state().reset(); });
}
void ranked_table(StreamBuilder& b) {
  b.table_from(kIn, "t")
      .group_by([](const Text& value) { return std::pair(Text("all"), value); })
      .top("s", Top::highest(2), &length_of);
}
void bounded_join(StreamBuilder& b) {
  const auto until = [](const Text& /*key*/, const Text& /*value*/, const RecordContext& record) {
    return record.timestamp + 100;
  };
  b.from(kIn).join(b.from(kRight), JoinUntil{until, kNoGrace}, both, {.name = "j"});
}
void quiet_side(StreamBuilder& b) {
  const auto rare = b.from(kRight).filter([](const Text& value) { return value != "milk"; });
  b.from(kIn).join(rare, within(), both, {.name = "j"});
}
void asof(StreamBuilder& b) {
  grouped(b).join_asof("j", b.from(kNullableRight).group_by_key(), minutes(1), both).to(kOut);
}
void expiring_columns(StreamBuilder& b) {
  grouped(b).aggregate(KvStore<Text, Summary>{"s"}, summary()).expire_after(minutes(1));
}

struct Kind {
  const char* name = nullptr;
  Build build = nullptr;
  const char* kept = nullptr;  // part of the only reason
  bool has_user = false;
};

const Kind kKinds[] = {
    {"table", [](StreamBuilder& b) { b.table_from(kIn, "s"); }},
    {"table join",
     [](StreamBuilder& b) {
       b.table_from(kIn, "l").join(b.table_from(kRight, "r"), both, KvStore<Text, Text>{"s"});
     }},
    {"foreign key",
     [](StreamBuilder& b) {
       b.table_from(kIn, "l").join_on(b.table_from(kRight, "r"), &itself, both, "j",
                                      KvStore<Text, Text>{"s"});
     }},
    {"versions and grace",
     [](StreamBuilder& b) {
       const auto table = b.table_from(kRight, VersionedStore<Text, Text>{"s", minutes(5)});
       b.from(kIn).join(table, both, {.name = "j", .grace = minutes(1)});
     }},
    {"ranked table", ranked_table},
    {"expiring columns", expiring_columns},
    {"expiring count",
     [](StreamBuilder& b) { grouped(b).count(KvStore<Text, Long>{"s"}).expire_after(minutes(1)); }},
    {"distinct", [](StreamBuilder& b) { b.from(kIn).distinct("s", minutes(1)); }},
    {"window columns",
     [](StreamBuilder& b) {
       grouped(b).windowed_by(tumbling()).aggregate(WindowStore<Text, Summary>{"s"}, summary());
     }},
    {"final hopping",
     [](StreamBuilder& b) {
       grouped(b).windowed_by(hopping()).emit(Emit::kOnClose).count(WindowStore<Text, Long>{"s"});
     }},
    {"sliding and suppress",
     [](StreamBuilder& b) {
       grouped(b)
           .windowed_by(sliding())
           .count(WindowStore<Text, Long>{"s"})
           .suppress(Suppressed::until_window_closes().named("final"));
     }},
    {"sessions",
     [](StreamBuilder& b) {
       grouped(b)
           .windowed_by(SessionWindows::with_gap(minutes(1), kNoGrace))
           .count(SessionStore<Text, Long>{"s"});
     }},
    {"window top",
     [](StreamBuilder& b) {
       grouped(b).windowed_by(tumbling()).top("s", Top::highest(2), &length_of);
     }},
    {"stream join",
     [](StreamBuilder& b) {
       b.from(kIn).left_join(b.from(kRight), within(), left_only, {.name = "j"});
     }},
    {"bounded join", bounded_join},
    {"keyed state and timers", keyed_with_timer},
    {"collections",
     [](StreamBuilder& b) {
       b.from(kIn).process([] { return std::make_unique<Collector>(); }, kList, kMap);
     }},
    // The user is erased, and the rows of the others are reported.
    {"as-of join", asof, "j-history keeps the last value"},
    {"time order and max_keys",
     [](StreamBuilder& b) {
       grouped(b)
           .in_time_order("held", Grace{minutes(1)})
           .max_keys(1)
           .count(KvStore<Text, Long>{"s"});
     },
     "store s do not expire"},
    // Out of reach.
    {"count", [](StreamBuilder& b) { grouped(b).count(KvStore<Text, Long>{"s"}); },
     "store s do not expire", true},
    {"top", [](StreamBuilder& b) { grouped(b).top("s", Top::highest(2), &length_of); },
     "store s do not expire", true},
    {"unlimited window",
     [](StreamBuilder& b) {
       grouped(b)
           .windowed_by(TimeWindows::unlimited(Timestamp{0}))
           .count(WindowStore<Text, Long>{"s"});
     },
     "store s do not expire", true},
    {"unbounded join",
     [](StreamBuilder& b) { b.from(kIn).join(b.from(kRight), kJoinForever, both, {.name = "j"}); },
     "j-join-keys do not expire", true},
    {"quiet side of a join", quiet_side, "has expired rows", true},
};

void erase_user(ErasureWorld& world, const Kind& kind) {
  world.send_both("annabel", ByteView("passport"), kFirst);
  world.send_both("bob", ByteView("milk"), kFirst + 1);
  ASSERT_TRUE(succeeds(world.run(kind.build)));
  world.send_both("annabel", NullableBytes(), kFirst + 1000);
  world.send_both("bob", ByteView("milk"), kMonthLater);
  world.send_both("bob", ByteView("milk"), kMonthLater + 600'000);
  ASSERT_TRUE(succeeds(world.run(kind.build)));
  ASSERT_THAT(world.traces(), Not(IsEmpty()));
  const Result<std::vector<Text>> kept = world.erase();
  ASSERT_TRUE(succeeds(kept.status()));
  EXPECT_EQ(!world.traces().empty(), kind.has_user) << ::testing::PrintToString(world.traces());
  if (kind.kept == nullptr) {
    EXPECT_THAT(*kept, IsEmpty());
  } else {
    EXPECT_THAT(*kept, ElementsAre(HasSubstr(kind.kept)));
  }
}

TEST(Erasure, ReachesEachKindOfStoreOrReportsIt) {
  for (const Kind& kind : kKinds) {
    SCOPED_TRACE(kind.name);
    ErasureWorld world;
    erase_user(world, kind);
  }
}

TEST(Erasure, ReachesDistinctValuesThatAnEarlierVersionHasLeft) {
  ErasureWorld world;
  world.send("in", "bob", ByteView("milk"), kFirst);
  ASSERT_TRUE(succeeds(world.run(expiring_columns)));
  const Text marker = Text(1, '\x08') + "annabel";
  world.send("demo-s-distinct-changelog", marker, ByteView(""), kFirst);
  world.send("demo-s-distinct-changelog", marker + '\0' + "passport",
             ByteView("\0\0\0\0\0\0\0\1", 8), kFirst);
  world.send("in", "bob", ByteView("milk"), kFirst + 1);
  ASSERT_TRUE(succeeds(world.run(expiring_columns)));
  EXPECT_THAT(world.visible("demo-s-changelog").back(), HasSubstr(R"("values":1})"));
  ASSERT_TRUE(succeeds(world.erase().status()));
  EXPECT_THAT(world.traces(), IsEmpty());
}

TEST(Erasure, EndsTheValueOfAnAsofJoinAtItsTombstone) {
  ErasureWorld world;
  world.send("right", "k", ByteView("a"), kFirst);
  world.send("right", "k", NullableBytes(), kFirst + 10);
  world.send("right", "k", ByteView(""), kFirst + 20);
  for (const Timestamp after : {9, 10, 19, 20}) {
    world.send("in", "k", ByteView(std::to_string(after)), kFirst + after);
  }
  world.send_both("later", ByteView("x"), kMonthLater);
  ASSERT_TRUE(succeeds(world.run(asof)));
  EXPECT_THAT(world.visible("out"), ElementsAre("9a", "20"));
}

const Build kHeldAggregates[] = {
    [](StreamBuilder& b) { grouped(b).aggregate(KvStore<Text, Notes>{"s"}, no_notes, add_note); },
    [](StreamBuilder& b) {
      grouped(b)
          .windowed_by(tumbling())
          .aggregate(WindowStore<Text, Notes>{"s"}, no_notes, add_note);
    },
    [](StreamBuilder& b) {
      grouped(b)
          .windowed_by(hopping())
          .emit(Emit::kOnClose)
          .aggregate(WindowStore<Text, Notes>{"s"}, highest());
    },
    [](StreamBuilder& b) {
      grouped(b)
          .windowed_by(sliding())
          .emit(Emit::kOnClose)
          .aggregate(WindowStore<Text, Notes>{"s"}, highest());
    },
    [](StreamBuilder& b) {
      b.from(kIn)
          .group_by([](const Text& /*value*/) { return Text("annabel"); })
          .pre_aggregate()
          .aggregate("s", highest());
    },
};

TEST(UnstorableAggregate, NamesItsKeyAndBlamesNoHealthyRecord) {
  for (const Build build : kHeldAggregates) {
    ErasureWorld world;
    for (Timestamp i = 0; i < 200; ++i) {
      world.send("in", "annabel", ByteView(i == 50 ? "\xff" : "x"), kFirst + i);
    }
    const Status failed = world.run(build);
    ASSERT_FALSE(failed.ok());
    const Text& message = failed.error().message();
    EXPECT_THAT(message, HasSubstr("UTF-8"));
    EXPECT_THAT(message, AnyOf(HasSubstr("annabel"), HasSubstr("offset 50")));
    EXPECT_THAT(message, AnyOf(Not(HasSubstr(" offset ")), HasSubstr("offset 50")));
  }
}

}  // namespace
}  // namespace weir::test::erasure_test
