#include "tests/event_time/graphs/run.h"

#include <weir/runtime/rng.h>

#include <fmt/format.h>

#include <algorithm>
#include <array>

namespace weir::test::graphs {
namespace {

std::map<std::string, std::string> draw_settings(const Graph& graph, Rng& rng) {
  std::map<std::string, std::string> settings;
  const auto maybe_set = [&](const char* name, std::int64_t value) {
    settings[name] = rng.chance(1, 2) ? std::to_string(value) : "";
  };
  maybe_set("commit.interval.ms", rng.between(graph.has(Op::kLanes) ? 1 : 0, 200));
  maybe_set("weir.checkpoint.interval.ms", rng.between(100, 1000));
  maybe_set("weir.repartition.ahead.max.bytes", rng.between(1024, 4096));
  return settings;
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
  run.is_interrupted = run.has_crashes && run.seed % 3 == 0;
  if (rng.chance(1, 2)) {
    run.passes = rng.chance(1, 3)
                     ? internal::PassSet::none()
                     : internal::PassSet::from_bits(static_cast<std::uint32_t>(rng.next()));
  }
  return run;
}

Run draw_operated_run(const Graph& graph) {
  Rng rng(graph.seed + (1ULL << 40U));
  Run run{.mode = Mode::kService, .has_crashes = true, .seed = rng.next()};
  run.partitions = static_cast<std::int32_t>(rng.between(2, 4));
  run.instances = static_cast<int>(rng.between(1, 3));
  run.has_live_input = rng.chance(1, 2);
  run.has_outage = run.has_live_input && rng.chance(1, 2);
  run.is_interrupted = rng.chance(1, 2);
  run.is_restless = true;
  run.repeats = rng.chance(1, 2) ? Repeats::kAllowed : Repeats::kRefused;
  run.has_sessions = rng.chance(1, 4) && graph.has_record_times;
  // On a shared log, sessions fence each other on threads of their own, so a seed would not repeat.
  run.is_shared = rng.chance(1, 3) && !run.has_sessions && !graph.has(Op::kLanes);
  run.changes_program = rng.chance(1, 3);
  run.style.omits_pre_aggregation =
      run.changes_program && std::ranges::any_of(graph.nodes, can_add_pre_aggregation);
  if (rng.chance(2, 3)) {
    // Without cuts, only a reader that knew the earlier count can keep a key's records together.
    const bool needs_cuts = !run.has_live_input || run.has_sessions;
    run.growth = needs_cuts || rng.chance(2, 3) ? Growth::kOrdered : Growth::kByOtherTools;
    run.splits = rng.chance(1, 2);
  }
  run.settings = draw_settings(graph, rng);
  return run;
}

}  // namespace weir::test::graphs
