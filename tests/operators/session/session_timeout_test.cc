#include "tests/operators/session/session_world.h"

#include <weir/log/embedded_log.h>
#include <weir/runtime/internal/temporary_directory.h>

#include <gtest/gtest.h>

namespace weir::session_timeout_test {
namespace {

// The log accepts only members with that timeout.
TEST(SessionTimeout, IsTenSecondsByDefault) {
  internal::TemporaryDirectory directory;
  const auto log = log::EmbeddedLog::open(directory.create("weir-timeout").value() + "/data",
                                          {.offsets_partitions = 1,
                                           .group_min_session_timeout_ms = 10'000,
                                           .group_max_session_timeout_ms = 10'000})
                       .value();
  ASSERT_TRUE(log->admin().create_topic({"chat", 1, {}}).ok());
  const auto processor =
      SessionProcessor::open(*log, system_clock(),
                             {.group = "bots", .topics = {"chat"}, .has_state = false},
                             testing::append)
          .value();
  for (int round = 0; round < 6'000 && processor->positions().empty(); ++round) {
    const Status ran = processor->run_once(std::chrono::milliseconds(10));
    ASSERT_TRUE(ran.ok()) << ran.error().to_string();
  }
  EXPECT_EQ(processor->positions().size(), 1U);
}

}  // namespace
}  // namespace weir::session_timeout_test
