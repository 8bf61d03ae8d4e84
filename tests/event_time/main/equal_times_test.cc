#include "apps/lib/cli/topic_reader.h"
#include "tests/event_time/main/own_process.h"

#include <weir/log/embedded_log.h>
#include <weir/main.h>
#include <weir/runtime/internal/temporary_directory.h>
#include <weir/state/json_serde.h>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <chrono>
#include <fstream>
#include <string>

// --load divides the rows of a file among partitions by one member, and the program groups them by
// another.
namespace weir::test::event_time::equal_times_test {

struct Visit {
  std::string user;
  std::string shop;
  std::chrono::sys_time<std::chrono::microseconds> at;
};
WEIR_JSON(Visit, user, shop, at)

namespace {

constexpr Topic<std::string, Visit> kVisits{"visits"};
constexpr Topic<std::string, std::string> kSeen{"seen"};
constexpr std::string_view kUsers = "qwertyuiopasdfghjklzxcvbnm";

enum class Times { kOfRows, kNone };

Topology visitors(Times times) {
  StreamBuilder builder;
  (times == Times::kOfRows ? builder.from(kVisits, &Visit::at) : builder.from(kVisits))
      .group_by(&Visit::shop)
      .aggregate(
          "visitors", [] { return std::string(); },
          [](const Visit& visit, const std::string& users) { return users + visit.user; })
      .to(kSeen);
  return std::move(builder).build();
}

// The first and the second half of the users each have one time.
Status check_order_of_file(Times times, std::string_view fraction) {
  internal::TemporaryDirectory directory;
  WEIR_TRY_ASSIGN(const std::string root, directory.create("weir-ties"));
  std::string rows = "user,shop,at\n";
  for (std::size_t i = 0; i < kUsers.size(); ++i) {
    rows += fmt::format("{},x,2026-03-01T08:0{}:00{}Z\n", kUsers[i], i / 13, fraction);
  }
  std::ofstream(root + "/visits.csv") << rows;
  WEIR_TRY(call_run_main(visitors(times), {},
                         {"--data", root + "/data", "--partitions", "4", "--load",
                          root + "/visits.csv", "--key", "user", "--until-end"}));

  WEIR_TRY_ASSIGN(const auto log, log::EmbeddedLog::open(root + "/data"));
  WEIR_TRY_ASSIGN(const auto reader, cli::TopicReader::open(*log, std::string(kSeen.name)));
  std::string last;
  WEIR_TRY(reader->update_to_end([&](const RecordView& record) {
    last = fmt::format("{} with {} headers", record.value.view(), record.headers.count());
    return Status();
  }));
  return last == fmt::format("{} with 0 headers", kUsers) ? Status() : Error(Errc::kCorrupt, last);
}

TEST(LoadedRows, OfOneMillisecondKeepTheOrderOfTheFile) {
  expect_in_own_process([] { return check_order_of_file(Times::kOfRows, ""); });
}

TEST(LoadedRows, OfOneMicrosecondKeepTheOrderOfTheFile) {
  expect_in_own_process([] { return check_order_of_file(Times::kOfRows, ".000007"); });
}

TEST(LoadedRows, WithoutTimesKeepTheOrderOfTheFile) {
  expect_in_own_process([] { return check_order_of_file(Times::kNone, ""); });
}

}  // namespace
}  // namespace weir::test::event_time::equal_times_test
