#include "log/storage/wal/flush_marks.h"

#include <algorithm>
#include <utility>

namespace weir::log {
namespace {

// The log stamps the epoch of every batch, so no client can send this one.
constexpr LeaderEpoch kFlushMarkEpoch{-2};

std::size_t bytes_saved_by_mark(const Durability::Entry& entry) {
  return read_batch_header(entry.bytes(), SIZE_MAX).ok() ? entry.bytes().size() - kBatchHeaderBytes
                                                         : 0;
}

SharedBytes make_flush_mark(Offset end) {
  BatchHeader header;
  header.base_offset = end.plus(-1);
  header.batch_length = static_cast<std::int32_t>(kBatchHeaderBytes - kBatchLengthEnd);
  header.leader_epoch = kFlushMarkEpoch;
  header.base_timestamp = kNoTimestamp;
  header.max_timestamp = kNoTimestamp;
  SharedBytes mark = SharedBytes::allocate(kBatchHeaderBytes);
  mark.resize(kBatchHeaderBytes);
  write_batch_header(mark.data(), header);
  stamp_crc(mark.data(), mark.size());
  return mark;
}

bool is_flush_mark(const WalBatch& batch) {
  return batch.header.leader_epoch == kFlushMarkEpoch && batch.header.records_count == 0;
}

}  // namespace

std::vector<WalRun> find_large_runs(const WalRound& round, std::size_t bytes_min) {
  std::vector<WalRun> runs;
  std::unordered_map<const DurableLog*, std::size_t> positions;
  for (const WalQueued& queued : round) {
    const auto [position, is_new] = positions.try_emplace(queued.entry.log.get(), runs.size());
    if (is_new) {
      runs.push_back({queued.entry.log});
    }
    runs[position->second].saved_bytes += bytes_saved_by_mark(queued.entry);
  }
  std::erase_if(runs, [bytes_min](const WalRun& run) { return run.saved_bytes < bytes_min; });
  return runs;
}

std::size_t replace_by_flush_marks(const WalRound& round,
                                   const std::unordered_map<const DurableLog*, Offset>& flushed) {
  std::size_t total = 0;
  for (WalQueued& queued : round) {
    Durability::Entry& entry = queued.entry;
    const auto found = flushed.find(entry.log.get());
    if (found == flushed.end() || entry.end > found->second) {
      continue;
    }
    if (const std::size_t saved = bytes_saved_by_mark(entry); saved > 0) {
      entry.batch = make_flush_mark(entry.end);
      entry.part = {};
      total += saved;
    }
  }
  return total;
}

Offset take_flush_marks(WalTail& tail) {
  Offset end(0);
  for (const WalBatch& batch : tail.batches) {
    if (is_flush_mark(batch)) {
      end = std::max(end, batch.header.next_offset());
    }
  }
  std::erase_if(tail.batches, is_flush_mark);
  return end;
}

std::vector<std::shared_ptr<DurableLog>> in_name_order(
    const std::unordered_set<std::shared_ptr<DurableLog>>& logs) {
  std::vector<std::shared_ptr<DurableLog>> sorted(logs.begin(), logs.end());
  std::ranges::sort(sorted, {}, [](const std::shared_ptr<DurableLog>& log) {
    const DurableLog::Identity name = log->identity();
    return std::pair(name.topic_id, name.partition);
  });
  return sorted;
}

}  // namespace weir::log
