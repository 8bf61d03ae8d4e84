#include "runtime/base/growth_inference.h"
#include "runtime/base/growth_stages.h"

#include <weir/runtime/assert.h>
#include <weir/runtime/internal/growth_gate.h>
#include <weir/runtime/internal/growth_record.h>
#include <weir/runtime/internal/partition_scanner.h>

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>

namespace weir::internal {
namespace {

constexpr Duration kGateAskInterval = std::chrono::milliseconds(100);
// While no growth is in progress, only a lagging description can change.
constexpr Duration kGateDescribeInterval = std::chrono::seconds(1);
// Compaction can remove the record that a probe found.
constexpr Duration kGateProbeAge = std::chrono::seconds(10);
constexpr std::int64_t kGateProbeRecords = 4096;

// When the log last answered a question.
class LastAnswer {
 public:
  bool is_older(Duration age, MonotonicTime now) const { return !time_ || now - *time_ >= age; }
  void set(MonotonicTime now) { time_ = now; }
  void forget() { time_.reset(); }

 private:
  std::optional<MonotonicTime> time_;
};

// One stage that has moved the keys of a partition.
struct KeyMove {
  GrowthStage stage;
  PartitionId ancestor;       // had the keys after the stage
  std::int32_t families = 0;  // see CutInference::Question

  PartitionId parent() const { return PartitionId(ancestor.value() % stage.from); }
  bool is_unordered() const { return stage.step == nullptr; }
  bool is_in_progress() const { return !is_unordered() && stage.step->phase != GrowthPhase::kOpen; }
};

// Latest first. After a growth by another number, a new partition has no parent.
std::vector<KeyMove> moves_to(PartitionId partition, const std::vector<GrowthStage>& stages) {
  std::vector<KeyMove> moves;
  for (auto stage = stages.rbegin(); stage != stages.rend(); ++stage) {
    if (partition.value() < stage->from) {
      continue;
    }
    if (!stage->is_multiple()) {
      break;
    }
    WEIR_ASSERT(partition.value() < stage->to);
    WEIR_ASSERT(stage->step == nullptr || stage->step->to == stage->to);
    const auto older =
        std::find_if_not(stage, stages.rend(), std::mem_fn(&GrowthStage::is_multiple));
    moves.push_back({*stage, partition, std::prev(older)->from});
    WEIR_ASSERT(stage->from % moves.back().families == 0);
    WEIR_ASSERT(moves.back().parent() < partition);
    partition = moves.back().parent();
  }
  return moves;
}

}  // namespace

class GrowthGate::State {
 public:
  State(Backend& log, std::string topic, GrowthGateOptions options)
      : log_(log),
        topic_(std::move(topic)),
        read_committed_(options.read_committed),
        reader_(log, topic_),
        inference_(log, topic_),
        counts_{options.known_partitions} {}

  const std::string& topic() const { return topic_; }

  Result<std::vector<GrowthCut>> pending(PartitionId partition, const Finished& finished,
                                         MonotonicTime now) {
    Child& child = children_[partition];
    if (!child.has_all_cuts && child.asked.is_older(kGateAskInterval, now)) {
      WEIR_TRY(find_cuts(partition, child, finished, now));
      child.has_all_cuts = std::ranges::count(child.cuts, kNoOffset, &GrowthCut::offset) == 0;
      child.asked.set(now);
    }
    std::vector<GrowthCut> left;
    for (const GrowthCut& cut : child.cuts) {
      WEIR_ASSERT(cut.parent < partition);
      WEIR_TRY_ASSIGN(const bool is_passed, is_reached(cut, finished(cut.parent), now));
      if (!is_passed) {
        left.push_back(cut);
      }
    }
    return left;
  }

  void ask_again() {
    described_.forget();
    looked_.forget();
    for (auto& [partition, child] : children_) {
      child.asked.forget();
    }
    for (auto& [cut, approach] : approaches_) {
      approach.asked.forget();
    }
  }

  bool has_early_records(PartitionId partition) const {
    const auto found = children_.find(partition);
    return found != children_.end() && !found->second.has_all_cuts && found->second.has_records();
  }

 private:
  struct Child {
    std::vector<GrowthCut> cuts;
    bool has_all_cuts = false;
    LastAnswer asked;
    std::optional<PartitionOffsets> offsets;  // only while a cut is unknown

