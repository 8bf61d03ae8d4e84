#include "apps/lib/export/core/cuts.h"
#include "tests/export/source_topic.h"
#include "tests/support/captured_log.h"

#include <weir/export/export.h>

#include <gmock/gmock.h>

#include <atomic>
#include <deque>
#include <set>

namespace weir::export_test {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::StartsWith;
using testing::succeeds;
using ::testing::UnorderedElementsAre;

// Keeps the values in memory. The value "bad" does not fit.
class ListDestination final : public ExportDestination {
 public:
  enum class Fault { kNone, kCommitIsLost, kAnswerIsLost };

  std::string name() const override { return "the list"; }
  Duration commit_interval() const override { return interval; }

  Result<std::optional<ExportPosition>> open(const std::string& /*topic*/) override {
    written_.clear();
    if (failed_opens-- > 0) {
      return Error(Errc::kUnavailable, "the list is down");
    }
    if (!stored) {
      return std::optional<ExportPosition>();
    }
    return std::optional(ExportPosition::from_json(*stored).value());
  }

  Result<Written> write(std::span<const ExportRecord> records) override {
    if (records.front().value.whole.text == "bad") {
      return Error(Errc::kInvalidRecord, "column \"value\": it is bad");
    }
    written_.emplace_back(records.front().value.whole.text);
    return Written{1};
  }

  Status commit(const ExportPosition& position) override {
    Fault fault = Fault::kNone;
    if (!faults.empty()) {
      fault = faults.front();
      faults.pop_front();
    }
    if (fault != Fault::kCommitIsLost) {
      values.insert(values.end(), written_.begin(), written_.end());
      written_.clear();
      committed_sizes.insert(values.size());
      stored = position.to_json();
    }
    return fault == Fault::kNone ? Status() : Error(Errc::kTimedOut, "no answer");
  }

  Duration interval = std::chrono::hours(1);
  int failed_opens = 0;
  std::deque<Fault> faults;
  std::vector<std::string> values;
  std::set<std::size_t> committed_sizes;
  std::optional<std::string> stored;

 private:
  std::vector<std::string> written_;
};

class Export : public ::testing::Test {
 public:
  Result<ExportProgress> run() { return run_export(topic.log, list, options); }
  std::string failure() {
    const Result<ExportProgress> result = run();
    return result.ok() ? "no error" : result.error().to_string();
  }

  void start_history(const char* id) {
    ASSERT_TRUE(succeeds(topic.log.admin().alter_topic("t", {{"weir.restored.ms", id}}, {})));
  }

