#include "tests/event_time/deployment.h"
#include "tests/event_time/graphs/modes.h"
#include "tests/event_time/graphs/program_builder.h"
#include "tests/event_time/graphs/topics.h"
#include "tests/support/captured_log.h"

#include <weir/runtime/internal/temporary_directory.h>

#include <fmt/format.h>
#include <gmock/gmock.h>

#include <chrono>
#include <fstream>
#include <functional>
#include <map>
#include <string>
#include <vector>

// Small programs whose results must not depend on how they are run.
namespace weir::test::graphs::reported_cases_test {
namespace {

using std::chrono::hours;
using std::chrono::microseconds;
using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::UnorderedElementsAre;
using ::testing::UnorderedElementsAreArray;
using Texts = std::vector<Text>;

constexpr RowTopic kRows{"rows"};
constexpr RowTopic kOthers{"others"};
constexpr Topic<Text, Number> kOut{"out"};
constexpr Instant kEight = Instant(std::chrono::milliseconds(kOrigin)) + hours(8);

struct Case {
  std::function<void(StreamBuilder&)> program;
  std::map<std::string_view, std::vector<Row>> inputs;  // by topic
  Text Row::* key = &Row::shop;                         // of the inputs
  bool writes_table = false;
};

Topology topology_of(const Case& example) {
  StreamBuilder builder;
  example.program(builder);
  return std::move(builder).build();
}

Text json_of(const Row& row) {
  Text json;
  Serde<Row>::write(row, json);
  return json;
}

Result<std::vector<Written>> run_on_files(const Case& example, int threads) {
  internal::TemporaryDirectory directory;
  WEIR_TRY_ASSIGN(const Text root, directory.create("weir-cases"));
  std::vector<FileInput> files;
  for (const auto& [topic, rows] : example.inputs) {
    files.emplace_back(RowTopic{topic}, join_path(root, Text(topic) + ".jsonl"), example.key);
    std::ofstream file(files.back().path);
    for (const Row& row : rows) {
      file << json_of(row) << '\n';
    }
  }
  AppOptions options{.application_id = "case"};
  options.num_stream_threads = threads;
  WEIR_TRY_ASSIGN(const FileRun run, run_files(topology_of(example), files, options));
  EXPECT_THAT(run.dropped, ::testing::IsEmpty());
  return written(run.outputs.at(Text(kOut.name)));
}

Result<std::vector<Written>> run_as_service(const Case& example, std::int32_t partitions) {
  event_time::Deployment deployment({.is_uneven = true}, [&] { return topology_of(example); });
  Topics topics(deployment.log());
  WEIR_TRY(topics.create(Text(kOut.name), 1));
  for (const auto& [topic, rows] : example.inputs) {
    WEIR_TRY(topics.create(Text(topic), partitions));
    for (const Row& row : rows) {
      WEIR_TRY(topics.send(Text(topic), row.*example.key, json_of(row), event_time::kMidnight));
    }
  }
  WEIR_TRY(topics.flush());
  WEIR_TRY(deployment.start("a", {{"application.id", "case"}}));
  WEIR_TRY(deployment.finish_input());
  EXPECT_EQ(deployment.metric("weir_task_dropped_records_total"), 0);
  WEIR_TRY(deployment.stop("a"));
  WEIR_TRY(deployment.await_departures());
  return topics.read(Text(kOut.name));
}

enum class Way { kFileWithOneThread, kFileWithFourThreads, kOnePartition, kFourPartitions };

class ReportedCases : public ::testing::TestWithParam<Way> {
 protected:
  // Each result as "key value". A table gives its last rows.
  static Texts results_of(const Case& example) {
    const int count = static_cast<int>(GetParam()) % 2 == 0 ? 1 : 4;
    auto records = GetParam() < Way::kOnePartition ? run_on_files(example, count)
                                                   : run_as_service(example, count);
    if (!records.ok()) {
      return {records.error().to_string()};
    }
    Texts results;
    for (const Written& record : *records) {
      const Text key = record.key.value_or("null") + " ";
      if (example.writes_table) {
        std::erase_if(results, [&key](const Text& result) { return result.starts_with(key); });
      }
      if (record.value.has_value()) {
        results.push_back(key + std::to_string(Serde<Number>::read(*record.value).value()));
      }
    }
    return results;
  }

