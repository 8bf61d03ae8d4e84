#include "tests/operators/support/app_world.h"
#include "tests/support/size_of_run.h"
#include "tests/support/succeeds.h"

#include <weir/operators/status_pages.h>
#include <weir/operators/store_reader.h>

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <nlohmann/json.hpp>

#include <atomic>
#include <thread>

namespace weir::test::queries_test {
namespace {

using std::chrono::seconds;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using testing::succeeds;

template <class T>
std::string encoded(const T& value) {
  std::string bytes;
  Serde<T>::write(value, bytes);
  return bytes;
}

// A table whose keys are not in their default partitions, and the same rows in a std::map.
template <class K>
struct TableApp {
  using Pairs = std::vector<std::pair<K, std::string>>;
  static constexpr KvStore<K, std::string> kRows{"rows"};

  explicit TableApp(const std::string& mode = "hot") {
    world.make_topic("in", 3);
    options.early_commit = "never";  // rows stay uncommitted until the clock advances
    options.store_mode = mode == "small" ? "hot" : mode;
    options.store_hot_max_bytes = mode == "small" ? 2500 : options.store_hot_max_bytes;
    start();
  }
  void start() {
    StreamBuilder builder;
    builder.table_from(Topic<K, std::string>{"in"}, kRows);
    app = world.make_app(std::move(builder).build(), options);
    EXPECT_TRUE(succeeds(app->start()));
  }
  // An empty value deletes.
  void put(const K& key, const std::string& value) {
    const std::string bytes = encoded(key);
    world.produce(
        "in", static_cast<std::int32_t>(std::hash<K>()(key) % 3),
        {{ByteView(bytes), value.empty() ? NullableBytes() : NullableBytes(value), 7, {}}});
    model[key] = value;
    if (value.empty()) {
      model.erase(key);
    }
  }
  void commit() { EXPECT_TRUE(succeeds(drain(world, *app))); }
  static Pairs pairs(const Result<std::vector<StoreRow<K, std::string>>>& rows) {
    Pairs result;
    for (const auto& row : rows.value()) {
      result.emplace_back(row.key, row.value);
    }
    return result;
  }
  void expect_range(StoreReader& reader, const K& from, const K& to) {
    const Pairs expected =
        to < from ? Pairs() : Pairs(model.lower_bound(from), model.upper_bound(to));
    EXPECT_EQ(pairs(app->store(kRows).range(from, to)), expected);
    EXPECT_EQ(pairs(app->store(kRows).reverse_range(from, to)),
              Pairs(expected.rbegin(), expected.rend()));
    EXPECT_EQ(app->store(kRows).get(from).value().value_or(""),
              model.contains(from) ? model[from] : "");
    Pairs stored;
    EXPECT_TRUE(succeeds(reader.range(encoded(from), encoded(to), [&](const StoreReader::Row& row) {
      stored.emplace_back(Serde<K>::read(row.key).value(), row.value);
      return stored.size() <= model.size();
    })));
    EXPECT_EQ(stored, to < from ? Pairs() : Pairs(model.lower_bound(from), model.lower_bound(to)));
  }