  testing::CapturedLog warnings;
  testing::SourceTopic topic{2};
  ListDestination list;
  ExportOptions options{.topic = "t", .retry_backoff_max = std::chrono::milliseconds(1)};
};

TEST_F(Export, ContinuesAtTheStoredPosition) {
  topic.send(0, "1");
  topic.send(1, "2");
  EXPECT_EQ(run()->exported, 2U);
  topic.send(1, "3");
  EXPECT_EQ(run()->exported, 1U);
  EXPECT_TRUE(run()->is_complete);
  EXPECT_THAT(list.values, UnorderedElementsAre("1", "2", "3"));
  EXPECT_THAT(*list.stored, HasSubstr(R"("offsets":[1,2],"tombstone_horizons":[0,0]})"));
}

TEST_F(Export, PublishesAFailureButNeverResumesFromWhatItPublished) {
  topic.send(0, "1");
  topic.send(0, "\"bad\"");
  topic.send(0, "2");
  EXPECT_THAT(failure(), HasSubstr("it is bad"));
  Admin& admin = topic.log.admin();
  const std::string group = admin.list_groups().value().at(0);
  EXPECT_THAT(group, StartsWith("weir.export.t."));
  std::vector<PartitionOffset> published = admin.group_offsets(group).value();
  EXPECT_EQ(published.at(0).second.offset, Offset(1));
  EXPECT_THAT(published.at(0).second.metadata, StartsWith("weir-job-1 failed 0 "));
  EXPECT_THAT(published.at(0).second.metadata, HasSubstr("\nthe list\ntopic t, partition 0"));

  published.at(0).second.offset = Offset(3);
  ASSERT_TRUE(succeeds(topic.log.make_group(group).value()->commit(published)));
  options.on_error = ExportErrorPolicy::kSkip;
  EXPECT_TRUE(run()->is_complete);
  EXPECT_THAT(list.values, ElementsAre("1", "2"));
  EXPECT_THAT(admin.group_offsets(group)->at(0).second.metadata, StartsWith("weir-job-1 finished"));
}

TEST_F(Export, ContinuesIfItCannotPublish) {
  topic.send(0, "1");
  std::stop_source stop;
  std::atomic<bool> was_refused = false;
  options.follow = true;
  options.stop = stop.get_token();
  options.open_publishing_log = [&]() -> Result<std::unique_ptr<Backend>> {
    was_refused = true;
    return Error(Errc::kUnauthorized, "no ACL allows it");
  };
  options.on_progress = [&](const ExportProgress& progress) {
    if (was_refused && progress.read > 0) {
      stop.request_stop();
    }
  };
  EXPECT_EQ(run()->exported, 1U);
  EXPECT_THAT(warnings.text(), HasSubstr("cannot publish its position"));
}

TEST_F(Export, CommitsOnlyAtCuts) {
  for (int value = 0; value < 10; ++value) {
    topic.send(value % 2, std::to_string(value));
  }
  const std::map<std::size_t, exporting::Cut> cut_after{{0, std::vector{Offset(2)}},
                                                        {2, std::vector{Offset(2), Offset(3)}},
                                                        {5, std::vector{Offset(4), Offset(4)}},
                                                        {8, std::nullopt}};
  exporting::Cuts cuts;
  std::stop_source stop;
  list.interval = Duration::zero();
  list.faults = {ListDestination::Fault::kNone, ListDestination::Fault::kCommitIsLost};
  options.follow = true;
  options.stop = stop.get_token();
  options.on_progress = [&](const ExportProgress& /*progress*/) {
    if (const auto next = cut_after.find(list.values.size()); next != cut_after.end()) {
      cuts.publish(next->second);
    } else if (list.values.size() != 9) {
      stop.request_stop();
    }
  };
  EXPECT_EQ(exporting::run_export_in_steps(topic.log, list, options, &cuts)->exported, 10U);
  EXPECT_THAT(list.committed_sizes, ElementsAre(0, 2, 5, 8, 9, 10));
  EXPECT_THAT(list.values, UnorderedElementsAre("0", "1", "2", "3", "4", "5", "6", "7", "8", "9"));
}

TEST_F(Export, CommitsNothingOfAStepThatFails) {
  topic.send(0, "1");
  topic.send(0, "\"bad\"");
  topic.send(0, "2");
  topic.send(0, "3");
  exporting::Cuts cuts;
  cuts.publish(std::vector{Offset(3), Offset(0)});
  list.interval = Duration::zero();
  EXPECT_FALSE(exporting::run_export_in_steps(topic.log, list, options, &cuts).ok());
  EXPECT_THAT(list.values, ElementsAre());
  options.on_error = ExportErrorPolicy::kSkip;
  EXPECT_TRUE(exporting::run_export_in_steps(topic.log, list, options, &cuts)->is_complete);
  EXPECT_THAT(list.committed_sizes, ElementsAre(2));
}

TEST_F(Export, LeavesOutAbortedRecords) {
  SinkOptions transactional;
  transactional.transactional_id = "x";
  const std::unique_ptr<RecordSink> sink = topic.log.make_sink(transactional).value();
  for (const bool commits : {true, false}) {
    const RecordRef record{{}, ByteView(commits ? "1" : "2"), 0, {}};
    ASSERT_TRUE(succeeds(sink->begin()));
    ASSERT_TRUE(succeeds(sink->send(sink->open_topic("t")->handle, PartitionId(0), {&record, 1})));
    ASSERT_TRUE(succeeds(sink->end(commits).status()));
  }
  EXPECT_TRUE(run()->is_complete);
  EXPECT_THAT(list.values, ElementsAre("1"));
}

TEST_F(Export, ResolvesACommitWithUnknownOutcomeFromTheStoredPosition) {
  topic.send(0, "1");
  topic.send(0, "\"bad\"");
  topic.send(0, "2");
  options.on_error = ExportErrorPolicy::kDeadLetter;
  list.faults = {ListDestination::Fault::kCommitIsLost, ListDestination::Fault::kAnswerIsLost};
  const ExportProgress done = run().value();
  EXPECT_EQ(done.exported, 2U);
  EXPECT_EQ(done.rejected, 1U);
  EXPECT_THAT(list.values, ElementsAre("1", "2"));
  const auto letters = topic.log.records({"t.export.dlq", PartitionId(0)});
  ASSERT_EQ(letters.size(), 1U);
  EXPECT_EQ(letters[0].value, "\"bad\"");
  EXPECT_EQ(letters[0].headers.view().last("__streams.errors.offset")->view(), "1");
}

TEST_F(Export, DoesNotPassARecordWhoseDeadLetterFailed) {
  topic.send(0, "{");
  options.on_error = ExportErrorPolicy::kDeadLetter;
  topic.log.fail_next(testing::MemoryBackend::FaultPoint::kSend, Error(Errc::kIo, "broken"));
  EXPECT_THAT(failure(), HasSubstr("dead-letter topic t.export.dlq"));
  EXPECT_EQ(list.stored, std::nullopt);
  EXPECT_EQ(run()->rejected, 1U);
}

TEST_F(Export, PausesWhileTheDestinationIsDown) {
  topic.send(0, "1");
  list.failed_opens = 5;
  EXPECT_EQ(run()->exported, 1U);
  EXPECT_THAT(warnings.text(), HasSubstr("export of t to the list is paused"));
  EXPECT_THAT(warnings.text(), HasSubstr("has resumed"));

  list.failed_opens = INT32_MAX;
  options.outage_max = std::chrono::milliseconds(5);
  EXPECT_THAT(failure(), HasSubstr("the list is down; gave up"));
}

TEST_F(Export, StopsAtARecordThatDoesNotFitAndKeepsThoseBefore) {
  for (const char* value : {"1", "\"bad\"", "2", "{", "3"}) {
    topic.send(1, value);
  }
  for (int i = 0; i < 2; ++i) {
    EXPECT_THAT(failure(), HasSubstr("topic t, partition 1, offset 1: column \"value\""));
    EXPECT_THAT(list.values, ElementsAre("1"));
  }
  options.on_error = ExportErrorPolicy::kSkip;
  EXPECT_EQ(run()->rejected, 2U);
  EXPECT_THAT(list.values, ElementsAre("1", "2", "3"));
  EXPECT_THAT(warnings.text(), HasSubstr("offset 3: cannot read the value"));
}

TEST_F(Export, RefusesToPassDeletedRecordsUnlessTold) {
  topic.send(0, "1");
  ASSERT_TRUE(run().ok());
  topic.send(0, "2");
  topic.send(0, "3");
  ASSERT_TRUE(succeeds(topic.log.admin().delete_records({"t", PartitionId(0)}, Offset(2))));
  EXPECT_THAT(failure(), HasSubstr("offsets 1 to 1 of t-0 were deleted"));
  options.accept_loss = true;
  ASSERT_TRUE(run().ok());
  EXPECT_THAT(list.values, ElementsAre("1", "3"));
}

TEST_F(Export, RefusesARecreatedTopicUnlessTold) {
  topic.send(0, "1");
  ASSERT_TRUE(run().ok());
  ASSERT_TRUE(succeeds(topic.log.admin().delete_topic("t")));
  topic.create(2);
  topic.send(0, "2");
  topic.send(0, "3");
  options.accept_loss = true;
  EXPECT_THAT(failure(), HasSubstr("--accept-new-topic"));
  options.accept_new_topic = true;
  ASSERT_TRUE(run().ok());
  EXPECT_THAT(list.values, ElementsAre("1", "2", "3"));
}

// The checksum of "1000k1" was computed with another implementation of CRC-32C.
TEST_F(Export, StoresTheLastRecordAndTheHistory) {
  topic.send(0, "1");
  ASSERT_TRUE(run().ok());
  EXPECT_THAT(*list.stored, HasSubstr(R"("history":-1,"last_records":[[0,757613081],[-1,0]])"));
}

TEST_F(Export, RefusesAPositionWithOtherRecordsBeforeIt) {
  topic.send(0, "1");
  topic.send(0, "2");
  ASSERT_TRUE(run().ok());
  const ExportPosition exported = ExportPosition::from_json(*list.stored).value();
  topic.send(0, "3");

  ExportPosition other = exported;
  other.partitions[0].last_checksum ^= 1U;
  list.stored = other.to_json();
  EXPECT_THAT(failure(), HasSubstr("the records of partition 0 before offset 2 differ"));
  // As if offset 2 had been a transaction marker.
  other = exported;
  other.partitions[0].next = Offset(3);
  list.stored = other.to_json();
  EXPECT_THAT(failure(), HasSubstr("the records of partition 0 before offset 3 differ"));
  EXPECT_THAT(list.values, ElementsAre("1", "2"));
}

TEST_F(Export, NeedsTheLastRecordOnlyInANewHistory) {
  topic.send(0, "1");
  ASSERT_TRUE(run().ok());
  ASSERT_TRUE(succeeds(topic.log.admin().delete_records({"t", PartitionId(0)}, Offset(1))));
  ASSERT_TRUE(run().ok());
  start_history("5");
  topic.send(0, "2");
  EXPECT_THAT(failure(), HasSubstr("t-0 may have used offsets below 1 again"));
  options.accept_loss = true;
  ASSERT_TRUE(run().ok());
  options.accept_loss = false;
  ASSERT_TRUE(run().ok());
  EXPECT_THAT(list.values, ElementsAre("1", "2"));
}

TEST_F(Export, ContinuesAtAPositionOfRelease03) {
  topic.send(0, "1");
  topic.send(0, "2");
  start_history("5");
  list.stored = R"({"version":1,"topic_id":"AAAAAAAAAAAAAAAAAAAAAA","offsets":[1,0],)"
                R"("tombstone_horizons":[0,0]})";
  ASSERT_TRUE(run().ok());
  EXPECT_THAT(list.values, ElementsAre("2"));
  EXPECT_THAT(warnings.text(), HasSubstr("t-0 may have used offsets below 1 again"));
}

TEST_F(Export, ChecksANewHistoryWhileFollowingBeforeItTakesItsRecords) {
  topic.send(0, "1");
  options.follow = true;
  std::uint64_t handled = 0;
  options.on_progress = [&](const ExportProgress& progress) {
    if (std::exchange(handled, progress.read) == progress.read) {
      return;
    }
    if (progress.read == 2) {
      ASSERT_TRUE(succeeds(topic.log.admin().delete_records({"t", PartitionId(0)}, Offset(2))));
    }
    start_history(progress.read == 1 ? "5" : "6");
    topic.send(0, progress.read == 1 ? "2" : "3");
  };
  EXPECT_THAT(failure(), HasSubstr("may have used offsets below 2 again"));
  EXPECT_THAT(list.values, ElementsAre("1", "2"));
}

TEST_F(Export, NoticesATopicThatIsRecreatedWhileFollowing) {
  topic.send(0, "1");
  options.follow = true;
  bool is_recreated = false;
  options.on_progress = [&](const ExportProgress& progress) {
    if (progress.read == 1 && !std::exchange(is_recreated, true)) {
      ASSERT_TRUE(succeeds(topic.log.admin().delete_topic("t")));
      topic.create(2);
    }
  };
  EXPECT_THAT(failure(), HasSubstr("topic t was recreated"));
  EXPECT_THAT(list.values, ElementsAre("1"));
}

TEST_F(Export, FollowsNewPartitionsAndCommitsWhenStopped) {
  topic.send(0, "1");
  std::stop_source stop;
  options.follow = true;
  options.stop = stop.get_token();
  bool has_grown = false;
  options.on_progress = [&](const ExportProgress& progress) {
    if (progress.read == 1 && !std::exchange(has_grown, true)) {
      ASSERT_TRUE(succeeds(topic.log.admin().grow_topic("t", 3)));
      topic.send(2, "2");
    } else if (progress.read == 2) {
      stop.request_stop();
    }
  };
  EXPECT_FALSE(run()->is_complete);
  EXPECT_THAT(list.values, ElementsAre("1", "2"));
}

// The key is in partition 0 of 2, and in partition 2 of 6. A rejected record ends the second run
// after it has stored a position with the new partitions.
TEST_F(Export, RemembersAGrowthByOtherToolsUntilItsCutsArePassed) {
  topic.send(0, "1");
  ASSERT_TRUE(succeeds(run().status()));
  topic.send(0, "bad");
  const std::string large = "[" + std::string(600'000, ' ') + "]";  // two fill a poll
  topic.send(0, large);
  topic.send(0, large);
  topic.send(0, "2");
  ASSERT_TRUE(succeeds(topic.log.admin().grow_topic("t", 6)));
  topic.send(2, "3");
  EXPECT_THAT(failure(), HasSubstr("partition 0, offset 1"));
  EXPECT_THAT(*list.stored, HasSubstr(R"("grown_from":2,)"));
  options.on_error = ExportErrorPolicy::kSkip;
  EXPECT_TRUE(run()->is_complete);
  EXPECT_THAT(list.values, ElementsAre("1", StartsWith("["), StartsWith("["), "2", "3"));
}

}  // namespace
}  // namespace weir::export_test
