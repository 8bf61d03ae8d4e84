#include "operators/app/lanes_setup.h"

#include <weir/operators/internal/lanes_settings.h>
#include <weir/operators/stream_builder.h>
#include <weir/runtime/session_settings.h>

#include <gmock/gmock.h>

#include <span>

namespace weir::lanes_settings_test {
namespace {

using ::testing::HasSubstr;
using Settings = std::map<std::string, std::string>;

constexpr Topic<std::string, std::string> kChat{"chat"};

Result<SessionOptions> options_with(const Settings& settings) {
  SessionProcessorOptions own;
  own.lanes.workers_max = 64;
  own.lanes.retry.backoff_multiplier = 1.5;
  own.lanes.retry.on_exhausted = OnExhausted::kBlock;
  StreamBuilder builder;
  builder.from(kChat).in_lanes(Lanes<std::string, std::string>{"bot"}, own,
                               [](std::span<const Record<std::string, std::string>> /*batch*/,
                                  auto& /*lane*/) { return Outcome::ok(); });
  WEIR_TRY_ASSIGN(const AppOptions app, AppOptions::parse(settings));
  const Topology topology =
      internal::with_session_settings(std::move(builder).build(), app.session_settings);
  WEIR_TRY(Status(topology.status()));
  return internal::lanes_options(topology.plan(), topology.plan().sub_topologies[0], app).lanes;
}

TEST(LanesSettings, OverrideOnlyWhatTheyName) {
  const SessionOptions options = options_with({{"session.on.exhausted", "dlq"},
                                               {"session.hot", "spill"},
                                               {"session.commit.interval.ms", "7"}})
                                     .value();
  EXPECT_EQ(options.retry.on_exhausted, OnExhausted::kDeadLetter);
  EXPECT_EQ(options.hot, HotSession::kSpill);
  EXPECT_EQ(options.commit_interval, std::chrono::milliseconds(7));
  EXPECT_EQ(options.workers_max, 64U);
  EXPECT_EQ(options.retry.backoff_multiplier, 1.5);
}

TEST(LanesSettings, IncludeEverySettingOfSessions) {
  for (const SettingDescription& setting : describe_session_options()) {
    EXPECT_TRUE(options_with({{setting.name, setting.default_value}}).ok()) << setting.name;
  }
}

TEST(LanesSettings, LeaveTheSessionTimeoutToTheGroup) {
  const AppOptions app = AppOptions::parse({{"session.timeout.ms", "6000"}}).value();
  EXPECT_EQ(app.session_timeout_ms, 6000);
  EXPECT_TRUE(app.session_settings.empty());
}

TEST(LanesSettings, NameEachMistake) {
  const Settings wrong{{"session.worker", "2"}, {"session.timeout.m", "1"}, {"session.hot", "no"}};
  EXPECT_THAT(
      options_with(wrong).error().message(),
      ::testing::AllOf(HasSubstr("3 settings"), HasSubstr(R"(mean "session.workers")"),
                       HasSubstr(R"(mean "session.timeout.ms")"), HasSubstr("session.hot")));
  EXPECT_THAT(options_with({{"session.workers", "65"}}).error().message(),
              HasSubstr("lanes bot: session.workers.max must be"));
}

TEST(LanesSettings, AreRefusedWithoutLanes) {
  StreamBuilder builder;
  builder.from(kChat).to(Topic<std::string, std::string>{"copy"});
  const Topology topology =
      internal::with_session_settings(std::move(builder).build(), {{"session.hot", "spill"}});
  EXPECT_THAT(topology.status().error().message(), HasSubstr("does not call in_lanes()"));
}

}  // namespace
}  // namespace weir::lanes_settings_test
