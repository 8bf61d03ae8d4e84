#include "operators/app/input_overlap.h"

#include "operators/commit/log_scan.h"
#include "operators/plan/graph.h"

#include <weir/operators/task_time.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <utility>

namespace weir::internal {
namespace {

constexpr std::int64_t kSampledOffsets = 100;
constexpr std::size_t kSampledPartitionsMax = 8;
// Inputs that were written one after the other are this close.
constexpr std::int64_t kUsualGapMs = 3'600'000;
// Most records of two inputs are far apart if they are this far, and ten times their own spread.
constexpr std::int64_t kDistantMs = 24 * kUsualGapMs;

using InputTimes = std::vector<Timestamp>;  // none if there is nothing to compare

// Of sorted times, without the earliest and the latest quarter. If a long topic is sampled at both
// ends, these are the medians of the ends.
std::pair<Timestamp, Timestamp> middle_half(const InputTimes& times) {
  const std::size_t omitted = (times.size() + 1) / 4;
  return {times[omitted], times[times.size() - 1 - omitted]};
}

class OverlapCheck {
 public:
  OverlapCheck(const Plan& plan, const AppOptions& options, const SerdeEnvironment& serdes,
               Backend& log)
      : plan_(plan), options_(options), serdes_(serdes), log_(log) {}

  Status check(const PlanNode& node, std::vector<std::string>& warnings) {
    std::vector<std::vector<NodeId>> sides;
    sides.reserve(node.parents.size());
    for (const NodeId parent : node.parents) {
      sides.push_back(stream_sources(parent));
    }
    for (std::size_t early = 0; early < sides.size(); ++early) {
      for (std::size_t late = 0; late < sides.size(); ++late) {
        if (sides[early].empty() || sides[late].empty() || sides[early] == sides[late]) {
          continue;
        }
        WEIR_TRY_ASSIGN(const InputTimes before, times_of(sides[early]));
        WEIR_TRY_ASSIGN(const InputTimes after, times_of(sides[late]));
        if (before.empty() || after.empty()) {
          continue;
        }
        const auto [begins, ends] = middle_half(before);
        const auto [next_begins, next_ends] = middle_half(after);
        const std::int64_t gap = next_begins - ends;
        if (after.front() - before.back() > gap_max_ms(node, early, late)) {
          warnings.push_back(fmt::format(
              "the times of the inputs of '{}' do not overlap: {} ends at {}, and {} begins at {}; "
              "if one is reference data, read it with from(topic, weir::kLoadFirst), and otherwise "
              "take the times of both from the payload",
              node.name, topics_of(sides[early]), event_time_text(before.back()),
              topics_of(sides[late]), event_time_text(after.front())));
        } else if (gap > std::max(gap_max_ms(node, early, late), kDistantMs) &&
                   gap / 10 > std::max(ends - begins, next_ends - next_begins)) {
          warnings.push_back(fmt::format(
              "the times of the inputs of '{}' are far apart, except in a few records: the median "
              "of "
              "{} is {}, and that of {} is {}; check their time units, or read reference data with "
              "from(topic, weir::kLoadFirst)",
              node.name, topics_of(sides[early]), event_time_text(before[before.size() / 2]),
              topics_of(sides[late]), event_time_text(after[after.size() / 2])));
        }
      }
    }
    return {};
  }

 private:
  // Empty if the input is reference data. The join of a stream with a table reports its own misses.
  std::vector<NodeId> stream_sources(NodeId input) const {
    std::vector<NodeId> sources;
    for (const NodeId id : upstream(plan_, input, kAcrossTasks)) {
      const PlanNode& node = plan_.nodes[id];
      if (node.input.loads_first) {
        return {};
      }
      if (node.kind == NodeKind::kSource && !node.is_internal) {
        sources.push_back(id);
      }
    }
    return sources;
  }

  // An input of a keyed function usually sets what later ones read. A windowed join reaches
  // as far as its stores.
  std::int64_t gap_max_ms(const PlanNode& node, std::size_t early, std::size_t late) const {
    if (node.op == Operator::kKeyedFunction && late < early) {
      return 0;
    }
    const std::vector<std::string>& stores = plan_.nodes[node.parents[late]].read_stores;
    return node.join_inputs.empty() || stores.empty()
               ? kUsualGapMs
               : plan_.store(stores.front()).schema.retention_ms;
  }

