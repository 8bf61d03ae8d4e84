#include "operators/task/deleted_ranges.h"
#include "tests/operators/keyed/pipeline_world.h"
#include "tests/support/size_of_run.h"
#include "tests/support/succeeds.h"

#include <weir/operators/testing/topology_test_driver.h>
#include <weir/state/decimal_fmt.h>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <gmock/gmock.h>

#include <array>
#include <deque>
#include <map>
#include <set>
#include <stdexcept>
#include <utility>

// The collections, broadcasts, side outputs and further inputs of keyed functions.
namespace weir::test::keyed_parts_test {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using Driver = testing::TopologyTestDriver;
using testing::succeeds;
using Text = std::string;
using Number = std::int64_t;
using Price = Decimal<1>;
using KeyedParts = EverySchedule;

constexpr MapState<Price, Number> kLevels{"levels"};
constexpr ListState<Number> kQueue{"queue"};
constexpr BroadcastState<Text, Number> kLimits{"limits"};
constexpr SideOutput<Number, Text> kNotes{"notes"};
constexpr Topic<Text, Number> kNumbers{"numbers"};

std::vector<Text> lines(Driver& driver) {
  std::vector<Text> all;
  for (const auto& record : driver.read_all(kTextOutput)) {
    all.push_back(record.key.value_or("") + "=" + record.value.value_or(""));
  }
  return all;
}

Price price_of(Number command) {
  return Price::from_unscaled(((command / 16) % 41) - 20);
}

// Standard containers that do what run_command() does with the stores.
struct Model {
  std::map<Price, Number> levels;
  std::deque<Number> queue;

