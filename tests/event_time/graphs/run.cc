#include "tests/event_time/graphs/run.h"

#include "tests/event_time/graphs/row_json.h"
#include "tests/event_time/graphs/service.h"

#include <weir/runtime/internal/temporary_directory.h>

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <fstream>

namespace weir::test::graphs {
namespace {

AppOptions options_of(const Run& run) {
  AppOptions options{.application_id = kApplicationId};
  options.num_stream_threads = run.threads;
  options.passes = run.passes;
  return options;
}

Results results_of(const Graph& graph, const Run& run, const FileRun& finished) {
  Results results;
  for (std::size_t node = 0; node < graph.nodes.size(); ++node) {
    if (is_written(graph, run.style, node)) {
      results.nodes[node] = lines_of(graph.nodes[node], finished.outputs.at(output_topic(node)));
    }
  }
  for (const auto& [reason, count] : finished.dropped) {
    results.dropped += count;
  }
  return results;
}

// Rows without keys can reach the first operators without being serialized.
bool needs_keys(const Graph& graph, std::size_t source) {
  return graph.nodes[source].is_table() ||
         std::ranges::any_of(graph.nodes, [source](const Node& node) {
           return std::ranges::count(node.inputs, source) > 0 && node.by == By::kKey &&
                  node.op != Op::kWindowOfAll;
         });
}

std::string write_file(const std::string& path, const std::vector<Row>& rows) {
  std::string text;
  for (const Row& row : rows) {
    Serde<Row>::write(row, text);
    text += '\n';
  }
  std::ofstream(path) << text;
  return path;
}

Result<Results> run_on_files(const Graph& graph, const Run& run) {
  internal::TemporaryDirectory directory;
  WEIR_TRY_ASSIGN(const std::string root, directory.create("weir-graphs"));
  std::vector<FileInput> files;
  for (std::size_t node = 0; node < graph.nodes.size() && graph.nodes[node].is_source(); ++node) {
    std::vector<Row> rows;
    for (const Input& input : graph.inputs) {
      if (input.source == node) {
        rows.push_back(input.row);
      }
    }
    const auto topic = Topic<std::string, Row>::named(input_topic(node));
    const std::string path = write_file(join_path(root, input_topic(node) + ".jsonl"), rows);
    files.push_back(needs_keys(graph, node) ? FileInput(topic, path, &Row::user)
                                            : FileInput(topic, path));
  }
  if (std::ranges::count(graph.nodes, Op::kGlobalJoin, &Node::op) > 0) {
    files.emplace_back(Topic<std::string, Row>{kGlobalTopic},
                       write_file(join_path(root, "global.jsonl"), global_rows()), &Row::shop);
  }
  WEIR_TRY_ASSIGN(const FileRun finished,
                  run_files(build_program(graph, run.style).topology, files, options_of(run)));
  return results_of(graph, run, finished);
}

}  // namespace

std::string Run::describe() const {
  constexpr std::array kModes{"files", "a service", "a replay"};
  return fmt::format(
      "{}{}, {} thread(s){}{}{}{}{}{}{}", kModes.at(static_cast<std::size_t>(mode)),
      mode == Mode::kFiles ? "" : fmt::format(", {} partition(s)", partitions), threads,
      instances > 1 ? fmt::format(", {} instances", instances) : "",
      has_live_input ? ", live input" : "", has_crashes ? ", crashes" : "",
      style.names_operators ? ", named" : "", style.writes_only_leaves ? ", only leaves" : "",
      has_visitors ? ", visitors" : "", passes == internal::PassSet() ? "" : ", other passes");
}

Run draw_run(std::uint64_t seed, Mode mode) {
  constexpr std::array kPartitions{1, 4, 4, 16};
  const auto number = static_cast<std::uint64_t>(mode);
  Rng rng(~((seed * 3) + number));
  Run run{.mode = mode,
          .style = {.names_operators = Rng(~seed).chance(1, 2) == (mode == Mode::kService),
                    .writes_only_leaves = rng.chance(1, 4)},
          .partitions = kPartitions.at(rng.below(kPartitions.size())),
          .threads = rng.chance(1, 2) ? 1 : 4,
          .seed = rng.next()};
  if (mode == Mode::kService) {
    run.threads = static_cast<int>(rng.between(1, 3));
    run.instances = static_cast<int>(rng.between(1, 3));
    run.has_live_input = rng.chance(1, 2);
    run.has_crashes = rng.chance(2, 3);
    if (rng.chance(1, 3)) {
      run.threads = run.instances = 1;  // so that it moves between memory and topics
      run.has_visitors = true;
    }
  }
  if (rng.chance(1, 2)) {
    run.passes = rng.chance(1, 3)
                     ? internal::PassSet::none()
                     : internal::PassSet::from_bits(static_cast<std::uint32_t>(rng.next()));
  }
  return run;
}

Result<Results> replay_graph(const Graph& graph, const Run& run, ReplayOptions range) {
  const Topology topology = build_program(graph, run.style).topology;
  Service stored(graph, run, topology);
  WEIR_TRY(stored.store_only());
  range.runs_lanes = true;
  WEIR_TRY_ASSIGN(const FileRun finished,
                  run_replay(topology, stored.log(), options_of(run), range));
  return results_of(graph, run, finished);
}

Result<Results> run_graph(const Graph& graph, const Run& run) {
  if (run.mode == Mode::kFiles) {
    return run_on_files(graph, run);
  }
  if (run.mode == Mode::kReplay) {
    return replay_graph(graph, run, {});
  }
  Service service(graph, run, build_program(graph, run.style).topology);
  WEIR_TRY(service.run());
  return service.results();
}

}  // namespace weir::test::graphs
