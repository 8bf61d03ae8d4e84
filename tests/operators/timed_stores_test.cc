#include "tests/operators/upgrade/upgrade_world.h"
#include "tests/support/succeeds.h"

#include <weir/operators/application_state.h>
#include <weir/operators/read_only_timed_store.h>
#include <weir/operators/status_pages.h>
#include <weir/operators/store_reader.h>

#include <nlohmann/json.hpp>

namespace weir::test::timed_stores_test {
namespace {

using std::chrono::milliseconds;
using ::testing::HasSubstr;
using testing::succeeds;
using Text = std::string;
using Row = TimedStoreRow<Text, Text>;
using Rows = std::vector<Row>;

constexpr WindowStore<Text, Text> kWindows{"s", milliseconds(500), milliseconds(10)};
constexpr SessionStore<Text, Text> kSessions{"s"};
constexpr VersionedStore<Text, Text> kVersions{"s", milliseconds(500)};

void write_row(WindowStoreView<Text, Text> store, const Text& key, Timestamp time) {
  store.put(key, time, store.get(key, time).value_or("") + "x");
}
void write_row(SessionStoreView<Text, Text> store, const Text& key, Timestamp time) {
  store.put(key, time - 5, time, store.get(key, time - 5, time).value_or("") + "x");
}
void write_row(VersionedStoreView<Text, Text> store, const Text& key, Timestamp time) {
  store.put(key, "x", time);
}

class Writer final : public Processor<Text, Text> {
 public:
  using Body = std::function<void(ProcessorContext<Text, Text>&, const Record<Text, Text>&)>;
  explicit Writer(Body body) : body_(std::move(body)) {}
  void init(ProcessorContext<Text, Text>& context) override { context_ = &context; }
  void process(const Record<Text, Text>& record) override { body_(*context_, record); }

 private:
  Body body_;
  ProcessorContext<Text, Text>* context_ = nullptr;
};

template <class Handle>
Topology writes_to(Handle store) {
  const Writer::Body body = [store](auto& context, const auto& record) {
    write_row(context.store(store), record.key, record.timestamp);
  };
  const std::function<std::unique_ptr<Writer>()> supply = [body] {
    return std::make_unique<Writer>(body);
  };
  StreamBuilder builder;
  builder.from(UpgradeWorld::kIn).process(supply, store);
  return std::move(builder).build();
}

struct TimedStores : ::testing::Test, UpgradeWorld {
  TimedStores() : UpgradeWorld(2) {}

  // Writes key "a" to partition 0 and "b" to partition 1 at 10, 20, ..., 1000.
  void start_filled(const Topology& topology) {
    for (Timestamp time = 10; time <= 1000; time += 10) {
      produce("in", 0, {{ByteView("a"), ByteView(""), time, {}}});
      produce("in", 1, {{ByteView("b"), ByteView(""), time, {}}});
    }
    app = create(topology);
    ASSERT_TRUE(succeeds(app->start()));
    ASSERT_TRUE(succeeds(drain(*this, *app)));
  }
  static Rows rows_of(std::string_view keys, Timestamp from, Timestamp to) {
    Rows rows;
    for (Timestamp time = from; time <= to; time += 10) {
      for (const char key : keys) {
        rows.push_back({Text(1, key), time, time + 10, "x", time});
      }
    }
    return rows;
  }
  static Rows reversed(const Rows& rows) { return {rows.rbegin(), rows.rend()}; }
  Rows read_offline(const Text& state_dir) {
    Rows rows;
    const auto reader = StoreReader::open(memory, files, {state_dir, id, "s"}).value();
    EXPECT_TRUE(succeeds(reader->scan_timed({}, [&](const Row& row) {
      rows.push_back(row);
      return true;
    })));
    return rows;
  }
  Rows read_offline() { return read_offline(options().state_dir); }
  void run_elsewhere(const Topology& topology, const Text& accepted) {
    AppOptions settings = options();
    settings.state_dir = "elsewhere";
    settings.accepted_changes = accepted;
    const auto other = make_app(topology, settings);
    ASSERT_TRUE(succeeds(other->start()));
    ASSERT_TRUE(succeeds(drain(*this, *other)));
    ASSERT_TRUE(succeeds(other->stop(std::chrono::seconds(10))));
  }

