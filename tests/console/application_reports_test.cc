#include "apps/lib/report/application_findings.h"
#include "apps/lib/report/application_members.h"
#include "apps/lib/report/application_reader.h"
#include "apps/lib/report/application_sessions.h"
#include "apps/lib/report/application_time.h"
#include "apps/lib/report/application_topology.h"
#include "apps/lib/report/application_waiting.h"
#include "apps/lib/report/cached_reading.h"
#include "apps/lib/report/json_values.h"
#include "tests/support/succeeds.h"

#include <weir/operators/app.h>
#include <weir/operators/lanes.h>
#include <weir/operators/stream_builder.h>
#include <weir/runtime/testing/manual_clock.h>
#include <weir/runtime/testing/manual_executor.h>
#include <weir/runtime/testing/memory_backend.h>
#include <weir/runtime/testing/memory_file_system.h>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace weir::report::application_reports_test {
namespace {

using ::testing::ElementsAre;
using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;
using testing::succeeds;

constexpr Timestamp kNoon = 1'772'366'400'000;  // 2026-03-01T12:00:00Z
constexpr Timestamp kNow = kNoon + 790'000;

TopicPartition orders(std::int32_t partition) {
  return {"orders", PartitionId(partition)};
}

// One instance whose only task has a five-minute window from noon, and has been idle for 9 minutes.
class ApplicationReport : public ::testing::Test {
 protected:
  ApplicationReport() {
    status_.instances.push_back({.id = "one", .is_live = true, .snapshot = AppSnapshot()});
    app().threads.emplace_back();
    app().task_counts = {1};
    app().tasks.push_back({.id = "0_3",
                           .thread = 0,
                           .busy_share = 0,
                           .idle_ms = 540'000,
                           .event_time = kNoon + 250'000,
                           .inputs = {{.partition = orders(3), .lag_records = 0}},
                           .times = {{.name = "count",
                                      .kind = "window",
                                      .time = kNoon + 250'000,
                                      .closes_at = kNoon + 330'000,
                                      .close_rule = "end plus grace",
                                      .withholds_results = true}}});
  }
  AppSnapshot& app() { return *status_.instances[0].snapshot; }
  TaskSnapshot& task() { return app().tasks[0]; }
  std::string text(Timestamp now = kNow) {
    return window_text(app(), task(), task().times[0], now);
  }
  std::string reason() {
    const WindowReason why = window_reason(app(), task(), task().times[0], kNow);
    return std::string(why.reason) + (why.is_held ? " held" : "") +
           (why.held_by ? " " + why.held_by->to_string() : "");
  }
  std::vector<std::string> findings() {
    std::vector<std::string> lines;
    for (const Finding& finding : application_findings(status_, kNow)) {
      lines.push_back(finding.kind + ": " + finding.text);
    }
    return lines;
  }

