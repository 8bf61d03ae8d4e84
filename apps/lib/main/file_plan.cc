#include "apps/lib/main/file_plan.h"

#include <algorithm>
#include <ranges>
#include <utility>

namespace weir::main_program {
namespace {

// The time of each task ends at its own last record, which shows in its stores, and in a
// record that gets that time for its own.
void divide_by_key(FilePlan& plan, const std::string& input, const Selection& selection) {
  std::optional<internal::KeyedInput> keyed =
      internal::with_keyed_input(plan.trial.topology, input);
  if (!keyed.has_value() || !selection.store.empty() ||
      error_policies_of(plan.trial.options).invalid_timestamp ==
          InvalidTimestamp::kUsePartitionTime ||
      !internal::user_topics(internal::with_packed_rows(keyed->topology, input))
           .inputs.at(input)
           .has_packed_rows) {
    return;
  }
  plan.trial.topology = std::move(keyed->topology);
  plan.partitioning = {std::move(keyed->key_of),
                       static_cast<std::int32_t>(plan.trial.options.num_stream_threads)};
}

void avoid_repartitions(FilePlan& plan, const std::vector<InputSource>& sources,
                        const Selection& selection) {
  if (plan.trial.topics.has_rejoining_branches ||
      std::ranges::any_of(sources,
                          [](const InputSource& source) { return source.file.keeps_order; })) {
    return;
  }
  if (plan.trial.options.num_stream_threads > 1) {
    if (std::ranges::any_of(
            sources, [](const InputSource& source) { return source.file.key_of != nullptr; })) {
      return;
    }
    divide_by_key(plan, sources.front().file.topic, selection);
    if (plan.partitioning.has_value() ||
        !internal::repartitions_only_to_count(plan.trial.topology)) {
      return;
    }
  }
  if (std::optional<Topology> direct =
          internal::with_handovers(plan.trial.topology, sources.front().file.topic, true)) {
    plan.trial.topology = *std::move(direct);
    plan.partitioning.emplace();
  }
}

// The program's own key function takes the text of a line.
void pack_rows(Trial& trial, const std::vector<InputSource>& sources) {
  for (const std::string& input : std::views::keys(trial.topics.inputs)) {
    if (std::ranges::none_of(sources, [&](const InputSource& source) {
          return source.file.topic == input && source.has_own_key();
        })) {
      trial.topology = internal::with_packed_rows(trial.topology, input);
    }
  }
}

}  // namespace

FilePlan FilePlan::choose(Trial trial, const std::vector<InputSource>& sources,
                          const Selection& selection) {
  FilePlan plan{std::move(trial)};
  AppOptions& options = plan.trial.options;
  // A dead letter holds the record that its task read.
  if (sources.empty() || !options.dead_letter_topic.empty()) {
    return plan;
  }
  avoid_repartitions(plan, sources, selection);
  pack_rows(plan.trial, sources);
  internal::UserTopics topics = internal::user_topics(plan.trial.topology);
  plan.trial.topics.inputs = std::move(topics.inputs);
  // No task waits for the commits of another, and each would write the changed rows of all tables.
  if (!topics.reads_own_topics && !topics.has_lanes &&
      options.commit_interval_ms == AppOptions().commit_interval_ms) {
    options.commit_interval_ms = options.transaction_timeout_ms / 2;
  }
  return plan;
}

}  // namespace weir::main_program