  std::unique_ptr<App> app;
};

TEST_F(TimedStores, WindowsAreQueriedLiveAndOffline) {
  start_filled(writes_to(kWindows));
  const auto windows = app->store(kWindows);
  const Rows all = rows_of("ab", 510, 1000);
  EXPECT_EQ(windows.fetch_all().value(), all);
  EXPECT_EQ(windows.fetch_all({.reverse = true}).value(), reversed(all));
  EXPECT_EQ(windows.fetch("b", {595, 900}).value(), rows_of("b", 600, 900));
  EXPECT_EQ(windows.fetch("a", {0, 900, true}).value(), reversed(rows_of("a", 510, 900)));
  EXPECT_EQ(windows.fetch("a", {900, 600}).value(), Rows());
  EXPECT_EQ(windows.get("a", 510).value(), "x");
  EXPECT_EQ(windows.get("a", 500).value(), std::nullopt);
  EXPECT_THAT(app->store(kSessions).fetch_all().error().to_string(), HasSubstr("a window store"));
  EXPECT_FALSE(app->store(KvStore<Text, Text>{"s"}).get("a").ok());
  EXPECT_EQ(read_offline("no-local-state"), all);
  ASSERT_TRUE(succeeds(app->stop(std::chrono::seconds(10))));
  EXPECT_EQ(read_offline(), all);
}

TEST_F(TimedStores, SessionsAreFoundByOverlap) {
  start_filled(writes_to(kSessions));
  EXPECT_EQ(app->store(kSessions).find_sessions("a", 20, 25).value(),
            (Rows{{"a", 15, 20, "x", 20}, {"a", 25, 30, "x", 30}}));
}

TEST_F(TimedStores, VersionsAreSelectedByValidity) {
  start_filled(writes_to(kVersions));
  const auto versions = app->store(kVersions);
  EXPECT_EQ(versions.fetch("a", {605, 900}).value(), rows_of("a", 600, 900));
  EXPECT_EQ(versions.fetch("a", {605, 750, true}).value(), reversed(rows_of("a", 600, 750)));
  EXPECT_EQ(versions.fetch_all({0, 995}).value(), rows_of("ab", 500, 990));
  EXPECT_EQ(versions.fetch("b", {.from = 5000}).value(), (Rows{{"b", 1000, {}, "x", 1000}}));
  EXPECT_EQ(versions.get("a").value(), "x");
  EXPECT_EQ(versions.get("a", 499).value(), std::nullopt);
  EXPECT_EQ(read_offline(), versions.fetch_all().value());
}

TEST_F(TimedStores, AreServedInPagesOverHttp) {
  using Json = nlohmann::json;
  start_filled(writes_to(kWindows));
  const HttpPages pages = app_pages(*app);
  const auto ask = [&](std::map<Text, Text> query) {
    return pages.at("/stores/s")({"/stores/s", std::move(query)});
  };
  EXPECT_THAT(pages.at("/stores")({}).body, HasSubstr(R"("kind":"window","retentionMs":500)"));
  const Json first = Json::parse(ask({{"fromTime", "990"}, {"limit", "3"}}).body);
  EXPECT_EQ(Json::parse(ask({{"cursor", first.at("next").get<Text>()}}).body),
            Json::parse(R"({"next":null,"rows":[
                {"key":"b","start":1000,"end":1010,"value":"x","timestamp":1000}]})"));
  EXPECT_EQ(ask({{"cursor", "00"}}).status, 400);
  EXPECT_EQ(ask({{"toTime", "noon"}}).status, 400);
  EXPECT_EQ(ask({{"prefix", "a"}}).status, 400);
}

TEST_F(TimedStores, OnlyTheRetentionMayChange) {
  send("a");
  run(writes_to(kWindows));
  EXPECT_THAT(refusal(writes_to(kSessions), "keep:s"),
              HasSubstr("from a window store to a session store"));
  auto changed = kWindows;
  changed.window_size = milliseconds(20);
  EXPECT_THAT(refusal(writes_to(changed)), HasSubstr("from 10 ms to 20 ms"));
  changed = kWindows;
  changed.retention = milliseconds(9000);
  send("a");
  run(writes_to(changed));
  EXPECT_EQ(read_offline(), (Rows{{"a", 1000, 1010, "xx", 1000}}));
}

TEST_F(TimedStores, StateDiscardedByAnotherInstanceDoesNotReturn) {
  send("a");
  run(writes_to(kWindows));
  run_elsewhere(writes_to(kSessions), "discard:s");
  EXPECT_EQ(read_offline(), Rows());
  send("a");
  run(writes_to(kSessions));
  EXPECT_EQ(read_offline(), (Rows{{"a", 995, 1000, "x", 1000}}));
}

TEST_F(TimedStores, StateResetOnAnotherMachineDoesNotReturn) {
  for (const bool runs_elsewhere_first : {false, true, false}) {
    send("a");
    run(writes_to(kWindows));
    EXPECT_EQ(read_offline(), rows_of("a", 1000, 1000));
    ASSERT_TRUE(succeeds(memory.admin().delete_topic("wc-s-changelog")));
    ASSERT_TRUE(succeeds(forget_application_plan(memory, files, {"elsewhere", id})));
    if (runs_elsewhere_first) {
      run_elsewhere(writes_to(kWindows), "");
    }
  }
}

}  // namespace
}  // namespace weir::test::timed_stores_test
