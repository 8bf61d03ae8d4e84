#include "tests/backend/backend_fixture.h"

#include <weir/log/embedded_log.h>

namespace weir::backend_test {

class GroupLease : public BackendFixture {
 protected:
  static GroupOptions preferring_cooperative() {
    GroupOptions options;
    options.prefers_cooperative = true;
    return options;
  }
  std::string assignor() { return must(admin().describe_group(name("group"))).assignor; }
};
INSTANTIATE_TEST_SUITE_P(, GroupLease,
                         ::testing::ValuesIn(available({"embedded", "server", "cluster", "kafka"})),
                         parameter_name);

TEST_P(GroupLease, IsAssuredOnlyWhileItIsAMember) {
  const GroupOptions options = preferring_cooperative();
  const auto member = join(create("t").topic, options);
  EXPECT_EQ(member->group->assured_time(), Duration::zero());
  eventually([&] { return member->owns(1) && member->group->assured_time() > Duration::zero(); });
  EXPECT_LE(member->group->assured_time(),
            GetParam() == "embedded" ? options.max_poll_interval : options.session_timeout);
  EXPECT_EQ(assignor(), "cooperative-sticky");
  must(member->group->commit(offset_at({name("t"), PartitionId(0)}, 0)));
  must(member->group->leave());
  EXPECT_EQ(member->group->assured_time(), Duration::zero());
}

class RemoteGroupLease : public GroupLease {};
INSTANTIATE_TEST_SUITE_P(, RemoteGroupLease,
                         ::testing::ValuesIn(available({"server", "cluster", "kafka"})),
                         parameter_name);

TEST_P(RemoteGroupLease, AnEagerGroupBecomesCooperativeAfterARollingUpgrade) {
  const std::string topic = create("t", 6).topic;
  GroupOptions released;
  released.assignors = {"range"};
  auto old_member = join(topic, released);
  eventually([&] { return old_member->owns(6); });
  const auto first = join(topic, preferring_cooperative());
  const auto second = join(topic, preferring_cooperative());
  const auto both_own = [&](std::size_t count) {
    const bool first_owns = first->owns(count);
    return second->owns(count) && first_owns;
  };
  eventually([&] {
    const bool old_owns = old_member->owns(2);
    return both_own(2) && old_owns;
  });
  EXPECT_EQ(assignor(), "range");
  old_member.reset();
  eventually([&] { return both_own(3) && assignor() == "cooperative-sticky"; });
  EXPECT_EQ(first->lost + second->lost, 0U);
}

class ServedGroupLease : public GroupLease {};
INSTANTIATE_TEST_SUITE_P(, ServedGroupLease, ::testing::Values("server"), parameter_name);

// Without a poll, so the loss is not what librdkafka reports.
TEST_P(ServedGroupLease, EndsWhenTheCoordinatorIsUnreachable) {
  GroupOptions options = preferring_cooperative();
  options.session_timeout = std::chrono::seconds(6);
  const auto member = join(create("t").topic, options);
  eventually([&] { return member->owns(1) && member->group->assured_time() > Duration::zero(); });
  server_.reset();
  eventually([&] { return member->group->assured_time() == Duration::zero(); });
}

TEST_P(ServedGroupLease, AMemberLeavesJustAfterItsCoordinatorHasRestarted) {
  const std::string address = server_->addresses().front();
  const std::string topic = create("t").topic;
  const auto member_count = [&] {
    return must(admin().describe_group(name("group"))).members.size();
  };
  for (GroupOptions options : {GroupOptions(), preferring_cooperative()}) {
    // Longer than eventually() waits, so that only leave() can empty the group.
    options.session_timeout = options.max_poll_interval = std::chrono::minutes(5);
    const auto member = join(topic, options);
    eventually([&] { return member->owns(1); });
    must(member->group->commit(offset_at({topic, PartitionId(0)}, 0)));
    server_.reset();
    server_ = must(log::Server::start(*served_, {.listen = address}));
    ASSERT_EQ(member_count(), 1U);
    must(member->group->leave());
    eventually([&] { return member_count() == 0; });
  }
}

}  // namespace weir::backend_test
