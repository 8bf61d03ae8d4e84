#include "tests/event_time/graphs/growing_inputs.h"

#include <weir/runtime/murmur2.h>

#include <fmt/format.h>

namespace weir::test::graphs {

std::int32_t GrowingInputs::partitions_of(std::size_t topic) const {
  return grown_.contains(topic) ? grown_.at(topic) : run_.partitions;
}

Result<internal::GrowthPhase> GrowingInputs::phase_of(std::size_t topic) {
  WEIR_TRY_ASSIGN(const internal::GrownTopic grown,
                  internal::describe_growth(log_, input_topic(topic)));
  return grown.growth.steps.back().phase;
}

Result<std::string> GrowingInputs::grow() {
  if (sent_ == 0) {
    return std::string();
  }
  // Not an empty one, which a new application would divide by its new count.
  const std::size_t topic = graph_.inputs[rng_.below(sent_)].source;
  const std::string name = input_topic(topic);
  const std::int32_t from = partitions_of(topic);
  if (growing_.contains(topic) || from > 2 * run_.partitions) {
    return std::string();
  }
  if (run_.growth == Growth::kOrdered) {
    WEIR_TRY(log_.admin().alter_topic(name, {{internal::kKeyHashSetting, "murmur2"}}, {}));
    growing_[topic] = {from, rng_.chance(1, 2) ? 8 : 0};
  }
  grown_[topic] = from * (rng_.chance(1, 4) ? 3 : 2);
  WEIR_TRY(log_.admin().grow_topic(name, grown_[topic]));
  return fmt::format("{} from {} to {}", name, from, grown_[topic]);
}

Status GrowingInputs::send(const Input& input) {
  const std::int32_t partitions = partitions_of(input.source);
  const auto found = growing_.find(input.source);
  if (found == growing_.end() ||
      partition_for_key(input.row.user, partitions).value() < found->second.from) {
    return topics_.send(input, partitions);
  }
  Growing& growing = found->second;
  WEIR_TRY_ASSIGN(const internal::GrowthPhase phase, phase_of(input.source));
  if (phase == internal::GrowthPhase::kAnnounced && growing.stale_records > 0) {
    --growing.stale_records;
    return topics_.send(input, growing.from);
  }
  growing.held.push_back(input);
  return {};
}

Status GrowingInputs::store_until(std::size_t end) {
  for (; sent_ < end; ++sent_) {
    WEIR_TRY(send(graph_.inputs[sent_]));
  }
  return topics_.flush();
}

Status GrowingInputs::release() {
  for (auto entry = growing_.begin(); entry != growing_.end();) {
    WEIR_TRY_ASSIGN(const internal::GrowthPhase phase, phase_of(entry->first));
    if (phase != internal::GrowthPhase::kOpen) {
      ++entry;
      continue;
    }
    for (const Input& input : entry->second.held) {
      WEIR_TRY(topics_.send(input, partitions_of(input.source)));
    }
    WEIR_TRY(topics_.flush());
    entry = growing_.erase(entry);
  }
  return {};
}

std::vector<std::string> GrowingInputs::splits() const {
  std::vector<std::string> entries;
  entries.reserve(grown_.size());
  for (const auto& [topic, partitions] : grown_) {
    entries.push_back("split:" + input_topic(topic));
  }
  return entries;
}

}  // namespace weir::test::graphs
