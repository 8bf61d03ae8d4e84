#include "tests/simulation/program/pipelines.h"

#include "tests/event_time/graphs/deployed.h"
#include "tests/event_time/graphs/generator.h"

#include <map>
#include <utility>
#include <vector>

namespace weir::test::simulation {
namespace {

using graphs::By;
using graphs::Node;
using graphs::Op;
using graphs::Window;

// Two days before a run begins, so that the input is older than a producer's default expiry.
constexpr graphs::Millis kMidnight = 1'699'920'000'000;
// From this number on, the branches of a pipeline rejoin. plan.py has the same constant.
constexpr std::uint64_t kFirstRejoiningPipeline = 1'000'000'000;
constexpr std::uint64_t kSeedsPerNumber = 100;
// Each one adds to the cost of a run.
constexpr std::size_t kRepartitionsMax = 3;

struct Shape {
  std::vector<Node> nodes;
  std::int32_t partitions = 2;
  bool has_cache = false;
};

Node after(std::size_t input, Op op, By by = By::kKey, graphs::Millis size = 0) {
  return {.op = op, .inputs = {input}, .by = by, .size = size, .salt = 1};
}

Node both(std::size_t first, std::size_t second, Op op, graphs::Millis size = 0) {
  return {.op = op, .inputs = {first, second}, .size = size, .advance = size};
}

Node window(std::size_t input, Window kind, graphs::Millis size) {
  Node node = after(input, Op::kWindow, By::kUser, size);
  node.order = graphs::Order::kIsIrrelevant;
  node.window = kind;
  node.advance = kind == Window::kHopping ? size / 2 : size;
  return node;
}

// The scenarios name these, so that a change of the generator does not change what they test.
std::map<std::string, Shape> named_shapes() {
  const Node source;
  Node expiring = after(1, Op::kAggregate, By::kShop);
  expiring.ttl = 27;
  Node counts = window(2, Window::kHopping, 16);
  counts.fold = graphs::Fold::kCount;
  counts.emission = graphs::Emission::kCached;
  return {{"daily_window", {{source, window(0, Window::kCalendar, graphs::kDay)}}},
          {"expiring_fold",
           {{source, after(0, Op::kDistinct, By::kKey, 5), expiring, after(2, Op::kToStream)}, 4}},
          {"fold_and_window",
           {{source, after(0, Op::kAggregate, By::kShop), after(1, Op::kToStream),
             window(2, Window::kSliding, 39)},
            4}},
          {"in_time_order", {{source, after(0, Op::kInTimeOrder, By::kShop)}, 3}},
          {"lanes_and_counts",
           {{source, after(0, Op::kMap, By::kUser), after(1, Op::kLanes), counts}, 3, true}},
          {"lanes_and_daily_window",
           {{source, after(0, Op::kMap, By::kUser), after(1, Op::kLanes),
             window(2, Window::kCalendar, graphs::kDay)},
            2,
            true}},
          {"merged_sessions",
           {{source, source, source, after(0, Op::kRepartition), both(3, 1, Op::kMerge),
             window(4, Window::kSession, 8), after(5, Op::kRepartition), both(6, 2, Op::kMerge)},
            3}},
          {"suppressed_fold",
           {{source, after(0, Op::kDistinct, By::kKey, 5), after(1, Op::kAggregate),
             after(2, Op::kSuppress, By::kKey, 25)}}},
          {"three_joins",
           {{source,
             source,
             source,
             {.op = Op::kTableSource},
             after(0, Op::kRepartition),
             after(1, Op::kRepartition),
             both(4, 5, Op::kStreamJoin, 14),
             after(6, Op::kSelectKey, By::kUser),
             both(7, 2, Op::kStreamJoin, 5),
             both(8, 3, Op::kLookup)},
            3,
            true}},
          {"two_branches",
           {{source, source, after(0, Op::kRepartition), after(0, Op::kRepartition),
             both(2, 3, Op::kMerge), after(4, Op::kRepartition), both(5, 1, Op::kConnect)},
            2,
            true}}};
}

bool is_name(const std::string& text) {
  return text.find_first_not_of("0123456789") != std::string::npos;
}

graphs::Graph graph_of(std::uint64_t seed) {
  return seed >= kFirstRejoiningPipeline * kSeedsPerNumber
             ? graphs::generate_rejoining_graph(seed, kMidnight)
             : graphs::generate_small_graph(seed, kMidnight);
}

// What lanes write directly may repeat under the default guarantee.
bool ends_in_lanes(const graphs::Graph& graph) {
  for (std::size_t node = 0; node < graph.nodes.size(); ++node) {
    if (graph.nodes[node].op == Op::kLanes && graph.is_leaf(node)) {
      return true;
    }
  }
  return false;
}

}  // namespace

std::string find_pipeline(const std::string& number_or_name) {
  if (is_name(number_or_name)) {
    return number_or_name;
  }
  for (std::uint64_t seed = std::stoull(number_or_name) * kSeedsPerNumber;; ++seed) {
    const graphs::Graph graph = graph_of(seed);
    if (!ends_in_lanes(graph) && can_be_deployed(graph, kMidnight) &&
        count_repartitions(graph) <= kRepartitionsMax) {
      return std::to_string(seed);
    }
  }
}

Pipeline pipeline_of(const std::string& id) {
  if (is_name(id)) {
    Shape shape = named_shapes().at(id);
    return {graphs::generate_input(std::move(shape.nodes), 1, kMidnight), shape.partitions,
            shape.has_cache};
  }
  const std::uint64_t seed = std::stoull(id);
  return {graph_of(seed), static_cast<std::int32_t>(2 + (seed % 3)), seed / 3 % 3 != 0};
}

}  // namespace weir::test::simulation
