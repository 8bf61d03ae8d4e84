#include "operators/commit/state_directory.h"
#include "operators/upgrade/plan_registry.h"
#include "tests/operators/upgrade/upgrade_world.h"
#include "tests/support/captured_log.h"
#include "tests/support/size_of_run.h"

#include <weir/runtime/rng.h>
#include <weir/state/aggregate_serde.h>
#include <weir/state/json_serde.h>

#include <fmt/format.h>

#include <algorithm>
#include <numeric>
#include <set>

// A column's state belongs to its member, whatever else changes in the list of columns.
namespace weir::column_upgrade_test {

struct Call {
  std::int64_t ms = 0;
  std::int64_t tokens = 0;
};
WEIR_JSON(Call, ms, tokens)

// Each member is set by the column with its first letter.
struct Stats {
  std::int64_t calls = 0;
  std::int64_t different = 0;  // values of ms
  std::int64_t even = 0;       // ones among those
  std::int64_t kinds = 0;      // of tokens
  std::optional<double> ms;
  std::optional<std::int64_t> peak;
  std::optional<double> tokens;
  std::int64_t worst = 0;
};
WEIR_JSON(Stats, calls, different, even, kinds, ms, peak, tokens, worst)

struct Renamed {
  std::optional<double> average;
  std::optional<std::int64_t> highest;
};
WEIR_JSON(Renamed, average, highest)

struct Means {
  double ms = 0;
  double tokens = 0;
};

namespace {

using test::UpgradeWorld;
using ::testing::HasSubstr;
using Text = std::string;
using StatColumns = Columns<Call, Stats>;

enum class Shape : std::uint8_t { kPlain, kWindows, kPreAggregated };

StatColumns with_column(const StatColumns& columns, char letter) {
  const auto is_even = [](const Call& call) { return call.ms % 2 == 0; };
  switch (letter) {
    case 'c':
      return columns.count(&Stats::calls);
    case 'd':
      return columns.count_distinct(&Stats::different, &Call::ms);
    case 'D':  // d and e in one call
      return columns.count_distinct(&Call::ms, {{&Stats::even, is_even}, {&Stats::different}});
    case 'k':
      return columns.count_distinct(&Stats::kinds, &Call::tokens);
    case 'm':
      return columns.mean(&Stats::ms, &Call::ms);
    case 'p':
      return columns.max(&Stats::peak, &Call::ms);
    case 't':
      return columns.mean(&Stats::tokens, &Call::tokens);
    default:
      return columns.max(&Stats::worst, &Call::ms);
  }
}

Topology program(std::string_view letters, Shape shape = Shape::kPlain) {
  StatColumns columns;
  for (const char letter : letters) {
    columns = with_column(columns, letter);
  }
  StreamBuilder builder;
  const auto calls = builder.from(Topic<Text, Call>{"in"});
  if (shape == Shape::kWindows) {
    calls.group_by_key()
        .windowed_by(TimeWindows::tumbling(std::chrono::hours(1), kNoGrace))
        .aggregate({"stats"}, columns);
  } else if (shape == Shape::kPreAggregated) {
    calls.group_by([](const Call& /*call*/) { return Text("k"); })
        .pre_aggregate()
        .aggregate({"stats"}, columns);
  } else {
    calls.group_by_key().aggregate({"stats"}, columns);
  }
  return std::move(builder).build();
}

void send(UpgradeWorld& world, const std::vector<Call>& calls) {
  for (const Call& call : calls) {
    Text value;
    Serde<Call>::write(call, value);
    world.produce(
        "in", 0,
        {{.key = ByteView("k"), .value = ByteView(value), .timestamp = 1000, .headers = {}}});
  }
}

// Processes the input, and returns the bytes of the only row.
Text row_after(UpgradeWorld& world, const Topology& topology, const Text& accepted = "") {
  const std::unique_ptr<App> app = world.create(topology, accepted);
  Text row;
  const Status done = [&]() -> Status {
    WEIR_TRY(app->start());
    WEIR_TRY(drain(world, *app));
    const ReadOnlyByteStore store = app->store_bytes("stats", Duration::zero());
    const auto take = [&row](const auto& found, auto... /*cursor*/) {
      row += found.value;
      return true;
    };
    WEIR_TRY(app->stores().front().schema.is_timed() ? store.scan_timed({}, take)
                                                     : store.scan({}, take));
    return app->stop(std::chrono::seconds(10));
  }();
  return done.ok() ? row : Text(done.error().message());
}

// Each column sees the calls since it was last added.
class Reference {
 public:
  void change_to(Text letters) {
    if (const std::size_t at = letters.find('D'); at != Text::npos) {
      letters.replace(at, 1, "de");
    }
    std::erase_if(seen_,
                  [&](const auto& column) { return letters.find(column.first) == Text::npos; });
    for (const char letter : letters) {
      seen_.try_emplace(letter);
    }
  }
  void add(const std::vector<Call>& calls) {
    for (auto& [letter, seen] : seen_) {
      seen.insert(seen.end(), calls.begin(), calls.end());
    }
  }
  Text row() const {
    std::vector<std::int64_t> evens = values('e', &Call::ms);
    std::erase_if(evens, [](std::int64_t value) { return value % 2 != 0; });
    const std::vector<std::int64_t> peaks = values('p', &Call::ms);
    const Stats stats{.calls = std::ssize(values('c', &Call::ms)),
                      .different = different(values('d', &Call::ms)),
                      .even = different(evens),
                      .kinds = different(values('k', &Call::tokens)),
                      .ms = mean(values('m', &Call::ms)),
                      .peak = peaks.empty() ? std::nullopt : std::optional(std::ranges::max(peaks)),
                      .tokens = mean(values('t', &Call::tokens))};
    Text bytes;
    Serde<Stats>::write(stats, bytes);
    return bytes;
  }

