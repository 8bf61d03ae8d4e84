#include "tests/operators/upgrade/upgrade_world.h"
#include "tests/support/succeeds.h"

#include <weir/operators/application_state.h>
#include <weir/operators/internal/gaps.h>

// Results never continue across missing input, unless that is accepted once.
namespace weir::gaps_test {
namespace {

using test::Counts;
using test::UpgradeWorld;
using ::testing::HasSubstr;
using testing::succeeds;
using Text = std::string;
using Long = std::int64_t;

enum class Program : std::uint8_t { kSum, kLanes, kCopy };

void add_program(StreamBuilder& builder, Program program, const Text& name = "sums",
                 const Text& input = "in") {
  const auto in = builder.from(Topic<Text, Text>::named(input));
  const auto number = [](const Text& text) { return Long{std::stoll(text)}; };
  if (program == Program::kCopy) {
    in.map_values(number).to(UpgradeWorld::kOut);
  } else if (program == Program::kSum) {
    in.map_values(number)
        .group_by_key()
        .reduce(KvStore<Text, Long>::named(name), [](Long a, Long b) { return a + b; })
        .to_stream()
        .to(UpgradeWorld::kOut);
  } else {
    in.in_lanes(Lanes<Text, Long, Long>::named(name), [number](
                                                          const Record<Text, Text>& record,
                                                          LaneContext<Text, Long, Long>& lane) {
        const Long sum = lane.state().value_or(0) + number(record.value);
        lane.state() = sum;
        lane.forward({.key = record.key, .value = sum});
        return Outcome::ok();
      }).to(UpgradeWorld::kOut);
  }
}

Topology topology_of(Program program) {
  StreamBuilder builder;
  add_program(builder, program);
  return std::move(builder).build();
}

class Gaps : public ::testing::Test, public UpgradeWorld {
 protected:
  void add(std::initializer_list<const char*> numbers, const Text& topic = "in") {
    for (const char* number : numbers) {
      produce(
          topic, 0,
          {{.key = ByteView("k"), .value = ByteView(number), .timestamp = 1000, .headers = {}}});
    }
  }
  void delete_before(Offset offset, const Text& topic = "in") {
    ASSERT_TRUE(succeeds(memory.admin().delete_records({topic, PartitionId(0)}, offset)));
  }
  void set_offset(const Text& group, Offset offset, const Text& topic = "in") {
    const PartitionOffset moved{{topic, PartitionId(0)}, {offset, kNoLeaderEpoch, {}}};
    ASSERT_TRUE(succeeds(memory.make_group(group).value()->commit({&moved, 1})));
  }
  void expire_offsets(const Text& group) {
    const TopicPartition in{"in", PartitionId(0)};
    ASSERT_TRUE(succeeds(memory.admin().delete_group_offsets(group, {&in, 1})));
  }
  Long result(const Topology& topology, const Text& accepted = "") {
    return run(topology, accepted)["k"];
  }
};

class GapsOfReaders : public Gaps, public ::testing::WithParamInterface<Program> {
 protected:
  const Topology program_ = topology_of(GetParam());
};
INSTANTIATE_TEST_SUITE_P(All, GapsOfReaders, ::testing::Values(Program::kSum, Program::kLanes));

TEST_P(GapsOfReaders, DeletedInputIsRefusedUntilItIsAcceptedOnce) {
  add({"1"});
  EXPECT_EQ(result(program_), 1);
  add({"2"});
  delete_before(Offset(2));
  EXPECT_THAT(refusal(program_), HasSubstr("offsets 1 to 1 of in-0 were deleted"));
  EXPECT_THAT(refusal(program_, "loss:other"), HasSubstr("weir.upgrade.accept=loss:in "));
  EXPECT_EQ(result(program_, "loss:in"), 1);  // without a record to commit
  add({"4"});
  EXPECT_EQ(result(program_), 5);
}

TEST_P(GapsOfReaders, APartitionThatWasEmptyHasNoOffsetButCanHaveAGap) {
  run(program_);
  add({"1", "2"});
  delete_before(Offset(2));
  EXPECT_THAT(refusal(program_), HasSubstr("offsets 0 to 1 of in-0 were deleted"));
  run(program_, "loss:in");
  add({"4"});
  EXPECT_EQ(result(program_), 4);
}

TEST_P(GapsOfReaders, AFirstStartBeginsWhereTheTopicDoes) {
  add({"1", "2"});
  delete_before(Offset(2));
  run(program_);
  add({"4"});
  EXPECT_EQ(result(program_), 4);
}

TEST_P(GapsOfReaders, InputThatIsDeletedAheadOfARunningReaderStopsIt) {
  add({"1"});
  AppOptions settings = options();
  settings.task_timeout_ms = 100;  // lanes try again for this long
  const std::unique_ptr<App> app = make_app(program_, settings);
  ASSERT_TRUE(app->start().ok() && drain(*this, *app).ok());
  add({"2", "4"});
  delete_before(Offset(2));
  EXPECT_THAT(step_until(
                  *this, *app, [] { return false; }, 50)
                  .error()
                  .message(),
              HasSubstr("offsets 1 to 1 of in-0 were deleted"));
  EXPECT_EQ(last_counts("out"), (Counts{{"k", 1}}));
}

// As after a reset to the end, the group has offsets before the application has a plan.
TEST(InterruptedStart, LeavesNoGapWhereverItEnds) {
  const Topology program = topology_of(Program::kSum);
  const auto number = [](const char* text) {
    return RecordRef{.key = ByteView("k"), .value = ByteView(text), .timestamp = 1, .headers = {}};
  };
  for (std::uint64_t call = 0;; ++call) {
    UpgradeWorld world;
    world.produce("in", 0, {number("1"), number("2")});
    const PartitionOffset moved{{"in", PartitionId(0)}, {Offset(1), kNoLeaderEpoch, {}}};
    ASSERT_TRUE(succeeds(
        world.memory.make_group(world.options().application_id).value()->commit({&moved, 1})));
    test::DyingBackend dying(world.memory);
    dying.die_at(call);
    world.backend = &dying;
    const bool has_started = world.make_app(program, world.options())->start().ok();
    world.backend = &world.memory;
    EXPECT_EQ(world.run(program)["k"], 2) << "call " << call;
    if (has_started) {
      break;
    }
  }
}

TEST_P(GapsOfReaders, ADeletedChangelogIsRefusedWithoutACheckpoint) {
  add({"1"});
  run(program_);
  const Text changelog =
      GetParam() == Program::kSum ? "wc-sums-changelog" : "wc-sums-in-session-changelog";
  ASSERT_TRUE(succeeds(memory.admin().delete_topic(changelog)));
  if (GetParam() == Program::kSum) {  // lanes do not use their checkpoints for this
    add({"2"});
    EXPECT_EQ(result(program_), 3);
    ASSERT_TRUE(succeeds(memory.admin().delete_topic(changelog)));
    ASSERT_TRUE(succeeds(remove_tree(files, "/state")));
  }
  add({"4"});
  EXPECT_THAT(refusal(program_), HasSubstr("changelog " + changelog + " was deleted"));
  make_topic(changelog, 1);
  EXPECT_EQ(remedy(program_), "loss:sums");
  EXPECT_EQ(result(program_, "loss:sums"), 4);
  add({"8"});
  EXPECT_EQ(result(program_), 12);
}

TEST_P(GapsOfReaders, NewStateIsRefusedIfItsInputWasProcessed) {
  add({"1", "2"});
  run(topology_of(Program::kCopy));
  add({"4"});
  EXPECT_THAT(refusal(program_), HasSubstr("sums would omit the records of in-0 before offset 2"));
  EXPECT_EQ(result(program_, remedy(program_)), 4);
  add({"8"});
  EXPECT_EQ(result(program_), 12);
}

TEST_F(Gaps, NewStateOnANewInputHasNone) {
  add({"1"});
  run(topology_of(Program::kSum));
  make_topic("more", 1);
  add({"2", "4"}, "more");
  StreamBuilder builder;
  add_program(builder, Program::kSum);
  add_program(builder, Program::kSum, "others", "more");
  EXPECT_EQ(result(std::move(builder).build()), 6);
}

TEST_F(Gaps, AnOffsetThatAnotherToolHasMovedIsRefusedUnderState) {
  const Topology sum = topology_of(Program::kSum);
  add({"1", "2"});
  run(sum);
  set_offset("wc", Offset(0));
  EXPECT_THAT(refusal(sum), HasSubstr("another tool has set the offset of in-0 to 0"));
  set_offset("wc", Offset(2));
  run(sum, "loss:in");
  add({"4"});
  EXPECT_EQ(result(sum), 7);
}

TEST_F(Gaps, AProgramWithoutStoresIsRefusedOnceItsOffsetsHaveExpired) {
  const Topology copy = topology_of(Program::kCopy);
  add({"1", "2"});
  ASSERT_TRUE(succeeds(create(copy)->start()));  // it records its plan, and commits nothing
  run(copy);
  expire_offsets("wc");
  EXPECT_THAT(refusal(copy), HasSubstr("`weir group reset wc --topic in`"));
  set_offset("wc", Offset(2));
  add({"4"});
  run(copy);
  EXPECT_EQ(memory.records({"out", PartitionId(0)}).size(), 3U);

  expire_offsets("wc");
  ASSERT_TRUE(succeeds(forget_application_plan(memory, files, {"/state", id})));
  run(copy);
  EXPECT_EQ(memory.records({"out", PartitionId(0)}).size(), 6U);
}

TEST_F(Gaps, ACallbackContinuesAtItsSavedOffsetsOrIsRefused) {
  const auto note = [this] { return internal::ReceiverNote(memory, {"wc", "receiver", "in"}); };
  internal::Gaps gaps("");
  add({"1", "2", "4"});
  ASSERT_TRUE(succeeds(note().resume(gaps)));
  ASSERT_TRUE(succeeds(note().resume(gaps)));  // the first run has committed nothing
  set_offset("receiver", Offset(1));
  ASSERT_TRUE(succeeds(note().save()));

  expire_offsets("receiver");
  ASSERT_TRUE(succeeds(note().resume(gaps)));
  EXPECT_EQ(memory.admin().group_offsets("receiver").value().at(0).second.offset, Offset(1));
  EXPECT_TRUE(succeeds(gaps.status()));

  delete_before(Offset(2));
  ASSERT_TRUE(succeeds(note().resume(gaps)));
  EXPECT_THAT(gaps.status().error().message(), HasSubstr("offsets 1 to 1 of in-0 were deleted"));

  expire_offsets("receiver");  // after a crash
  EXPECT_THAT(note().resume(gaps).error().message(), HasSubstr("would get all records again"));
}

}  // namespace
}  // namespace weir::gaps_test
