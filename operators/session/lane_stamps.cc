#include "operators/session/lane_stamps.h"

#include "operators/task/input_progress.h"
#include "operators/task/ordered_input.h"

#include <weir/runtime/session_hash.h>

#include <algorithm>
#include <iterator>
#include <optional>

namespace weir::internal {

class LaneStamps::Source final : public RecordSource {
 public:
  enum class Reading { kFirst, kAgain };

  Source(LaneStamps& stamps, std::unique_ptr<RecordSource> inner, Reading reading)
      : stamps_(stamps),
        inner_(std::move(inner)),
        keeps_stamps_(reading == Reading::kFirst && stamps.options_.mode != Mode::kRemove) {}

  Status assign(std::vector<TopicPartition> partitions) override {
    assigned_.clear();
    for (const TopicPartition& partition : partitions) {
      assigned_.push_back({partition});
    }
    commits_.reset();
    if (keeps_stamps_) {
      stamps_.keep_only(partitions);
    }
    return inner_->assign(std::move(partitions));
  }

  Status seek(std::uint32_t assignment, Offset offset) override {
    WEIR_TRY(inner_->seek(assignment, offset));
    const TopicPartition& partition = assigned_[assignment].partition;
    if (!keeps_stamps_ || stamps_.continue_at(partition, offset)) {
      return {};
    }
    if (!commits_.has_value()) {
      WEIR_TRY_ASSIGN(commits_, stamps_.admin_.group_offsets(stamps_.options_.group));
    }
    const auto commit = std::ranges::find(*commits_, partition, &PartitionOffset::first);
    stamps_.start_at(partition, offset,
                     commit == commits_->end() ? kUnstamped : progress_of(commit->second).last);
    return {};
  }

  Offset position(std::uint32_t assignment) const override { return inner_->position(assignment); }
  void pause(std::uint32_t assignment) override {
    assigned_[assignment].is_paused = true;
    inner_->pause(assignment);
  }
  void resume(std::uint32_t assignment) override {
    assigned_[assignment].is_paused = false;
    if (!assigned_[assignment].is_ahead) {
      inner_->resume(assignment);
    }
  }
  bool at_end(std::uint32_t assignment) const override { return inner_->at_end(assignment); }
  void wakeup() override { inner_->wakeup(); }

  Result<std::vector<RecordBlock>> poll(Duration timeout) override {
    for (std::uint32_t i = 0; keeps_stamps_ && i < assigned_.size(); ++i) {
      Assigned& assigned = assigned_[i];
      const bool is_ahead = stamps_.is_ahead(assigned.partition);
      if (std::exchange(assigned.is_ahead, is_ahead) != is_ahead && !assigned.is_paused) {
        is_ahead ? inner_->pause(i) : inner_->resume(i);
      }
    }
    WEIR_TRY_ASSIGN(std::vector<RecordBlock> blocks, inner_->poll(timeout));
    for (RecordBlock& block : blocks) {
      if (keeps_stamps_) {
        stamps_.add(assigned_[block.assignment].partition, block);
      } else if (stamps_.options_.is_repartitioned) {
        unstamp(block, {}, nullptr);
      }
    }
    return blocks;
  }

 private:
  struct Assigned {
    TopicPartition partition;
    bool is_paused = false;  // by the caller
    bool is_ahead = false;
  };