  std::string topics_of(const std::vector<NodeId>& sources) const {
    std::vector<std::string> names;
    for (const NodeId id : sources) {
      names.insert(names.end(), plan_.nodes[id].topics.begin(), plan_.nodes[id].topics.end());
    }
    return fmt::format("topic {}", fmt::join(names, " and "));
  }

  // In ascending order.
  Result<InputTimes> times_of(const std::vector<NodeId>& sources) {
    InputTimes all;
    for (const NodeId id : sources) {
      for (const std::string& topic : plan_.nodes[id].topics) {
        if (!times_.contains(topic)) {
          WEIR_TRY_ASSIGN(times_[topic], sample_topic(plan_.nodes[id], topic));
        }
        const InputTimes& times = times_[topic];
        all.insert(all.end(), times.begin(), times.end());
      }
    }
    std::ranges::sort(all);
    return all;
  }

  Result<InputTimes> sample_topic(const PlanNode& source, const std::string& topic) {
    WEIR_TRY_ASSIGN(const std::vector<Offset> starts,
                    resume_offsets(log_.admin(), options_.application_id, topic,
                                   uncommitted_start(options_.auto_offset_reset)));
    std::vector<std::pair<TopicPartition, PartitionOffsets>> filled;
    for (std::size_t i = 0; i < starts.size(); ++i) {
      const TopicPartition partition{topic, PartitionId(static_cast<std::int32_t>(i))};
      WEIR_TRY_ASSIGN(const PartitionOffsets offsets, log_.admin().offsets(partition));
      if (starts[i] > offsets.log_start) {
        return InputTimes();
      }
      if (offsets.last_stable > offsets.log_start) {
        filled.emplace_back(partition, offsets);
      }
    }
    InputTimes times;
    const std::size_t count = std::min(filled.size(), kSampledPartitionsMax);
    for (std::size_t i = 0; i < count; ++i) {
      const auto& [partition, offsets] = filled[i == 0 ? 0 : i * (filled.size() - 1) / (count - 1)];
      const Offset tail(offsets.last_stable.value() - kSampledOffsets);
      WEIR_TRY(sample(source, partition, offsets.log_start, times));
      WEIR_TRY(tail > offsets.log_start ? sample(source, partition, tail, times) : Status());
    }
    return times;
  }

  // A record without a valid time is left to the task, which applies the error policies.
  Status sample(const PlanNode& source, const TopicPartition& partition, Offset from,
                InputTimes& times) {
    const RecordProbe probe =
        source.factory->timestamp_extractor() ? source.input.probe : RecordProbe();
    const auto visit = [&](PartitionId /*partition*/, const RecordView& record) -> Result<bool> {
      Result<ExactTime> time = ExactTime{record.timestamp};
      if (probe) {
        time = record.value.is_null() ? ExactTime() : probe(record, {partition}, &serdes_);
      }
      if (time.ok() && time->timestamp >= 0) {
        times.push_back(time->timestamp);
      }
      return record.offset.value() + 1 < from.value() + kSampledOffsets;
    };
    return scan_committed(log_, partition, from, visit).status();
  }

  const Plan& plan_;
  const AppOptions& options_;
  const SerdeEnvironment& serdes_;
  Backend& log_;
  std::map<std::string, InputTimes> times_;  // by topic
};

// The final rows of a join of tables do not depend on the order of its inputs.
bool merges_by_time(const PlanNode& node) {
  return node.parents.size() > 1 && node.kind == NodeKind::kProcessor &&
         node.op != Operator::kTableJoin;
}

}  // namespace

std::vector<std::string> find_disjoint_inputs(const Plan& plan, const AppOptions& options,
                                              const SerdeEnvironment& serdes, Backend& log) {
  OverlapCheck check(plan, options, serdes, log);
  std::vector<std::string> warnings;
  for (const PlanNode& node : plan.nodes) {
    if (merges_by_time(node)) {
      check.check(node, warnings).ignore("the task that reads the topic retries or reports it");
    }
  }
  return warnings;
}

}  // namespace weir::internal
