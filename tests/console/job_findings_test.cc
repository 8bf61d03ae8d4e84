#include "apps/lib/report/job_findings.h"

#include <weir/runtime/internal/job_record.h>

#include <gtest/gtest.h>

namespace weir::report::job_findings_test {
namespace {

constexpr std::int64_t kHour = 3'600'000;

// The findings at `now` for a group of topic t with this metadata.
class JobFindings : public ::testing::Test {
 public:
  std::string kinds(const std::string& id, const std::string& metadata, Timestamp now) {
    groups = {GroupProgress()};
    groups[0].group.description.group_id = id;
    groups[0].group.knows_members = true;
    groups[0].group.positions = {{state.name, Offset(1), std::nullopt, metadata}};
    if (is_visible) {
      groups[0].partitions = {{&state, Offset(1), Offset(3), 2, lag_ms}};
    }
    findings.clear();
    find_job_problems(groups, now, findings);
    return findings.empty() ? "" : findings.at(0).kind;
  }
  std::string of_export(const std::string& fields, Timestamp now) {
    return kinds("weir.export.t.1", "weir-job-1 " + fields + "\ndirectory /out\nbad\nrecord", now);
  }
  std::string of_backup(const std::string& fields, Timestamp now) {
    return kinds("weir.backup.1", "weir-job-1 finished " + fields + "\ns3://b/p\n", now);
  }