  LaneStamps& stamps_;
  std::unique_ptr<RecordSource> inner_;
  bool keeps_stamps_;
  std::vector<Assigned> assigned_;
  std::optional<std::vector<PartitionOffset>> commits_;  // read once for each assignment
};

std::unique_ptr<RecordSource> LaneStamps::wrap(std::unique_ptr<RecordSource> source) {
  return std::make_unique<Source>(*this, std::move(source), Source::Reading::kFirst);
}

std::unique_ptr<RecordSource> LaneStamps::wrap_rereading(std::unique_ptr<RecordSource> source) {
  return std::make_unique<Source>(*this, std::move(source), Source::Reading::kAgain);
}

void LaneStamps::keep_only(const std::vector<TopicPartition>& partitions) {
  const MutexLock lock(mutex_);
  std::erase_if(partitions_, [&](const auto& entry) {
    return std::ranges::count(partitions, entry.first) == 0;
  });
}

bool LaneStamps::continue_at(const TopicPartition& partition, Offset offset) {
  const MutexLock lock(mutex_);
  const auto found = partitions_.find(partition);
  if (found == partitions_.end() || offset < found->second.base) {
    return false;
  }
  std::deque<Entry>& entries = found->second.entries;
  entries.erase(std::ranges::lower_bound(entries, offset, {}, &Entry::offset), entries.end());
  return true;
}

void LaneStamps::start_at(const TopicPartition& partition, Offset offset, Stamp before) {
  const MutexLock lock(mutex_);
  partitions_.insert_or_assign(partition, Partition{.base = offset, .before = before});
}

void LaneStamps::add(const TopicPartition& partition, RecordBlock& block) {
  const std::uint64_t source = source_of(options_.topic_rank, partition.partition);
  const MutexLock lock(mutex_);
  Partition& known = partitions_[partition];
  for (RecordView& record : block.records) {
    Place place = options_.is_repartitioned ? take_stamp_header(record) : Place();
    if (options_.mode == Mode::kAssign) {
      place = {.stamp = stamp_of_input({record.timestamp, source}, known.last())};
    }
    known.entries.push_back({record.offset, place});
  }
}

bool LaneStamps::is_ahead(const TopicPartition& partition) const {
  const MutexLock lock(mutex_);
  const auto found = partitions_.find(partition);
  return found != partitions_.end() && found->second.last() > limit_;
}

void LaneStamps::stamp(const Cause& cause, Timestamp timestamp, std::size_t bytes,
                       Headers& headers) {
  if (options_.mode == Mode::kRemove || timestamp < 0) {
    return;
  }
  Place place;
  {
    const MutexLock lock(mutex_);
    const auto found = partitions_.find(cause.partition);
    if (found == partitions_.end()) {
      return;  // it was revoked, and the output will be discarded
    }
    Partition& known = found->second;
    const auto entry = std::ranges::lower_bound(known.entries, cause.offset, {}, &Entry::offset);
    place = entry == known.entries.end() ? Place{.stamp = known.last()} : entry->place;
    known.written = std::max(known.written, place.stamp);
    known.written_bytes += bytes + sizeof(RecordView) + sizeof(Place);
  }
  // Several sessions may have copies of one stamp, and finish in any order.
  if (options_.mode == Mode::kCopy) {
    place.writer = static_cast<std::uint32_t>(session_hash(cause.session));
  }
  if (place.stamp.time >= 0) {
    add_stamp_header(place, timestamp, headers);
  }
}

std::string LaneStamps::progress(const TopicPartition& partition, Offset offset) {
  const MutexLock lock(mutex_);
  const auto found = partitions_.find(partition);
  if (found == partitions_.end()) {
    return {};
  }
  Partition& known = found->second;
  for (; !known.entries.empty() && known.entries.front().offset < offset;
       known.entries.pop_front()) {
    known.before = known.entries.front().place.stamp;
  }
  known.base = std::max(known.base, offset);
  if (options_.mode != Mode::kAssign) {
    return {};
  }
  const Stamp next =
      known.entries.empty() ? known.before.successor() : known.entries.front().place.stamp;
  return encode_input_progress({.next = std::max(next, Stamp()), .last = known.before});
}

Stamp LaneStamps::Partition::last_below(Offset offset) const {
  const auto end = std::ranges::lower_bound(entries, offset, {}, &Entry::offset);
  return end == entries.begin() ? before : std::prev(end)->place.stamp;
}

bool LaneStamps::inherit(const TopicPartition& child, const GrowthCut& cut) {
  const MutexLock lock(mutex_);
  const auto heir = partitions_.find(child);
  const auto found = partitions_.find({child.topic, cut.parent});
  if (heir == partitions_.end() || found == partitions_.end()) {
    return false;
  }
  const Partition& parent = found->second;
  // Even from an empty parent it gets a stamp, so that a restart does not take it for a new child.
  const Stamp highest =
      std::max({Stamp(), heir->second.before,
                cut.offset == kNoOffset ? parent.last() : parent.last_below(cut.offset)});
  return std::exchange(heir->second.before, highest) != highest;
}

bool LaneStamps::inherit_if_new(const TopicPartition& child,
                                std::span<const PartitionId> ancestors) {
  const MutexLock lock(mutex_);
  const auto heir = partitions_.find(child);
  if (heir == partitions_.end() || heir->second.last() != kUnstamped) {
    return false;
  }
  for (const PartitionId ancestor : ancestors) {
    if (const auto found = partitions_.find({child.topic, ancestor}); found != partitions_.end()) {
      heir->second.before = std::max(heir->second.before, found->second.before);
    }
  }
  return heir->second.before != kUnstamped;
}

void LaneStamps::place_redriven(const TopicPartition& redrive, Offset from,
                                const TopicPartition& input, Offset before) {
  const MutexLock lock(mutex_);
  const auto placed = partitions_.find(redrive);
  const auto found = partitions_.find(input);
  if (options_.mode != Mode::kAssign || placed == partitions_.end() || found == partitions_.end()) {
    return;
  }
  const Stamp last = found->second.last_below(before);
  std::deque<Entry>& entries = placed->second.entries;
  for (auto entry = std::ranges::lower_bound(entries, from, {}, &Entry::offset);
       entry != entries.end(); ++entry) {
    entry->place.stamp = last;
  }
}

std::vector<std::pair<Stamp, std::size_t>> LaneStamps::take_output() {
  std::vector<std::pair<Stamp, std::size_t>> output;
  const MutexLock lock(mutex_);
  for (auto& [partition, known] : partitions_) {
    if (known.written_bytes != 0) {
      output.emplace_back(known.written, std::exchange(known.written_bytes, 0));
    }
  }
  return output;
}

void LaneStamps::set_limit(Stamp limit) {
  const MutexLock lock(mutex_);
  limit_ = limit;
}

}  // namespace weir::internal
