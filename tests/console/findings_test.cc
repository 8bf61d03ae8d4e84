#include "apps/lib/report/activity_watch.h"
#include "apps/lib/report/cluster_report.h"
#include "apps/lib/report/diagnosis.h"
#include "apps/lib/report/finding_history.h"
#include "apps/lib/report/json_values.h"

#include <gtest/gtest.h>

namespace weir::report::findings_test {
namespace {

using std::chrono::seconds;
using Texts = std::vector<std::string>;

Texts texts_of(const std::vector<Finding>& findings) {
  Texts texts;
  texts.reserve(findings.size());
  for (const Finding& finding : findings) {
    texts.push_back(finding.text);
  }
  return texts;
}

// Topic t with three partitions, and group g that reads the first.
class Watched : public ::testing::Test {
 public:
  Watched() {
    for (std::int32_t i = 0; i < 3; ++i) {
      states.push_back({.name = {"t", PartitionId(i)}});
    }
    group.group = {.description = {"g", "Stable", "consumer", "", -1, {}}, .knows_members = true};
    set_members({"a"});
  }

  void set_members(const Texts& ids) {
    group.group.description.members.clear();
    for (const std::string& id : ids) {
      group.group.description.members.push_back({id, "", "", "", {}});
    }
  }

  void set_position(std::int64_t current, std::int64_t lag, std::optional<std::int64_t> lag_ms) {
    group.group.positions = {{states[0].name, Offset(current)}};
    group.partitions = {{states.data(), Offset(current), Offset(current + lag), lag, lag_ms}};
  }

  Texts observe(int second, std::int64_t first = 0, std::int64_t others = 0) {
    const std::vector<Result<Offset>> ends = {Offset(first), Offset(others), Offset(others)};
    std::vector<Finding> findings;
    watch.observe({MonotonicTime() + seconds(second), {{states, ends}}, {&group, 1}, rebalances},
                  findings);
    return texts_of(findings);
  }

