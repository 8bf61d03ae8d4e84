#include "tests/event_time/graphs/modes.h"

#include "tests/event_time/graphs/row_json.h"
#include "tests/event_time/graphs/service.h"

#include <weir/runtime/internal/temporary_directory.h>

#include <algorithm>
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
      results.nodes[node] =
          lines_of(graph.nodes[node], written(finished.outputs.at(output_topic(node))));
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
  if (graph.has(Op::kGlobalJoin)) {
    files.emplace_back(Topic<std::string, Row>{kGlobalTopic},
                       write_file(join_path(root, "global.jsonl"), global_rows()), &Row::shop);
  }
  WEIR_TRY_ASSIGN(const FileRun finished,
                  run_files(build_program(graph, run.style).topology, files, options_of(run)));
  return results_of(graph, run, finished);
}

}  // namespace

std::vector<Written> written(const std::vector<FileRun::Output>& outputs) {
  std::vector<Written> records;
  records.reserve(outputs.size());
  for (const FileRun::Output& output : outputs) {
    records.push_back({output.key, output.value, output.timestamp});
  }
  return records;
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
