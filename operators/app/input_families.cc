#include "operators/app/input_families.h"

#include "operators/upgrade/key_placement.h"
#include "operators/upgrade/plan_comparison.h"

#include <weir/runtime/internal/topic_growth.h>

#include <algorithm>
#include <map>
#include <numeric>
#include <vector>

namespace weir::internal {
namespace {

class FamilyChooser {
 public:
  FamilyChooser(const Plan& plan, const RecordedPlan& recorded, const PlanRegistry& registry,
                Backend& log, KnownTopics& known)
      : plan_(plan), recorded_(recorded), registry_(registry), log_(log), known_(known) {}

  Status run(const std::set<std::string>& split) {
    for (const SubTopology& part : plan_.sub_topologies) {
      for (const std::string& topic : inputs_of(part)) {
        WEIR_TRY(known_.at(topic).families == 0 ? choose(topic, part) : Status());
      }
    }
    const auto is_split = [&](const std::string& topic) { return split.contains(topic); };
    for (const SubTopology& part : plan_.sub_topologies) {
      const std::vector<std::string> inputs = inputs_of(part);
      if (part.stores.empty()) {
        for (const std::string& topic : inputs) {
          if (is_split(topic) && !is_joined(topic)) {
            split_together({topic});
          }
        }
      } else if (std::ranges::any_of(inputs, is_split)) {
        split_together(inputs);
      } else {
        WEIR_TRY(align(part, inputs));
      }
    }
    return {};
  }

 private:
  std::vector<std::string> inputs_of(const SubTopology& part) const {
    std::vector<std::string> inputs = part.source_topics;
    std::erase_if(inputs, [this](const std::string& topic) {
      return plan_.is_repartition_topic(topic) || !known_.contains(topic);
    });
    return inputs;
  }

  bool is_joined(const std::string& topic) const {
    return std::ranges::any_of(plan_.sub_topologies, [&](const SubTopology& part) {
      return !part.stores.empty() && std::ranges::count(part.source_topics, topic) > 0;
    });
  }

  std::int32_t partitions_of(const std::string& topic) const {
    const auto found = known_.find(topic);
    return found == known_.end() ? 0 : found->second.partitions;
  }

  // The partitions of the state that the topic has fed; 0 if there is none. An interrupted migration
  // may have grown a changelog already.
  std::int32_t state_partitions(const std::string& topic, const SubTopology& reader) const {
    std::int32_t partitions = 0;
    for (const RecordedState& state : states_of(recorded_)) {
      if (std::ranges::count(state.sources, topic) > 0) {
        partitions = std::max({partitions, state.tasks, partitions_of(state.changelog)});
      }
    }
    if (recorded_.sub_topologies.empty()) {
      for (const std::string& store : reader.stores) {
        partitions = std::max(partitions, partitions_of(internal_topic_name(
                                              recorded_.application_id, changelog_name(store))));
      }
    }
    return partitions;
  }

  Status choose(const std::string& name, const SubTopology& reader) {
    KnownTopic& topic = known_.at(name);
    const auto divides = [&](std::int32_t count) {
      return count > 0 && topic.partitions % count == 0;
    };
    const RecordedPlan::SourceTopic* before = recorded_.find_source(name);
    const bool is_recreated =
        before != nullptr && !before->id.is_zero() && !topic.id.is_zero() && before->id != topic.id;
    const std::int32_t of_state = is_recreated ? 0 : state_partitions(name, reader);
    if (divides(of_state)) {
      topic.families = of_state;
      has_state_.insert(name);
    } else if (before != nullptr && !is_recreated && divides(before->partitions)) {
      topic.families = before->partitions;
    } else if (topic.partitions == 1) {
      topic.families = 1;
    } else {
      WEIR_TRY_ASSIGN(topic.families, family_count(log_, name));
      if (before == nullptr) {
        WEIR_TRY_ASSIGN(const TopicDescription described, log_.admin().describe_topic(name));
        WEIR_TRY_ASSIGN(topic.families,
                        find_families_of_records(
                            log_, described, registry_.partitions_min(described), topic.families));
      }
    }
    return {};
  }

  void split_together(const std::vector<std::string>& inputs) {
    std::int32_t families = 0;
    for (const std::string& topic : inputs) {
      families = std::gcd(families, partitions_of(topic));
    }
    for (const std::string& topic : inputs) {
      known_.at(topic).families = families;
    }
  }

  // The count of a repartition topic that the sub-topology reads; 0 if none has one yet.
  std::int32_t repartition_count(const SubTopology& part) const {
    std::int32_t count = 0;
    for (const RepartitionTopic& topic : plan_.repartition_topics) {
      if (std::ranges::count(part.source_topics, topic.name) > 0) {
        const std::string name = internal_topic_name(recorded_.application_id, topic.name);
        count = std::max(count, topic.partitions > 0 ? topic.partitions : partitions_of(name));
      }
    }
    return count;
  }

  // Whether there is a partition count that all inputs have had; `required`, unless that is 0.
  Result<bool> had_equal_counts(const std::vector<std::string>& inputs, std::int32_t required) {
    std::map<std::int32_t, std::set<std::string>> topics;
    for (const std::string& name : inputs) {
      topics[known_.at(name).families].insert(name);
      topics[known_.at(name).partitions].insert(name);
      WEIR_TRY_ASSIGN(const GrownTopic grown, describe_growth(log_, name));
      for (const GrowthStep& step : grown.growth.steps) {
        topics[step.from].insert(name);
        topics[step.to].insert(name);
      }
    }
    return std::ranges::any_of(topics, [&](const auto& entry) {
      return entry.second.size() == inputs.size() && (required == 0 || entry.first == required);
    });
  }

  // Inputs that cannot be aligned keep their counts, which plan_topics() refuses.
  Status align(const SubTopology& part, const std::vector<std::string>& inputs) {
    const std::int32_t repartitioned = repartition_count(part);
    std::int32_t fixed = repartitioned;
    std::int32_t divisor = 0;
    for (const std::string& topic : inputs) {
      fixed = has_state_.contains(topic) ? known_.at(topic).families : fixed;
      divisor = std::gcd(divisor, known_.at(topic).families);
    }
    const std::int32_t families = fixed > 0 ? fixed : divisor;
    const auto is_aligned = [&](const auto& topic) {
      return known_.at(topic).families == families;
    };
    if (std::ranges::all_of(inputs, is_aligned) || divisor % families != 0) {
      return {};
    }
    WEIR_TRY_ASSIGN(const bool were_equal, had_equal_counts(inputs, repartitioned));
    for (const std::string& topic : inputs) {
      if (were_equal && !has_state_.contains(topic)) {
        known_.at(topic).families = families;
      }
    }
    return {};
  }

  const Plan& plan_;
  const RecordedPlan& recorded_;
  const PlanRegistry& registry_;
  Backend& log_;
  KnownTopics& known_;
  std::set<std::string> has_state_;  // inputs whose count cannot change
};

}  // namespace

Status choose_families(const Plan& plan, const RecordedPlan& recorded, const PlanRegistry& registry,
                       const std::set<std::string>& split, Backend& log, KnownTopics& known) {
  return FamilyChooser(plan, recorded, registry, log, known).run(split);
}

}  // namespace weir::internal
