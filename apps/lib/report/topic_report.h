#pragma once

#include "apps/lib/report/json.h"
#include "apps/lib/report/log_access.h"

#include <weir/runtime/internal/topic_growth.h>

#include <map>
#include <optional>
#include <span>
#include <vector>

namespace weir::report {

// What `weir topic describe` shows.
struct TopicReport {
  struct Partition {
    const log::PartitionState* state = nullptr;    // null outside a cluster
    std::optional<PartitionOffsets> offsets = {};  // absent if it is offline, or after a failure
    Status failure = {};
    bool is_skipped = false;                 // the failure repeats that of another partition
    std::optional<Offset> local_start = {};  // only of a tiered topic
  };

  TopicDescription topic = {};
  // The broker-wide defaults that decide which records the topic keeps, where they are not the
  // built-in ones. Empty if the client may not describe the topic's settings.
  TopicConfig inherited = {};
  std::vector<Partition> partitions = {};
  std::vector<weir::internal::GrowthStep> growths = {};  // oldest first
};

// Describes topics one by one, and waits only once for a leader that does not answer.
// Threading: confined to one thread.
class TopicDescriber {
 public:
  // `states` is sorted, and empty outside a cluster. It outlives the reports.
  TopicDescriber(LogAccess log, std::span<const log::PartitionState> states)
      : log_(std::move(log)), states_(states) {}

  TopicReport describe(TopicDescription topic);

 private:
  void add_offsets(const TopicPartition& name, TopicReport::Partition& partition);
  void add_local_starts(TopicReport& report);
  void add_growths(TopicReport& report);

  const LogAccess log_;
  const std::span<const log::PartitionState> states_;
  std::map<std::int32_t, Error> silent_leaders_;
  std::unique_ptr<log::LogSurvey> survey_;  // null until a topic is tiered
};

bool is_tiered(const std::vector<TopicSetting>& settings);

// "announced", "sealed" or "open".
std::string_view phase_name(weir::internal::GrowthPhase phase);
Json growth_json(const weir::internal::GrowthStep& step);

// "partitions" is their number.
Json topic_json(const TopicDescription& topic);
Json topic_report_json(const TopicReport& report);

}  // namespace weir::report
