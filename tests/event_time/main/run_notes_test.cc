#include "apps/lib/main/run_files.h"

#include <weir/runtime/internal/temporary_directory.h>
#include <weir/state/json_serde.h>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <chrono>
#include <fstream>
#include <functional>
#include <map>
#include <stdexcept>
#include <string>
#include <vector>

// What a run on files learns from its application: grace periods, causes and the failing record.
namespace weir::test::event_time::run_notes_test {

struct Ping {
  std::string host;
  std::chrono::sys_time<std::chrono::milliseconds> at;
};
WEIR_JSON(Ping, host, at)

namespace {

using std::chrono::milliseconds;
using Pings = Stream<std::string, Ping>;
using Program = std::function<void(const Pings&)>;
using Kind = internal::TraceCause::Kind;

constexpr Topic<std::string, Ping> kPings{"pings"};

// The pings of one host, at these milliseconds of a day.
Result<main_program::OrderedRun> run_pings(const Program& program, const std::vector<int>& times,
                                           const main_program::Selection& selection = {}) {
  internal::TemporaryDirectory directory;
  WEIR_TRY_ASSIGN(const std::string root, directory.create("weir-notes"));
  std::string rows = "host,at\n";
  for (const int time : times) {
    rows += fmt::format("a,2026-03-01T00:00:{:02}.{:03}Z\n", time / 1000, time % 1000);
  }
  std::ofstream(root + "/pings.csv") << rows;
  StreamBuilder builder;
  program(builder.from(kPings, &Ping::at));
  FileInput file(kPings, root + "/pings.csv", &Ping::host);
  file.keeps_order = true;
  cli::Notices notices([](const std::string& /*text*/) {});
  return main_program::run_files_in(root, std::move(builder).build(), {{file}}, {}, selection,
                                    {notices});
}

// Periods of less than ten seconds are not rounded.
void expect_shortest_grace(const std::function<void(const Pings&, Grace)>& program) {
  const auto losses_with = [&](std::int64_t grace_ms) {
    const auto with_grace = [&](const Pings& pings) {
      program(pings, Grace{milliseconds(grace_ms)});
    };
    return std::move(run_pings(with_grace, {5000, 1234, 7000, 3456}).value().losses);
  };
  const main_program::RunLosses losses = losses_with(10);
  ASSERT_EQ(losses.grace_advice.size(), 1U);
  EXPECT_EQ(losses.grace_advice.front().records, 2U);
  const std::int64_t advice_ms = losses.grace_advice.front().all_ms;
  EXPECT_TRUE(losses_with(advice_ms).dropped.empty()) << advice_ms;
  EXPECT_TRUE(losses_with(advice_ms - 1).dropped.contains("late")) << advice_ms;
}

TEST(GraceAdvice, IsTheShortestPeriodThatKeepsAllRecordsOfWindows) {
  const milliseconds size(300);
  expect_shortest_grace([=](const Pings& pings, Grace grace) {
    pings.group_by_key().windowed_by(TimeWindows::tumbling(size, grace)).count("n");
  });
  expect_shortest_grace([=](const Pings& pings, Grace grace) {
    pings.group_by_key().windowed_by(TimeWindows::hopping(size, size / 3, grace)).count("n");
  });
  expect_shortest_grace([=](const Pings& pings, Grace grace) {
    pings.group_by_key().windowed_by(TimeWindows::sliding(size, grace)).count("n");
  });
  expect_shortest_grace([=](const Pings& pings, Grace grace) {
    pings.group_by_key().windowed_by(SessionWindows::with_gap(size, grace)).count("n");
  });
}

TEST(GraceAdvice, IsTheShortestPeriodThatSortsAllRecords) {
  expect_shortest_grace([](const Pings& pings, Grace grace) {
    pings.group_by_key().in_time_order("sorted", grace).count("n");
  });
}

// "KIND TIME", with the line of a record, for each change of that store.
std::vector<std::string> causes_in(const std::string& store, const Program& program,
                                   const std::vector<int>& times) {
  constexpr Timestamp kMinute = 60'000;
  const main_program::OrderedRun run = run_pings(program, times, {.why = "a"}).value();
  std::vector<std::string> causes;
  const auto add = [&](const internal::TraceEvent& event, const main_program::CauseRecord& record) {
    const std::map<Kind, std::string> names{{Kind::kTimer, "timer"},
                                            {Kind::kExpiry, "expiry"},
                                            {Kind::kWindow, "window"},
                                            {Kind::kRelease, "release"}};
    if (event.rows.name == store) {
      causes.push_back(fmt::format("{} {}",
                                   event.cause.kind == Kind::kRecord
                                       ? record.origin.substr(record.origin.rfind('/') + 1)
                                       : names.at(event.cause.kind),
                                   event.cause.place.timestamp % kMinute));
    }
    return true;
  };
  EXPECT_TRUE(run.history->drain(add).ok());
  return causes;
}

using Causes = std::vector<std::string>;

TEST(KeyHistory, TellsATimerFromTheRecordThatFiresIt) {
  const auto program = [](const Pings& pings) {
    pings.group_by_key().process<std::int64_t, std::string>(
        "calls",
        [](const Record<std::string, Ping>& ping, auto& host) {
          host.state() = host.state().value_or(0) + 1;
          host.set_timer(ping.timestamp + 100);
        },
        [](const std::string& /*name*/, Timestamp /*time*/, auto& host) { *host.state() += 10; });
  };
  EXPECT_EQ(causes_in("calls", program, {1000, 2000}),
            (Causes{"pings.csv:2 1000", "timer 1100", "pings.csv:3 2000", "timer 2100"}));
}

TEST(KeyHistory, NamesAnExpiry) {
  const auto program = [](const Pings& pings) {
    pings.group_by_key().count("n").expire_after(milliseconds(500));
  };
  EXPECT_EQ(causes_in("n", program, {1000, 2000}),
            (Causes{"pings.csv:2 1000", "expiry 1500", "pings.csv:3 2000"}));
}

TEST(KeyHistory, NamesTheRecordThatWasHeld) {
  const auto program = [](const Pings& pings) {
    pings.group_by_key().in_time_order("sorted", Grace{milliseconds(500)}).count("n");
  };
  EXPECT_EQ(causes_in("n", program, {1200, 1000, 3000}),
            (Causes{"pings.csv:3 1000", "pings.csv:2 1200", "pings.csv:4 3000"}));
}

TEST(RunNotes, FindTheFailingRecordWhateverItsErrorSays) {
  const auto program = [](const Pings& pings) {
    pings.for_each([](const Ping& ping) {
      if (ping.at.time_since_epoch().count() % 1000 == 3) {
        throw std::runtime_error(
            "task 0_0 at pings-0 offset 0 at pings-1 offset 0 at pings-2 offset 0 at pings-3 "
            "offset 0");
      }
    });
  };
  const auto run = run_pings(program, {1, 2, 3, 4});
  ASSERT_FALSE(run.ok());
  EXPECT_TRUE(run.error().message().contains("pings.csv:4: ")) << run.error().message();
}

}  // namespace
}  // namespace weir::test::event_time::run_notes_test
