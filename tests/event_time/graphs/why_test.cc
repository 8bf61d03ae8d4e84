#include "apps/lib/main/replay.h"
#include "tests/event_time/graphs/checks.h"
#include "tests/event_time/graphs/generator.h"
#include "tests/event_time/graphs/reference.h"
#include "tests/event_time/graphs/row_json.h"
#include "tests/event_time/graphs/service.h"

#include <weir/runtime/internal/temporary_directory.h>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <set>

// The changes that --why lists, against those of the reference.
namespace weir::test::graphs::why_test {
namespace {

using Kind = internal::TraceCause::Kind;

constexpr std::size_t kUsualSeeds = 24;

struct Change {
  std::string row;  // its key, with the window
  std::optional<std::string> before;
  std::optional<std::string> after;
  Kind kind = Kind::kRecord;
  Moment input = {};  // of a record
};
using Changes = std::map<std::string, std::vector<Change>>;  // by store

Moment moment_of(const Row& input) {
  const std::int64_t micros = input.at.time_since_epoch().count();
  return {micros / 1000, static_cast<int>(micros % 1000)};
}

Result<Changes> trace(const Graph& graph, const Run& run, const std::string& key) {
  const Topology topology = build_program(graph, run.style).topology;
  Service stored(graph, run, topology);
  WEIR_TRY(stored.store_only());
  internal::TemporaryDirectory directory;
  WEIR_TRY_ASSIGN(const std::string path, directory.create("weir-graphs"));
  WEIR_TRY_ASSIGN(const auto replay,
                  main_program::Replay::prepare(path, topology, {.application_id = kApplicationId},
                                                {.selection = {.why = key}, .runs_lanes = true}));
  const cli::Notices notices([](const std::string& /*text*/) {});
  WEIR_TRY(replay->open(stored.log(), notices));
  WEIR_TRY_ASSIGN(const main_program::OrderedRun finished, replay->show_selection(notices));
  WEIR_TRY(Status(finished.failure));
  Changes changes;
  WEIR_TRY(finished.history->drain(
      [&](const internal::TraceEvent& event, const main_program::CauseRecord& record) {
        Change change{std::string(event.key), event.before.to_owned(), event.after.to_owned(),
                      event.cause.kind};
        if (event.cause.kind == Kind::kRecord) {
          change.input = moment_of(Serde<Row>::read(record.json).value());
        }
        changes[event.drop_reason.empty() ? event.rows.name : "dropped"].push_back(change);
        return true;
      }));
  return changes;
}

bool has_upstream(const Graph& graph, std::size_t index, const std::set<Op>& ops) {
  return std::ranges::any_of(graph.nodes[index].inputs, [&](std::size_t input) {
    const Node& node = graph.nodes[input];
    return ops.contains(node.op) ||
           (node.has_windows() && node.emission == Emission::kSuppressed) ||
           has_upstream(graph, input, ops);
  });
}

// The reference knows when a record that was held is released, but not which one it was.
bool follows_buffer(const Graph& graph, std::size_t index) {
  return has_upstream(graph, index,
                      {Op::kInTimeOrder, Op::kAsofJoin, Op::kVersionedJoin, Op::kSuppress});
}

std::string cause_text(bool is_record, Moment input) {
  return is_record ? fmt::format("input {}.{:03}", input.clock - kOrigin, input.micros) : "time";
}

// The updates of a node's store; nullopt if the reference does not determine them.
std::optional<Events> updates_of(const Graph& graph, std::size_t index, const Outputs& outputs) {
  const Node& node = graph.nodes[index];
  Output output = outputs[index];
  if ((node.op == Op::kWindow || node.op == Op::kWindowCogroup) && node.is_aligned()) {
    Graph eager = graph;
    eager.nodes[index].emission = Emission::kEveryUpdate;
    output =
        interpret_next(eager, timings_of(graph)[index],
                       {outputs.begin(), outputs.begin() + static_cast<std::ptrdiff_t>(index)});
  } else if (node.op != Op::kTableSource && node.op != Op::kToTable && node.op != Op::kAggregate &&
             node.op != Op::kCogroup) {
    return std::nullopt;
  }
  return output.certainty == Certainty::kEverything ? std::optional(output.events) : std::nullopt;
}

MaybeRow value_of(const Node& node, const Change& change) {
  if (!change.after.has_value()) {
    return std::nullopt;
  }
  const bool is_count = (node.fold == Fold::kCount || node.fold == Fold::kCountDistinct) &&
                        (node.op == Op::kAggregate || node.op == Op::kWindow);
  const Row row = is_count ? row_of(Serde<Number>::read(*change.after).value())
                           : Serde<Row>::read(*change.after).value();
  return node.has_windows() ? tagged(row, Serde<Windowed<std::string>>::read(change.row)->start)
                            : row;
}

// A line for each change. The reference tells a window only through its values, so each of those
// counts once, and one record may change its windows in any order.
class Trace {
 public:
  explicit Trace(const Node& node) : node_(node) {}

