#include "operators/app/topic_plan.h"

#include "operators/commit/internal_topic_settings.h"
#include "operators/commit/state_topics.h"
#include "operators/plan/graph.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>

namespace weir::internal {

namespace {

// Partition counts by topic as named in the plan, found step by step.
class Counts {
 public:
  Counts(const Plan& plan, const std::string& application_id, const KnownTopics& known)
      : plan_(plan), application_id_(application_id), known_(known) {}

  void resolve() {
    for (const SubTopology& sub_topology : plan_.sub_topologies) {
      for (const std::string& topic : sub_topology.source_topics) {
        if (const KnownTopic* found = find(topic); found != nullptr) {
          counts_[topic] = found->tasks();
        }
      }
    }
    for (const RepartitionTopic& topic : plan_.repartition_topics) {
      if (topic.partitions > 0) {
        counts_[topic.name] = topic.partitions;
      } else if (const KnownTopic* changelog = changelog_fed_by(topic.name)) {
        counts_.emplace(topic.name, changelog->partitions);
      }
    }
    // A repartition topic may be fed by a sub-topology that reads another one, or itself: then what
    // is not known yet is left out, as Kafka does.
    while (step(false) || step(true)) {
    }
  }

  std::optional<std::int32_t> of(const std::string& topic) const {
    const auto found = counts_.find(topic);
    return found == counts_.end() ? std::nullopt : std::optional(found->second);
  }

 private:
  const KnownTopic* changelog_fed_by(const std::string& topic) const {
    for (const SubTopology& reader : plan_.sub_topologies) {
      for (const std::string& store : reader.stores) {
        const auto found = known_.find(internal_topic_name(application_id_, changelog_name(store)));
        if (found != known_.end() && std::ranges::count(reader.source_topics, topic) > 0) {
          return &found->second;
        }
      }
    }
    return nullptr;
  }

  const KnownTopic* find(const std::string& topic) const {
    const auto found = known_.find(topic_on_log(plan_, application_id_, topic));
    return found == known_.end() ? nullptr : &found->second;
  }

  // Largest source of the sub-topologies that write the topic; nullopt while one is unknown, or,
  // when unknown repartition topics are left out, while all are.
  std::optional<std::int32_t> count_of_writers(const std::string& topic,
                                               bool leaves_out_internal) const {
    std::int32_t count = 0;
    for (const SubTopology& sub_topology : plan_.sub_topologies) {
      if (std::find(sub_topology.sink_topics.begin(), sub_topology.sink_topics.end(), topic) ==
          sub_topology.sink_topics.end()) {
        continue;
      }
      for (const std::string& source : sub_topology.source_topics) {
        const std::optional<std::int32_t> of_source = of(source);
        if (!of_source.has_value() && leaves_out_internal && plan_.is_repartition_topic(source)) {
          continue;
        }
        if (!of_source.has_value()) {
          return std::nullopt;
        }
        count = std::max(count, *of_source);
      }
    }
    return count == 0 ? std::nullopt : std::optional(count);
  }

  // The topics that feed the same stores as `topic`, including itself.
  std::vector<std::string> copartitioned_with(const std::string& topic) const {
    for (const SubTopology& reader : plan_.sub_topologies) {
      if (!reader.stores.empty() && std::ranges::count(reader.source_topics, topic) > 0) {
        return reader.source_topics;
      }
    }
    return {topic};
  }

  // The count that a co-partitioned topic already has, or else the largest count of their writers.
  std::optional<std::int32_t> derive(const std::string& topic, bool leaves_out_internal) const {
    std::optional<std::int32_t> largest;
    bool waits = false;
    for (const std::string& peer : copartitioned_with(topic)) {
      if (counts_.contains(peer)) {
        return of(peer);
      }
      const std::optional<std::int32_t> count = count_of_writers(peer, leaves_out_internal);
      waits = waits || !plan_.is_repartition_topic(peer) || (!count && !leaves_out_internal);
      largest = std::max(largest, count);
    }
    if (waits || !largest.has_value()) {
      return std::nullopt;
    }
    return limits_keys(topic) ? 1 : *largest;
  }

  // max_keys() compares all keys, so one task must have them.
  bool limits_keys(const std::string& topic) const {
    return std::ranges::any_of(plan_.sub_topologies, [&](const SubTopology& reader) {
      return std::ranges::count(reader.source_topics, topic) > 0 &&
             any_node(plan_, reader.nodes,
                      [](const PlanNode& node) { return node.op == Operator::kLimitedAggregate; });
    });
  }

  bool step(bool leaves_out_internal) {
    bool found = false;
    for (const RepartitionTopic& topic : plan_.repartition_topics) {
      if (counts_.contains(topic.name)) {
        continue;
      }
      if (const std::optional<std::int32_t> count = derive(topic.name, leaves_out_internal)) {
        counts_[topic.name] = *count;
        found = true;
      }
    }
    return found;
  }

