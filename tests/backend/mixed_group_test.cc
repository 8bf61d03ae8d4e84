#include "tests/backend/backend_fixture.h"

#include <weir/log/embedded_log.h>

// Groups with a member inside the holder of a directory and one that uses librdkafka.

namespace weir::backend_test {

class MixedGroup : public BackendFixture {
 protected:
  std::unique_ptr<Member> join_on(Backend& backend, Strings assignors = {}) {
    GroupOptions options;
    options.assignors = std::move(assignors);
    auto member = std::make_unique<Member>();
    member->group = must(backend.make_group_member(name("group"), options));
    must(member->group->join({name("t")}, "", *member));
    return member;
  }
  // Returns the group's assignor once a default member on `second` has joined one on `first`.
  std::string share(Backend& first, Backend& second, Strings first_assignors = {}) {
    create("t", 2);
    const auto earlier = join_on(first, std::move(first_assignors));
    eventually([&] { return earlier->owns(2); });
    const auto later = join_on(second);
    eventually([&] {
      const bool has_share = later->owns(1);
      return earlier->owns(1) && has_share;
    });
    EXPECT_NE(earlier->owned, later->owned);
    EXPECT_EQ(earlier->lost, 0U);
    return must(served_->admin().describe_group(name("group"))).assignor;
  }
};
INSTANTIATE_TEST_SUITE_P(, MixedGroup, ::testing::Values("server"), parameter_name);

TEST_P(MixedGroup, ARemoteMemberJoinsTheHolder) {
  EXPECT_EQ(share(*served_, *backend_), "cooperative-sticky");
}

TEST_P(MixedGroup, TheHolderJoinsARemoteMember) {
  EXPECT_EQ(share(*backend_, *served_), "range");
}

TEST_P(MixedGroup, ARemoteMemberJoinsOneWithTheDefaultOfEarlierReleases) {
  EXPECT_EQ(share(*backend_, *backend_, {"range"}), "range");
}

TEST_P(MixedGroup, AGroupWithAnotherAssignorIsAnError) {
  create("t");
  const auto other = join_on(*served_, {"roundrobin"});
  eventually([&] { return other->owns(1); });
  for (Backend* backend : std::vector<Backend*>{served_.get(), backend_.get()}) {
    const auto member = join_on(*backend);
    eventually(
        [&] { return static_cast<bool>(fails(member->group->poll(), Errc::kInvalidConfig)); });
  }
}

}  // namespace weir::backend_test