    bool has_records() const { return offsets && offsets->high_watermark > offsets->log_start; }
  };

  // What is known about the records just below a cut.
  struct Approach {
    Offset end;           // the cut, or the parent's end if a restore has left that below it
    Offset reached_from;  // no readable record lies between this and `end`
    Offset known_record = kNoOffset;
    Offset previous_start = kNoOffset;
    LastAnswer asked = {};
    LastAnswer probed = {};
  };

  Status describe(MonotonicTime now) {
    WEIR_TRY_ASSIGN(grown_, reader_.describe());
    counts_.insert(grown_.partitions);
    described_.set(now);
    return {};
  }

  // Leaves the description without `partition` only if that does not exist.
  Status describe_for(PartitionId partition, const Child& child, MonotonicTime now) {
    const bool is_growing = grown_.growth.is_in_progress();
    if ((is_growing || grown_.partitions == 0 || !child.cuts.empty()) &&
        described_.is_older(is_growing ? kGateAskInterval : kGateDescribeInterval, now)) {
      WEIR_TRY(describe(now));
    }
    if (partition.value() < grown_.partitions) {
      return {};
    }
    // Asking about a partition that it has not seen makes a remote backend drop its cache.
    const Status exists = log_.admin().offsets({topic_, partition}).status();
    return exists.ok() || exists.error().code() == Errc::kUnknownTopic ? describe(now) : exists;
  }

  // One request serves all partitions that wait for their first record.
  Status look_for_records(PartitionId partition, const Child& child, MonotonicTime now) {
    if (child.has_records() || (child.offsets && !looked_.is_older(kGateAskInterval, now))) {
      return {};
    }
    std::vector<TopicPartition> empty;
    for (const auto& [id, other] : children_) {
      if (id == partition || (!other.has_all_cuts && other.offsets && !other.has_records())) {
        empty.push_back({topic_, id});
      }
    }
    WEIR_TRY_ASSIGN(const auto offsets, log_.admin().list_partition_offsets(empty));
    for (std::size_t i = 0; i < empty.size(); ++i) {
      children_[empty[i].partition].offsets = offsets[i];
    }
    looked_.set(now);
    return {};
  }

  Status find_cuts(PartitionId partition, Child& child, const Finished& finished,
                   MonotonicTime now) {
    WEIR_TRY(describe_for(partition, child, now));
    if (partition.value() >= grown_.partitions) {
      child.cuts = {{PartitionId(partition.value() % std::max(grown_.partitions, 1)), kNoOffset}};
      return {};
    }
    std::vector<KeyMove> moves = moves_to(partition, growth_stages(grown_, counts_));
    const bool is_unordered = std::ranges::any_of(moves, &KeyMove::is_unordered);
    if (is_unordered || std::ranges::any_of(moves, &KeyMove::is_in_progress)) {
      const bool had_records = child.has_records();
      WEIR_TRY(look_for_records(partition, child, now));
      if (child.has_records() && (is_unordered || !had_records)) {
        WEIR_TRY(describe(now));  // the step, or its cuts, may be newer than the description
        moves = moves_to(partition, growth_stages(grown_, counts_));
      }
    }
    const bool can_infer =
        child.has_records() && std::ranges::none_of(moves, &KeyMove::is_in_progress);
    std::vector<GrowthCut> cuts;
    for (const KeyMove& move : moves) {
      const PartitionId parent = move.parent();
      if (!move.is_unordered() && !move.is_in_progress()) {
        WEIR_ASSERT(std::ssize(move.stage.step->cuts) == move.stage.from);
        cuts.push_back({parent, move.stage.step->cuts[static_cast<std::size_t>(parent.value())]});
      } else if (!can_infer) {
        cuts.push_back({parent, kNoOffset});
      } else if (child.offsets && finished(partition) <= child.offsets->log_start) {
        WEIR_TRY_ASSIGN(const std::vector<GrowthCut> inferred,
                        inference_.infer({partition, move.ancestor, move.stage, move.families,
                                          grown_.partitions},
                                         finished));
        cuts.insert(cuts.end(), inferred.begin(), inferred.end());
      }
    }
    child.cuts = std::move(cuts);
    return {};
  }

