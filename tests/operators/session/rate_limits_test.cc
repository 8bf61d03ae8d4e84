// Rate limits, waits that a service asks for and floods, in virtual time.
#include "tests/operators/session/session_world.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <stdexcept>

namespace weir::rate_limits_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using Times = std::vector<MonotonicTime>;

std::ptrdiff_t most_in_a_second(const Times& calls) {
  std::ptrdiff_t most = 0;
  for (auto call = calls.begin(); call != calls.end(); ++call) {
    most = std::max(most, std::ranges::lower_bound(calls, *call + seconds(1)) - call);
  }
  return most;
}

class SessionRates : public ::testing::Test {
 protected:
  void send(const std::string& prefix, int sessions, int records, std::int32_t partition = 0) {
    for (int record = 0; record < records; ++record) {
      for (int session = 0; session < sessions; ++session) {
        world_.send(prefix + std::to_string(session), std::to_string(record), {}, partition);
      }
    }
  }
  // A session's tenant is its first letter.
  Outcome serve(const SessionRecord& record) {
    const std::string session(record.session.view());
    EXPECT_EQ(record.record.value.view(), std::to_string(handled_[session]++)) << session;
    calls_.push_back(world_.clock.monotonic());
    tenants_[session.front()].push_back(calls_.back());
    return Outcome::ok();
  }
  void open() {
    world_.open([this](const SessionRecord& record, SessionContext&) { return serve(record); });
  }
  void run_for(Duration time, Duration step = milliseconds(5)) {
    for (const MonotonicTime end = world_.clock.monotonic() + time;
         world_.clock.monotonic() < end;) {
      ASSERT_TRUE(world_.processor->run_once({}).ok());
      world_.clock.advance(step);
    }
  }

  testing::SessionWorld world_;
  std::map<std::string, int> handled_;
  std::map<char, Times> tenants_;
  Times calls_;
};

TEST_F(SessionRates, ARequestedWaitUsesUpNoRetry) {
  send("u", 40, 20);
  world_.open([this](const SessionRecord& record, SessionContext&) {
    const bool is_full =
        calls_.size() >= 4 && world_.clock.monotonic() - calls_[calls_.size() - 4] < seconds(1);
    return is_full ? Outcome::retry({Errc::kIo, "429"}, seconds(1)) : serve(record);
  });
  run_for(seconds(400), milliseconds(250));
  EXPECT_EQ(calls_.size(), 800U);
  EXPECT_THAT(world_.values("chat.dlq"), ::testing::IsEmpty());
}

TEST_F(SessionRates, ARecordHasAllItsRetriesAfterARequestedWait) {
  world_.options.lanes.retry.attempts_max = 3;
  send("u", 1, 1);
  world_.open([](const SessionRecord& record, SessionContext&) {
    return Outcome::retry(testing::broken(), seconds(record.attempt <= 5 ? 60 : 0));
  });
  run_for(seconds(400), seconds(1));
  EXPECT_EQ(world_.processor->counts().attempts, 5U + 3U);
  EXPECT_EQ(world_.values("chat.dlq").size(), 1U);
}

TEST_F(SessionRates, RequestedWaitsHaveABound) {
  world_.options.lanes.retry.wait_max = seconds(300);
  send("u", 1, 1);
  world_.open([](const SessionRecord&, SessionContext&) {
    return Outcome::retry(testing::broken(), seconds(60));
  });
  run_for(seconds(400), seconds(1));
  EXPECT_EQ(world_.values("chat.dlq").size(), 0U);
  run_for(seconds(100), seconds(1));
  EXPECT_EQ(world_.values("chat.dlq").size(), 1U);
}

TEST_F(SessionRates, SessionsOfAllPartitionsShareTheLimitEqually) {
  world_.options.lanes.rate_max = 200;
  send("f", 1, 500, 1);
  send("u", 99, 20);
  open();
  run_for(seconds(5));
  EXPECT_LE(most_in_a_second(calls_), 200);
  EXPECT_GE(calls_.size(), 950U);
  EXPECT_EQ(handled_.size(), 100U);
  for (const auto& [session, count] : handled_) {
    EXPECT_NEAR(count, 10, 1) << session;
  }
}

