#include "tests/operators/session/session_world.h"

#include <algorithm>
#include <string>
#include <vector>

namespace weir::hot_session_test {
namespace {

using testing::append;
using testing::broken;
using testing::SessionWorld;

// The others are answered first, although they come last; order, state and outputs of the
// hot session are as if it had never been left to the log.
TEST(SessionProcessor, AHotSessionHoldsUpNoOther) {
  SessionWorld world;
  world.options.lanes.hot = HotSession::kSpill;
  world.options.lanes.lane_records_max = 4;
  world.options.lanes.backoff_records_max = 0;
  world.options.lanes.retry.attempts_max = 0;
  world.options.lanes.retry.elapsed_max = {};
  int cold = 0;
  world.open([&](const SessionRecord& record, SessionContext& context) {
    if (record.session.view() == "hot" && cold < 10) {
      return Outcome::retry(broken());
    }
    cold += record.session.view() == "hot" ? 0 : 1;
    return append(record, context);
  });
  std::string text;
  for (int i = 0; i < 50; ++i) {
    text += static_cast<char>('a' + i % 26);
    world.send("hot", text.substr(text.size() - 1));
  }
  for (int i = 0; i < 10; ++i) {
    world.send("cold-" + std::to_string(i), "x");
  }
  world.run_ok(2'000);

  const std::vector<std::string> replies = world.values("replies");
  EXPECT_EQ(std::count(replies.begin(), replies.end(), "x"), 10);
  for (std::size_t length = 1; length <= text.size(); ++length) {
    EXPECT_EQ(std::count(replies.begin(), replies.end(), text.substr(0, length)), 1) << length;
  }
  EXPECT_GT(world.processor->signals().spilled, 40U);
  EXPECT_EQ(world.committed(), 60);
  world.close();
}

}  // namespace
}  // namespace weir::hot_session_test
