#include "log/cluster/raft/raft_log.h"

#include "log/format/metadata/metadata_batch.h"

#include <weir/runtime/assert.h>

#include <fmt/format.h>

#include <ranges>
#include <utility>

namespace weir::log {
namespace {

Result<RaftEntry> parse_first_entry(const SharedSlice& rest, Offset base) {
  if (rest.bytes.size() < kBatchHeaderBytes) {
    return Error(Errc::kCorrupt, fmt::format("the batch at offset {} is cut off", base.value()));
  }
  WEIR_TRY_ASSIGN(const BatchHeader header, read_batch_header(rest.bytes));
  if (header.size_bytes() > rest.bytes.size() || header.base_offset != base ||
      header.next_offset() <= base) {
    return Error(Errc::kCorrupt, fmt::format("no whole batch starts at offset {}", base.value()));
  }
  RaftEntry entry{base,
                  header.next_offset(),
                  header.leader_epoch,
                  {rest.owner, rest.bytes.substr(0, header.size_bytes())}};
  if (header.is_control()) {
    WEIR_TRY_ASSIGN(MetadataBatch batch, decode_metadata_batch(entry.bytes.bytes));
    entry.voters = std::move(batch.voters);
  } else {
    WEIR_TRY(verify_batch(entry.bytes.bytes).status());
  }
  return entry;
}

}  // namespace

Result<std::vector<RaftEntry>> parse_raft_entries(const std::vector<SharedSlice>& slices,
                                                  Offset from) {
  std::vector<RaftEntry> entries;
  for (SharedSlice rest : slices) {
    while (!rest.bytes.empty()) {
      WEIR_TRY_ASSIGN(RaftEntry entry, parse_first_entry(rest, from));
      rest.bytes.remove_prefix(entry.bytes.bytes.size());
      from = entry.end;
      entries.push_back(std::move(entry));
    }
  }
  return entries;
}

void RaftLog::reset(const SnapshotId& start, VoterSet voters) {
  epochs_ = {{start.end.plus(-1), start.epoch}};
  voters_.clear();
  voters_.emplace(start.end, std::move(voters));
  end_ = start.end;
}

void RaftLog::add(const RaftEntry& entry) {
  WEIR_ASSERT(entry.base == end_);
  WEIR_ASSERT(entry.end > entry.base);
  if (entry.epoch != last_epoch()) {
    epochs_.emplace(entry.base, entry.epoch);
  }
  if (!entry.voters.empty()) {
    voters_.emplace(entry.end, entry.voters);
  }
  end_ = entry.end;
}

void RaftLog::truncate(Offset end) {
  WEIR_ASSERT(end >= start() && end <= end_);
  epochs_.erase(epochs_.lower_bound(end), epochs_.end());
  voters_.erase(voters_.upper_bound(end), voters_.end());
  end_ = end;
}

void RaftLog::trim(Offset start) {
  if (start <= this->start()) {
    return;
  }
  const LeaderEpoch epoch = epoch_before(start);
  epochs_.erase(epochs_.begin(), epochs_.lower_bound(start));
  epochs_.emplace(start.plus(-1), epoch);
  voters_.erase(voters_.begin(), std::prev(voters_.upper_bound(start)));
}

LeaderEpoch RaftLog::epoch_before(Offset end) const {
  return end < start() || end > end_ ? kNoLeaderEpoch : std::prev(epochs_.lower_bound(end))->second;
}

SnapshotId RaftLog::end_of_epoch(LeaderEpoch epoch) const {
  Offset end = end_;
  for (const auto& [start, its_epoch] : std::views::reverse(epochs_)) {
    if (its_epoch <= epoch) {
      return {end, its_epoch};
    }
    end = start;
  }
  return {kNoOffset, epoch};
}

}  // namespace weir::log
