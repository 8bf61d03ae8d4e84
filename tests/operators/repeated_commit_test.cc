#include "operators/commit/committer.h"
#include "tests/operators/support/embedded_log_world.h"
#include "tests/support/succeeds.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <deque>

// A commit that meets a rebalance, on the embedded log and as on a remote one.
namespace weir::test::repeated_commit_test {
namespace {

using internal::Committer;
using ::testing::ElementsAre;
using ::testing::IsEmpty;
using testing::succeeds;

// A member of the embedded log's group, which first reports the generations in `outdated`.
class SlowMember final : public Group, private GroupListener {
 public:
  explicit SlowMember(Backend& log) : inner_(log.make_group("app").value()) {
    EXPECT_TRUE(succeeds(inner_->join({"in"}, {}, *this)));
    EXPECT_TRUE(succeeds(inner_->poll()));
  }
  Status join(std::vector<std::string> /*topics*/, std::string /*user_data*/,
              GroupListener& /*listener*/) override {
    return {};
  }
  Status poll() override { return {}; }
  Status leave() override { return inner_->leave(); }
  Status commit(std::span<const PartitionOffset> offsets) override {
    return inner_->commit(offsets);
  }
  Result<std::vector<std::optional<CommittedOffset>>> committed(
      std::span<const TopicPartition> partitions) override {
    return inner_->committed(partitions);
  }
  GroupMetadata metadata() const override {
    GroupMetadata member = inner_->metadata();
    if (!outdated.empty()) {
      member.generation = outdated.front();
      outdated.pop_front();
    }
    return member;
  }

  mutable std::deque<std::int32_t> outdated;

 private:
  void on_assigned(std::span<const TopicPartition> /*partitions*/) override {}
  void on_revoked(std::span<const TopicPartition> /*partitions*/) override {}
  void on_lost(std::span<const TopicPartition> /*partitions*/) override {}

  std::unique_ptr<Group> inner_;
};

class RepeatedCommit : public ::testing::TestWithParam<bool>, public Backend {
 public:
  Admin& admin() override { return world_.embedded->admin(); }
  Result<std::unique_ptr<RecordSource>> make_source(const SourceOptions& options) override {
    return world_.embedded->make_source(options);
  }
  Result<std::unique_ptr<RecordSink>> make_sink(const SinkOptions& options) override {
    return world_.embedded->make_sink(options);
  }
  Result<std::unique_ptr<Group>> make_group(const std::string& id) override {
    return world_.embedded->make_group(id);
  }
  bool is_shared() const override { return GetParam(); }

 protected:
  RepeatedCommit() {
    for (const char* topic : {"in", "joined", "plain"}) {
      world_.create(topic, 1);
    }
    member_ = std::make_unique<SlowMember>(*this);
    committer_ = Committer::open(*this, *member_,
                                 {.producer = {.client_id = {}, .transactional_id = "id"},
                                  .joins = [](const std::string& name) { return name == "joined"; },
                                  .is_member = true,
                                  .repeat_bytes_max = 4096})
                     .value();
  }

  // The caller's bytes are gone by the time of the commit.
  void send(const std::string& topic, std::string value) {
    const RecordRef record{.key = {}, .value = ByteView(value), .headers = {}};
    const SinkTopic handle = committer_->open_topic(topic).value().handle;
    EXPECT_TRUE(succeeds(committer_->send(handle, PartitionId(0), {&record, 1})));
    std::ranges::fill(value, '?');
  }
  Status commit(std::int64_t offset) {
    const PartitionOffset next{{"in", PartitionId(0)}, {Offset(offset), kNoLeaderEpoch, {}}};
    return committer_->commit({}, {&next, 1});
  }
  std::int64_t committed() {
    const std::vector<PartitionOffset> offsets = admin().group_offsets("app").value();
    return offsets.empty() ? -1 : offsets.front().second.offset.value();
  }

  EmbeddedLogWorld world_;
  std::unique_ptr<SlowMember> member_;
  std::unique_ptr<Committer> committer_;
};

TEST_P(RepeatedCommit, WritesEachRecordOnceInTheNewGeneration) {
  send("joined", "earlier");
  ASSERT_TRUE(succeeds(commit(1)));
  send("joined", "a");
  send("plain", "b");
  send("joined", "");
  member_->outdated = {0, 0, 0};

  ASSERT_TRUE(succeeds(commit(2)));

  EXPECT_THAT(world_.visible("joined"), ElementsAre("earlier", "a", ""));
  EXPECT_THAT(world_.visible("plain"), ElementsAre("b"));
  EXPECT_EQ(committed(), 2);
}

TEST_P(RepeatedCommit, FailsForAMemberThatWasRemoved) {
  send("joined", "a");
  member_->outdated = {0, -1};

  EXPECT_EQ(commit(1).error().code(), Errc::kFenced);

  EXPECT_FALSE(committer_->settle().value());
  EXPECT_THAT(world_.visible("joined"), IsEmpty());
  EXPECT_EQ(committed(), -1);
}

TEST_P(RepeatedCommit, NeverCommitsAPartOfATransactionThatIsTooLargeToKeep) {
  const std::string large(3000, 'x');
  send("joined", large);
  EXPECT_EQ(committer_->wants_commit(), is_shared());
  send("joined", large);
  member_->outdated = {0};

  EXPECT_EQ(commit(1).ok(), !is_shared());

  ASSERT_TRUE(succeeds(committer_->settle().status()));
  EXPECT_EQ(world_.visible("joined").size(), is_shared() ? 0U : 2U);
  EXPECT_EQ(committed(), is_shared() ? -1 : 1);
}

INSTANTIATE_TEST_SUITE_P(LocalAndRemote, RepeatedCommit, ::testing::Bool());

}  // namespace
}  // namespace weir::test::repeated_commit_test
