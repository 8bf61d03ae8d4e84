#include "log/server/broker/authorizer.h"

#include "log/server/broker/acl_host.h"
#include "log/server/broker/denial_log.h"
#include "tests/server/broker/broker_fixture.h"
#include "tests/support/captured_log.h"

#include <weir/runtime/rng.h>

#include <fmt/format.h>

#include <algorithm>

namespace weir::log::authorizer_test {

using broker::Authorizer;
using broker::Operation;
using ::testing::HasSubstr;
using ::testing::Not;

constexpr std::int8_t kTopic = 2;
constexpr std::int8_t kRead = 3;
constexpr std::int8_t kDeny = 2;
constexpr std::int8_t kAllow = 3;

struct Authorization : broker_test::BrokerFixture {
  void add(const std::string& principal, const std::string& host, std::int8_t permission) const {
    ASSERT_TRUE(
        directory->create_acls({{kTopic, "t", 3, principal, host, kRead, permission}}).ok());
  }
  bool may_read(const ClientInfo& peer, const std::string& topic = "t") const {
    return Authorizer(*directory, options, peer).allows_topic(Operation::kRead, topic);
  }
  std::ptrdiff_t logged_lines() const { return std::ranges::count(captured.text(), '\n'); }

  weir::testing::CapturedLog captured;
  BrokerOptions options{.authorizes = true, .denials = std::make_shared<DenialLog>()};
};

TEST(AclHost, MatchesEverySpellingOfAnAddress) {
  for (const char* host : {"::1", "0:0:0:0:0:0:0:1", "0000::0001", "[::1]", "*"}) {
    EXPECT_TRUE(broker::AclHost("::1").matches(host)) << host;
  }
  for (const char* host : {"10.0.0.7", "::ffff:10.0.0.7", "0:0:0:0:0:FFFF:a00:7"}) {
    EXPECT_TRUE(broker::AclHost("10.0.0.7").matches(host)) << host;
  }
  for (const char* host : {"10.0.0.70", "::10.0.0.7", "10.7", "localhost", "", "["}) {
    EXPECT_FALSE(broker::AclHost("10.0.0.7").matches(host)) << host;
  }
  const broker::AclHost link_local("fe80::1%lo");
  EXPECT_TRUE(link_local.matches("fe80:0:0:0:0:0:0:1"));
  EXPECT_TRUE(link_local.matches("fe80:0:0:0:0:0:0:1%lo"));
  EXPECT_FALSE(link_local.matches("fe80:0:0:0:0:0:0:1%9999"));
}

TEST_F(Authorization, AppliesADenyForAHostInJavasSpelling) {
  add("User:*", "*", kAllow);
  add("User:*", "0:0:0:0:0:0:0:1", kDeny);
  EXPECT_FALSE(may_read({.host = "::1"}));
  EXPECT_TRUE(may_read({.host = "::2"}));
}

// The model scans all ACLs, as Kafka's documentation describes the rules.
bool scan_allows(const std::vector<Acl>& acls, const std::string& topic) {
  std::set<int> found;  // 0 stands for an ACL about something else
  for (const Acl& acl : acls) {
    const bool covers = acl.pattern_type == 4
                            ? topic.starts_with(acl.resource_name)
                            : acl.resource_name == topic || acl.resource_name == "*";
    if (covers && acl.resource_type == kTopic) {
      found.insert(acl.principal == "User:0" && acl.operation == kRead ? acl.permission_type : 0);
    }
  }
  return found.empty() || (found.contains(kAllow) && !found.contains(kDeny));
}

TEST_F(Authorization, AgreesWithAScanOfAllAcls) {
  Rng rng(24);
  const auto name = [&rng](std::uint64_t size) {
    std::string text;
    while (text.size() < size) {
      text += std::string_view("ab*\xff")[rng.next() % 4];
    }
    return text;
  };
  const auto pick = [&rng](int first) {
    return static_cast<std::int8_t>(first + static_cast<int>(rng.next() % 2));
  };
  const ClientInfo peer{.principal = "User:0", .host = "10.0.0.7"};
  options.allows_without_acl = true;
  const Authorizer access(*directory, options, peer);
  for (int round = 0; round < 40; ++round) {
    std::vector<Acl> acls;
    acls.reserve(static_cast<std::size_t>(round));
    for (int i = 0; i < round; ++i) {
      acls.push_back({pick(2), name(1 + (rng.next() % 4)), pick(3),
                      fmt::format("User:{}", rng.next() % 2), "*", pick(3), pick(2)});
    }
    ASSERT_TRUE(directory->create_acls(acls).ok());
    for (int i = 0; i < 100; ++i) {
      const std::string topic = name(rng.next() % 6);
      ASSERT_EQ(access.allows_topic(Operation::kRead, topic), scan_allows(acls, topic))
          << round << " " << topic;
    }
    ASSERT_TRUE(directory->delete_acls(acls).ok());
  }
}

TEST_F(Authorization, LogsADenialOnOneLine) {
  add("User:eve", "*", kDeny);
  EXPECT_FALSE(may_read({.principal = "User:eve", .host = "::1"}));
  EXPECT_THAT(captured.text(), HasSubstr("an ACL denies it principal=\"User:eve\" host=::1 "
                                         "operation=Read resource=Topic:\"t\"\n"));
  EXPECT_FALSE(may_read({.principal = "User:a\nb"}, std::string("\x1b\n").append(30'000, 'x')));
  EXPECT_THAT(captured.text(), HasSubstr(R"(no ACL allows it principal="User:a\nb")"));
  EXPECT_THAT(captured.text(), Not(HasSubstr("\x1b")));
  EXPECT_EQ(logged_lines(), 2);
  EXPECT_LT(captured.text().size(), 1000);
}

TEST_F(Authorization, OneClientCannotFloodTheLogOrHideAnother) {
  for (int i = 0; i < 100; ++i) {
    may_read({.principal = "User:noisy"}, std::to_string(i / 2));
  }
  may_read({.principal = "User:quiet"});
  EXPECT_EQ(logged_lines(), 11);
  EXPECT_THAT(captured.text(), HasSubstr("User:quiet"));
  for (int i = 0; i < 200; ++i) {
    may_read({.host = fmt::format("10.0.0.{}", i)});
  }
  EXPECT_EQ(logged_lines(), 100);
  clock.advance(std::chrono::seconds(10));
  may_read({.principal = "User:noisy"});
  EXPECT_THAT(captured.text(), HasSubstr("count=201\n"));
  EXPECT_EQ(logged_lines(), 102);
}

TEST_F(Authorization, RepeatedFiltersListEachAclOnce) {
  add("User:a", "*", kAllow);
  options.super_users = {"User:admin"};
  restart(options);
  protocol::DeleteAclsRequest request;
  request.filters.assign(1001, {1, {}, 1, {}, {}, 1, 1});
  EXPECT_EQ(client.call(request).filter_results.at(0).error_code, 42);
  EXPECT_EQ(directory->acls()->size(), 1);
  request.filters.pop_back();
  const auto results = client.call(request).filter_results;
  EXPECT_EQ(results.at(0).matching_acls.size(), 1);
  EXPECT_EQ(results.at(999).matching_acls.size(), 0);
  EXPECT_EQ(results.at(999).error_code, 0);
  EXPECT_EQ(directory->acls()->size(), 0);
}

TEST_F(Authorization, ChangesOfSettingsHaveLimits) {
  using Request = protocol::IncrementalAlterConfigsRequest;
  const Request::Resource change{2, "lines", {{"retention.ms", 0, "5"}}};
  const auto repeated = client.call(Request{{change, change}}).responses;
  EXPECT_EQ(repeated.at(0).error_code, 0);
  EXPECT_EQ(repeated.at(1).error_code, 42);
  const Request::Resource lengthy{2, "lines", {{"cleanup.policy", 2, std::string(257, ',')}}};
  EXPECT_EQ(client.call(Request{{lengthy}}).responses.at(0).error_code, 40);
  Request::Resource many{2, "lines", {}};
  for (int i = 0; i < 101; ++i) {
    many.configs.push_back({std::to_string(i), 0, "1"});
  }
  EXPECT_EQ(client.call(Request{{many}}).responses.at(0).error_code, 42);
}

}  // namespace weir::log::authorizer_test
