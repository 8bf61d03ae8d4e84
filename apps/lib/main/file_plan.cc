#include "apps/lib/main/file_plan.h"

#include <algorithm>
#include <ranges>
#include <utility>

namespace weir::main_program {
namespace {

using internal::Pass;

// Each pass changes the plan and returns nothing, or returns why it does not apply.
using Obstacle = std::optional<std::string>;

// What keeps the rows of these files from reaching their operators without a repartition.
Obstacle needs_repartitions(const Trial& trial, const std::vector<InputSource>& sources) {
  if (trial.topics.has_rejoining_branches) {
    return "branches rejoin behind a repartition";
  }
  if (std::ranges::any_of(sources,
                          [](const InputSource& source) { return source.file.keeps_order; })) {
    return "the rows are not sorted by time";
  }
  if (trial.options.num_stream_threads > 1 &&
      std::ranges::any_of(
          sources, [](const InputSource& source) { return source.file.key_of != nullptr; })) {
    return "the threads get the rows by the program's own key function";
  }
  return {};
}

// The time of each task ends at its own last record, which shows in its stores, and in a
// record that gets that time for its own.
Obstacle divide_by_key(FilePlan& plan, const std::vector<InputSource>& sources,
                       const Selection& selection) {
  const AppOptions& options = plan.trial.options;
  if (options.num_stream_threads == 1) {
    return "there is one thread";
  }
  if (Obstacle obstacle = needs_repartitions(plan.trial, sources)) {
    return obstacle;
  }
  if (!selection.store.empty() ||
      error_policies_of(options).invalid_timestamp == InvalidTimestamp::kUsePartitionTime) {
    return "the results would show the time of each thread";
  }
  const std::string& input = sources.front().file.topic;
  std::optional<internal::KeyedInput> keyed =
      internal::with_keyed_input(plan.trial.topology, input);
  if (!keyed.has_value()) {
    return "the program does not begin with group_by() of a member, or its keys affect each other";
  }
  if (!options.passes.has(Pass::kPackedRows) ||
      !internal::user_topics(internal::with_packed_rows(keyed->topology, input))
           .inputs.at(input)
           .has_packed_rows) {
    return "the rows are not packed";
  }
  plan.trial.topology = std::move(keyed->topology);
  plan.partitioning = {std::move(keyed->key_of),
                       static_cast<std::int32_t>(options.num_stream_threads)};
  return {};
}

Obstacle call_directly(FilePlan& plan, const std::vector<InputSource>& sources) {
  if (plan.partitioning.has_value()) {
    return "the input is divided by key instead";
  }
  if (Obstacle obstacle = needs_repartitions(plan.trial, sources)) {
    return obstacle;
  }
  if (plan.trial.options.num_stream_threads > 1 &&
      !internal::repartitions_only_to_count(plan.trial.topology)) {
    return "the threads share the work behind a repartition";
  }
  std::optional<Topology> direct =
      internal::with_handovers(plan.trial.topology, sources.front().file.topic, true);
  if (!direct.has_value()) {
    return "no repartition follows a single input through stateless operators alone";
  }
  plan.trial.topology = *std::move(direct);
  plan.partitioning.emplace();
  return {};
}

Obstacle pack_rows(Trial& trial, const std::string& input,
                   const std::vector<InputSource>& sources) {
  if (std::ranges::any_of(sources, [&](const InputSource& source) {
        return source.file.topic == input && source.has_own_key();
      })) {
    return "the program's own key function takes the text of a row";
  }
  trial.topology = internal::with_packed_rows(trial.topology, input);
  if (!internal::user_topics(trial.topology).inputs.at(input).has_packed_rows) {
    return "its type cannot be packed, or an operator keeps the text of its rows";
  }
  return {};
}

template <class Apply>
void run_pass(FilePlan& plan, internal::PassChoice choice, Apply apply) {
  Obstacle obstacle;
  if (!plan.trial.options.passes.has(choice.pass)) {
    obstacle = "it is turned off";
  } else if (!plan.trial.options.dead_letter_topic.empty()) {
    obstacle = "a dead letter holds the record that its task has read";
  } else {
    obstacle = apply();
  }
  choice.is_taken = !obstacle.has_value();
  choice.reason = obstacle.value_or(choice.reason);
  plan.choices.push_back(std::move(choice));
}

}  // namespace

FilePlan FilePlan::choose(Trial trial, const std::vector<InputSource>& sources,
                          const Selection& selection) {
  FilePlan plan{std::move(trial)};
  if (sources.empty()) {
    return plan;
  }
  run_pass(plan, {Pass::kKeyedInput, "", true, "each thread reads the rows of its own keys"},
           [&] { return divide_by_key(plan, sources, selection); });
  run_pass(plan, {Pass::kDirectCalls, "", true, "one task reads the sorted input"},
           [&] { return call_directly(plan, sources); });
  for (const std::string& input : std::views::keys(plan.trial.topics.inputs)) {
    run_pass(plan, {Pass::kPackedRows, input, true, "each row is parsed once"},
             [&] { return pack_rows(plan.trial, input, sources); });
  }
  AppOptions& options = plan.trial.options;
  if (!options.dead_letter_topic.empty()) {
    return plan;
  }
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
