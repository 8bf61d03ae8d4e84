#include "runtime/lane/lane_survey.h"

#include "runtime/lane/lane_shard.h"

#include <algorithm>
#include <unordered_set>

namespace weir::internal {

ActiveRecord LaneShard::active_record(std::uint32_t index, RecordState state,
                                      MonotonicTime since) const {
  const Lane& lane = lanes_[index];
  // In back-off the record is back at the head of its lane's queue.
  const bool is_in_queue = lane.current == kNone;
  const RecordNode& node = nodes_[is_in_queue ? lane.head : lane.current];
  ActiveRecord record{.partition = lane.partition,
                      .epoch = node.epoch,
                      .seq = node.seq,
                      .state = state,
                      .since = since,
                      .failures = node.failures,
                      .behind = lane.length + lane.stashed - (is_in_queue ? 1U : 0U),
                      .cause = {}};
  if (lane.is_in_backoff() || lane.state == LaneState::kLetterWait) {
    record.retry_at = lane.due;
  }
  const auto failure = failures_.find(index);
  if (failure != failures_.end() && !failure->second.cause.ok()) {
    record.cause = failure->second.cause.error().to_string().substr(0, LaneSurvey::kCauseMax);
  }
  return record;
}

// Ready lanes, then those that run or have failed, then those that wait for a turn to run alone,
// and those that have records in a stash alone, behind another's.
LaneDepths LaneShard::depths(const OpenRuns& runs) const {
  LaneDepths depths;
  std::size_t left = LaneSurvey::kDepthsMax;
  const auto add = [&](std::uint32_t index) {
    const Lane& lane = lanes_[index];
    depths.add(lane.length + lane.stashed + (lane.current == kNone ? 0U : 1U));
    --left;
  };
  for (const Partition& partition : partitions_) {
    for (std::uint32_t index = partition.ready_head; index != kNone && left > 0;
         index = lanes_[index].next) {
      add(index);
    }
  }
  runs.for_each([&](std::uint32_t index, MonotonicTime) {
    if (left > 0 && lanes_[index].state == LaneState::kRunning) {
      add(index);
    }
  });
  for (auto failure = failures_.begin(); failure != failures_.end() && left > 0; ++failure) {
    const LaneState state = lanes_[failure->first].state;
    if (state != LaneState::kReady && state != LaneState::kRunning) {
      add(failure->first);
    }
  }
  add_waiting_depths(depths, left);
  return depths;
}

void LaneShard::add_waiting_depths(LaneDepths& depths, std::size_t left) const {
  std::unordered_set<std::uint32_t> seen;  // both may name a lane again and again
  const auto add_once = [&](std::uint32_t index, LaneState state) {
    const Lane& lane = lanes_[index];
    if (lane.state == state && !lane.has(Lane::kFailing) && seen.insert(index).second) {
      depths.add(lane.length + lane.stashed + (lane.current == kNone ? 0U : 1U));
      --left;
    }
  };
  for (auto suspect = suspects_.lanes.begin(); suspect != suspects_.lanes.end() && left > 0;
       ++suspect) {
    if (lanes_.contains(*suspect)) {
      add_once(*suspect, LaneState::kSuspect);
    }
  }
  for (const Partition& partition : partitions_) {
    for (std::uint32_t node = partition.stash_head; node != kNone && left > 0;
         node = nodes_[node].next) {
      add_once(nodes_[node].lane, LaneState::kIdle);
    }
  }
}

LaneSurvey LaneShard::survey(const OpenRuns& runs) const {
  LaneSurvey survey{.lanes = lanes_.live(),
                    .running = running_,
                    .created = counters_.lanes_created,
                    .evicted = counters_.lanes_evicted,
                    .depths = depths(runs),
                    .retries = counters_.retries,
                    .retries_by_error = counters_.retries_by_error,
                    .letters = counters_.letters,
                    .letter_failures = counters_.letter_failures,
                    .stashes = {},
                    .active = {}};
  survey.is_outage = outage_.is_outage();
  for (std::uint32_t number = 0; number < partitions_.size(); ++number) {
    const Partition& partition = partitions_[number];
    survey.ready += partition.ready;
    if (partition.stash_count > 0) {
      survey.stashes.push_back({number, partition.epoch, partition.stash_count});
    }
  }
  struct Seen {
    std::uint32_t lane = 0;
    RecordState state = RecordState::kRunning;
    MonotonicTime since{};
  };
  std::vector<Seen> seen;
  runs.for_each([&](std::uint32_t lane, MonotonicTime since) {
    if (lanes_[lane].state == LaneState::kRunning) {
      seen.push_back({lane, RecordState::kRunning, since});
    }
  });
  for (const auto& [index, failure] : failures_) {
    const Lane& lane = lanes_[index];
    survey.behind_failures += lane.length + lane.stashed - (lane.current == kNone ? 1U : 0U);
    if (lane.state == LaneState::kWaiting) {
      ++survey.retrying;
      seen.push_back({index, RecordState::kRetrying, failure.last});
    } else if (lane.state == LaneState::kLetter || lane.state == LaneState::kLetterWait) {
      ++survey.dead_letter;
      seen.push_back({index, RecordState::kDeadLetter, failure.last});
    } else if (lane.state == LaneState::kReady || lane.state == LaneState::kSuspect) {
      seen.push_back({index, RecordState::kQueued, failure.last});  // its back-off is over
    }
  }
  if (seen.size() > LaneSurvey::kActiveMax) {
    std::nth_element(seen.begin(), seen.begin() + LaneSurvey::kActiveMax, seen.end(),
                     [](const Seen& a, const Seen& b) { return a.since < b.since; });
    seen.resize(LaneSurvey::kActiveMax);
  }
  survey.active.reserve(seen.size());
  for (const Seen& one : seen) {
    survey.active.push_back(active_record(one.lane, one.state, one.since));
  }
  return survey;
}

}  // namespace weir::internal
