#include "operators/optimize/direct_calls.h"
#include "operators/optimize/packed_rows.h"
#include "operators/optimize/run_pass.h"

#include <weir/operators/internal/user_topics.h>

#include <algorithm>
#include <ranges>
#include <utility>

namespace weir::internal {
namespace {

// A record that is skipped can advance the time of its own task, but not that of a topic's reader.
bool may_skip_records(const ErrorPolicies& errors) {
  return errors.deserialization != ErrorResponse::kFail ||
         errors.processing != ErrorResponse::kFail || errors.production != ErrorResponse::kFail;
}

class InputPlanner {
 public:
  InputPlanner(const Topology& topology, const AppOptions& options, const RunFacts& facts)
      : plan_{topology},
        options_(options),
        facts_(facts),
        topics_(user_topics(topology)),
        input_(facts.files.empty() ? facts.only_partition : facts.files.begin()->first) {}

  ExecutionPlan run() {
    if (!facts_.files.empty()) {
      pass({Pass::kKeyedInput, "", true, "each thread reads the rows of its own keys"},
           [&] { return divide_by_key(); });
    }
    pass({Pass::kDirectCalls, "", true, "one task reads the input"},
         [&] { return call_directly(); });
    for (const std::string& input : std::views::keys(topics_.inputs)) {
      if (!facts_.files.empty()) {
        pass({Pass::kPackedRows, input, true, "each row is parsed once"},
             [&] { return pack_rows(input); });
      }
    }
    return std::move(plan_);
  }

 private:
  template <class Apply>
  void pass(PassChoice choice, Apply apply) {
    run_pass(plan_, options_, std::move(choice), [&]() -> Obstacle {
      return options_.dead_letter_topic.empty()
                 ? apply()
                 : "a dead letter holds the record that its task has read";
    });
  }

  // What keeps the rows from reaching their operators without a repartition.
  Obstacle needs_repartitions() const {
    const auto files = std::views::values(facts_.files);
    if (topics_.has_rejoining_branches) {
      return "branches rejoin behind a repartition";
    }
    if (input_.empty()) {
      return "the input has several partitions";
    }
    if (files.empty() && may_skip_records(error_policies_of(options_))) {
      return "an error policy skips records";
    }
    if (!std::ranges::all_of(files, &RunFacts::File::is_sorted)) {
      return "the rows are not sorted by time";
    }
    if (options_.num_stream_threads > 1 &&
        std::ranges::any_of(files, &RunFacts::File::has_key_function)) {
      return "the threads get the rows by the program's own key function";
    }
    return {};
  }

  // The time of each task ends at its own last record, which shows in its stores, and in a
  // record that gets that time for its own.
  Obstacle divide_by_key() {
    if (options_.num_stream_threads == 1) {
      return "there is one thread";
    }
    if (Obstacle obstacle = needs_repartitions()) {
      return obstacle;
    }
    if (facts_.shows_stores ||
        error_policies_of(options_).invalid_timestamp == InvalidTimestamp::kUsePartitionTime) {
      return "the results would show the time of each thread";
    }
    std::optional<KeyedInput> keyed = with_keyed_input(plan_.topology, input_);
    if (!keyed.has_value()) {
      return "the program does not begin with group_by() of a member, or its keys affect each "
             "other";
    }
    if (!options_.passes.has(Pass::kPackedRows) ||
        !with_packed_rows(keyed->topology, input_).has_value()) {
      return "the rows are not packed";
    }
    plan_.topology = std::move(keyed->topology);
    plan_.key_of = std::move(keyed->key_of);
    plan_.partitions = static_cast<std::int32_t>(options_.num_stream_threads);
    return {};
  }

  Obstacle call_directly() {
    if (plan_.partitions != 0) {
      return "the input is divided by key instead";
    }
    if (Obstacle obstacle = needs_repartitions()) {
      return obstacle;
    }
    if (options_.num_stream_threads > 1 && !repartitions_only_to_count(plan_.topology)) {
      return "the threads share the work behind a repartition";
    }
    std::optional<Topology> direct = with_handovers(plan_.topology, input_, !facts_.files.empty());
    if (!direct.has_value()) {
      return "no repartition follows a single input through stateless operators alone";
    }
    plan_.topology = *std::move(direct);
    plan_.partitions = 1;
    return {};
  }

  Obstacle pack_rows(const std::string& input) {
    if (std::ranges::any_of(facts_.files, [&](const auto& file) {
          return file.first == input && file.second.has_text_keys;
        })) {
      return "the program's own key function takes the text of a row";
    }
    std::optional<Topology> packed = with_packed_rows(plan_.topology, input);
    if (!packed.has_value()) {
      return "its type cannot be packed, or an operator keeps the text of its rows";
    }
    plan_.topology = *std::move(packed);
    return {};
  }

  ExecutionPlan plan_;
  const AppOptions& options_;
  const RunFacts& facts_;
  const UserTopics topics_;
  const std::string input_;  // empty if it has several partitions
};

}  // namespace

ExecutionPlan optimize_input(const Topology& topology, const AppOptions& options,
                             const RunFacts& facts) {
  return InputPlanner(topology, options, facts).run();
}

}  // namespace weir::internal
