#include "tests/operators/session/session_world.h"

#include <weir/operators/session_status.h>
#include <weir/operators/status_pages.h>
#include <weir/runtime/testing/memory_file_system.h>

#include <nlohmann/json.hpp>

#include <cmath>
#include <cstdlib>

namespace weir::session_status_test {
namespace {

using std::chrono::milliseconds;
using testing::append;
using testing::broken;
using testing::SessionWorld;

// The value behind `name{...labels...}` of Prometheus text; NaN: there is none.
double value_of(const std::string& text, const std::string& series) {
  const std::size_t at = ("\n" + text).find("\n" + series + " ");
  return at == std::string::npos ? std::nan("") : std::atof(text.c_str() + at + series.size() + 1);
}

SessionStatus look(SessionWorld& world) {
  const SessionQuery query{.wait = Duration::zero()};
  static_cast<void>(world.processor->status(query));
  EXPECT_TRUE(world.processor->run_once(Duration::zero()).ok());
  return world.processor->status(query);
}

std::string metrics_of(const SessionStatus& status) {
  std::vector<MetricSample> samples;
  collect_session_metrics(status, samples);
  return prometheus_text(std::move(samples));
}

// "a" fails for ever, so the window of four fills behind it and the partition pauses; what is sent
// then is lag although nobody fetches it.
TEST(SessionStatus, LagIsRightWhileAPartitionIsPaused) {
  SessionWorld world;
  world.options.lanes.window_records_max = 4;
  world.options.lanes.retry.backoff_base = std::chrono::hours(1);
  world.options.lanes.retry.backoff_max = std::chrono::hours(1);
  world.open([](const SessionRecord& record, SessionContext&) {
    return record.record.value.view() == "a" ? Outcome::retry(broken()) : Outcome::ok();
  });
  world.send("s", "a");
  for (int i = 0; i < 9; ++i) {
    world.send("t", "b");
  }
  world.run_ok(20);
  look(world);
  for (int i = 0; i < 5; ++i) {
    world.send("t", "b");
  }
  world.clock.advance(std::chrono::seconds(6));
  const SessionStatus now = look(world);

  const PartitionSignals& paused = now.report.partitions[0];
  EXPECT_EQ(paused.position, Offset(0));
  EXPECT_EQ(paused.end, Offset(15));
  EXPECT_EQ(paused.lag, 15);
  EXPECT_EQ(paused.unfinished, 1U);
  EXPECT_EQ(paused.finished_ahead, 3U);
  EXPECT_EQ(pause_reason_names(paused.paused), "window");
  EXPECT_GE(paused.paused_time, std::chrono::seconds(6));

  // Of 15 records the first one is stuck and three are finished.
  world.clock.advance(std::chrono::minutes(1));
  const std::vector<std::string> problems = session_problems(look(world));
  ASSERT_EQ(problems.size(), 1U);
  EXPECT_TRUE(problems[0].ends_with(" and 11 later records are waiting (weir session list)"))
      << problems[0];

  const std::string text = metrics_of(now);
  const std::string place = R"(topic="chat",partition="0"})";
  EXPECT_EQ(value_of(text, R"(kafka_consumergroup_lag{consumergroup="bots",)" + place), 15);
  EXPECT_EQ(value_of(text, "kafka_topic_partition_current_offset{" + place), 15);
  EXPECT_EQ(value_of(text, R"(kafka_consumergroup_lag_sum{consumergroup="bots",topic="chat"})"),
            15);
  EXPECT_EQ(value_of(text, R"(weir_window_fill_ratio{group="bots",)" + place), 1);
  EXPECT_EQ(value_of(text, R"(weir_intake_paused{group="bots",)" + place), 1);
  EXPECT_EQ(value_of(text, R"(weir_lanes{group="bots",state="retrying"})"), 1);
  EXPECT_EQ(value_of(text, R"(weir_order_violations_total{group="bots"})"), 0);
}

// Three good records, one that fails twice, one dead letter: counted by hand.
TEST(SessionStatus, CountsWhatHappened) {
  SessionWorld world;
  world.open([](const SessionRecord& record, SessionContext& context) {
    if (record.record.value.view() == "dead") {
      return Outcome::dead({Errc::kInvalidRecord, "nonsense"});
    }
    if (record.record.value.view() == "late" && record.attempt < 3) {
      return Outcome::retry(broken());
    }
    return append(record, context);
  });
  for (const std::string value : {"a", "b", "late", "dead"}) {
    world.send("s", value);
  }
  world.run_ok(300);
  const std::string text = metrics_of(look(world));
  EXPECT_EQ(value_of(text, R"(weir_attempts_total{group="bots"})"), 6);
  EXPECT_EQ(value_of(text, R"(weir_retries_total{group="bots",reason="REQUEST_TIMED_OUT"})"), 2);
  EXPECT_EQ(value_of(text, R"(weir_outputs_total{group="bots"})"), 3);
  EXPECT_EQ(
      value_of(text, R"(weir_attempt_failures_total{group="bots",error="REQUEST_TIMED_OUT"})"), 2);
  EXPECT_EQ(value_of(text, R"(weir_attempt_failures_total{group="bots",error="INVALID_RECORD"})"),
            1);
  EXPECT_EQ(value_of(text, R"(weir_dlq_total{group="bots",reason="permanent"})"), 1);
  EXPECT_EQ(value_of(text, R"(weir_dlq_total{group="bots",reason="exhausted"})"), 0);
  EXPECT_EQ(
      value_of(text, R"(kafka_consumergroup_lag{consumergroup="bots",topic="chat",partition="0"})"),
      0);
  EXPECT_EQ(
      value_of(
          text,
          R"(kafka_consumergroup_current_offset{consumergroup="bots",topic="chat",partition="0"})"),
      4);
}

TEST(SessionStatus, AnotherParserReadsItsJson) {
  SessionWorld world;
  world.open([](const SessionRecord&, SessionContext&) {
    return Outcome::retry({Errc::kIo, "said \"no\"\n"});
  });
  world.send("s\"1", "a");
  world.run_ok(5);
  const auto json = nlohmann::json::parse(session_status_json(look(world)));
  EXPECT_EQ(json["group"], "bots");
  EXPECT_EQ(json["state"], "running");
  EXPECT_EQ(json["stuck"][0]["session"], "s\"1");
  EXPECT_EQ(json["stuck"][0]["state"], "retrying");
  EXPECT_EQ(json["stuck"][0]["cause"], "KAFKA_STORAGE_ERROR: said \"no\"\n");
  EXPECT_EQ(json["partitions"][0]["lag"], 1);
}

TEST(SessionStatus, HealthSaysWhySomebodyShouldLook) {
  SessionWorld world;
  world.options.lanes.window_records_max = 1;
  world.open([](const SessionRecord&, SessionContext&) { return Outcome::retry(broken()); });
  EXPECT_TRUE(session_problems(look(world)).empty());
  world.send("s", "a");
  world.send("s", "b");
  world.run_ok(4);
  EXPECT_TRUE(session_problems(look(world)).empty());
  world.clock.advance(std::chrono::seconds(61));
  std::vector<std::string> problems = session_problems(look(world));
  ASSERT_EQ(problems.size(), 1U);
  EXPECT_NE(problems[0].find("chat-0 is paused: record 0 has been unfinished for 61 s"),
            std::string::npos)
      << problems[0];
  EXPECT_EQ(health_answer(problems).status, 503);
  EXPECT_EQ(health_answer({}).status, 200);

  SessionStatus silent = look(world);
  silent.report.partitions.clear();
  silent.report.silence = std::chrono::seconds(31);
  EXPECT_EQ(session_problems(silent).size(), 1U);
  silent.failure = "IO: the disk is gone";
  EXPECT_EQ(session_problems(silent),
            std::vector<std::string>{"the processor has ended: IO: the disk is gone"});
}

// The first restore comes before the first round; the machine is up for a day.
TEST(SessionStatus, AProgramThatHasJustBegunIsNotSilent) {
  SessionWorld world;
  world.clock.advance(std::chrono::hours(24));
  world.open([](const SessionRecord&, SessionContext&) { return Outcome::ok(); });
  EXPECT_EQ(session_problems(world.processor->status({.wait = Duration::zero()})),
            std::vector<std::string>());
}

TEST(SessionStatus, AFileHasItBehindACommit) {
  testing::MemoryFileSystem files;
  SessionWorld world;
  world.options.state_dir = "/state";
  world.options.files = &files;
  world.open([](const SessionRecord& record, SessionContext&) {
    return record.record.value.view() == "stuck" ? Outcome::retry(broken()) : Outcome::ok();
  });
  const std::string path = "/state/bots/sessions.json";
  world.run_ok(5);
  EXPECT_FALSE(path_exists(files, path));
  world.send("t", "ok");
  world.send("s", "stuck");
  world.run_ok(20);
  const auto json = nlohmann::json::parse(read_file(files, path).value());
  EXPECT_EQ(json["state"], "running");
  EXPECT_EQ(json["stuck"][0]["session"], "s");
  world.processor->close(SessionEngine::Close::kDrainRunning, std::chrono::seconds(1))
      .ignore("its file is looked at");
  EXPECT_EQ(nlohmann::json::parse(read_file(files, path).value())["state"], "closed");
}

// Also while somebody reads the metrics all the time.
TEST(SessionStatus, AStuckSessionFailsNoProbe) {
  SessionWorld world;
  world.options.lanes.retry.backoff_base = std::chrono::hours(1);
  world.options.lanes.retry.backoff_max = std::chrono::hours(1);
  world.open([](const SessionRecord&, SessionContext&) { return Outcome::retry(broken()); });
  world.send("s", "a");
  world.run_ok(20);
  look(world);
  const HttpPages pages = session_pages(*world.processor);
  EXPECT_EQ(pages.at("/live")({}).body, "ok\n");
  EXPECT_EQ(pages.at("/ready")({}).body, "ok\n");
}

TEST(SessionStatus, TheFileIsOfItsOwnCommitAndNamesWhatIsStuck) {
  for (const bool is_scraped : {false, true}) {
    SCOPED_TRACE(is_scraped);
    testing::MemoryFileSystem files;
    SessionWorld world;
    world.options.state_dir = "/state";
    world.options.files = &files;
    world.open([](const SessionRecord& record, SessionContext&) {
      return record.record.value.view() == "stuck" ? Outcome::retry(broken()) : Outcome::ok();
    });
    const auto run = [&] {
      for (int i = 0; i < 20; ++i) {
        if (is_scraped) {
          static_cast<void>(world.processor->metrics().prometheus_text());
          static_cast<void>(session_pages(*world.processor).at("/health")({}));
        }
        world.run_ok(1);
      }
    };
    world.send("t", "ok");
    run();
    world.clock.advance(std::chrono::minutes(1));
    const Timestamp later = world.clock.now();
    world.send("t", "ok");
    world.send("s", "stuck");
    run();
    const auto json = nlohmann::json::parse(read_file(files, "/state/bots/sessions.json").value());
    EXPECT_GE(json["at"].get<Timestamp>(), later);
    ASSERT_EQ(json["stuck"].size(), 1U);
    EXPECT_EQ(json["stuck"][0]["session"], "s");
  }
}

}  // namespace
}  // namespace weir::session_status_test