  const Plan& plan_;
  const std::string& application_id_;
  const KnownTopics& known_;
  std::map<std::string, std::int32_t> counts_;
};

class Planner {
 public:
  Planner(const Plan& plan, const std::string& application_id, const KnownTopics& known,
          const std::string& durability)
      : plan_(plan),
        application_id_(application_id),
        known_(known),
        durability_(durability),
        counts_(plan, application_id, known) {}

  Result<TopicPlan> run() {
    counts_.resolve();
    for (const RepartitionTopic& topic : plan_.repartition_topics) {
      const std::optional<std::int32_t> count = counts_.of(topic.name);
      if (count.has_value()) {
        add_internal(topic.name, *count,
                     {{"cleanup.policy", "delete"},
                      {"segment.bytes", "52428800"},
                      {"retention.bytes", "-1"},
                      {"retention.ms", "-1"}});
        if (topic.accepts_any_time) {
          out_.internal_topics.back().config.emplace("message.timestamp.after.max.ms",
                                                     std::to_string(INT64_MAX));
        }
      }
    }
    for (const SubTopology& sub_topology : plan_.sub_topologies) {
      WEIR_TRY(add_sub_topology(sub_topology));
    }
    return std::move(out_);
  }

 private:
  void add_internal(const std::string& name, std::int32_t partitions, TopicConfig config) {
    config.emplace("message.timestamp.type", "CreateTime");
    out_.internal_topics.push_back({internal_topic_name(application_id_, name), partitions,
                                    with_durability(std::move(config), durability_)});
  }

  Status add_sub_topology(const SubTopology& sub_topology) {
    std::map<std::string, std::int32_t> inputs;
    std::int32_t tasks = 0;
    bool is_complete = true;
    for (const std::string& topic : sub_topology.source_topics) {
      const std::string name = topic_on_log(plan_, application_id_, topic);
      const std::optional<std::int32_t> count = counts_.of(topic);
      if (!count.has_value()) {
        is_complete = false;
        if (!plan_.is_repartition_topic(topic)) {
          out_.missing_inputs.push_back(name);
        }
        continue;
      }
      inputs.emplace(name, *count);
      tasks = std::max(tasks, *count);
    }
    if (!is_complete) {
      tasks = 0;
      inputs.clear();
    }
    if (!sub_topology.stores.empty()) {
      WEIR_TRY(check_copartitioned(sub_topology, inputs));
    }
    for (const std::string& store : sub_topology.stores) {
      if (tasks > 0) {
        out_.internal_topics.push_back(
            changelog_spec(internal_topic_name(application_id_, changelog_name(store)),
                           ChangelogKind::kStore, tasks, durability_));
        out_.internal_topics.back().config.merge(history_settings(plan_.store(store).schema));
      }
    }
    out_.tasks.push_back(tasks);
    out_.inputs.push_back(std::move(inputs));
    return {};
  }

  std::string sized(const std::string& topic, std::int32_t count) const {
    const auto found = known_.find(topic);
    return found == known_.end() || found->second.tasks() == found->second.partitions
               ? fmt::format("{} ({} partitions)", topic, count)
               : fmt::format("{} ({} partitions before it grew to {})", topic, count,
                             found->second.partitions);
  }

  // Records of one key must reach one store partition, whichever topic they come from.
  Status check_copartitioned(const SubTopology& sub_topology,
                             const std::map<std::string, std::int32_t>& inputs) const {
    const bool has_join = std::ranges::any_of(
        sub_topology.nodes, [&](NodeId id) { return !plan_.nodes[id].join_inputs.empty(); });
    std::string entries;
    for (const std::string& topic : sub_topology.source_topics) {
      if (!plan_.is_repartition_topic(topic)) {
        entries += (entries.empty()
                        ? "; if partitions were added, also set weir.upgrade.accept=repartition:"
                        : ",repartition:") +
                   topic;
      }
    }
    const std::string remedy =
        has_join
            ? "joined and must have equally many: call repartition() without a partition count "
              "on one side (for a table: from(topic).repartition().to_table())" +
                  entries
            : "aggregated together and must have equally many: call repartition() before the "
              "aggregation";
    for (const auto& [topic, count] : inputs) {
      if (count != inputs.begin()->second) {
        return Error(Errc::kInvalidConfig,
                     fmt::format("topics {} and {} are {}",
                                 sized(inputs.begin()->first, inputs.begin()->second),
                                 sized(topic, count), remedy));
      }
    }
    return {};
  }

  const Plan& plan_;
  const std::string& application_id_;
  const KnownTopics& known_;
  const std::string& durability_;
  Counts counts_;
  TopicPlan out_;
};

}  // namespace

std::vector<TaskId> TopicPlan::task_ids() const {
  std::vector<TaskId> ids;
  for (std::uint32_t i = 0; i < tasks.size(); ++i) {
    for (std::int32_t p = 0; p < tasks[i]; ++p) {
      ids.push_back({i, PartitionId(p)});
    }
  }
  return ids;
}

Result<TopicPlan> plan_topics(const Plan& plan, const std::string& application_id,
                              const KnownTopics& known, const std::string& durability) {
  return Planner(plan, application_id, known, durability).run();
}

}  // namespace weir::internal
