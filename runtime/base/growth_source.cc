#include <weir/runtime/assert.h>
#include <weir/runtime/internal/growth_source.h>
#include <weir/runtime/logger.h>

#include <algorithm>
#include <utility>

namespace weir::internal {
namespace {

// No record announces that a cut has become known.
constexpr Duration kHeldPollWaitMax = std::chrono::milliseconds(100);
// Each attempt scans for up to a minute. After the last, the reader gets kTimedOut.
constexpr int kGateAttemptsMax = 60;

std::uint32_t assignment_of(PartitionId partition) {
  return static_cast<std::uint32_t>(partition.value());
}

PartitionId partition_at(std::size_t assignment) {
  return PartitionId(static_cast<std::int32_t>(assignment));
}

}  // namespace

GrowthSource::GrowthSource(Backend& log, const std::string& topic, GrowthSourceOptions options)
    : log_(log),
      topic_(topic),
      options_(std::move(options)),
      gate_(log, topic,
            {.known_partitions = options_.known_partitions,
             .read_committed = options_.source.read_committed}),
      split_keys_(log, topic, options_.known_partitions) {
  if (!options_.finished) {
    options_.finished = [this](PartitionId parent) { return position(assignment_of(parent)); };
  }
  if (options_.clock == nullptr) {
    options_.clock = &system_clock();
  }
}

Result<std::unique_ptr<GrowthSource>> GrowthSource::open(Backend& log, const std::string& topic,
                                                         std::span<const Offset> positions,
                                                         GrowthSourceOptions options) {
  std::unique_ptr<GrowthSource> self(new GrowthSource(log, topic, std::move(options)));
  std::vector<TopicPartition> names;
  names.reserve(positions.size());
  for (std::size_t i = 0; i < positions.size(); ++i) {
    names.push_back({topic, partition_at(i)});
  }
  WEIR_TRY_ASSIGN(self->source_, log.make_source(self->options_.source));
  WEIR_TRY(self->source_->assign(std::move(names)));
  for (std::uint32_t i = 0; i < positions.size(); ++i) {
    self->source_->pause(i);
    WEIR_TRY(self->source_->seek(i, positions[i]));
  }
  self->partitions_.resize(positions.size());
  self->held_ = positions.size();
  return self;
}

Result<std::vector<RecordBlock>> GrowthSource::poll(Duration timeout) {
  WEIR_TRY(release());
  WEIR_TRY_ASSIGN(
      std::vector<RecordBlock> blocks,
      source_->poll(holds_partitions() ? std::min(timeout, kHeldPollWaitMax) : timeout));
  if (options_.warns_of_split_keys && partitions_.size() > 1) {
    for (const RecordBlock& block : blocks) {
      split_keys_.observe(partition_at(block.assignment), block.records);
    }
  }
  return blocks;
}

void GrowthSource::pause(std::uint32_t partition) {
  partitions_[partition].is_paused = true;
  source_->pause(partition);
}

void GrowthSource::resume(std::uint32_t partition) {
  partitions_[partition].is_paused = false;
  if (!is_held(partition)) {
    source_->resume(partition);
  }
}

// Readers reopen their source after an error, which would restart the scan for an inferred cut.
Result<std::vector<GrowthCut>> GrowthSource::ask_gate(PartitionId partition, MonotonicTime now) {
  for (int attempt = 1;; ++attempt) {
    Result<std::vector<GrowthCut>> cuts = gate_.pending(partition, options_.finished, now);
    if (cuts.ok() || cuts.error().code() != Errc::kTimedOut || options_.known_partitions == 0 ||
        attempt == kGateAttemptsMax || !log_.admin().offsets({topic_, partition}).ok()) {
      return cuts;
    }
  }
}

Status GrowthSource::release() {
  if (!holds_partitions()) {
    return {};
  }
  const MonotonicTime now = options_.clock->monotonic();
  for (std::uint32_t i = 0; i < partitions_.size(); ++i) {
    Partition& partition = partitions_[i];
    partition.awaited_cut = kNotAwaited;  // its descendants come later
    if (!partition.is_held) {
      continue;
    }
    WEIR_TRY_ASSIGN(partition.pending, ask_gate(partition_at(i), now));
    for (const GrowthCut& cut : partition.pending) {
      WEIR_ASSERT(assignment_of(cut.parent) < i);
      Offset& awaited = partitions_[assignment_of(cut.parent)].awaited_cut;
      awaited = cut.offset == kNoOffset ? awaited : std::min(awaited, cut.offset);
    }
    if (partition.pending.empty()) {
      WEIR_ASSERT(held_ > 0);
      partition.is_held = false;
      --held_;
      if (!partition.is_paused) {
        source_->resume(i);
      }
    }
  }
  return {};
}

Result<Offset> GrowthSource::readable_end(const GrowthCut& cut) {
  if (cut.offset == kNoOffset) {
    return kNoOffset;
  }
  WEIR_TRY_ASSIGN(const PartitionOffsets at, log_.admin().offsets({topic_, cut.parent}));
  // A restore can leave a partition shorter than its cut.
  const Offset end = std::min(cut.offset, std::max(at.log_end, at.high_watermark));
  const Offset readable = options_.source.read_committed ? at.last_stable : at.high_watermark;
  return readable >= end ? end : kNoOffset;
}

Status GrowthSource::fit_ends(std::span<Offset> ends) {
  gate_.ask_again();  // its answers must not be older than the ends
  WEIR_TRY(release());
  for (std::uint32_t i = 0; i < partitions_.size(); ++i) {
    WEIR_ASSERT(partitions_[i].is_held == !partitions_[i].pending.empty());
    for (const GrowthCut& cut : partitions_[i].pending) {
      if (ends[i] <= position(i)) {
        break;
      }
      WEIR_TRY_ASSIGN(const Offset needed, readable_end(cut));
      Offset& parent_end = ends[assignment_of(cut.parent)];
      parent_end = std::max(parent_end, needed);
      if (needed == kNoOffset) {
        WEIR_WARN("a partition cannot be read yet: {}", gate_.explain(partition_at(i), cut));
        ends[i] = position(i);
      }
    }
  }
  return {};
}

}  // namespace weir::internal
