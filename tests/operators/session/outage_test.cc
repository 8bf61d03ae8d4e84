#include "tests/operators/session/session_world.h"
#include "tests/runtime/observe/capture.h"

#include <gmock/gmock.h>

namespace weir::outage_test {
namespace {

using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

class SessionOutage : public ::testing::Test {
 public:
  void run_seconds(int count) {
    for (int i = 0; i < count; ++i) {
      world.run_ok(5);
      world.clock.advance(std::chrono::milliseconds(975));
    }
  }
  std::vector<std::string> logged(std::string_view part) {
    std::vector<std::string> found;
    for (const auto& [level, line] : log.lines()) {
      if (line.find(part) != std::string::npos) {
        found.push_back(line);
      }
    }
    return found;
  }

  testing::LogCapture log;
  testing::SessionWorld world;
};

TEST_F(SessionOutage, ThreeMinutesCostNoRecordAndTheLogSaysWhy) {
  bool is_down = true;
  world.open([&](const SessionRecord& record, SessionContext& session) {
    return is_down ? Outcome::retry(testing::broken()) : testing::append(record, session);
  });
  for (int second = 0; second < 180; ++second) {
    world.send("s" + std::to_string(second % 50), "x");
    run_seconds(1);
  }
  EXPECT_THAT(logged("outage"),
              AllOf(::testing::SizeIs(3), ::testing::Each(HasSubstr("the model is down"))));
  is_down = false;
  run_seconds(45);
  EXPECT_TRUE(world.values("chat.dlq").empty());
  EXPECT_EQ(world.values("replies").size(), 180U);
  EXPECT_EQ(logged("the outage has ended").size(), 1U);
}

TEST_F(SessionOutage, DeadLettersAreLoggedAtOnceAndThenCounted) {
  world.open([](const SessionRecord& record, SessionContext&) {
    return Outcome::dead(testing::broken("bad " + std::string(record.record.value.view())));
  });
  for (int i = 1; i <= 20; ++i) {
    world.send("s", std::to_string(i));
  }
  world.run_ok();
  EXPECT_EQ(logged("dead-lettered").size(), 1U);
  run_seconds(30);
  EXPECT_THAT(
      logged("dead-lettered"),
      ElementsAre(AllOf(HasSubstr("count=1 topic=chat.dlq session=\"s\""), HasSubstr("bad 1")),
                  AllOf(HasSubstr("count=19 "), HasSubstr("bad 20"))));
}

}  // namespace
}  // namespace weir::outage_test
