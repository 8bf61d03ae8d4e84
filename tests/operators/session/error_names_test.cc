#include "tests/operators/session/session_world.h"
#include "tests/runtime/observe/capture.h"

#include <weir/runtime/internal/error_text.h>

#include <gmock/gmock.h>

namespace weir::error_names_test {
namespace {

TEST(ErrorNames, AHandlersErrorIsLoggedPlainlyAndKeepsItsHeader) {
  testing::LogCapture log;
  testing::SessionWorld world;
  world.open([](const SessionRecord& /*record*/, SessionContext& /*session*/) {
    return Outcome::dead({Errc::kIo, "HTTP 500"});
  });
  world.send("ann", "hi");
  world.run_ok();
  world.close();
  EXPECT_THAT(log.lines(),
              ::testing::Contains(::testing::Pair(
                  LogLevel::kWarn, ::testing::HasSubstr(R"(error="IO_ERROR: HTTP 500")"))));
  EXPECT_EQ(testing::header(world.records("chat.dlq").at(0), "__session.dlq.error.class"),
            "KAFKA_STORAGE_ERROR");
}

TEST(ErrorNames, OnlyTheNameChanges) {
  using internal::plain_error_text;
  EXPECT_EQ(plain_error_text(Error(Errc::kUnavailable, "no model")), "UNAVAILABLE: no model");
  EXPECT_EQ(plain_error_text(Error(Errc::kNotFound, "")), "NOT_FOUND");
  EXPECT_EQ(plain_error_text("REQUEST_TIMED_OUT"), "TIMED_OUT");
  EXPECT_EQ(plain_error_text("it said: REQUEST_TIMED_OUT"), "it said: REQUEST_TIMED_OUT");
}

}  // namespace
}  // namespace weir::error_names_test