 private:
  std::vector<std::int64_t> values(char letter, std::int64_t Call::* member) const {
    std::vector<std::int64_t> all;
    if (seen_.contains(letter)) {
      std::ranges::transform(seen_.at(letter), std::back_inserter(all), member);
    }
    return all;
  }
  static std::int64_t different(const std::vector<std::int64_t>& all) {
    return std::ssize(std::set(all.begin(), all.end()));
  }
  static std::optional<double> mean(const std::vector<std::int64_t>& all) {
    const auto sum = static_cast<double>(std::accumulate(all.begin(), all.end(), std::int64_t{0}));
    return all.empty() ? std::nullopt : std::optional(sum / static_cast<double>(all.size()));
  }

  std::map<char, std::vector<Call>> seen_;
};

// Adds or removes one column, and shuffles all of them.
Text changed(Text letters, Rng& rng) {
  const char letter = "cdDkmpt"[rng.below(7)];
  if (std::erase(letters, letter) == 0 || letters.empty()) {
    std::erase(letters, letter == 'd' ? 'D' : letter);
    std::erase(letters, letter == 'D' ? 'd' : letter);
    letters += letter;
  }
  for (std::size_t i = letters.size(); i > 1; --i) {
    std::swap(letters[i - 1], letters[rng.below(i)]);
  }
  return letters;
}

TEST(ColumnUpgrades, KeepTheStateOfEachMemberThroughRandomChanges) {
  const std::uint64_t first = testing::seed_of_run();
  for (std::uint64_t seed = first; seed < first + testing::rounds<std::uint64_t>(12, 600); ++seed) {
    Rng rng(seed);
    const auto shape = static_cast<Shape>(seed % 3);
    UpgradeWorld world;
    world.store_mode = seed % 2 == 0 ? "hot" : "memory";
    Reference reference;
    Text letters = "c";
    for (int round = 0; round < 10; ++round) {
      const std::vector<Call> calls{{rng.between(1, 6), rng.between(100, 103)},
                                    {rng.between(1, 6), rng.between(100, 103)}};
      reference.change_to(letters);
      reference.add(calls);
      send(world, calls);
      ASSERT_EQ(row_after(world, program(letters, shape), "loss:stats"), reference.row())
          << "seed " << seed << ", columns " << letters;
      letters = changed(letters, rng);
    }
  }
}

// Ends the first start of the second program at each call of the log in turn.
void expect_resumable(const Text& first, const Text& second, Shape shape) {
  const std::vector<Call> earlier{{2, 100}, {3, 2}, {4, 3}};
  const std::vector<Call> later{{2, 3}, {100, 7}};
  Reference reference;
  reference.change_to(first);
  reference.add(earlier);
  reference.change_to(second);
  reference.add(later);
  bool has_started = false;
  for (std::uint64_t call = 0; !has_started; ++call) {
    UpgradeWorld world;
    world.store_mode = "memory";
    send(world, earlier);
    row_after(world, program(first, shape));
    test::DyingBackend dying(world.memory);
    dying.die_at(call);
    world.backend = &dying;
    has_started = world.create(program(second, shape), "loss:stats")->start().ok();
    world.backend = &world.memory;
    send(world, later);
    ASSERT_EQ(row_after(world, program(second, shape), "loss:stats"), reference.row())
        << "call " << call;
  }
}

TEST(ColumnUpgrades, ContinueAfterACrashAtAnyStep) {
  expect_resumable("cdkmt", "tmpkD", Shape::kWindows);
  expect_resumable("c", "mcd", Shape::kPlain);
  expect_resumable("c", "mcd", Shape::kWindows);
}

TEST(ColumnUpgrades, RefuseThePreviousProgramOnceTheyHaveBegun) {
  std::set<Text> outcomes;
  for (std::uint64_t call = 0; call < 40; ++call) {
    UpgradeWorld world;
    world.store_mode = "memory";
    send(world, {{10, 1000}});
    const Text row = row_after(world, program("mt"));
    test::DyingBackend dying(world.memory);
    dying.die_at(call);
    world.backend = &dying;
    world.create(program("tm"))->start().ignore("the log may fail");
    world.backend = &world.memory;
    send(world, {{10, 1000}});
    const Text next = row_after(world, program("mt"));
    outcomes.insert(next.find("change of its columns was interrupted") == Text::npos ? next
                                                                                     : "refused");
    outcomes.erase(row);
  }
  EXPECT_THAT(outcomes, ::testing::ElementsAre("refused"));
}

TEST(ColumnUpgrades, FollowThePositionsOfAPlainStruct) {
  const auto means = [](bool is_swapped) {
    const Columns<Call, Means> none;
    StreamBuilder builder;
    builder.from(Topic<Text, Call>{"in"})
        .group_by_key()
        .aggregate({"stats"},
                   is_swapped
                       ? none.mean(&Means::tokens, &Call::tokens).mean(&Means::ms, &Call::ms)
                       : none.mean(&Means::ms, &Call::ms).mean(&Means::tokens, &Call::tokens));
    return std::move(builder).build();
  };
  UpgradeWorld world;
  send(world, {{10, 1000}, {10, 1000}, {10, 1000}});
  row_after(world, means(false));
  send(world, {{10, 1000}});
  const Means row = Serde<Means>::read(row_after(world, means(true))).value();
  EXPECT_EQ(row.ms, 10);
  EXPECT_EQ(row.tokens, 1000);
}

TEST(ColumnUpgrades, RefuseWhatWouldBeWrongOrAmbiguous) {
  UpgradeWorld world;
  send(world, {{-10, 1000}});
  row_after(world, program("cm"));
  EXPECT_THAT(world.refusal(program("cmw")),
              HasSubstr("max(worst) would take the default of its member"));
  EXPECT_THAT(world.refusal(program("ct")), HasSubstr("mean(ms) is gone and mean(tokens) is new"));
  EXPECT_THAT(row_after(world, program("ct"), "keep:stats"), HasSubstr("declare an upgrade"));
}

TEST(ColumnUpgrades, FollowARenamedMemberOnlyWithAnUpgradeAndConsent) {
  StreamBuilder builder;
  builder.from(Topic<Text, Call>{"in"})
      .group_by_key()
      .aggregate({"stats"}, Columns<Call, Renamed>()
                                .mean(&Renamed::average, &Call::ms)
                                .max(&Renamed::highest, &Call::ms));
  builder.upgrade<Stats>(KvStore<Text, Renamed>{"stats"},
                         [](const Stats& old) { return Renamed{old.ms, old.peak}; });
  const Topology renamed = std::move(builder).build();
  UpgradeWorld world;
  send(world, {{30, 0}});
  row_after(world, program("mp"));
  EXPECT_THAT(world.refusal(renamed), HasSubstr("is gone and"));
  send(world, {{10, 0}});
  EXPECT_EQ(row_after(world, renamed, "keep:stats"), R"({"average":20.0,"highest":30})");
}

TEST(ColumnUpgrades, RefuseANewColumnUntilItsGapIsAccepted) {
  UpgradeWorld world;
  send(world, {{1, 0}, {2, 0}});
  row_after(world, program("c"));
  send(world, {{4, 0}});
  for (const char* const letters : {"cp", "cm", "cd"}) {
    EXPECT_THAT(world.refusal(program(letters)),
                HasSubstr("of store stats would omit the records of in-0 before offset 2"));
    EXPECT_EQ(world.remedy(program(letters)), "loss:stats");
  }
  EXPECT_THAT(row_after(world, program("cm"), "loss:stats"), HasSubstr(R"("ms":4.0)"));
  send(world, {{8, 0}});
  EXPECT_THAT(row_after(world, program("cm")), HasSubstr(R"("ms":6.0)"));
}

TEST(ColumnUpgrades, WarnOfColumnsThatAreDeleted) {
  UpgradeWorld world;
  send(world, {{10, 1000}});
  row_after(world, program("cm"));
  const testing::CapturedLog log;
  row_after(world, program("cp"), "loss:stats");
  EXPECT_THAT(log.text(), HasSubstr(R"x(store=stats removed="mean(ms)")x"));
  EXPECT_FALSE(world.memory.admin().describe_topic("wc-stats-columns-changelog").ok());
}

// Version 0.5 recorded the kinds of the columns, but not their members.
void forget_members(UpgradeWorld& world) {
  internal::RecordedPlan plan = internal::read_plan_file(world.files, "/state/wc").value().value();
  for (auto& store : plan.stores) {
    store.column_members.clear();
  }
  ASSERT_TRUE(replace_file(world.files, "/state/wc/plan.binpb", encode_recorded_plan(plan)).ok());
  ASSERT_TRUE(world.memory.admin().delete_topic(internal::kPlansTopic).ok());
}

TEST(ColumnUpgrades, WarnOnceIfColumnsOfVersion05CouldHaveChangedPlaces) {
  const auto warns = [](UpgradeWorld& world, std::string_view letters) {
    const testing::CapturedLog log;
    row_after(world, program(letters));
    return log.text().find("did not record the members") != Text::npos;
  };
  for (const Text& letters : {Text("mt"), Text("dk"), Text("cm"), Text("pw")}) {
    UpgradeWorld world;
    send(world, {{10, 1000}});
    EXPECT_FALSE(warns(world, letters));
    forget_members(world);
    const Text swapped(letters.rbegin(), letters.rend());
    EXPECT_EQ(warns(world, swapped), letters == "mt" || letters == "dk") << letters;
    EXPECT_FALSE(warns(world, swapped));
  }
}

TEST(ColumnUpgrades, ContinueTheStoresOfVersion05) {
  UpgradeWorld world;
  Reference reference;
  std::int64_t ms = 1;
  for (const char* const letters : {"cm", "cm", "pmc"}) {
    reference.change_to(letters);
    reference.add({{++ms, 7}});
    send(world, {{ms, 7}});
    EXPECT_EQ(row_after(world, program(letters), "loss:stats"), reference.row());
    forget_members(world);
  }
  EXPECT_THAT(world.refusal(program("ptmc")),
              HasSubstr("Start this version once with the previous columns"));
}

}  // namespace
}  // namespace weir::column_upgrade_test
