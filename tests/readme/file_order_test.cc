// The order of records from the lines of a file, through its spools, to the results.
#include "apps/lib/input/member_key.h"
#include "apps/lib/main/record_order.h"
#include "apps/lib/main/spool.h"

#include <weir/main.h>
#include <weir/state/json_serde.h>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <map>
#include <random>
#include <ranges>
#include <tuple>

namespace file_order_test {

struct Visit {
  std::string user;
  std::int64_t at = 0;
  std::vector<std::string> pages;
};
WEIR_JSON(Visit, user, at, pages)

namespace {

using weir::main_program::Spool;
using Row = std::tuple<weir::Timestamp, std::string, std::string>;  // time, key and value
constexpr weir::Topic<std::string, Visit> kVisits{"visits"};
constexpr weir::Topic<std::string, std::string> kPages{"pages"};
constexpr weir::Timestamp kStart = 1'700'000'000'000;

void sort_as_results(std::vector<Row>& rows) {
  std::ranges::stable_sort(rows, {},
                           [](const Row& row) { return std::tie(get<0>(row), get<1>(row)); });
}

TEST(Spool, KeepsExtremeTimesNullsAndHeadersAcrossChunks) {
  const std::vector<weir::Timestamp> times{INT64_MAX, INT64_MIN, -1, 0, kStart, kStart + 128};
  const std::string large(70'000, 'v');
  weir::Headers headers;
  headers.add("name", weir::ByteView("text"));
  const auto record_at = [&](std::size_t i) {
    return weir::RecordRef{
        i % 3 == 0 ? weir::NullableBytes() : weir::ByteView(large).substr(0, i % 200),
        i % 7 == 0 ? weir::NullableBytes()
                   : weir::ByteView(large).substr(0, i % 500 == 1 ? large.size() : i),
        times[i % times.size()], i % 2 == 0 ? headers.view() : weir::HeadersView()};
  };
  const auto time_at = [&](std::size_t i) {
    return weir::internal::ExactTime{times[i / 2 % times.size()],
                                     static_cast<std::int32_t>(i * 499)};
  };
  Spool spool;
  for (std::size_t i = 0; i < 2'000; ++i) {
    ASSERT_TRUE(spool.append(record_at(i), time_at(i)).ok());
  }
  EXPECT_FALSE(spool.has_ordered_timestamps());
  for (std::size_t i = 0; i < 2'000; i += 13) {
    weir::RecordBlock block;
    std::vector<weir::internal::ExactTime> event_times;
    ASSERT_TRUE(spool.read(weir::Offset(static_cast<std::int64_t>(i)), block, &event_times).ok());
    const weir::RecordView& found = block.records.at(0);
    EXPECT_TRUE(found.key == record_at(i).key && found.value == record_at(i).value) << i;
    EXPECT_EQ(found.timestamp, record_at(i).timestamp);
    EXPECT_EQ(found.headers.encoded(), record_at(i).headers.encoded());
    EXPECT_TRUE(event_times.at(0) == time_at(i)) << i;
  }
}

TEST(Spool, ReusesItsFileWhileAnotherSpoolKeepsRecordsInIt) {
  const auto space = std::make_shared<weir::main_program::SpoolSpace>();
  space->memory_bytes = SIZE_MAX / 2;  // so that every chunk goes to the file
  const std::string text(3'000, 'v');
  const auto value_at = [&](std::int64_t i) {
    return std::to_string(i) + text.substr(0, static_cast<std::size_t>(i * 37 % 3'000));
  };
  const auto has_value = [&](Spool& spool, std::int64_t i) {
    weir::RecordBlock block;
    return spool.read(weir::Offset(i), block).ok() &&
           block.records.at(0).value.view() == value_at(i);
  };
  Spool kept(space);
  Spool passing(space);
  for (std::int64_t i = 0; i < 10'000; ++i) {
    ASSERT_TRUE(passing.append({{}, weir::ByteView(value_at(i)), kStart, {}}).ok());
    if (i % 1'000 == 0) {
      ASSERT_TRUE(kept.append({{}, weir::ByteView(value_at(i / 1'000)), kStart, {}}).ok());
      ASSERT_TRUE(has_value(kept, i / 1'000));
    }
    if (i >= 200 && i % 50 == 0) {
      ASSERT_TRUE(has_value(passing, i - 200));
      passing.drop_before(weir::Offset(i - 200));
    }
  }
  EXPECT_TRUE(has_value(kept, 0) && has_value(kept, 9));
  EXPECT_LT(space->file->size().value(), 1'000'000U);  // of 15 MB, at most 400 KB were unread
}

TEST(OrderedOutput, MergesPartitionsByTimeAndKeyAndStopsWhenAsked) {
  std::mt19937 random(94);           // NOLINT(cert-msc32-c,cert-msc51-cpp): seeded on purpose
  std::vector<Spool> partitions(4);  // the last stays empty
  std::vector<Row> expected;
  for (std::size_t partition = 0; partition < 3; ++partition) {
    weir::Timestamp time = kStart;
    for (int i = 0; i < 8'000; ++i) {
      // The records of one timestamp span a chunk.
      time += i > 3'000 && i < 7'000 ? 0 : static_cast<weir::Timestamp>(random() % 4);
      const auto& [at, key, value] = expected.emplace_back(time, std::to_string(random() % 5),
                                                           fmt::format("{} {:20}", partition, i));
      ASSERT_TRUE(
          partitions[partition].append({weir::ByteView(key), weir::ByteView(value), at, {}}).ok());
    }
  }
  sort_as_results(expected);
  for (const std::size_t count : {expected.size(), std::size_t{10'000}, std::size_t{1}}) {
    weir::main_program::OrderedOutput output({"string", "string"});
    ASSERT_TRUE(output.adopt(partitions));
    std::vector<Row> found;
    const auto take = [&](const weir::RecordView& record) {
      found.emplace_back(record.timestamp, record.key.view(), record.value.view());
      return found.size() < count;
    };
    ASSERT_TRUE(output.drain(take).ok());
    EXPECT_TRUE(std::ranges::equal(found, std::span(expected).first(count))) << count;
  }
  ASSERT_TRUE(partitions[0].append({{}, {}, kStart, {}}).ok());
  EXPECT_FALSE(weir::main_program::OrderedOutput({"string", "string"}).adopt(partitions));
}

TEST(MemberKey, IsSerializedFromTheTextOfTheMember) {
  const auto key_of = [](std::string_view json, std::string_view layout) {
    std::string buffer;
    return weir::cli::key_of_json(json, layout, buffer).value().to_owned();
  };
  EXPECT_EQ(key_of(R"("a b")", "string"), "a b");
  EXPECT_EQ(key_of(R"("")", "string"), "");
  EXPECT_EQ(key_of(R"("\u0041\t")", "string"), "A\t");
  EXPECT_EQ(key_of("12", "string"), "12");
  EXPECT_EQ(key_of("null", "string"), std::nullopt);
  EXPECT_EQ(key_of("258", "long"), std::string("\0\0\0\0\0\0\1\2", 8));
  EXPECT_EQ(key_of(R"({"b": 1, "a": 2})", "json"), R"({"a":2,"b":1})");
  std::string buffer;
  EXPECT_FALSE(weir::cli::key_of_json(R"("x")", "long", buffer).ok());
}

class FileOrder : public testing::Test {
 protected:
  void TearDown() override { std::filesystem::remove(path_); }

  // Several batches, in which every fifth line needs a conversion. Returns the last page of each.
  std::vector<Row> write_visits(std::size_t disorder) {
    std::ofstream file(path_);
    std::vector<Row> rows;
    for (std::size_t i = 0; i < 15'000; ++i) {
      const auto& [at, user, page] =
          rows.emplace_back(kStart + static_cast<weir::Timestamp>((i / 3) + (random_() % disorder)),
                            fmt::format("u{}", random_() % 9), std::to_string(i));
      file << fmt::format(R"({{"{}":"{}","at":{},"pages":[{}"{}"]}})", i % 5 == 0 ? "User" : "user",
                          user, at, i % 2 == 0 ? R"("first",)" : "", page)
           << '\n';
    }
    return rows;
  }

  std::vector<Row> pages_of(weir::StreamBuilder builder) const {
    weir::FileInput input(kVisits, path_);
    input.key_of = [](weir::ByteView line) {
      return weir::cli::key_of_member(line, "user", "string");
    };
    const weir::FileRun run = weir::run_files(std::move(builder).build(), {input}).value();
    std::vector<Row> rows;
    for (const weir::FileRun::Output& record : run.outputs.at("pages")) {
      rows.emplace_back(record.timestamp, record.key.value(), record.value.value());
    }
    return rows;
  }

 private:
  std::string path_ = testing::TempDir() + "weir-visits-" + std::to_string(::getpid());
  std::mt19937 random_{94};  // NOLINT(cert-msc32-c,cert-msc51-cpp): seeded on purpose
};

TEST_F(FileOrder, TheTimestampFunctionGetsEachLineInTurnAndPartitionsAreSorted) {
  for (const std::size_t disorder : {1U, 500U}) {
    std::vector<Row> expected = write_visits(disorder);
    std::vector<std::string> seen;
    weir::StreamBuilder builder;
    builder
        .from(kVisits,
              [&seen](const Visit& visit) {
                seen.push_back(visit.pages.back());
                return visit.at;
              })
        .map_values([](const Visit& visit) { return visit.pages.back(); })
        .to(kPages);
    const std::vector<Row> found = pages_of(std::move(builder));
    ASSERT_GE(seen.size(), expected.size());
    for (std::size_t i = 0; i < expected.size(); ++i) {
      ASSERT_EQ(seen[i], std::to_string(i));
    }
    sort_as_results(expected);
    EXPECT_TRUE(found == expected) << disorder;
  }
}

TEST_F(FileOrder, ATableEndsWithTheLatestRowOfEachKey) {
  std::vector<Row> rows = write_visits(500);
  sort_as_results(rows);
  std::map<std::string, Row> latest;
  for (const Row& row : rows) {
    latest[get<1>(row)] = row;
  }
  weir::StreamBuilder builder;
  builder
      .table_from(kVisits, weir::KvStore<std::string, Visit>{"latest"},
                  [](const Visit& visit) { return visit.at; })
      .map_values([](const Visit& visit) { return visit.pages.back(); })
      .to(kPages);
  EXPECT_TRUE(std::ranges::equal(pages_of(std::move(builder)), std::views::values(latest)));
}

}  // namespace
}  // namespace file_order_test
