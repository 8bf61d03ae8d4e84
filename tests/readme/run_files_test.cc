#include <weir/main.h>
#include <weir/state/json_serde.h>
#include <weir/state/schemas/avro_serde.h>

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

namespace run_files_test {

struct Visit {
  std::string user;
  std::optional<std::int64_t> seconds;
  std::vector<std::string> pages;
};
WEIR_JSON(Visit, user, seconds, pages)

struct Price {
  std::string item;
  std::int64_t cents = 0;
};
BOOST_DESCRIBE_STRUCT(Price, (), (item, cents))

}  // namespace run_files_test

template <>
struct weir::Serde<run_files_test::Price> : weir::AvroSerde<run_files_test::Price> {};

namespace run_files_test {
namespace {

constexpr weir::Topic<std::string, Visit> kVisits{"visits"};
constexpr weir::Topic<std::string, std::int64_t> kCounts{"counts"};

class RunFiles : public testing::Test {
 protected:
  void TearDown() override { std::filesystem::remove(path_); }

  weir::Result<weir::FileRun> count(const std::string& lines, bool has_keys) const {
    std::ofstream(path_) << lines;
    weir::StreamBuilder builder;
    builder.from(kVisits).group_by_key().count({"visits"}).to_stream().to(kCounts);
    return weir::run_files(std::move(builder).build(),
                           {has_keys ? weir::FileInput(kVisits, path_, &Visit::user)
                                     : weir::FileInput(kVisits, path_)});
  }

  std::string path_ = testing::TempDir() + "weir-visits-" + std::to_string(::getpid());
};

TEST_F(RunFiles, ReturnsTheFinalRowsOfATable) {
  const auto run = count(R"({"user":"raj","pages":[]}
{"user":"mia","pages":["a"],"seconds":3}
{"user":"raj","pages":[]})",
                         true);
  ASSERT_TRUE(run.ok()) << run.error().message();
  const auto rows = run->read_all(kCounts);
  ASSERT_EQ(rows.size(), 2U);
  EXPECT_EQ(rows[0].key, "mia");
  EXPECT_EQ(rows[0].value, 1);
  EXPECT_EQ(rows[1].key, "raj");
  EXPECT_EQ(rows[1].value, 2);
  EXPECT_TRUE(run->dropped.empty());
}

TEST_F(RunFiles, CountsRecordsThatLackAKey) {
  const auto run = count(R"({"user":"raj","pages":[]})", false);
  ASSERT_TRUE(run.ok()) << run.error().message();
  EXPECT_TRUE(run->read_all(kCounts).empty());
  EXPECT_EQ(run->dropped.at("null_key"), 1U);
}

TEST_F(RunFiles, NamesTheLineOfAnInvalidRecord) {
  const auto run = count("\n{\"user\":7}\n", true);
  ASSERT_FALSE(run.ok());
  EXPECT_NE(run.error().message().find(":2: "), std::string::npos) << run.error().message();
}

TEST_F(RunFiles, NeedsNoRegistryForAvroKeysValuesAndGlobalTables) {
  using Item = weir::AvroScalar<std::string>;
  constexpr weir::Topic<Item, Price> kPaid{"paid"};
  constexpr weir::Topic<Item, Price> kListed{"listed"};
  constexpr weir::Topic<Item, Price> kTotals{"totals"};
  const auto item_of = [](const Price& price) { return Item{price.item}; };
  std::ofstream(path_) << "item,cents\ntea,300\n";
  weir::StreamBuilder builder;
  builder.from(kPaid)
      .join(builder.global_table_from(kListed), item_of,
            [](const Price& paid, const Price& listed) {
              return Price{paid.item, paid.cents + listed.cents};
            })
      .to(kTotals);
  weir::AppOptions options;
  options.serde_settings["value.schema.id.serializer"] = "HeaderSchemaIdSerializer";
  const auto run = weir::run_files(std::move(builder).build(),
                                   {{kPaid, path_, item_of}, {kListed, path_, item_of}}, options);
  ASSERT_TRUE(run.ok()) << run.error().message();
  const auto rows = run->read_all(kTotals);
  ASSERT_EQ(rows.size(), 1U);
  EXPECT_EQ(rows[0].key, Item{"tea"});
  EXPECT_EQ(rows[0].value.value_or(Price()).cents, 600);
}

}  // namespace
}  // namespace run_files_test
