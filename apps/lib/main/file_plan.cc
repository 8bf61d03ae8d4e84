#include "apps/lib/main/file_plan.h"

#include "apps/lib/main/trial_registry.h"

#include <weir/operators/internal/lanes_settings.h>

#include <algorithm>
#include <utility>

namespace weir::main_program {

Result<FilePlan> plan_files(const std::string& directory, const Topology& topology,
                            const std::vector<InputSource>& sources, AppOptions options,
                            const Selection& selection) {
  if (options.schema_registry == nullptr || is_trial_registry(options.schema_registry.get())) {
    // The schemas of this run are the only ones.
    options.serde_settings.erase("auto.register.schemas");
    options.serde_settings.erase("use.latest.version");
    options.schema_registry =
        options.schema_registry != nullptr ? options.schema_registry : make_memory_registry();
  }
  options.timestamp_unit = "ms";  // SortedInput checks the times, and knows --time-unit
  WEIR_TRY_ASSIGN(Trial trial, Trial::prepare(directory, topology, std::move(options), selection));
  if (trial.topics.has_lanes) {
    const bool has_event_times = std::ranges::any_of(
        trial.topics.inputs, [](const auto& input) { return input.second.has_payload_time; });
    trial.topology = internal::with_lanes_on_files(trial.topology, has_event_times);
  }
  if (sources.empty()) {
    return FilePlan{trial, {trial.topology}};
  }
  internal::RunFacts facts{.shows_stores = !selection.store.empty()};
  for (const InputSource& source : sources) {
    facts.files.insert({source.file.topic,
                        {.is_sorted = !source.file.keeps_order,
                         .has_key_function = source.file.key_of != nullptr,
                         .has_text_keys = source.has_own_key()}});
  }
  internal::ExecutionPlan input = internal::optimize_input(trial.topology, trial.options, facts);
  trial.topology = input.topology;
  if (trial.options.dead_letter_topic.empty()) {
    internal::UserTopics topics = internal::user_topics(trial.topology);
    trial.topics.inputs = std::move(topics.inputs);
    // No task waits for the commits of another, and each would write the changed rows of all tables.
    if (!topics.reads_own_topics && !topics.has_lanes &&
        trial.options.commit_interval_ms == AppOptions().commit_interval_ms) {
      trial.options.commit_interval_ms = trial.options.transaction_timeout_ms / 2;
    }
  }
  return FilePlan{std::move(trial), std::move(input)};
}

}  // namespace weir::main_program