TEST_F(SessionRates, ATenantsSessionsTakeTurnsAndDelayNoOtherTenant) {
  world_.options.lanes.tenant_rate_max = 10;
  world_.options.tenant_of = [](ByteView session) { return std::string(session.substr(0, 1)); };
  send("a", 10, 20);
  send("b", 1, 100);
  open();
  run_for(seconds(5));
  for (const char tenant : {'a', 'b'}) {
    EXPECT_EQ(most_in_a_second(tenants_[tenant]), 10);
    EXPECT_GE(tenants_[tenant].size(), 48U);
  }
  for (int session = 0; session < 10; ++session) {
    EXPECT_NEAR(handled_["a" + std::to_string(session)], 5, 1);
  }
}

TEST_F(SessionRates, ASessionsLimitOutlastsItsIdleLane) {
  world_.options.lanes.tenant_rate_max = 0.01;
  send("a", 1, 1);
  open();
  run_for(seconds(60), seconds(1));
  world_.send("a0", "1");
  run_for(seconds(60), seconds(1));
  ASSERT_EQ(calls_.size(), 2U);
  EXPECT_GE(calls_[1] - calls_[0], seconds(100));
}

TEST_F(SessionRates, WaitingForTheLimitExhaustsNoRecord) {
  world_.options.lanes.rate_max = 1;
  send("u", 200, 3);
  world_.open([this](const SessionRecord& record, SessionContext&) {
    const bool fails = record.record.offset == Offset(0) && record.attempt < 3;
    return fails ? Outcome::retry(testing::broken()) : serve(record);
  });
  run_for(seconds(700), milliseconds(1'020));
  EXPECT_EQ(calls_.size(), 600U);
}

TEST_F(SessionRates, AFailingTenantFunctionStopsTheProgram) {
  world_.options.lanes.tenant_rate_max = 1;
  world_.options.tenant_of = [](ByteView) -> std::string { throw std::out_of_range("no slash"); };
  send("a", 1, 1);
  open();
  const Status ran = world_.run();
  ASSERT_FALSE(ran.ok());
  EXPECT_THAT(ran.error().message(), ::testing::ContainsRegex("tenant_of.*no slash"));
  EXPECT_EQ(world_.committed(), 0);
}

TEST_F(SessionRates, FloodsSpillByDefault) {
  world_.options.lanes.tenant_rate_max = 500;
  send("f", 3, 3'000);
  send("u", 1, 1);
  open();
  run_for(seconds(1));
  EXPECT_EQ(handled_["u0"], 1);
  run_for(seconds(20));
  EXPECT_EQ(calls_.size(), 9'001U);
  EXPECT_EQ(world_.committed(), 9'001);
}

// A session that is being retried may hold more records than its lane's limit.
TEST_F(SessionRates, AFloodSpillsBesideALargerOneInMemory) {
  world_.options.lanes.tenant_rate_max = 0.01;
  world_.options.lanes.lane_records_max = 16;
  world_.open([this](const SessionRecord& record, SessionContext&) {
    return record.session.view() == "a0" ? Outcome::retry(testing::broken(), std::chrono::hours(1))
                                         : serve(record);
  });
  send("a", 1, 1);
  run_for(seconds(1));
  send("a", 1, 1'000);
  run_for(seconds(1));
  send("f", 1, 3'000);
  send("u", 1, 1);
  run_for(seconds(2));
  EXPECT_EQ(handled_["u0"], 1);
}

TEST_F(SessionRates, FloodsOfLargeRecordsSpillToo) {
  world_.options.lanes.tenant_rate_max = 1;
  world_.options.lanes.buffer_bytes_max = 16U << 20U;
  for (int i = 0; i < 600; ++i) {
    world_.send("f" + std::to_string(i % 3), std::string(50'000, 'x'));
  }
  send("u", 1, 1);
  world_.open([this](const SessionRecord& record, SessionContext&) {
    return record.session.view() == "u0" ? serve(record) : Outcome::ok();
  });
  run_for(seconds(1));
  EXPECT_EQ(handled_["u0"], 1);
}

TEST_F(SessionRates, AGeneralBacklogDoesNotSpill) {
  world_.options.lanes.rate_max = 100;
  world_.options.lanes.lane_records_max = 16;
  send("u", 100, 50);
  open();
  run_for(seconds(2));
  EXPECT_GT(calls_.size(), 150U);
  EXPECT_EQ(world_.processor->signals().spilled, 0U);
}

}  // namespace
}  // namespace weir::rate_limits_test