  ApplicationStatus status_{.id = "shop", .state = "RUNNING", .is_live = true};
};

TEST_F(ApplicationReport, ExplainsAWindowWithoutInput) {
  EXPECT_EQ(text(),
            "Closes at 12:05:30 (end plus grace). Operator time is 12:04:10. No input for 9 "
            "minutes; with weir.idle.advance.ms set, time follows the clock after that long "
            "without input, which closes the window.");
  EXPECT_THAT(text(kNow + 86'400'000), HasSubstr("Closes at 2026-03-01 12:05:30 ("));
  EXPECT_EQ(reason(), "no_input held orders-3");
  EXPECT_THAT(findings(), ElementsAre("windowHeld: A window of operator count in task 0_3 of shop "
                                      "is held open by orders-3."));
  task().times[0].withholds_results = false;
  EXPECT_THAT(findings(), IsEmpty());
}

TEST_F(ApplicationReport, BlamesAPartitionOnlyIfAnotherHasPassedTheWindow) {
  EXPECT_EQ(application_findings(status_, kNow).at(0).severity, Severity::kNotice);
  app().tasks.push_back({.id = "0_2", .event_time = kNoon + 330'000});
  const Finding held = application_findings(status_, kNow).at(0);
  EXPECT_EQ(held.severity, Severity::kWarning);
  EXPECT_EQ(held.since, kNoon + 250'000);
}

TEST_F(ApplicationReport, NamesTheStoreAndTheInputInsteadOfGeneratedNames) {
  const std::string regrouped = "shop-totals-repartition";
  app().repartition_topics = {regrouped};
  app().operators = {{.name = "KSTREAM-SOURCE-0",
                      .kind = "source",
                      .children = {"KSTREAM-MAP-1"},
                      .topics = {"orders"}},
                     {.name = "KSTREAM-MAP-1",
                      .kind = "processor",
                      .children = {"KSTREAM-SINK-2"},
                      .dropped = {{"processing", 1}}},
                     {.name = "KSTREAM-SINK-2", .kind = "sink", .topics = {regrouped}},
                     {.name = "KSTREAM-SOURCE-3",
                      .kind = "source",
                      .children = {"KSTREAM-AGGREGATE-4"},
                      .topics = {regrouped}},
                     {.name = "KSTREAM-AGGREGATE-4",
                      .kind = "processor",
                      .children = {"KTABLE-SUPPRESS-5"},
                      .stores = {"totals"}},
                     {.name = "KTABLE-SUPPRESS-5",
                      .kind = "processor",
                      .stores = {"KTABLE-SUPPRESS-STATE-STORE-6"}}};
  task().inputs[0].partition.topic = regrouped;
  task().times[0].name = "KSTREAM-AGGREGATE-4";
  EXPECT_THAT(
      findings(),
      ElementsAre("windowHeld: A window of store totals in task 0_3 of shop is held open by the "
                  "regrouped input orders.",
                  EndsWith("1 of them at an operator on input orders with reason processing.")));
  EXPECT_THAT(application_findings(status_, kNow).at(0).advice, Not(HasSubstr("producers")));
  task().times[0].name = "KTABLE-SUPPRESS-5";
  EXPECT_THAT(findings().front(), HasSubstr("A window of an operator after store totals in"));
  task().inputs[0].lag_records = 5;
  EXPECT_THAT(text(), EndsWith("5 records behind in the regrouped input orders."));
  app().warnings = {"operator 'KSTREAM-AGGREGATE-4': it is wrong"};
  EXPECT_THAT(findings().back(), EndsWith("In application shop, store totals: it is wrong."));
}

TEST_F(ApplicationReport, HidesTheMessageOfARecordedFailureButNotItsPlace) {
  status_.failure = internal::RunFailure{kNoon, orders(3), Offset(77), "bad card 4111"};
  status_.error = status_.failure->message;
  const Finding failed = interruption_of(without_record_text(status_), kNow).value();
  EXPECT_EQ(failed.since, kNoon);
  EXPECT_THAT(failed.text + failed.advice, Not(HasSubstr("4111")));
  EXPECT_THAT(failed.advice, HasSubstr("weir consume orders --partition 3 --offset 77"));
}

TEST_F(ApplicationReport, GivesTheMostImmediateReasonForAnOpenWindow) {
  task().idle_ms = 10;
  EXPECT_EQ(reason(), "advancing");
  task().event_time = kNoon + 400'000;
  EXPECT_EQ(reason(), "filtered held");
  task().inputs[0].lag_records = 5;
  EXPECT_EQ(reason(), "catching_up orders-3");
  task().inputs.push_back({.partition = {"rates", PartitionId(3)}, .is_awaited = true});
  EXPECT_EQ(reason(), "empty_input rates-3");
  task().wait = TaskWait{orders(1), 81'200, kNoon + 1'500};
  task().waiting_ms = 12'000;
  EXPECT_EQ(reason(), "upstream held orders-1");
  EXPECT_THAT(text(), HasSubstr("Waits for orders-1, which has 81200 unread offsets and is at "
                                "12:00:01.500. No progress for 12 seconds"));
  EXPECT_THAT(findings().front(), HasSubstr("taskWaiting: Task 0_3 of shop"));
  app().threads[0] = {.silence_ms = 45'000, .is_blocked = true, .task = "0_3"};
  EXPECT_EQ(reason(), "blocked held");
  EXPECT_THAT(findings().front(), HasSubstr("has been in task 0_3 for 45 seconds"));
}

TEST_F(ApplicationReport, NamesARecordFromTheFuture) {
  task().advanced_by = {orders(3), Offset(77), kNow + 3'600'000};
  EXPECT_THAT(text(), HasSubstr("Offset 77 of orders-3 has a timestamp in the future"));
}

TEST_F(ApplicationReport, FindsABottleneckOnlyWhileThereIsLag) {
  task().busy_share = 0.1;
  app().tasks.push_back({.id = "1_0", .sub_topology = 1, .thread = 0, .busy_share = 0.2});
  app().tasks.push_back({.id = "1_1", .sub_topology = 1, .thread = 0, .busy_share = 0.6});
  EXPECT_FALSE(find_bottleneck(status_).has_value());
  task().inputs[0].lag_records = 900;
  EXPECT_EQ(find_bottleneck(status_).value().text,
            "Sub-topology 1 uses 80% of a stream thread, and its busiest task, 1_1, uses 60%. The "
            "application is 900 records behind.");
}

TEST_F(ApplicationReport, AddsUpInstancesAndHidesErrorsOnRequest) {
  task().times.clear();
  app().operators = {{.name = "parse", .records_in = 1LL << 53, .dropped = {{"processing", 2}}}};
  status_.instances.push_back(status_.instances[0]);
  app().operators[0].records_in = 1;
  status_.state = "ERROR";
  status_.error = "bad card 4111";

  EXPECT_THAT(json_text(application_topology_json(status_), WideIntegers::kStrings),
              HasSubstr(R"("recordsIn":"9007199254740993")"));
  EXPECT_THAT(findings(),
              ElementsAre("applicationFailed: Application shop has failed: bad card 4111",
                          EndsWith("4 of them at operator parse with reason processing.")));
  status_ = without_record_text(status_);
  EXPECT_THAT(findings().front(), Not(HasSubstr("4111")));
}

TEST(MemberAddress, IsAlwaysOnTheHostThatTheLogSees) {
  EXPECT_EQ(member_address("192.0.2.7:8080", "/192.0.2.7"), "192.0.2.7:8080");
  EXPECT_EQ(member_address("app-1.example:8080", "/192.0.2.7"), "192.0.2.7:8080");
  EXPECT_EQ(member_address("[2001:db8::7]:80", "/2001:db8:0:0:0:0:0:7"), "[2001:db8::7]:80");
  EXPECT_EQ(member_address("localhost:8080", "/attached"), "127.0.0.1:8080");
  for (const char* server : {"192.0.2.8:8080", "127.0.0.1:8080", "", "192.0.2.7:0", "a:80/x"}) {
    EXPECT_EQ(member_address(server, "/192.0.2.7"), std::nullopt) << server;
  }
  EXPECT_EQ(member_address("192.0.2.7:8080", "unknown"), std::nullopt);
}

TEST(ApplicationSessions, ShowTheRecordThatBlocksTheCommitOfLanes) {
  using Text = std::string;
  testing::ManualClock clock;
  testing::MemoryBackend log(clock);
  testing::MemoryFileSystem files;
  testing::ManualExecutor executor(clock);
  ASSERT_TRUE(succeeds(log.admin().create_topic({.name = "chat", .partitions = 1}).status()));
  const auto sink = log.make_sink({}).value();
  for (const char* key : {"ann", "bob", "bob", "ann"}) {
    const RecordRef record{
        .key = ByteView(key), .value = ByteView("hi"), .timestamp = 1, .headers = {}};
    ASSERT_TRUE(
        succeeds(sink->send(sink->open_topic("chat")->handle, PartitionId(0), {&record, 1})));
  }
  ASSERT_TRUE(succeeds(sink->flush().status()));
  SessionProcessorOptions options;
  options.lanes.retry.attempts_max = 0;
  StreamBuilder builder;
  builder.from(Topic<Text, Text>{"chat"})
      .in_lanes(Lanes<Text, Text, std::int64_t>{"bot"}, options,
                [](const Record<Text, Text>& message, auto& lane) {
                  if (message.key == "ann") {
                    return Outcome::ok();
                  }
                  return Outcome::retry({Errc::kUnavailable, "503"}, lane.attempt().attempt < 3
                                                                         ? Duration(1)
                                                                         : std::chrono::hours(1));
                });
  App app(std::move(builder).build(),
          {.application_id = "shop", .state_dir = "/state", .manual_stepping = true}, log,
          {clock, files, executor});
  ASSERT_TRUE(succeeds(app.start()));
  for (int step = 0; step < 100; ++step) {
    clock.advance(std::chrono::milliseconds(10));
    ASSERT_TRUE(succeeds(app.run_once(Duration::zero())));
    app.session_status({});  // on the polling thread, this asks for the next report
  }

  const Result<ApplicationStatus> status =
      read_application_status({.log = &log, .locals = {{"shop", &app}}}, "shop", {});
  ASSERT_TRUE(succeeds(status.status()));
  const Json json = Json::parse(
      json_text(application_sessions_json(*status, status->sessions, std::nullopt).value()));
  const Json& blocker = json["groups"][0]["partitions"][0]["blocker"];
  EXPECT_EQ(blocker["offset"], 1);
  EXPECT_EQ(blocker["session"], "bob");
  EXPECT_EQ(blocker["failures"], 3);
  EXPECT_EQ(blocker["behind"], 1);
  EXPECT_THAT(blocker["cause"].get<std::string>(), HasSubstr("503"));
  EXPECT_THAT(blocker["text"].get<std::string>(), HasSubstr("The next attempt is in 59 minutes."));
  EXPECT_EQ(json["groups"][0]["handled"], 2);
  EXPECT_EQ(application_findings(*status, clock.now()).at(0).kind, "stuckSession");
  EXPECT_THAT(application_findings(*status, clock.now()).at(0).holds_up,
              ::testing::Contains("group " + status->sessions.at(0).name));
}

TEST_F(ApplicationReport, NamesAHungHandlerBeforeAnOlderRecordThatWaitsForItsRetry) {
  task().times.clear();
  InstanceStatus instance;
  instance.is_live = true;
  instance.is_running = true;
  instance.json = Json::parse(R"({"workers":1,"workersBusy":1,"stuck":[
      {"topic":"chat","partition":0,"offset":1,"session":"ann","state":"queued",
       "ageMs":60000,"stateMs":50000,"failures":1,"behind":0,"cause":"503"},
      {"topic":"chat","partition":0,"offset":2,"session":"bob","state":"running",
       "ageMs":55000,"stateMs":50000,"failures":0,"behind":0,"cause":null}]})");
  status_.sessions.push_back({.name = "shop-bot", .instances = {instance}});
  Json& json = status_.sessions[0].instances[0].json;

  EXPECT_THAT(findings().at(0),
              HasSubstr("stuck. Offset 2 of chat-0 (session bob) is in a call of the handler that "
                        "has not returned for 50 seconds. The call occupies the only worker"));
  EXPECT_THAT(findings().at(0), HasSubstr("Offset 1 of chat-0 (session ann) has failed 1 time"));
  EXPECT_THAT(application_findings(status_, kNow).at(0).advice, HasSubstr("takes batches"));

  json["workers"] = 2;
  json["stuck"][1]["failures"] = 2;
  EXPECT_THAT(findings().at(0), HasSubstr("50 seconds. It has failed 2 times before."));
  EXPECT_THAT(findings().at(0), Not(HasSubstr("worker")));

  json["stuck"][1]["stateMs"] = 1000;
  EXPECT_THAT(findings().at(0), HasSubstr("stuck. Offset 1 of chat-0"));
}

TEST_F(ApplicationReport, GivesEveryReasonWhyAnInstanceCannotBeAsked) {
  status_.waiting = WaitingInput{orders(3), Offset(1), kNoon, "two"};
  status_.is_partial = true;
  status_.sessions.push_back({.name = "shop-bot"});
  const std::vector<Finding> found = application_findings(status_, kNow);
  EXPECT_THAT(found.at(0).advice, HasSubstr("has ended"));
  EXPECT_THAT(found.at(1).advice, HasSubstr("is still running"));
  for (const Finding& finding : {found.at(0), found.at(1)}) {
    EXPECT_THAT(finding.advice, HasSubstr("weir.http.pages=probes"));
    EXPECT_THAT(finding.advice, HasSubstr("WEIR_HTTP_TOKEN_FILE"));
  }
}

TEST(WaitingInputs, AreDatedByTheirRecordOnTheFirstReading) {
  testing::ManualClock clock;
  testing::MemoryBackend log(clock);
  ASSERT_TRUE(succeeds(log.admin().create_topic({"orders", 1, {}}).status()));
  const auto sink = log.make_sink({}).value();
  const RecordRef record{.key = {}, .value = ByteView("old"), .timestamp = 1000, .headers = {}};
  const std::vector<RecordRef> records(3, record);
  ASSERT_TRUE(succeeds(sink->send(sink->open_topic("orders")->handle, PartitionId(0), records)));
  ASSERT_TRUE(succeeds(sink->flush().status()));
  const ApplicationSources sources{.log = &log};
  const std::vector<ApplicationInstance> members{{.id = "one", .partitions = {orders(0)}}};
  const auto waiting_at = [&](std::int64_t committed) {
    const InputSnapshot input{orders(0), Offset(committed), Offset(3), 3 - committed};
    return find_waiting_input(sources, members, {}, {{"shop", {input}}});
  };

  const WaitingInput first = waiting_at(1).value();
  EXPECT_EQ(std::tuple(first.offset, first.since, first.instance),
            std::tuple(Offset(1), 1000, "one"));
  EXPECT_FALSE(waiting_at(3).has_value());
}

TEST(ApplicationWatch, TrustsItsOwnObservationOnlyAfterARecentReading) {
  ApplicationWatch watch;
  const auto note = [&](std::uint64_t progress, Timestamp now) {
    const ApplicationWatch::Standstill seen = watch.note_progress("shop/one", progress, now);
    return std::pair(seen.seen_from, seen.may_be_older);
  };
  using Seen = std::pair<Timestamp, bool>;
  EXPECT_EQ(note(1, 1000), Seen(1000, true));
  EXPECT_EQ(note(2, 3000), Seen(3000, false));
  EXPECT_EQ(note(2, 60'000), Seen(3000, false));
  EXPECT_EQ(note(3, 120'000), Seen(120'000, true));
}

TEST(CachedReadings, AReadingThatHangsIsSharedAndDoesNotBlockRequests) {
  std::promise<void> release;
  std::atomic<int> readings = 0;
  const auto read = [&readings, released = release.get_future().share()] {
    ++readings;
    released.wait();
    return Result<int>(7);
  };
  CachedReading<int> cached;
  BackgroundCalls calls;
  const Duration hour = std::chrono::hours(1);
  for (int i = 0; i < 2; ++i) {
    const auto late = cached.get(calls, {hour, hour, Duration::zero()}, read);
    EXPECT_TRUE(!late.ok() && late.error().code() == Errc::kTimedOut);
  }
  release.set_value();
  EXPECT_EQ(*cached.get(calls, {hour, hour, hour}, read).value(), 7);
  EXPECT_EQ(readings, 1);
}

}  // namespace
}  // namespace weir::report::application_reports_test