  const log::PartitionState state{.name = {"t", PartitionId(0)}};
  bool is_visible = true;
  std::int64_t lag_ms = 0;
  std::vector<GroupProgress> groups;
  std::vector<Finding> findings;
};

TEST_F(JobFindings, AFailedExportNamesItsErrorAndWhenItFailed) {
  EXPECT_EQ(of_export("failed 1 9000 7000 1000", 9000), "exportFailed");
  EXPECT_EQ(findings.at(0).text, "The export of t to directory /out has failed: bad\nrecord.");
  EXPECT_EQ(findings.at(0).since, 7000);
  EXPECT_TRUE(groups.empty());
  is_visible = false;
  EXPECT_EQ(of_export("failed 1 9000 7000 1000", 9000), "");
}

TEST_F(JobFindings, ARestartOrABriefOutageOfAnExportIsNoIncident) {
  EXPECT_EQ(of_export("stopped 1 5000 5000 1000", 14'999), "");
  EXPECT_EQ(of_export("stopped 1 5000 5000 1000", 15'000), "exportStopped");
  EXPECT_EQ(of_export("paused 1 14000 5000 1000", 14'999), "");
  EXPECT_EQ(of_export("paused 1 14000 5000 1000", 15'000), "exportPaused");
  EXPECT_EQ(of_export("running 1 5000 0 1000", 24'999), "");
  EXPECT_EQ(of_export("running 1 5000 0 1000", 25'000), "exportStopped");
  EXPECT_EQ(findings.at(0).since, 5000);
  EXPECT_EQ(of_export("finished 0 5000 5000 1000", kHour), "");
  EXPECT_TRUE(groups.empty());
}

TEST_F(JobFindings, AnImportThatHoldsBackItsSourceIsReported) {
  const auto of_import = [this](const std::string& fields, Timestamp now) {
    return kinds("weir.import.shop", "weir-job-1 " + fields + "\npublication weir\n", now);
  };
  EXPECT_EQ(of_import("running 1 5000 0 0 1073741824", 6000), "");
  EXPECT_EQ(of_import("running 1 5000 0 0 2147483648", 6000), "importRetains");
  EXPECT_EQ(findings.at(0).text,
            "Import shop from publication weir makes its source keep 2048 MiB.");
  EXPECT_EQ(of_import("running 1 5000 0 0 0", 25'000), "importStopped");
  EXPECT_EQ(of_import("paused 1 14000 5000 0 0", 15'000), "importPaused");
  EXPECT_EQ(of_import("stopped 1 5000 5000 0 0", 15'000), "importStopped");
  EXPECT_EQ(of_import("stopped 0 0 0 0 0", kHour - 1), "");
  EXPECT_EQ(of_import("stopped 0 0 0 0 0", kHour), "importStopped");
  EXPECT_EQ(of_import("finished 0 0 0 0", kHour), "");
  EXPECT_TRUE(groups.empty());
}

TEST_F(JobFindings, AMirrorThatHasStoppedIsNamed) {
  const auto of_mirror = [this](const std::string& fields, Timestamp now) {
    return kinds("weir.mirror.t.1", "weir-job-1 " + fields + "\norders to t\nbad record", now);
  };
  EXPECT_EQ(of_mirror("running 1 5000 0 0", 24'999), "");
  EXPECT_EQ(of_mirror("running 1 5000 0 0", 25'000), "mirrorStopped");
  EXPECT_EQ(of_mirror("stopped 1 5000 5000 0", 14'999), "");
  EXPECT_EQ(of_mirror("stopped 1 5000 5000 0", 15'000), "mirrorStopped");
  EXPECT_EQ(findings.at(0).text, "The mirror of orders to t was stopped.");
  EXPECT_EQ(of_mirror("failed 1 5000 5000 0", 5000), "mirrorFailed");
  EXPECT_EQ(findings.at(0).text, "The mirror of orders to t has failed: bad record.");
  EXPECT_TRUE(groups.empty());
}

TEST_F(JobFindings, ARunningExportLagsOnlyBeyondItsCommitInterval) {
  for (const std::int64_t age : {359'999, 360'000}) {
    lag_ms = age;
    EXPECT_EQ(of_export("running 1 5000 0 300000", 5000), "");
    EXPECT_FALSE(groups.at(0).group.knows_members);
    EXPECT_EQ(groups.at(0).partitions.at(0).lag_ms, age == 360'000 ? age : 0);
  }
}

TEST_F(JobFindings, ABackupIsOverdueWhenTwoAreMissing) {
  EXPECT_EQ(of_backup("0 0 0 86400000", 48 * kHour - 1), "");
  EXPECT_EQ(of_backup("0 0 0 86400000", 72 * kHour), "backupOverdue");
  EXPECT_EQ(findings.at(0).text,
            "The last backup to s3://b/p is 3 days old, but one is expected every 24 hours.");
  EXPECT_EQ(findings.at(0).since, 48 * kHour);
  EXPECT_EQ(of_backup("0 0 0 5000", kHour - 1), "");
  EXPECT_EQ(of_backup("1 0 0 5000", 20'000), "backupOverdue");
  EXPECT_EQ(of_backup("0 0 0 0", 1000 * kHour), "");
}

TEST_F(JobFindings, AGroupWithOtherMetadataIsAnOrdinaryGroup) {
  for (const char* text :
       {"", "weir-job-1", "weir-job-2 failed 1 1 1 1\nx\n", "weir-job-1 odd 1 1 1 1\nx\n",
        "weir-job-1 failed 1 -1 1 1\nx\n", "weir-job-1 failed 1 1 1 9223372036854775807\nx\n"}) {
    EXPECT_EQ(kinds("weir.export.t.1", text, kHour), "") << text;
    EXPECT_EQ(groups.size(), 1U);
  }
  EXPECT_EQ(kinds("billing", "weir-job-1 failed 1 1 1 1\nx\n", kHour), "");
}

TEST_F(JobFindings, ALongErrorFitsIntoTheMetadataOfAnOffset) {
  const weir::internal::JobRecord record{.location = std::string(9000, '\n'),
                                         .error = std::string(9000, 'e')};
  EXPECT_LE(record.encode().size(), 4096U);
  EXPECT_EQ(weir::internal::JobRecord::decode(record.encode())->error, std::string(1000, 'e'));
}

}  // namespace
}  // namespace weir::report::job_findings_test