  Text run(Number command) {
    const Price price = price_of(command);
    std::vector<Price> seen;
    switch (command % 16) {
      case 0:
      case 1:
      case 2:
        levels.erase(price);
        break;
      case 3:
        if (!levels.empty()) {
          levels.erase(command % 32 == 3 ? levels.begin() : std::prev(levels.end()));
        }
        break;
      case 4:
        for (auto at = levels.lower_bound(price); at != levels.end() && seen.size() < 3; ++at) {
          seen.push_back(at->first);
        }
        break;
      case 5:  // it erases what it visits, and adds the next level
        for (auto at = levels.upper_bound(price); at != levels.begin() && seen.size() < 3;) {
          seen.push_back(std::prev(at)->first);
          levels.erase(seen.back());
          levels.emplace(seen.back() - Price::from_unscaled(1), 0);
          at = levels.lower_bound(seen.back());
        }
        break;
      case 6:
        if (command % 160 == 6) {
          levels.clear();
        } else if (!queue.empty()) {
          queue.pop_front();
        }
        break;
      default:
        levels[price] = command;
        queue.push_back(command);
    }
    return fmt::format("{} {} {} [{}] {} {}", levels.size(),
                       levels.empty() ? Price() : levels.begin()->first,
                       levels.empty() ? 0 : levels.rbegin()->second, fmt::join(seen, " "),
                       queue.size(), queue.empty() ? 0 : queue.front());
  }
};

Text run_command(Number command, KeyedMapView<Price, Number> levels, KeyedListView<Number> queue) {
  const Price price = price_of(command);
  std::vector<Price> seen;
  const auto note = [&](Price level, Number /*size*/) {
    seen.push_back(level);
    return seen.size() < 3;
  };
  const auto move_down = [&](Price level, Number size) {
    levels.erase(level);
    if (const Price lower = level - Price::from_unscaled(1); !levels.contains(lower)) {
      levels.put(lower, 0);
    }
    return note(level, size);
  };
  const Number kind = command % 16;
  if (kind <= 2) {
    levels.erase(price);
  } else if (kind == 3) {
    levels.erase(
        (command % 32 == 3 ? levels.first() : levels.last()).value_or(std::pair(0, 0)).first);
  } else if (kind == 4) {
    levels.for_each(note, price);
  } else if (kind == 5) {
    levels.for_each_reverse(move_down, price);
  } else if (kind == 6 && command % 160 == 6) {
    levels.clear();
  } else if (kind == 6) {
    queue.pop_front();
  } else {
    levels.put(price, command);
    queue.push_back(command);
  }
  return fmt::format("{} {} {} [{}] {} {}", levels.size(),
                     levels.first().value_or(std::pair(0, 0)).first,
                     levels.last().value_or(std::pair(0, 0)).second, fmt::join(seen, " "),
                     queue.size(), queue.get(0).value_or(0));
}

// A record fails after its changes if its time is a multiple of 7.
TEST_P(KeyedParts, CollectionsEqualStandardContainersAndForgetFailedCalls) {
  PipelineWorld world(GetParam(), testing::seed_of_run());
  world.settings.processing_exception_handler = "continue";
  std::map<Text, Model> models;
  std::vector<EventInput> inputs;
  std::set<Text> expected;
  for (Timestamp at = PipelineWorld::kStart; inputs.size() < 900; ++at) {
    const Event event{Text(1 + world.rng.below(3), 'k'), world.rng.between(0, 1'000'000), at};
    inputs.push_back({std::to_string(at), event});
    if (at % 7 != 0) {
      expected.insert(
          fmt::format("{}={} {}", event.name, at, models[event.name].run(event.amount)));
    }
  }
  StreamBuilder builder;
  builder.from(kEvents, &Event::at)
      .group_by(&Event::name)
      .process<void, Text>(
          "commands",
          [](const Record<Text, Event>& record, auto& key) {
            key.forward(fmt::format(
                "{} {}", record.timestamp,
                run_command(record.value.amount, key.store(kLevels), key.store(kQueue))));
            if (record.timestamp % 7 == 0) {
              throw std::runtime_error("refused");
            }
          },
          kLevels, kQueue)
      .to(kTextOutput);
  ASSERT_TRUE(succeeds(world.run(std::move(builder).build(), inputs)));
  EXPECT_EQ(world.output(), expected);
}

// The ids come and go beside an old one, in ascending, descending and random order. Some calls fail.
TEST(MapState, FindsItsEntriesAmongManyDeletedOnes) {
  constexpr MapState<Number, Number> kOrders{"orders"};
  StreamBuilder builder;
  builder.from(kNumbers)
      .group_by_key()
      .process<void, Text>(
          "open",
          [kOrders](const Record<Text, Number>& record, auto& key) {
            const auto orders = key.store(kOrders);
            if (!orders.erase(record.value)) {
              orders.put(record.value, 0);
            }
            if (record.timestamp == 2) {
              throw std::runtime_error("refused");
            }
            std::vector<Number> ids;
            orders.for_each([&](Number id, Number /*value*/) { ids.push_back(id); });
            orders.for_each_reverse([&](Number id, Number /*value*/) { ids.push_back(id); });
            key.forward(fmt::format("{}", ids));
          },
          kOrders)
      .to(kTextOutput);
  Driver::Options options;
  options.errors.processing = ErrorResponse::kContinue;
  const testing::CapturedLog log;
  Driver driver(std::move(builder).build(), options);
  Rng rng(testing::seed_of_run());
  std::set<Number> open;
  std::deque<Number> recent;
  const auto toggle = [&](Number id) {
    if (rng.chance(1, 4)) {
      ASSERT_TRUE(succeeds(driver.pipe(kNumbers, "k", id, 2)));
    }
    ASSERT_TRUE(succeeds(driver.pipe(kNumbers, "k", id, 1)));
    if (open.erase(id) == 0) {
      open.insert(id);
    }
    std::vector<Number> ids(open.begin(), open.end());
    ids.insert(ids.end(), open.rbegin(), open.rend());
    ASSERT_THAT(lines(driver), ElementsAre(fmt::format("k={}", ids)));
  };
  toggle(0);
  for (Number i = 1; i < 1200 && !HasFailure(); ++i) {
    const std::array ids{i, -i, rng.between(-1000, 1000)};
    toggle(recent.emplace_back(ids.at(static_cast<std::size_t>(i / 400))));
    for (; std::ssize(recent) > i / 100 % 4; recent.pop_front()) {
      toggle(recent.front());
    }
  }
}

// One old entry, and others that are added and deleted. Every 16th deletion finds its neighbors.
TEST(DeletedRanges, LetAScanPassFewDeletedRows) {
  internal::DeletedRanges ranges;
  const auto key_of = [](int id) { return fmt::format("{:05}", id); };
  for (int id = 1; id < 30'000; ++id) {
    ranges.note_insert(key_of(id));
    ranges.note_delete(key_of(id));
    if (id % 16 == 0) {
      ranges.add(state::KeyRange::after(key_of(0)), state::KeyRange::after(key_of(id)), 16);
    }
  }
  ranges.note_insert(key_of(500));
  for (const bool reverse : {false, true}) {
    std::set<Text> passed;
    state::KeyRange rest{key_of(0), key_of(30'000), reverse};
    for (auto part = ranges.take_part(rest); !part.empty(); part = ranges.take_part(rest)) {
      for (int id = std::stoi(part.from); key_of(id) < part.to; ++id) {
        passed.insert(std::max(key_of(id), part.from));
      }
    }
    EXPECT_THAT(passed, ::testing::IsSupersetOf({key_of(0), key_of(500)}));
    EXPECT_LT(passed.size(), 20U);
  }
}

// The state grows, is only read for a while, and is deleted.
TEST_P(KeyedParts, AStateThatIsHeldAsAnObjectSurvivesCommits) {
  using Amounts = std::map<Number, Number>;
  PipelineWorld world(GetParam(), testing::seed_of_run());
  const auto apply = [](Number amount, std::optional<Amounts>& state) {
    if (amount == 0) {
      state.reset();
    } else if (amount % 2 == 0) {
      ++(state.has_value() ? *state : state.emplace())[amount];
    }
    return fmt::format("{}", fmt::join(state.value_or(Amounts()), ""));
  };
  std::map<Text, std::optional<Amounts>> states;
  std::vector<EventInput> inputs;
  std::set<Text> expected;
  for (Timestamp at = PipelineWorld::kStart; inputs.size() < 900; ++at) {
    const Event event{Text(1 + world.rng.below(3), 'k'), world.rng.between(0, 150), at};
    inputs.push_back({event.name, event});
    expected.insert(
        fmt::format("{}={} {}", event.name, at, apply(event.amount, states[event.name])));
  }
  StreamBuilder builder;
  builder.from(kEvents, &Event::at)
      .group_by_key()
      .process<Amounts, Text>("amounts",
                              [apply](const Record<Text, Event>& record, auto& key) {
                                key.forward(fmt::format("{} {}", record.timestamp,
                                                        apply(record.value.amount, key.state())));
                              })
      .to(kTextOutput);
  ASSERT_TRUE(succeeds(world.run(std::move(builder).build(), inputs)));
  EXPECT_EQ(world.output(), expected);
}

// Each limit has the time of an event, and must precede it.
TEST_P(KeyedParts, ABroadcastReachesAllKeysAtItsTime) {
  PipelineWorld world(GetParam(), testing::seed_of_run());
  std::map<Text, Number> limits;
  std::vector<EventInput> inputs;
  std::set<Text> expected;
  for (Timestamp at = PipelineWorld::kStart; inputs.size() < 300; ++at) {
    if (world.rng.chance(1, 5)) {
      const Event limit{std::to_string(world.rng.below(4)), world.rng.between(0, 3), at};
      inputs.push_back({limit.name, limit, Text(kOtherEvents.name)});
      limits[limit.name] = limit.amount;
      std::erase_if(limits, [](const auto& entry) { return entry.second == 0; });
    }
    inputs.push_back({std::to_string(at), {"", 0, at}});
    expected.insert(fmt::format("{}={}", at, fmt::join(limits, "")));
  }
  StreamBuilder builder;
  const auto rules = builder.from(kOtherEvents, &Event::at).map_values([](const Event& limit) {
    return limit.amount == 0 ? std::nullopt : std::optional(limit.amount);
  });
  builder.from(kEvents, &Event::at)
      .group_by_key()
      .process<void, Text>(
          "checks",
          [](const auto& /*event*/, auto& key) {
            key.forward(fmt::format("{}", fmt::join(key.store(kLimits), "")));
          },
          rules.broadcast(kLimits))
      .to(kTextOutput);
  ASSERT_TRUE(succeeds(world.run(std::move(builder).build(), inputs)));
  EXPECT_EQ(world.output(), expected);
}

// The names of the topics alone would put "events" first.
TEST(KeyedInputs, AnEarlierInputWinsTies) {
  constexpr Topic<Text, Event> kThird{"more"};
  PipelineWorld world;
  world.create("more", 4);
  std::vector<EventInput> inputs;
  for (const char* topic : {"events", "more", "others"}) {
    inputs.push_back({topic, {"key", 0, PipelineWorld::kStart}, topic});
  }
  StreamBuilder builder;
  const auto grouped = [&](Topic<Text, Event> topic) {
    return builder.from(topic, &Event::at).group_by(&Event::name);
  };
  const auto append = [](char mark) {
    return
        [mark](const auto& /*event*/, auto& key) { key.forward(key.state_or_default() += mark); };
  };
  grouped(kOtherEvents)
      .connect(grouped(kThird), grouped(kEvents))
      .process<Text, Text>("marks", append('1'), append('2'), append('3'))
      .to(kTextOutput);
  ASSERT_TRUE(succeeds(world.run(std::move(builder).build(), inputs)));
  EXPECT_THAT(world.output(), ElementsAre("key=1", "key=12", "key=123"));
}

TEST(KeyedInputs, RefuseOneThatIsSortedUnlessAllOthersLoadFirst) {
  StreamBuilder builder;
  const auto ignore = [](const auto& /*record*/, auto& /*key*/) {};
  builder.from(kEvents, &Event::at)
      .group_by_key()
      .in_time_order("sorted", kNoGrace)
      .connect(builder.from(kOtherEvents, &Event::at).group_by_key())
      .process<void, Text>("both", ignore, ignore,
                           builder.from(kNumbers, kLoadFirst).broadcast(kLimits));
  EXPECT_THAT(std::move(builder).build().status().error().message(),
              HasSubstr("does not order two inputs"));
}

TEST(SideOutputs, KeepTheOrderOfTheCallsAndAreDiscardedWithThem) {
  StreamBuilder builder;
  const auto [main, notes] = builder.from(kNumbers).group_by_key().process<void, Text>(
      "both",
      [](const Record<Text, Number>& record, auto& key) {
        key.forward(kNotes, {1, "before"});
        key.forward("main");
        key.forward(kNotes, {2, "after"});
        return record.value < 0 ? Status(Error(Errc::kInvalidRecord, "negative")) : Status();
      },
      kNotes);
  main.merge(notes.select_key([](Number key, const Text&) { return std::to_string(key); }))
      .to(kTextOutput);
  Driver driver(std::move(builder).build(), {.errors = {.processing = ErrorResponse::kContinue}});
  ASSERT_TRUE(succeeds(driver.pipe(kNumbers, "a", -1, 0)));
  EXPECT_THAT(lines(driver), IsEmpty());
  ASSERT_TRUE(succeeds(driver.pipe(kNumbers, "a", 1, 0)));
  EXPECT_THAT(lines(driver), ElementsAre("1=before", "a=main", "2=after"));
}

TEST(KeyedContextParts, NameWhatWasNotPassedToProcess) {
  const auto error_of = [](Number choice) {
    StreamBuilder builder;
    builder.from(kNumbers).group_by_key().process(
        Keyed<Number, Text>{"lacking"}, [](const Record<Text, Number>& record, auto& key) {
          if (record.value == 0) {
            key.store(kLevels).put(1, 1);
          } else if (record.value == 1) {
            key.forward(kNotes, {1, "note"});
          } else if (record.value == 2) {
            key.forward({std::ssize(key.store(kLimits)), ""});
          } else {
            key.forward("value");
          }
        });
    const Status piped = Driver(std::move(builder).build()).pipe(kNumbers, "a", choice, 0);
    return piped.ok() ? "" : piped.error().to_string();
  };
  EXPECT_THAT(error_of(0), HasSubstr("store 'levels', which was not given to process()"));
  EXPECT_THAT(error_of(1), HasSubstr("side output 'notes', which it does not have"));
  EXPECT_THAT(error_of(2), HasSubstr("store 'limits', which was not given to process()"));
  EXPECT_THAT(error_of(3), HasSubstr("call forward({key, value})"));
}

INSTANTIATE_TEST_SUITE_P(Schedules, KeyedParts, kSchedules);

}  // namespace
}  // namespace weir::test::keyed_parts_test
