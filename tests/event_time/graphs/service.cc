#include "tests/event_time/graphs/service.h"

#include "tests/event_time/graphs/row_json.h"

#include <algorithm>
#include <iterator>

namespace weir::test::graphs {
namespace {

std::string bytes_of(const Row& row) {
  std::string bytes;
  Serde<Row>::write(row, bytes);
  return bytes;
}

// Such instances also die inside their calls to the log.
bool is_interrupted(const Run& run) {
  return run.has_crashes && run.seed % 3 == 0;
}

}  // namespace

Service::Service(const Graph& graph, const Run& run, const Topology& topology)
    : graph_(graph),
      run_(run),
      rng_(run.seed),
      deployment_({.seed = run.seed,
                   .has_threads = run.mode == Mode::kReplay,
                   .is_uneven = true,
                   .is_interrupted = is_interrupted(run),
                   .passes = run.passes},
                  [topology] { return topology; }),
      topics_(deployment_.log()) {
  // After a crash, at-least-once output would repeat records, and functions would fold them again.
  const bool is_exactly_once =
      run.has_crashes || run.instances > 1 || run.has_visitors || rng_.chance(1, 2);
  settings_ = {{"application.id", kApplicationId},
               {"processing.guarantee", is_exactly_once ? "exactly_once_v2" : "at_least_once"},
               {"num.stream.threads", std::to_string(run.threads)},
               {"poll.ms", "10"},
               {"commit.interval.ms", std::to_string(rng_.between(1, 200))}};
  if (rng_.chance(1, 2)) {
    settings_["buffered.records.per.partition"] = std::to_string(rng_.between(1, 50));
  }
  if (rng_.chance(1, 12)) {  // stores evict, and releases take several commits
    settings_["weir.memory.max.bytes"] = std::to_string(4096U << rng_.below(3));
  }
  if (rng_.chance(1, 6)) {
    settings_["statestore.cache.max.bytes"] = "0";
  }
}

Status Service::store_only() {
  WEIR_TRY(create_topics());
  return store_until(graph_.inputs.size());
}

Status Service::run() {
  const std::size_t total = graph_.inputs.size();
  WEIR_TRY(run_.has_live_input ? create_topics() : store_only());
  WEIR_TRY(start_instances());
  while (stored_ < total) {
    WEIR_TRY(store_until(std::min(total, stored_ + 1 + rng_.below(1 + (total / 4)))));
    WEIR_TRY(deployment_.step(rng_.between(0, 10)));
    WEIR_TRY(rng_.chance(1, 6) ? disturb() : Status());
  }
  for (std::int64_t left = rng_.between(1, 2); left > 0; --left) {
    WEIR_TRY(deployment_.step(rng_.between(2, 25)));
    WEIR_TRY(disturb());
  }
  WEIR_TRY(rng_.chance(1, 2) ? deployment_.drain() : Status());
  while (deployment_.instances().size() > 1) {
    WEIR_TRY(end(std::string(deployment_.instances().rbegin()->first)));
  }
  WEIR_TRY(deployment_.finish_input());
  const std::string last = deployment_.instances().begin()->first;
  count_drops(last);
  WEIR_TRY(deployment_.stop(last));
  return deployment_.await_departures();
}

Result<Results> Service::results() {
  Results results{.nodes = {}, .dropped = dropped_};
  for (std::size_t node = 0; node < graph_.nodes.size(); ++node) {
    if (is_written(graph_, run_.style, node)) {
      WEIR_TRY_ASSIGN(const auto records, topics_.read(output_topic(node)));
      results.nodes[node] = lines_of(graph_.nodes[node], records);
    }
  }
  return results;
}

Status Service::create_topics() {
  for (std::size_t node = 0; node < graph_.nodes.size(); ++node) {
    if (graph_.nodes[node].is_source()) {
      WEIR_TRY(topics_.create(input_topic(node), run_.partitions));
    }
    WEIR_TRY(is_written(graph_, run_.style, node) ? topics_.create(output_topic(node), 1)
                                                  : Status());
  }
  WEIR_TRY(topics_.create(kLateTopic, 1));
  WEIR_TRY(topics_.create(kGlobalTopic, 2));
  for (const Row& row : global_rows()) {
    WEIR_TRY(topics_.send(kGlobalTopic, row.shop, bytes_of(row), kOrigin));
  }
  return topics_.flush();
}

// No instance runs in between, so the records become visible together. Their timestamps in the log
// are those of the writes, which say nothing about their event times.
Status Service::store_until(std::size_t end) {
  for (; stored_ < end; ++stored_) {
    const Input& input = graph_.inputs[stored_];
    WEIR_TRY(topics_.send(input_topic(input.source), input.row.user, bytes_of(input.row),
                          event_time::kMidnight));
  }
  return topics_.flush();
}

Status Service::start_instances() {
  for (int index = 0; index < run_.instances; ++index) {
    WEIR_TRY(deployment_.start(std::string(1, static_cast<char>('a' + index)), settings_));
  }
  return {};
}

// An instance ends and returns, or is replaced by one without local state.
Status Service::disturb() {
  if (run_.has_visitors && rng_.chance(1, 2)) {
    WEIR_TRY(deployment_.start("visitor", settings_));
    WEIR_TRY(deployment_.step(rng_.between(5, 120)));
    return end("visitor");
  }
  if (!run_.has_crashes) {
    return {};
  }
  const auto& instances = deployment_.instances();
  const std::string name =
      std::next(instances.begin(), rng_.between(0, std::ssize(instances) - 1))->first;
  if (is_interrupted(run_)) {
    count_drops(name);
    WEIR_TRY(deployment_.interrupt(name, event_time::Deployment::Fate::kDies));
  } else {
    WEIR_TRY(end(name));
  }
  WEIR_TRY(deployment_.step(rng_.between(0, 10)));
  return deployment_.start(rng_.chance(1, 4) ? name + "x" : name, settings_);
}

Status Service::end(const std::string& instance) {
  count_drops(instance);
  if (!run_.has_crashes || rng_.chance(1, 4)) {
    return deployment_.stop(instance);
  }
  deployment_.crash(instance);
  return {};
}

void Service::count_drops(const std::string& instance) {
  for (const MetricSample& sample : deployment_.instances().at(instance).app->metrics().read()) {
    if (sample.name == "weir_operator_dropped_records_total") {
      dropped_ += static_cast<std::uint64_t>(sample.value);
    }
  }
}

}  // namespace weir::test::graphs
