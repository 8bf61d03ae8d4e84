#include "log/cluster/replica/fetch_session.h"

#include "log/cluster/replica/fetch_client.h"
#include "log/format/protocol/error_codes.h"

#include <gtest/gtest.h>

#include <optional>
#include <vector>

namespace weir::log::fetch_session_test {
namespace {

using std::chrono::milliseconds;
using Admission = FetchSession::Admission;
using Request = protocol::ReplicaFetchRequest;

ReplicaKey key(std::int32_t partition) {
  return {Uuid(), partition};
}

// Both ends of a session with partitions 0, 1 and 2.
struct FetchSessionTest : ::testing::Test {
  FetchSessionTest() {
    for (const std::int32_t partition : {0, 1, 2}) {
      client.add(key(partition));
    }
  }
  std::optional<Request> poll() {
    const auto locate = [](const ReplicaKey& at) {
      return FetchPosition{.topic_id = at.topic_id, .partition = at.partition};
    };
    const Request* const request = client.poll(7, locate, now);
    return request == nullptr ? std::nullopt : std::optional(*request);
  }
  Request round_trip() {
    Request request = poll().value();
    EXPECT_EQ(session.admit(request), Admission::kAccepted);
    EXPECT_TRUE(client.accept(session.close_request()));
    return request;
  }

  FetchClient client{{.repeat = milliseconds(600), .backoff = milliseconds(50)}};
  FetchSession session;
  MonotonicTime now{};
};

TEST_F(FetchSessionTest, OnlyChangesTravelAfterTheFirstRequest) {
  EXPECT_EQ(round_trip().partitions.size(), 3U);
  EXPECT_TRUE(round_trip().partitions.empty());
  client.mark_changed(key(1));
  client.remove(key(2));
  const Request request = round_trip();
  ASSERT_EQ(request.partitions.size(), 1U);
  EXPECT_EQ(request.partitions[0].partition, 1);
  EXPECT_NE(session.find(key(0)), nullptr);
  EXPECT_EQ(session.find(key(2)), nullptr);
}

TEST_F(FetchSessionTest, AnExpiredSessionCannotBeStartedAgain) {
  const Request first = round_trip();
  session.expire();
  EXPECT_EQ(session.admit(first), Admission::kBroken);
  EXPECT_EQ(session.admit(poll().value()), Admission::kBroken);
  EXPECT_EQ(session.find(key(0)), nullptr);
  client.restart();
  now += milliseconds(50);
  EXPECT_EQ(round_trip().partitions.size(), 3U);
}

TEST_F(FetchSessionTest, ALostRequestIsRepeatedWithinTheSession) {
  round_trip();
  const Request lost = poll().value();
  now += milliseconds(599);
  EXPECT_FALSE(poll());
  now += milliseconds(1);
  EXPECT_EQ(round_trip(), lost);
}

TEST_F(FetchSessionTest, ALostResponseRestartsTheSessionAndItsLateCopiesAreIgnored) {
  const Request first = round_trip();
  EXPECT_EQ(session.admit(poll().value()), Admission::kAccepted);
  const protocol::ReplicaFetchResponse lost = session.close_request();
  now += milliseconds(600);
  EXPECT_EQ(session.admit(poll().value()), Admission::kBroken);
  protocol::ReplicaFetchResponse refusal = lost;
  refusal.error_code = protocol::error::kFetchSessionIdNotFound;
  EXPECT_FALSE(client.accept(refusal));

  const Request full = poll().value();
  EXPECT_EQ(full.partitions.size(), 3U);
  EXPECT_EQ(session.admit(full), Admission::kAccepted);
  EXPECT_EQ(session.admit(first), Admission::kStale);
  EXPECT_FALSE(client.accept(lost));
  EXPECT_TRUE(client.accept(session.close_request()));
}

TEST_F(FetchSessionTest, ARestartedLeaderRefusesAnIncrementalRequest) {
  round_trip();
  EXPECT_EQ(FetchSession().admit(poll().value()), Admission::kBroken);
}

TEST_F(FetchSessionTest, ANewPartitionDoesNotWaitForAHeldRequest) {
  EXPECT_EQ(session.admit(poll().value()), Admission::kAccepted);
  client.add(key(3));
  EXPECT_EQ(session.admit(poll().value()), Admission::kRepeated);
  EXPECT_FALSE(poll());
  EXPECT_TRUE(client.accept(session.close_request()));
  EXPECT_EQ(round_trip().partitions.size(), 1U);
}

TEST_F(FetchSessionTest, APausedPartitionLeavesAndReturnsWithoutARestart) {
  const std::int64_t id = round_trip().session_id;
  client.pause(key(1), now + milliseconds(500));
  round_trip();
  client.mark_changed(key(1));
  round_trip();
  EXPECT_EQ(session.find(key(1)), nullptr);
  now += milliseconds(500);
  EXPECT_EQ(round_trip().session_id, id);
  EXPECT_NE(session.find(key(1)), nullptr);
}

TEST_F(FetchSessionTest, PartitionsWithDataTakeTurns) {
  round_trip();
  for (const std::int32_t partition : {0, 1, 0, 2}) {
    session.queue_data(*session.find(key(partition)));
  }
  std::vector<std::int32_t> served;
  while (served.size() < 5) {
    FetchSession::Entry& entry = *session.next_data();
    served.push_back(entry.position.partition);
    session.queue_data(entry);
  }
  EXPECT_EQ(served, (std::vector<std::int32_t>{0, 1, 2, 0, 1}));
}

}  // namespace
}  // namespace weir::log::fetch_session_test