  Result<bool> is_reached(const GrowthCut& cut, Offset finished, MonotonicTime now) {
    if (cut.offset == kNoOffset) {
      return finished == kNotAwaited;
    }
    if (std::max(finished, Offset(0)) >= cut.offset) {
      return true;
    }
    Approach& approach =
        approaches_.try_emplace({cut.parent, cut.offset}, Approach{cut.offset, cut.offset})
            .first->second;
    if (finished < approach.reached_from && approach.asked.is_older(kGateAskInterval, now)) {
      WEIR_TRY(probe({topic_, cut.parent}, finished, approach, now));
      WEIR_ASSERT(approach.reached_from <= approach.end && approach.end <= cut.offset);
      approach.asked.set(now);
    }
    return finished >= approach.reached_from;
  }

  // Looks for the last record below the cut, which is as far as some readers count.
  Status probe(const TopicPartition& parent, Offset finished, Approach& approach,
               MonotonicTime now) {
    WEIR_TRY_ASSIGN(const PartitionOffsets at, log_.admin().offsets(parent));
    approach.end = std::min(approach.end, std::max(at.log_end, at.high_watermark));
    approach.reached_from = std::min(approach.reached_from, approach.end);
    const Offset start = std::max(finished, at.log_start);
    const bool is_moving = std::exchange(approach.previous_start, start) != start;
    const bool is_visible = (read_committed_ ? at.last_stable : at.high_watermark) >= approach.end;
    if (start < approach.end &&
        (!is_visible || (is_moving && start.plus(kGateProbeRecords) < approach.end) ||
         (start <= approach.known_record && !approach.probed.is_older(kGateProbeAge, now)))) {
      return {};
    }
    PartitionScanner scanner(log_, read_committed_ ? PartitionScanner::Isolation::kCommitted
                                                   : PartitionScanner::Isolation::kUncommitted);
    Offset next = start;
    Offset last = kNoOffset;
    std::int64_t records = 0;
    WEIR_TRY(scanner.scan(parent, next, approach.end, [&](const RecordView& record) {
      last = record.offset;
      return ++records < kGateProbeRecords;
    }));
    approach.known_record = last;
    approach.probed.set(now);
    if (last == kNoOffset) {
      approach.reached_from = start == at.log_start ? kNoOffset : std::min(start, approach.end);
    } else if (next >= approach.end) {
      approach.reached_from = last.next();
    }
    return {};
  }

  Backend& log_;
  const std::string topic_;
  const bool read_committed_;
  GrowthReader reader_;
  CutInference inference_;
  std::set<std::int32_t> counts_;  // that the topic is known to have had
  GrownTopic grown_;
  LastAnswer described_;
  LastAnswer looked_;
  std::map<PartitionId, Child> children_;
  std::map<std::pair<PartitionId, Offset>, Approach> approaches_;  // by cut
};

GrowthGate::GrowthGate(Backend& log, std::string topic, GrowthGateOptions options)
    : state_(std::make_unique<State>(log, std::move(topic), options)) {}
GrowthGate::GrowthGate(GrowthGate&&) noexcept = default;
GrowthGate& GrowthGate::operator=(GrowthGate&&) noexcept = default;
GrowthGate::~GrowthGate() = default;

Result<std::vector<GrowthCut>> GrowthGate::pending(PartitionId partition, const Finished& finished,
                                                   MonotonicTime now) {
  if (partition <= PartitionId(0)) {
    return std::vector<GrowthCut>();
  }
  return state_->pending(partition, finished, now);
}

void GrowthGate::ask_again() {
  state_->ask_again();
}

bool GrowthGate::has_early_records(PartitionId partition) const {
  return state_->has_early_records(partition);
}

std::string GrowthGate::explain(PartitionId partition, const GrowthCut& cut) const {
  const std::string child = TopicPartition{state_->topic(), partition}.to_string();
  const std::string parent = TopicPartition{state_->topic(), cut.parent}.to_string();
  if (cut.offset == kNoOffset) {
    return fmt::format(
        "{} was added to the topic, and it is not known yet where the earlier records of its keys "
        "end in {}",
        child, parent);
  }
  return fmt::format(
      "{} waits until {} is finished up to offset {}, because that has earlier records of its keys",
      child, parent, cut.offset.value());
}

}  // namespace weir::internal