  std::vector<log::PartitionState> states;
  GroupProgress group;
  std::map<std::string, std::int64_t> rebalances;
  ActivityWatch watch;
};

TEST_F(Watched, APartitionIsHotByItsRecentRecordsOnly) {
  EXPECT_EQ(observe(0, 50'000, 0), Texts());
  EXPECT_EQ(observe(5, 50'999, 0), Texts());
  EXPECT_EQ(observe(10, 53'000, 1001), Texts());
  EXPECT_EQ(observe(20, 53'003, 1001),
            Texts{"Partition t-0 received 3003 of the 5005 records that 3 partitions received in "
                  "the last 20 seconds."});
  EXPECT_EQ(observe(61, 53'003, 1001), Texts());
}

TEST_F(Watched, AnUnreadableGroupHasNoStateAndNoPartitionCount) {
  group.group.failure = Error(Errc::kTimedOut, "no response in time");
  const Json json = group_progress_json(group);
  EXPECT_TRUE(json.at("state").is_null());
  EXPECT_TRUE(json.at("partitions").is_null());
}

TEST_F(Watched, APartitionWithoutACommitMakesTheSumALowerBound) {
  set_position(90, 10, 120'000);
  group.partitions.push_back({.state = &states[1], .end = Offset(5), .member_id = "a"});
  EXPECT_EQ(observe(0, 100), Texts{"Group g is 2 minutes behind on partition t-0, and has at least "
                                   "10 unread records in all."});
}

TEST_F(Watched, AGroupThatKeepsUpWithOldTimestampsIsNotLagging) {
  const Texts lagging = {
      "Group g is 3 days behind on partition t-0, and has 10 unread records in all."};
  constexpr std::int64_t kThreeDaysMs = 259'200'000;
  set_position(90, 10, kThreeDaysMs);
  EXPECT_EQ(observe(0, 100), lagging);
  set_position(99, 10, kThreeDaysMs);
  EXPECT_EQ(observe(5, 109), lagging);
  set_position(100, 10, kThreeDaysMs);
  EXPECT_EQ(observe(10, 110), Texts());
  set_position(0, 110, 59'999);
  EXPECT_EQ(observe(15, 110), Texts());
}

TEST_F(Watched, AGroupWithoutMembersIsStoppedUnlessItCommits) {
  set_members({});
  set_position(0, 1, std::nullopt);
  EXPECT_EQ(observe(0), Texts());
  set_position(0, 1, 5);
  EXPECT_EQ(observe(2), Texts{"Group g has no members and 1 unread record."});
  set_position(1, 2, 5);
  EXPECT_EQ(observe(4), Texts());
  EXPECT_EQ(observe(63), Texts{"Group g has no members and 2 unread records."});
}

TEST_F(Watched, AMemberThatNeverCommitsIsNamedAfterAMinute) {
  group.partitions = {{.state = states.data(), .end = Offset(4), .member_id = "a"}};
  EXPECT_EQ(observe(0), Texts());
  EXPECT_EQ(observe(59), Texts());
  EXPECT_EQ(observe(60),
            Texts{"Group g has never committed an offset for 1 assigned partition with records."});
}

TEST_F(Watched, StartingManyMembersIsNoStorm) {
  rebalances["g"] = 100;
  EXPECT_EQ(observe(0), Texts());
  set_members({"a", "b", "c", "d", "e", "f", "h"});
  rebalances["g"] = 110;
  EXPECT_EQ(observe(10), Texts());
  rebalances["g"] = 111;
  EXPECT_EQ(observe(20), Texts{"Group g has rebalanced 11 times within 5 minutes."});
  EXPECT_EQ(observe(311), Texts());
}

TEST_F(Watched, RestartsWithAKnownCauseAreNoStormAfterTheRepair) {
  rebalances["g"] = 100;
  EXPECT_EQ(observe(0), Texts());
  rebalances["g"] = 120;
  watch.forget_groups({"g"});
  EXPECT_EQ(observe(10), Texts());
}

// Each finding in the order of the report, as "kind<symptom<symptom".
Texts folded_kinds(std::vector<Finding> findings) {
  fold_symptoms(findings);
  Texts kinds;
  for (const Finding& finding : rank_findings(std::move(findings))) {
    kinds.push_back(finding.kind);
    for (const Symptom& symptom : finding.symptoms) {
      kinds.back() += "<" + symptom.kind;
    }
  }
  return kinds;
}

TEST_F(Watched, TheLagOfAGroupIsASymptomOfWhatHoldsItUp) {
  set_position(0, 641, 120'000);
  const auto kinds_beside = [&](Severity severity, const char* object) {
    std::vector<Finding> findings{{.severity = severity, .kind = "stuck", .holds_up = {object}}};
    watch.observe({MonotonicTime(), {}, {&group, 1}, rebalances}, findings);
    return folded_kinds(std::move(findings));
  };
  EXPECT_EQ(kinds_beside(Severity::kWarning, "group g"), Texts{"stuck<groupLagging"});
  EXPECT_EQ(kinds_beside(Severity::kCritical, "topic t"), Texts{"stuck<groupLagging"});
  EXPECT_EQ(kinds_beside(Severity::kWarning, "group h"), (Texts{"groupLagging", "stuck"}));
  EXPECT_EQ(kinds_beside(Severity::kNotice, "group g"), (Texts{"groupLagging", "stuck"}));
}

TEST(Symptoms, FollowChainsAndCriticalOnesStayBehindTheirCause) {
  const Severity critical = Severity::kCritical;
  const std::vector<Finding> findings{
      {.kind = "lag", .depends_on = {"group"}},
      {.kind = "wait", .holds_up = {"group"}, .depends_on = {"application"}},
      {.severity = critical, .kind = "app", .holds_up = {"application"}, .depends_on = {"node"}},
      {.kind = "isr", .depends_on = {"node"}},
      {.severity = critical, .kind = "node", .holds_up = {"node"}}};
  EXPECT_EQ(folded_kinds(findings), (Texts{"node<isr", "app<wait<lag"}));
}

TEST(Symptoms, ThatExplainEachOtherLeaveOneFinding) {
  const std::vector<Finding> findings{{.kind = "a", .holds_up = {"x"}, .depends_on = {"x"}},
                                      {.kind = "b", .holds_up = {"x"}, .depends_on = {"x"}}};
  EXPECT_EQ(folded_kinds(findings), Texts{"b<a"});
}

TEST_F(Watched, ChangesOfMembersCountWithoutACounter) {
  for (int i = 0; i < 5; ++i) {
    set_members({std::to_string(i)});
    EXPECT_EQ(observe(2 * i), Texts());
  }
  set_members({"last"});
  EXPECT_EQ(observe(10), Texts{"Group g has rebalanced 5 times within 5 minutes."});
}

TEST(UsageFindings, NameDisksAndHideTopicsFromARestrictedReader) {
  UsageByNode usage;
  usage.emplace(
      1,
      log::ServerUsage{
          .log_dirs = {{"/a", 100, 11}, {"/b", 5'000'000'000, 500'000'000}, {"/c", 100, 50, true}},
          .low_acks_producers = {{"app", "secret"}},
          .tiering_problems = "tiered storage of secret-0 is interrupted\n"});
  usage.emplace(2, Error(Errc::kTimedOut, "node 2: no response in time"));
  std::vector<Finding> findings;
  const log::PartitionState secret{.name = {"secret", PartitionId(0)}, .replicas = {1, 2}};
  find_usage_problems(usage, {&secret, 1},
                      {.topic = [](const std::string&) { return false; }, .is_unrestricted = false},
                      findings);
  EXPECT_EQ(
      texts_of(rank_findings(findings)),
      (Texts{"The disk of /c on node 1 is full or has failed, so writes are refused.",
             "The disk of /b on node 1 has only 0.5 GB (10.0%) available.",
             "Disks and producers were not checked: node 2: no response in time.",
             "On node 1, tiered storage is interrupted.",
             ("The acks of producers and tiered storage were not checked: only Weir 0.3 and later "
              "report them.")}));
}

TEST(ClusterVerdict, FollowsTheFindingsOfNodesThatAreNotExcluded) {
  const log::ClusterState cluster{
      .controller = 1, .nodes = {{.id = 1, .address = "a:1"}, {.id = 2, .address = "b:1"}}};
  const std::vector<log::PartitionState> states = {
      {.name = {"t", PartitionId(0)}, .leader = 1, .replicas = {1}, .isr = {1}}};
  UsageByNode usage;
  usage.emplace(1, log::ServerUsage{.log_dirs = {{"/a", 100, 5}}, .has_activity = true});
  usage.emplace(2, log::ServerUsage{.has_activity = true,
                                    .tiering_problems = "it fails (since 1970-01-02T00:00:01Z)\n"});
  const ClusterReport whole = summarize_cluster(cluster, states, usage, {}, {});
  EXPECT_EQ(whole.problems(), Texts{"On node 2, it fails."});
  ASSERT_EQ(whole.findings.size(), 3U);
  EXPECT_EQ(whole.findings[0].kind, "diskLow");
  EXPECT_EQ(object_of(whole.findings[1]), "node 2");
  EXPECT_EQ(whole.findings[1].since, 86'401'000);
  EXPECT_EQ(whole.findings[2].kind, "unreplicated");
  const std::vector<std::int32_t> excluded = {2};
  EXPECT_EQ(summarize_cluster(cluster, states, usage, {}, excluded).problems(), Texts());
  EXPECT_EQ(summarize_cluster(cluster, states, {}, {}, {}).problems(),
            Texts{"Disks and producers were not checked: there was no answer in time."});
}

TEST(ClusterVerdict, ARestartIsANoticeUnlessItMakesDataUnavailable) {
  log::ClusterState cluster{.controller = 1,
                            .nodes = {{.id = 1, .address = "a:1"},
                                      {.id = 2, .address = "b:1"},
                                      {.id = 3, .address = "c:1", .is_fenced = true}}};
  const auto partition = [](const char* topic, int number, std::vector<std::int32_t> isr,
                            std::size_t min_isr) {
    return log::PartitionState{.name = {topic, PartitionId(number)},
                               .leader = 1,
                               .replicas = {1, 2, 3},
                               .isr = std::move(isr),
                               .min_isr = min_isr};
  };
  const std::vector<log::PartitionState> states = {
      partition("other", 0, {1, 2}, 2), partition("other", 1, {1, 3}, 2),
      partition("strict", 0, {1, 2}, 3), partition("usual", 0, {1, 2}, 2)};
  const auto report = [&] {
    UsageByNode usage;
    usage.emplace(1, log::ServerUsage{.has_activity = true});
    return summarize_cluster(cluster, states, std::move(usage), {}, {});
  };
  const auto notices = [&] {
    Texts objects;
    for (const Finding& one : report().findings) {
      if (one.severity == Severity::kNotice) {
        objects.push_back(object_of(one));
      }
    }
    std::ranges::sort(objects);
    return objects;
  };
  EXPECT_EQ(notices(), Texts());
  cluster.nodes[2].is_restarting = true;
  EXPECT_EQ(notices(), (Texts{"node 3", "topic usual"}));
  EXPECT_EQ(report().problems().size(), 4U);
  cluster.controller = -1;
  EXPECT_EQ(notices(), Texts());
}

TEST(FindingHistory, StartsAgainAfterARepairOrAGap) {
  using Coverage = FindingHistory::Coverage;
  FindingHistory history;
  const auto first_seen = [&](Timestamp now) {
    std::vector<Finding> findings = {{.kind = "diskFull", .object = "node 1"}};
    history.observe(findings, now, Coverage::kWhole);
    return findings.front().first_seen;
  };
  EXPECT_EQ(first_seen(1000), 1000);
  history.observe({}, 2000, Coverage::kPartial);
  EXPECT_EQ(first_seen(3000), 1000);
  history.observe({}, 4000, Coverage::kWhole);
  EXPECT_EQ(first_seen(5000), 5000);
  EXPECT_EQ(first_seen(155'000), 5000);
  EXPECT_EQ(first_seen(305'001), 305'001);
}

TEST(DiagnosisMetrics, CountAllFindingsAndNameFiveOfAKind) {
  Diagnosis found;
  for (int i = 0; i < 100; ++i) {
    found.findings.push_back({.kind = "groupStopped", .target = {"group", std::to_string(i)}});
  }
  const std::vector<MetricSample> samples = diagnosis_metrics(found);
  EXPECT_EQ(samples.size(), 3U + 5U);
  const std::string text = prometheus_text(samples);
  for (const char* line :
       {R"(weir_findings{severity="critical"} 0)", R"(weir_findings{severity="warning"} 100)",
        R"(weir_finding{kind="groupStopped",object="group 0",severity="warning"} 1)"}) {
    EXPECT_NE(text.find(line), std::string::npos) << text;
  }
}

TEST(RankFindings, KeepsFiveOfAKindAndCountsTheRest) {
  std::vector<Finding> findings;
  for (const char* text : {"a", "b", "c", "d", "e", "f", "g"}) {
    findings.push_back({Severity::kNotice, "many", text});
  }
  findings.push_back({Severity::kCritical, "one", "z"});
  EXPECT_EQ(texts_of(rank_findings(findings)),
            (Texts{"z", "a", "b", "c", "d", "e (2 more of this kind not shown.)"}));
}

TEST(JsonText, PrintsWideIntegersAsAskedAndAcceptsAnyBytes) {
  const Json value = {{"z", wide(std::int64_t{9'007'199'254'740'993})},
                      {"a\xff", Json::array({7, wide(std::optional<Offset>()), raw_json("[1]")})},
                      {"text", "\b\xc3"}};
  const std::string rest = ",\"a\xEF\xBF\xBD\":[7,null,[1]],\"text\":\"\\u0008\xEF\xBF\xBD\"}";
  EXPECT_EQ(json_text(value), R"({"z":9007199254740993)" + rest);
  EXPECT_EQ(json_text(value, WideIntegers::kStrings), R"({"z":"9007199254740993")" + rest);
}

}  // namespace
}  // namespace weir::report::findings_test