  World world;
  AppOptions options = world.options();
  std::unique_ptr<App> app;
  std::map<K, std::string> model;
};

template <class K>
void compare_with_map(const std::string& mode, K (*key_of)(std::int64_t)) {
  Rng rng(14);
  const auto draw = [&] { return key_of(rng.between(-100, 100)); };
  TableApp<K> table(mode);
  for (int i = 0; i < 400; ++i) {
    table.put(draw(), rng.chance(1, 5) ? "" : std::to_string(i));
    if (i == 300) {  // these are in the checkpoint, the others in the changelog's tail
      table.commit();
      ASSERT_TRUE(succeeds(table.app->stop(seconds(5))));
      table.start();
    }
  }
  table.commit();
  const auto reader =
      StoreReader::open(table.world.memory, table.world.files, {"/state", "wc", "rows"}).value();
  table.expect_range(*reader, key_of(-1), key_of(1));
  for (int i = 0; i < 30; ++i) {
    table.expect_range(*reader, draw(), draw());
  }
  using Table = TableApp<K>;
  EXPECT_EQ(Table::pairs(table.app->store(Table::kRows).all()),
            typename Table::Pairs(table.model.begin(), table.model.end()));
}

class QueriesInMode : public ::testing::TestWithParam<std::string> {};

TEST_P(QueriesInMode, RangesEqualThoseOfAnOrderedMap) {
  compare_with_map<std::int64_t>(GetParam(), [](std::int64_t n) { return n; });
  compare_with_map<double>(GetParam(), [](std::int64_t n) { return static_cast<double>(n) / 4; });
  compare_with_map<std::string>(GetParam(), [](std::int64_t n) { return std::to_string(n); });
}

// Returns the number of scans that miss a key, are out of order or go back in time.
int scan_until(const ReadOnlyStore<std::string, std::string>& store,
               const std::atomic<bool>& done) {
  int faults = 0;
  std::map<std::string, std::string> seen;
  do {
    const auto rows = store.prefix("fixed").value();
    faults += rows.size() != 60 ||
                      !std::ranges::is_sorted(rows, {}, [](const auto& row) { return row.key; })
                  ? 1
                  : 0;
    for (const auto& row : rows) {
      faults += row.value < seen[row.key] ? 1 : 0;
      seen[row.key] = store.get(row.key).value().value_or("~lost");
    }
  } while (!done);
  return faults;
}

TEST_P(QueriesInMode, RunConcurrentlyWithCommitsEvictionAndCheckpoints) {
  TableApp<std::string> table(GetParam());
  const auto write_round = [&](int round) {
    for (int i = 0; i < 60; ++i) {
      table.put("fixed" + std::to_string(i), "a value on the heap " + std::to_string(1000 + round));
      table.put(std::to_string(round / 2 * 60 + i), round % 2 == 0 ? "transient" : "");
    }
    table.world.clock.advance(seconds(11));
    table.commit();
  };
  write_round(0);
  std::atomic<bool> done = false;
  std::thread reader(
      [&] { EXPECT_EQ(scan_until(table.app->store(TableApp<std::string>::kRows), done), 0); });
  for (int round = 1; round < testing::rounds(40, 1000); ++round) {
    write_round(round);
  }
  done = true;
  reader.join();
}

INSTANTIATE_TEST_SUITE_P(Modes, QueriesInMode,
                         ::testing::Values("hot", "small", "direct", "memory"));

TEST(Queries, SeeCommittedValuesOnly) {
  TableApp<std::string> table;
  const auto store = table.app->store(TableApp<std::string>::kRows);
  table.put("a", "old");
  table.commit();
  table.put("a", "new");
  table.put("b", "new");
  ASSERT_TRUE(succeeds(table.app->run_once(Duration::zero())));

  EXPECT_THAT(TableApp<std::string>::pairs(store.all()), ElementsAre(std::pair("a", "old")));
  table.commit();
  EXPECT_EQ(store.get("a").value(), "new");
  EXPECT_THAT(TableApp<std::string>::pairs(store.reverse_all(1)),
              ElementsAre(std::pair("b", "new")));
  EXPECT_TRUE(store.all(0).value().empty());
}

TEST(Queries, NameTheCauseWhenTheyCannotRun) {
  TableApp<std::string> table;
  const auto store = table.app->store(TableApp<std::string>::kRows);
  EXPECT_EQ(store.get("a").error().code(), Errc::kTimedOut);
  EXPECT_THAT(table.app->store(kCounts).get("a").error().message(), HasSubstr("its stores: rows"));
  EXPECT_THAT(table.app->store(KvStore<std::string, double>{"rows"}).all().error().message(),
              HasSubstr("<string, double>"));
  table.app.reset();
  EXPECT_EQ(store.get("a").error().code(), Errc::kClosed);
}

TEST(Queries, AreServedAsJsonOverHttp) {
  using Json = nlohmann::json;
  TableApp<std::int64_t> table;
  const HttpPages pages = app_pages(*table.app);
  const auto ask = [&](std::map<std::string, std::string> query) {
    return pages.at("/stores/rows")({"/stores/rows", std::move(query)});
  };
  EXPECT_EQ(ask({}).status, 503);
  for (std::int64_t key = -2; key <= 2; ++key) {
    table.put(key, "\"\n");
  }
  table.commit();
  const auto row = [](int key) { return Json{{"key", key}, {"value", "\"\n"}, {"timestamp", 7}}; };

  EXPECT_EQ(Json::parse(pages.at("/stores")({}).body), Json::parse(R"({"stores":[{"name":"rows",
      "keyType":"long","valueType":"string","partitions":3,"ready":true}]})"));
  EXPECT_EQ(Json::parse(ask({{"key", "-2"}}).body), row(-2));
  EXPECT_EQ(Json::parse(ask({{"from", "-1"}, {"to", "1"}}).body),
            (Json{{"rows", {row(-1), row(0), row(1)}}, {"next", nullptr}}));
  EXPECT_EQ(Json::parse(ask({{"reverse", "true"}, {"limit", "2"}}).body),
            (Json{{"rows", {row(2), row(1)}}, {"next", "0"}}));
  EXPECT_EQ(ask({{"key", "9"}}).status, 404);
  for (const char* name : {"key", "limit", "reverse", "prefix", "form"}) {
    EXPECT_EQ(ask({{name, "x"}}).status, 400) << name;
  }
}

}  // namespace
}  // namespace weir::test::queries_test
