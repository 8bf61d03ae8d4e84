// What a run on files omits or does in parallel must not show in its results.
#include "operators/optimize/direct_calls.h"

#include <weir/main.h>
#include <weir/operators/internal/user_topics.h>
#include <weir/state/json_serde.h>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <atomic>
#include <cmath>
#include <filesystem>
#include <fstream>

namespace file_run_work_test {

struct Step {
  std::string walker;
  std::int64_t at = 0;
};
WEIR_JSON(Step, walker, at)

struct Remark {
  std::string walker;
  std::string text;
};
WEIR_JSON(Remark, walker, text)

struct Walker {
  std::string name;
  std::int64_t unwritten = 0;
};

}  // namespace file_run_work_test

template <>
struct weir::Serde<file_run_work_test::Walker> {
  static constexpr std::string_view kName = "walker";
  static void write(const file_run_work_test::Walker& walker, std::string& out) {
    out += walker.name;
  }
  static Result<file_run_work_test::Walker> read(ByteView bytes) {
    return file_run_work_test::Walker{std::string(bytes)};
  }
};

namespace file_run_work_test {
namespace {

constexpr weir::Topic<std::string, Step> kSteps{"steps"};
constexpr weir::Topic<std::string, std::int64_t> kTotals{"totals"};
constexpr std::int64_t kStart = 1'700'000'000'000;

weir::Topology counted_steps() {
  weir::StreamBuilder builder;
  builder.from(kSteps, &Step::at).group_by(&Step::walker).count({"steps"}).to_stream().to(kTotals);
  return std::move(builder).build();
}

std::uint64_t bytes_written_by_process() {
  std::ifstream io("/proc/self/io");
  std::string name;
  std::uint64_t bytes = 0;
  while (io >> name >> bytes && name != "wchar:") {
  }
  return bytes;
}

class FileRunWork : public testing::Test {
 protected:
  void TearDown() override { std::filesystem::remove(path_); }

  // Line i + 1 is a step of walker i % walkers, unless it is one of `bad_lines`.
  void write_steps(int count, int walkers, const std::vector<int>& bad_lines = {}) const {
    std::ofstream file(path_);
    for (int i = 0; i < count; ++i) {
      file << (std::ranges::count(bad_lines, i + 1) > 0
                   ? R"({"walker":7,"at":1})"
                   : fmt::format(R"({{"walker":"w{}","at":{}}})", i % walkers, kStart + i))
           << '\n';
    }
  }
  weir::Result<weir::FileRun> run(const weir::Topology& topology,
                                  const weir::AppOptions& options = {}) const {
    return weir::run_files(topology, {{kSteps, path_}}, options);
  }

