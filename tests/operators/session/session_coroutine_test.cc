// Handlers that are composed of coroutines, Asio operations and typed records.
#include "operators/session/async_attempts.h"
#include "tests/operators/session/session_world.h"

#include <weir/operators/asio_session.h>
#include <weir/operators/lanes.h>

#include <gtest/gtest.h>

#include <stdexcept>
#include <thread>

namespace weir::session_coroutine_test {
namespace {

namespace asio = boost::asio;
using testing::SessionWorld;
using Text = std::string;
using Values = std::vector<Text>;

SessionCoroutine<int> one() {
  co_return 1;
}

SessionCoroutine<> nap(AsyncSessionContext& session) {
  co_await session.wait_for(std::chrono::milliseconds(10));
}

SessionCoroutine<Result<Text>> shout(AsyncSessionContext& session, Text text) {
  co_await nap(session);
  if (text == "throw") {
    throw std::runtime_error("thrown inside");
  }
  if (text == "invalid") {
    co_return Error(Errc::kInvalidRecord, "rejected inside");
  }
  co_await nap(session);
  co_return text + "!";
}

SessionTask reply(const Record<Text, Text>& record, LaneContext<Text, Text, std::int64_t>& lane) {
  lane.state() = lane.state().value_or(0) + 1;
  WEIR_CO_TRY_ASSIGN(const Text text, co_await shout(lane.async(), record.value));
  lane.forward({.key = record.key, .value = std::to_string(*lane.state()) + text});
  co_return Outcome::ok();
}

TEST(SessionCoroutine, PassesValuesErrorsAndExceptionsToATypedHandler) {
  SessionWorld world;
  world.options.lanes.retry.attempts_max = 2;
  world.processor =
      open_async_sessions(world.backend, world.clock, world.options,
                          typed_session_handler<Text, Text, Text, Text, std::int64_t>(reply))
          .value();
  for (const char* text : {"a", "invalid", "throw", "b"}) {
    world.send("s", text);
  }
  world.run_ok(100);
  EXPECT_EQ(world.values("replies"), (Values{"1a!", "2b!"}));
  const auto letters = world.records("chat.dlq");
  ASSERT_EQ(letters.size(), 2U);
  EXPECT_EQ(testing::header(letters[0], "__session.dlq.reason"), "permanent");
  EXPECT_EQ(testing::header(letters[1], "__session.dlq.reason"), "exhausted");
}

SessionTask add_ones(const SessionRecord& /*record*/, AsyncSessionContext& session) {
  int sum = 0;
  while (sum < 200'000) {
    sum += co_await one();
  }
  WEIR_CO_TRY(session.emit_as(0, Text("sum"), std::to_string(sum)));
  co_return Outcome::ok();
}

TEST(SessionCoroutine, ALoopOfAwaitsDoesNotGrowTheStack) {
  SessionWorld world;
  world.processor =
      open_async_sessions(world.backend, world.clock, world.options, add_ones).value();
  world.send("s", "");
  world.run_ok();
  EXPECT_EQ(world.values("replies"), Values{"200000"});
}

asio::awaitable<void> sleep_hours(int hours) {
  const auto executor = co_await asio::this_coro::executor;
  asio::steady_timer timer(executor, std::chrono::hours(hours));
  co_await timer.async_wait(asio::use_awaitable);
}

asio::awaitable<Result<Text>> fetch(Text request) {
  co_await sleep_hours(request == "hang" ? 24 : 0);
  co_return "re: " + request;
}

SessionTask call_service(asio::io_context* io, const SessionRecord& record,
                         AsyncSessionContext& session) {
  const std::thread::id worker = std::this_thread::get_id();
  const Text request(record.record.value.view());
  co_await await_asio(session, io->get_executor(), sleep_hours(0));
  WEIR_CO_TRY_ASSIGN(const Text response,
                     co_await await_asio(session, io->get_executor(), fetch(request)));
  EXPECT_EQ(std::this_thread::get_id(), worker);
  co_return to_outcome(session.emit_as(0, Text("s"), response));
}

TEST(SessionCoroutine, AwaitsAsioAndCancelsItAtTheHandlerTimeout) {
  asio::io_context io;
  const auto work = asio::make_work_guard(io);
  SessionWorld world;
  world.options.lanes.handler_timeout = std::chrono::milliseconds(200);
  world.options.lanes.retry.attempts_max = 1;
  world.processor = open_async_sessions(world.backend, world.clock, world.options,
                                        std::bind_front(call_service, &io))
                        .value();
  for (const char* text : {"a", "hang", "b"}) {
    world.send("s", text);
  }
  for (int round = 0; round < 1'000 && world.committed() < 3; ++round) {
    world.run_ok(1);
    std::thread([&] {
      io.run_for(std::chrono::milliseconds(1));
      io.poll();
    }).join();
  }
  EXPECT_EQ(world.values("replies"), (Values{"re: a", "re: b"}));
  EXPECT_EQ(world.values("chat.dlq"), Values{"hang"});
}

SessionTask count_naps(const SessionRecord& /*record*/, AsyncSessionContext& session) {
  int naps = 0;
  for (; naps < 1'000; ++naps) {
    const bool has_slept = co_await session.wait_for(std::chrono::milliseconds(10));
    if (!has_slept) {
      break;
    }
  }
  co_return to_outcome(session.emit_as(0, Text("s"), std::to_string(naps)));
}

TEST(SessionCoroutine, ALoopOfWaitsEndsAtTheHandlerTimeout) {
  SessionWorld world;
  world.options.lanes.handler_timeout = std::chrono::milliseconds(48);
  world.processor =
      open_async_sessions(world.backend, world.clock, world.options, count_naps).value();
  world.send("s", "");
  world.run_ok();
  EXPECT_EQ(world.values("replies"), Values{"4"});
}

SessionTask wait_for_stop(bool* was_stopped, const SessionRecord& /*record*/,
                          AsyncSessionContext& session) {
  const std::stop_callback on_stop(session.stop_token(), [was_stopped] { *was_stopped = true; });
  std::optional<SessionResume> kept;
  const auto keep = [&kept](const SessionResume& resume) { kept = resume; };
  const Status ended = co_await session.until(keep);
  co_return to_outcome(ended);
}

TEST(SessionCoroutine, AnAbandonedHandlerIsAskedToStopAndReleasesItsPartition) {
  SessionWorld world;
  internal::SessionShared shared(world.backend.admin(), world.clock);
  shared.partitions.set(0, std::make_shared<internal::SessionPartition>());
  const std::weak_ptr<internal::SessionPartition> partition = shared.partitions.get(0);
  bool was_stopped = false;
  {
    const RecordView record;
    const Attempt attempt{.run = {0, 1}, .record = &record, .session = {}, .fence = {}};
    internal::SessionEffects effects(shared);
    internal::AsyncAttempts attempts(world.clock, {}, std::bind_front(wait_for_stop, &was_stopped),
                                     retry_thrown);
    attempts.start(attempt, effects.begin_attempt(attempt), std::nullopt, {});
    ASSERT_EQ(attempts.count(), 1U);
  }
  shared.partitions.retire(0);
  EXPECT_TRUE(was_stopped);
  EXPECT_TRUE(partition.expired());
}

}  // namespace
}  // namespace weir::session_coroutine_test