  void add(const MaybeRow& value, const std::string& cause) {
    const std::string text = value.has_value() ? text_of(*value) : "-";
    if (node_.has_windows() ? seen_.insert(text).second : std::exchange(last_, text) != text) {
      lines_.push_back(cause + " " + text);
    }
  }
  std::vector<std::string> lines() {
    if (node_.has_windows()) {
      std::ranges::sort(lines_);
    }
    return lines_;
  }

 private:
  const Node& node_;
  std::vector<std::string> lines_;
  std::set<std::string> seen_;
  std::string last_ = "-";
};

std::string check_continuity(const Changes& changes) {
  for (const auto& [store, of_store] : changes) {
    std::map<std::string, std::optional<std::string>> rows;
    for (const Change& change : of_store) {
      // A join keeps several rows of one key and time.
      if (store == "dropped" || (std::exchange(rows[change.row], change.after) != change.before &&
                                 change.before.has_value())) {
        return fmt::format("in {}, an old value is not the previous new one", store);
      }
    }
  }
  return {};
}

struct Compared {
  std::size_t changes = 0;
  std::size_t by_time = 0;
};

Trace expected_trace(const Node& node, const Events& events, const std::string& key,
                     bool knows_causes, Compared& compared) {
  Trace expected(node);
  for (const Event& event : events) {
    const bool is_record = event.moment.micros != Moment::kRelease && !event.is_from_timer;
    if (event.key == key) {
      expected.add(event.value, knows_causes ? cause_text(is_record, event.moment) : "");
      compared.by_time += knows_causes && !is_record ? 1 : 0;
    }
  }
  return expected;
}

Result<std::string> check_why(const Graph& graph, const Run& run, Compared& compared) {
  const Outputs outputs = interpret(graph);
  std::map<std::size_t, Events> updates;
  std::vector<std::string> keys;
  for (std::size_t index = 0; index < graph.nodes.size(); ++index) {
    updates[index] = updates_of(graph, index, outputs).value_or(Events());
    std::ranges::transform(updates[index], std::back_inserter(keys), &Event::key);
  }
  const std::string key = keys.empty() ? user_name(0) : keys[run.seed % keys.size()];
  WEIR_TRY_ASSIGN(Changes changes, trace(graph, run, key));
  for (const auto& [index, events] : updates) {
    const Node& node = graph.nodes[index];
    const bool knows_causes = !follows_buffer(graph, index);
    Trace expected = expected_trace(node, events, key, knows_causes, compared);
    Trace actual(node);
    for (const Change& change :
         events.empty() ? std::vector<Change>() : changes[fmt::format("n{}", index)]) {
      actual.add(value_of(node, change),
                 knows_causes ? cause_text(change.kind == Kind::kRecord, change.input) : "");
    }
    compared.changes += expected.lines().size();
    if (expected.lines() != actual.lines()) {
      return fmt::format("key {} of node {} has the changes\n{}\ninstead of\n{}", key, index,
                         fmt::join(actual.lines(), "\n"), fmt::join(expected.lines(), "\n"));
    }
  }
  return check_continuity(changes);
}

TEST(GraphWhy, ListsTheChangesOfTheReferenceWithTheirCauses) {
  Compared compared;
  Checker checker(
      [&](const Graph& graph, const auto& run) { return check_why(graph, run, compared); });
  std::vector<std::uint64_t> seeds = selected_seeds(kUsualSeeds, 2000);
  if (seeds.size() == kUsualSeeds) {
    seeds.push_back(238);  // its key is in a broadcast table, of which each task has a copy
  }
  for (const std::uint64_t seed : seeds) {
    checker.expect_to_pass(generate_graph(seed), draw_run(seed, Mode::kReplay));
  }
  checker.expect_few_excuses();
  if (seeds.size() >= kUsualSeeds) {
    EXPECT_GT(compared.changes, seeds.size());
    EXPECT_GT(compared.by_time, 0U);
  }
}

}  // namespace
}  // namespace weir::test::graphs::why_test