 private:
  std::string path_ = testing::TempDir() + "weir-steps-" + std::to_string(::getpid());
};

TEST_F(FileRunWork, WritesNeitherItsInputNorItsState) {
  constexpr int kWalkers = 60'000;  // over a megabyte of input, and of state
  write_steps(kWalkers, kWalkers);
  for (const std::int64_t threads : {1, 2}) {
    weir::AppOptions options;
    options.num_stream_threads = threads;
    const std::uint64_t before = bytes_written_by_process();
    const auto results = run(counted_steps(), options);
    ASSERT_TRUE(results.ok()) << results.error().message();
    EXPECT_EQ(results->read_all(kTotals).size(), std::size_t{kWalkers});
    EXPECT_LT(bytes_written_by_process() - before, 500'000U) << threads;
  }
}

TEST_F(FileRunWork, ReportsTheFirstOfSeveralBadLines) {
  write_steps(40'000, 3, {9'000, 16'000, 39'999});
  const auto stopped = run(counted_steps());
  ASSERT_FALSE(stopped.ok());
  EXPECT_NE(stopped.error().message().find(":9000: "), std::string::npos)
      << stopped.error().message();

  const auto options = weir::AppOptions::parse({{"deserialization.exception.handler", "continue"}});
  const auto skipped = run(counted_steps(), options.value());
  ASSERT_TRUE(skipped.ok()) << skipped.error().message();
  EXPECT_EQ(skipped->dropped.at("deserialization"), 3U);
}

// Concurrent calls, or a second copy of the function, would make its times wrong.
TEST_F(FileRunWork, GivesATimeFunctionEveryLineInOrder) {
  write_steps(40'000, 3);
  std::atomic<bool> has_missed_a_line = false;
  weir::StreamBuilder builder;
  builder
      .from(kSteps,
            [&has_missed_a_line, expected = kStart](const Step& step) mutable {
              if (step.at != expected++) {
                has_missed_a_line = true;
              }
              return step.at;
            })
      .for_each([](const Step& /*step*/) {});
  ASSERT_TRUE(run(std::move(builder).build()).ok());
  EXPECT_FALSE(has_missed_a_line);
}

TEST_F(FileRunWork, CountsAComputedKeyOnTheThreadThatComputesIt) {
  write_steps(1000, 100);
  static thread_local int computed = 0;
  weir::StreamBuilder builder;
  builder.from(kSteps, &Step::at)
      .group_by([](const Step& step) {
        ++computed;
        return step.walker;
      })
      .count({"steps"})
      .to_stream()
      .peek([](std::int64_t /*count*/) { EXPECT_GT(computed, 0); })
      .to(kTotals);
  weir::AppOptions options;
  options.num_stream_threads = 4;
  const auto rows = run(std::move(builder).build(), options).value().read_all(kTotals);
  EXPECT_EQ(std::ranges::count_if(rows, [](const auto& row) { return row.value == 10; }), 100);
}

// The topic of a count has no values, and JSON has only UTF-8.
TEST_F(FileRunWork, CountsValuesThatCannotBeWritten) {
  write_steps(1000, 2);
  weir::StreamBuilder builder;
  builder.from(kSteps, &Step::at)
      .map_values([](const Step& step) { return Remark{step.walker, "\xff"}; })
      .group_by(&Remark::walker)
      .count({"steps"})
      .to_stream()
      .to(kTotals);
  const auto results = run(std::move(builder).build());
  ASSERT_TRUE(results.ok()) << results.error().message();
  const auto rows = results->read_all(kTotals);
  ASSERT_EQ(rows.size(), 2U);
  EXPECT_EQ(rows[1].value, 500);
  EXPECT_EQ(rows[1].timestamp, kStart + 999);
}

TEST_F(FileRunWork, AFunctionSeesTheKeyThatItsSerdeReads) {
  write_steps(1, 1);
  weir::StreamBuilder builder;
  std::int64_t seen = -1;
  builder.from(kSteps, &Step::at)
      .select_key([](const Step& step) { return Walker{step.walker, 100}; })
      .repartition({.name = "walkers"})
      .for_each([&](const Walker& walker, const Step& /*step*/) { seen = walker.unwritten; });
  ASSERT_TRUE(run(std::move(builder).build()).ok());
  EXPECT_EQ(seen, 0);
}

// As on a data directory, a repartition drops null keys, and what the serde does not write.
TEST_F(FileRunWork, AHandoverForwardsWhatATopicWould) {
  write_steps(6, 3);
  weir::StreamBuilder builder;
  builder.from(kSteps, &Step::at)
      .map_values([](const Step& step) { return Walker{step.walker, 100}; })
      .group_by([](const Walker& walker) {
        return walker.name == "w0" ? std::nullopt : std::optional(walker.name);
      })
      .aggregate(
          weir::KvStore<std::string, std::int64_t>{"sums"}, [] { return std::int64_t{0}; },
          [](const Walker& walker, std::int64_t sum) { return sum + 1 + walker.unwritten; })
      .to_stream()
      .to(kTotals);
  const weir::Topology topology = std::move(builder).build();
  ASSERT_TRUE(weir::internal::with_handovers(topology, "steps", true).has_value());
  const auto results = run(topology);
  ASSERT_TRUE(results.ok()) << results.error().message();
  const auto rows = results->read_all(kTotals);
  ASSERT_EQ(rows.size(), 2U);
  EXPECT_EQ(rows[0].key, "w1");
  EXPECT_EQ(rows[0].value, 2);
  EXPECT_EQ(results->dropped, (std::map<std::string, std::uint64_t>{{"null_key", 2}}));
}

// Without the topic, the window would not see the time of a record that the filter drops.
TEST(Handovers, NeedSortedInputForAWindowBehindAFilter) {
  weir::StreamBuilder builder;
  builder.from(kSteps, &Step::at)
      .select_key(&Step::walker)
      .repartition({.name = "walkers"})
      .filter([](const Step& step) { return step.walker != "w0"; })
      .group_by_key()
      .windowed_by(weir::TimeWindows::tumbling(std::chrono::hours(1), weir::kNoGrace))
      .emit(weir::Emit::kOnClose)
      .count("steps");
  const weir::Topology topology = std::move(builder).build();
  EXPECT_TRUE(weir::internal::with_handovers(topology, "steps", true).has_value());
  EXPECT_FALSE(weir::internal::with_handovers(topology, "steps", false).has_value());
}

TEST(Handovers, KeepTheTopicWhereTheTaskMatters) {
  const auto hands_over = [](const auto& define) {
    weir::StreamBuilder builder;
    define(builder, builder.from(kSteps, &Step::at));
    return weir::internal::with_handovers(std::move(builder).build(), "steps", true).has_value();
  };
  using Steps = weir::Stream<std::string, Step>;
  EXPECT_TRUE(hands_over([](auto& /*builder*/, const Steps& steps) {
    steps.group_by(&Step::walker).count({"steps"});
  }));
  EXPECT_FALSE(hands_over([](auto& builder, const Steps& steps) {
    steps.merge(builder.from(weir::Topic<std::string, Step>{"more"}))
        .group_by(&Step::walker)
        .count({"steps"});
  }));
  EXPECT_FALSE(hands_over([](auto& /*builder*/, const Steps& steps) {
    steps.repartition({.name = "spread", .partitions = 3}).group_by_key().count({"steps"});
  }));
  EXPECT_FALSE(hands_over([](auto& /*builder*/, const Steps& steps) {
    steps.group_by(&Step::walker).count({"steps"});
    steps.to(kSteps);
  }));
  EXPECT_FALSE(hands_over([](auto& /*builder*/, const Steps& steps) {
    steps.group_by(&Step::walker).count({"steps"}).expire_after(std::chrono::hours(1));
  }));
}

}  // namespace
}  // namespace file_run_work_test