  Text logged() const { return log_.text(); }

 private:
  testing::CapturedLog log_;
};

void alert_on_large_rows_and_hours(const Rows& rows) {
  const auto large =
      rows.filter([](const Row& row) { return row.n > 100; }).map([](const Row& row) {
        return std::pair(row.user, row.n);
      });
  const auto busy =
      rows.group_by(&Row::shop)
          .windowed_by(TimeWindows::tumbling(hours(1), kNoGrace))
          .emit(Emit::kOnClose)
          .count("n")
          .to_stream()
          .map([](const Windowed<Text>& hour, Number count) {
            return std::pair(fmt::format("{}@{}", hour.key, hour.start % kDay / kHour), count);
          });
  large.merge(busy).to(kOut);
}

std::vector<Row> hourly_visits() {
  return {{"a", "x", 1, kEight},
          {"b", "x", 1, kEight + hours(1)},
          {"c", "x", 1, kEight + hours(2)},
          {"d", "x", 1, kEight + hours(3)},
          {"e", "x", 1, kEight + hours(4)}};
}

TEST_P(ReportedCases, BranchesThatRejoinAfterARepartitionKeepTheirOrder) {
  const auto program = [](StreamBuilder& builder) {
    alert_on_large_rows_and_hours(
        builder.from(kRows, &Row::at).select_key(&Row::user).distinct("seen", minutes(1)));
  };
  EXPECT_THAT(results_of({program, {{kRows.name, hourly_visits()}}}),
              UnorderedElementsAre("x@8 1", "x@9 1", "x@10 1", "x@11 1", "x@12 1"));
}

TEST_P(ReportedCases, BranchesOfASourceThatRejoinKeepTheirOrder) {
  const auto program = [](StreamBuilder& builder) {
    alert_on_large_rows_and_hours(builder.from(kRows, &Row::at));
  };
  EXPECT_THAT(results_of({program, {{kRows.name, hourly_visits()}}, &Row::user}),
              UnorderedElementsAre("x@8 1", "x@9 1", "x@10 1", "x@11 1", "x@12 1"));
}

TEST_P(ReportedCases, RowsExpireInQuietPartitions) {
  const auto program = [](StreamBuilder& builder) {
    builder.from(kRows, &Row::at)
        .select_key(&Row::user)
        .to_table("t")
        .expire_after(minutes(30))
        .group_by([](const Row& row) { return std::pair(row.shop, row.n); })
        .count("present")
        .filter([](Number count) { return count > 0; })
        .to(kOut);
  };
  const std::vector<Row> rows{{"a", "x", 1, kEight},
                              {"b", "x", 1, kEight + minutes(1)},
                              {"c", "x", 1, kEight + minutes(2)},
                              {"d", "y", 1, kEight + minutes(3)},
                              {"e", "x", 1, kEight + hours(4)}};
  EXPECT_THAT(results_of({program, {{kRows.name, rows}}, &Row::shop, true}),
              UnorderedElementsAre("x 1"));
}

// Each rating is forwarded with the number of the session's previous one.
TEST_P(ReportedCases, LanesGetASessionInOrderAfterAChangeOfTheKey) {
  constexpr Number kRatings = 600;
  constexpr Number kRaters = 5;
  const auto program = [](StreamBuilder& builder) {
    builder.from(kRows, &Row::at)
        .select_key(&Row::user)
        .in_lanes(Lanes<Text, Number, Number>{"sessions"},
                  [](const Record<Text, Row>& rating, LaneContext<Text, Number, Number>& lane) {
                    lane.forward({std::to_string(rating.value.n), lane.state().value_or(-1)});
                    lane.state() = rating.value.n;
                    return Outcome::ok();
                  })
        .to(kOut);
  };
  std::vector<Row> ratings;
  Texts expected;
  for (Number n = 0; n < kRatings; ++n) {
    ratings.push_back({fmt::format("user{}", n % kRaters), fmt::format("film{}", mix(n, 1) % 23), n,
                       kEight + seconds(n)});
    expected.push_back(fmt::format("{} {}", n, n < kRaters ? -1 : n - kRaters));
  }
  Texts results = results_of({program, {{kRows.name, ratings}}});
  std::ranges::sort(results);
  std::ranges::sort(expected);
  EXPECT_THAT(results, ::testing::ContainerEq(expected));
}

TEST_P(ReportedCases, ConnectOrdersItsInputsWithinAMillisecond) {
  const auto program = [](StreamBuilder& builder) {
    builder.from(kOthers, &Row::at)
        .group_by(&Row::shop)
        .connect(builder.from(kRows, &Row::at).group_by(&Row::shop))
        .process(
            Keyed<Text, Number, Number>{"quotes"},
            [](const Record<Text, Row>& quote, auto& symbol) { symbol.state() = quote.value.n; },
            [](const Record<Text, Row>& trade, auto& symbol) {
              symbol.forward({trade.key, symbol.state().value_or(0)});
            })
        .to(kOut);
  };
  const std::vector<Row> quotes{{"a", "x", 1, kEight + microseconds(100)},
                                {"a", "x", 2, kEight + microseconds(900)}};
  const std::vector<Row> trades{{"b", "x", 0, kEight + microseconds(500)}};
  EXPECT_THAT(results_of({program, {{kOthers.name, quotes}, {kRows.name, trades}}}),
              UnorderedElementsAre("x 1"));
}

enum class Updates { kCached, kEvery };

Case alert_on_third_row(Updates updates) {
  const auto program = [updates](StreamBuilder& builder) {
    const auto counts = builder.from(kRows, &Row::at)
                            .group_by(&Row::shop)
                            .windowed_by(TimeWindows::tumbling(minutes(1), kNoGrace))
                            .count("n");
    (updates == Updates::kEvery ? counts.every_update() : counts)
        .to_stream()
        .filter([](Number count) { return count == 3; })
        .select_key([](const Windowed<Text>& minute, Number /*count*/) { return minute.key; })
        .to(kOut);
  };
  return {program,
          {{kRows.name,
            {{"a", "x", 1, kEight},
             {"b", "x", 1, kEight + seconds(1)},
             {"c", "x", 1, kEight + seconds(2)},
             {"d", "x", 1, kEight + seconds(3)}}}}};
}

TEST_P(ReportedCases, AFilterSeesEveryUpdateOfACount) {
  EXPECT_THAT(results_of(alert_on_third_row(Updates::kEvery)), UnorderedElementsAre("x 3"));
}

TEST_P(ReportedCases, AFilterSeesEveryUpdateOfACountByDefault) {
  EXPECT_THAT(results_of(alert_on_third_row(Updates::kCached)), UnorderedElementsAre("x 3"));
}

TEST_P(ReportedCases, AFilterSeesASumThatFallsAgain) {
  const auto program = [](StreamBuilder& builder) {
    builder.from(kRows, &Row::at)
        .group_by(&Row::shop)
        .aggregate(
            "sums", [] { return Number{0}; },
            [](const Row& row, Number sum) { return sum + row.n; })
        .to_stream()
        .filter([](Number sum) { return sum >= 100; })
        .to(kOut);
  };
  const std::vector<Row> rows{{"a", "x", 60, kEight},
                              {"b", "x", 60, kEight + seconds(1)},
                              {"c", "x", -50, kEight + seconds(2)}};
  EXPECT_THAT(results_of({program, {{kRows.name, rows}}}), UnorderedElementsAre("x 120"));
}

// Twenty keys take turns, so each is evicted before it returns.
TEST_P(ReportedCases, MaxKeysLimitsAllKeysTogether) {
  constexpr Number kKeys = 20;
  const auto program = [](StreamBuilder& builder) {
    builder.from(kRows, &Row::at)
        .group_by(&Row::user)
        .max_keys(12)
        .aggregate(
            "sums", [] { return Number{0}; },
            [](const Row& row, Number sum) { return sum + row.n; })
        .to(kOut);
  };
  constexpr Number kRowCount = 400;
  std::vector<Row> rows;
  rows.reserve(kRowCount);
  for (Number n = 0; n < kRowCount; ++n) {
    rows.push_back({fmt::format("k{}", n % kKeys), shop_name(n), 1, kEight + seconds(n)});
  }
  Texts expected;
  expected.reserve(kKeys);
  for (Number n = 0; n < kKeys; ++n) {
    expected.push_back(fmt::format("k{} 1", n));
  }
  EXPECT_THAT(results_of({program, {{kRows.name, rows}}, &Row::shop, true}),
              UnorderedElementsAreArray(expected));
}

// Seven keys fall silent, and one continues for 16 minutes.
TEST_P(ReportedCases, CountsOfSilentKeysHaveExpiredAtTheEnd) {
  const auto program = [](StreamBuilder& builder) {
    builder.from(kRows, &Row::at).group_by(&Row::user).count("n").expire_after(minutes(1)).to(kOut);
  };
  std::vector<Row> rows;
  for (Number n = 1; n <= 7; ++n) {
    rows.push_back({fmt::format("k{}", n), shop_name(n), 1, kEight + seconds(n)});
  }
  for (Number n = 1; n <= 32; ++n) {
    rows.push_back({"k0", shop_name(n), 1, kEight + seconds(30 * n)});
  }
  EXPECT_THAT(results_of({program, {{kRows.name, rows}}, &Row::shop, true}),
              UnorderedElementsAre("k0 32"));
}

// The window makes the end of the input close in several stages.
TEST_P(ReportedCases, TheEndOfTheInputExpiresNoRowThatIsDueAfterIt) {
  const auto program = [](StreamBuilder& builder) {
    const Rows rows = builder.from(kRows, &Row::at);
    rows.group_by(&Row::user).count("n").expire_after(seconds(1)).to(kOut);
    rows.group_by(&Row::shop)
        .windowed_by(TimeWindows::tumbling(hours(1), kNoGrace))
        .emit(Emit::kOnClose)
        .count("hours")
        .to_stream()
        .group_by([](const Windowed<Text>& /*hour*/, Number /*count*/) { return Text("all"); })
        .windowed_by(TimeWindows::tumbling(hours(2), kNoGrace))
        .emit(Emit::kOnClose)
        .count("days")
        .to_stream()
        .map([](const Windowed<Text>& day, Number count) { return std::pair(day.key, count); })
        .to(kOut);
  };
  const std::vector<Row> rows{{"due", "w", 1, kEight},
                              {"next", "x", 1, kEight + microseconds(1000)},
                              {"later", "y", 1, kEight + microseconds(2000)},
                              {"last", "z", 1, kEight + seconds(1)}};
  EXPECT_THAT(results_of({program, {{kRows.name, rows}}, &Row::shop, true}),
              UnorderedElementsAre("next 1", "later 1", "last 1", "all 4"));
}

TEST_P(ReportedCases, ATimerOfLanesFiresForAResultOfTheEndOfTheInput) {
  using Lane = LaneContext<Text, Number, Number>;
  const auto program = [](StreamBuilder& builder) {
    const auto rows = builder.from(kRows, &Row::at).group_by_key();
    rows.join_asof("last", rows, seconds(1), InnerJoiner{1}, Grace{seconds(1)})
        .in_lanes(
            Lanes<Text, Number, Number>{"sessions"}, {},
            [](const Record<Text, Row>& record, Lane& lane) {
              lane.set_timer(record.timestamp + 7);
              return Outcome::ok();
            },
            TimerStore<Text>{"timeouts"},
            [](const Text& shop, Timestamp time, Lane& lane) {
              lane.forward({shop, time % kHour});
              return Outcome::ok();
            })
        .to(kOut);
  };
  EXPECT_THAT(results_of({program, {{kRows.name, {{"a", "x", 1, kEight}}}}}),
              UnorderedElementsAre("x 7"));
}

// The window's result has a time after the row's expiry, and reaches the task of the table.
TEST_P(ReportedCases, TheEndOfTheInputExpiresNoRow) {
  const auto program = [](StreamBuilder& builder) {
    const auto rows = builder.from(kRows, &Row::at);
    rows.group_by(&Row::shop)
        .windowed_by(TimeWindows::tumbling(hours(1), kNoGrace))
        .emit(Emit::kOnClose, ResultTime::kWindowEnd)
        .count("hourly")
        .to_stream()
        .select_key([](const Windowed<Text>& window, Number /*count*/) { return window.key; })
        .repartition("shops")
        .merge(
            rows.group_by(&Row::user)
                .count("visits")
                .expire_after(minutes(1))
                .every_update()
                .to_stream()
                .map_values([](const std::optional<Number>& count) { return count.value_or(-1); }))
        .to(kOut);
  };
  EXPECT_THAT(results_of({program, {{kRows.name, {{"a", "x", 1, kEight}}}}}),
              UnorderedElementsAre("a 1", "x 1"));
}

// Appends the digit of each row to those of its key.
void write_digits(const Rows& rows) {
  rows.group_by_key()
      .aggregate(
          "digits", [] { return Number{0}; },
          [](const Row& row, Number digits) { return (10 * digits) + row.n; })
      .to(kOut);
}

Rows with_digit(const Rows& rows, Number digit) {
  return rows.map_values([digit](Row row) {
    row.n += digit;
    return row;
  });
}

Case two_visits(std::function<void(StreamBuilder&)> program) {
  const std::vector<Row> rows{{"a", "a", 0, kEight}, {"a", "a", 0, kEight + seconds(1)}};
  return {std::move(program), {{kRows.name, rows}}, &Row::shop, true};
}

TEST_P(ReportedCases, TheResultsOfOneRecordRejoinInTheOrderOfTheirBranches) {
  const auto program = [](StreamBuilder& builder) {
    const Rows rows = builder.from(kRows, &Row::at);
    const Rows first = with_digit(rows, 1).select_key(&Row::user).repartition("z");
    const Rows second = with_digit(rows, 2);
    const Rows third = with_digit(rows, 3).select_key(&Row::user).repartition("a");
    write_digits(third.merge(second).merge(first).assume_partitioned());
  };
  EXPECT_THAT(results_of(two_visits(program)), UnorderedElementsAre("a 123123"));
}

TEST_P(ReportedCases, SeveralResultsOfOneRecordRejoinBranchByBranch) {
  const auto program = [](StreamBuilder& builder) {
    const Rows rows = builder.from(kRows, &Row::at).flat_map_values([](const Row& row) {
      return std::vector<Row>{row, {row.user, row.shop, 2, row.at}};
    });
    const Rows first = with_digit(rows, 1).select_key(&Row::user).repartition("far");
    write_digits(first.merge(with_digit(rows, 2)).assume_partitioned());
  };
  EXPECT_THAT(results_of(two_visits(program)), UnorderedElementsAre("a 13241324"));
}

TEST_P(ReportedCases, ARecordUpdatesARegroupedTableBeforeItLooksItUp) {
  const auto program = [](StreamBuilder& builder) {
    const Rows rows = builder.from(kRows, &Row::at);
    const Rows by_user = rows.select_key(&Row::user).repartition("users");
    by_user
        .left_join("seen",
                   rows.group_by(&Row::user)
                       .reduce("earlier",
                               [](const Row& sum, const Row& row) {
                                 return Row{row.user, row.shop, sum.n + 1, row.at};
                               }),
                   [](const Row& /*row*/, const Row* sum) { return sum != nullptr ? sum->n : -1; })
        .to(kOut);
  };
  EXPECT_THAT(results_of(two_visits(program)), UnorderedElementsAre("a 1"));
}

// The users' names are the digits, which arrive in another order.
std::vector<Row> digits_of_one_hour() {
  std::vector<Row> rows;
  for (const Number digit : {7, 2, 9, 4, 1, 8, 3, 6, 5}) {
    rows.push_back({std::to_string(digit), shop_name(digit), digit, kEight + minutes(rows.size())});
  }
  return rows;
}

// The last row of each user and hour, when the hour ends.
Rows last_of_each_hour(StreamBuilder& builder) {
  return builder.from(kRows, &Row::at)
      .group_by(&Row::user)
      .windowed_by(TimeWindows::tumbling(hours(1), kNoGrace))
      .emit(Emit::kOnClose)
      .reduce("last", [](const Row& /*earlier*/, const Row& row) { return row; })
      .to_stream()
      .select_key(&Row::user)
      .assume_partitioned();
}

Rows under_one_key(const Rows& rows) {
  return rows.map([](const Row& row) { return std::pair(Text("all"), row); });
}

TEST_P(ReportedCases, WindowsThatCloseTogetherAreRegroupedInTheOrderOfTheirKeys) {
  const auto program = [](StreamBuilder& builder) {
    write_digits(under_one_key(last_of_each_hour(builder)));
  };
  EXPECT_THAT(results_of({program, {{kRows.name, digits_of_one_hour()}}, &Row::shop, true}),
              UnorderedElementsAre("all 123456789"));
  EXPECT_THAT(logged(), Not(HasSubstr("simultaneous")));
}

TEST_P(ReportedCases, WindowsThatCloseTogetherRejoinAfterARepartitionBranchByBranch) {
  const auto program = [](StreamBuilder& builder) {
    const Rows rows = under_one_key(last_of_each_hour(builder));
    const Rows even = rows.filter([](const Row& row) { return row.n % 2 == 0; }).repartition("z");
    const Rows odd = rows.filter([](const Row& row) { return row.n % 2 == 1; }).repartition("a");
    write_digits(odd.merge(even));
  };
  EXPECT_THAT(results_of({program, {{kRows.name, digits_of_one_hour()}}, &Row::shop, true}),
              UnorderedElementsAre("all 246813579"));
}

// The updates of a count of hourly results. Those of "a" have the timestamps 08:00 and 09:00, and
// are due at 09:00 and 10:00. After a repartition, the time of the count lags by that hour.
Case hours_counted(bool repartitions, auto finish) {
  const auto program = [repartitions, finish](StreamBuilder& builder) {
    const Rows rows = last_of_each_hour(builder);
    finish((repartitions ? rows.repartition("users") : rows).group_by_key().count("hours"))
        .to_stream()
        .flat_map_values([](const std::optional<Number>& count) {
          return std::vector<Number>(count.has_value() ? 1 : 0, count.value_or(0));
        })
        .to(kOut);
  };
  const std::vector<Row> rows{
      {"a", "x", 1, kEight}, {"a", "x", 1, kEight + hours(1)}, {"b", "x", 1, kEight + hours(5)}};
  return {program, {{kRows.name, rows}}};
}

TEST_P(ReportedCases, AResultPrecedesAnExpiryOfItsMillisecondOnlyWithinATask) {
  const auto expiring = [](bool repartitions, milliseconds ttl) {
    return results_of(hours_counted(repartitions, [ttl](const Table<Text, Number>& counts) {
      return counts.expire_after(ttl).every_update();
    }));
  };
  const auto result_first = UnorderedElementsAre("a 1", "a 2", "b 1");
  const auto expiry_first = UnorderedElementsAre("a 1", "a 1", "b 1");
  EXPECT_THAT(expiring(false, hours(2)), result_first);
  EXPECT_THAT(expiring(false, hours(2) - milliseconds(1)), expiry_first);
  EXPECT_THAT(expiring(true, hours(1)), expiry_first);
  EXPECT_THAT(expiring(true, hours(1) + milliseconds(1)), result_first);
}

TEST_P(ReportedCases, AResultPrecedesATimeLimitOfItsMillisecondOnlyWithinATask) {
  const auto limited = [](bool repartitions, milliseconds limit) {
    return results_of(hours_counted(repartitions, [limit](const Table<Text, Number>& counts) {
      return counts.suppress(Suppressed::until_time_limit(limit).named("limit"));
    }));
  };
  const auto result_first = UnorderedElementsAre("a 2", "b 1");
  const auto limit_first = UnorderedElementsAre("a 1", "a 2", "b 1");
  EXPECT_THAT(limited(false, hours(1)), result_first);
  EXPECT_THAT(limited(false, hours(1) - milliseconds(1)), limit_first);
  EXPECT_THAT(limited(true, hours(1)), limit_first);
  EXPECT_THAT(limited(true, hours(1) + milliseconds(1)), result_first);
}

TEST_P(ReportedCases, TheResultsOfOneRecordKeepTheirOrderAcrossPartitions) {
  const auto program = [](StreamBuilder& builder) {
    write_digits(builder.from(kRows, &Row::at)
                     .flat_map_values([](const Row& /*row*/) { return digits_of_one_hour(); })
                     .select_key(&Row::user)
                     .distinct("seen", hours(1))
                     .map([](const Row& row) { return std::pair(Text("all"), row); }));
  };
  EXPECT_THAT(results_of(two_visits(program)), UnorderedElementsAre("all 729418365"));
}

TEST_P(ReportedCases, RecordsOfOneKeyAndTimeKeepTheirOrderWhenTheyAreReleased) {
  const auto program = [](StreamBuilder& builder) {
    const auto others = builder.from(kOthers, &Row::at).group_by(&Row::shop);
    const auto left = [](const Row& row, const Row& /*other*/) { return row; };
    write_digits(under_one_key(builder.from(kRows, &Row::at)
                                   .group_by(&Row::shop)
                                   .join_asof("last", others, hours(1), left, Grace{seconds(1)})
                                   .select_key(&Row::user)
                                   .distinct("seen", hours(1))));
  };
  std::vector<Row> rows = digits_of_one_hour();
  for (Row& row : rows) {
    row.shop = "x";
    row.at = kEight;
  }
  const Row other{"a", "x", 0, kEight - seconds(1)};
  EXPECT_THAT(
      results_of({program, {{kRows.name, rows}, {kOthers.name, {other}}}, &Row::shop, true}),
      UnorderedElementsAre("all 729418365"));
  EXPECT_THAT(logged(), Not(HasSubstr("simultaneous")));
}

std::string name_of(const ::testing::TestParamInfo<Way>& way) {
  return Texts{"FileWithOneThread", "FileWithFourThreads", "OnePartition", "FourPartitions"}.at(
      way.index);
}

INSTANTIATE_TEST_SUITE_P(EachWay, ReportedCases,
                         ::testing::Values(Way::kFileWithOneThread, Way::kFileWithFourThreads,
                                           Way::kOnePartition, Way::kFourPartitions),
                         name_of);

}  // namespace
}  // namespace weir::test::graphs::reported_cases_test
