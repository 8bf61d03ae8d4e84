#include "log/storage/partition/placeholder_segment.h"

#include "log/format/record/batch_header.h"
#include "log/format/record/control_record.h"
#include "log/format/record/segment_names.h"
#include "log/storage/partition/leader_epoch_cache.h"
#include "log/storage/partition/producer_snapshot.h"
#include "log/storage/segment/aborted_transactions.h"
#include "log/storage/segment/batch_scanner.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

namespace weir::log {
namespace {

LeaderEpoch stored_epoch_at(FileSystem& files, const std::string& folder, Offset offset) {
  const Result<std::string> text = read_file(files, join_path(folder, LeaderEpochCache::kFileName));
  const Result<LeaderEpochCache> epochs = LeaderEpochCache::parse(text.ok() ? *text : "");
  LeaderEpoch epoch(0);
  if (epochs.ok()) {
    for (const EpochStart& entry : epochs->entries()) {
      epoch = entry.start <= offset ? entry.epoch : epoch;
    }
  }
  return epoch;
}

// Collects the surviving index entries of the ABORT markers in [from, to) in the index of segment
// `from` and returns them. Transactions that were lost entirely are dropped.
Result<AbortedTransactions> move_index_entries(FileSystem& files, const std::string& folder,
                                               Offset from, Offset to) {
  const auto is_lost = [&](const AbortedTransaction& entry) {
    return from <= entry.last_offset && entry.last_offset < to;
  };
  std::map<Offset, AbortedTransaction> by_marker;
  std::map<std::string, AbortedTransactions> shortened;
  WEIR_TRY_ASSIGN(const std::vector<DirectoryEntry> names, files.list(folder));
  for (const DirectoryEntry& name : names) {
    const std::optional<Offset> base = parse_segment_file_name(name.name, kTransactionIndexSuffix);
    if (!base || *base >= to) {
      continue;
    }
    const std::string path = join_path(folder, name.name);
    WEIR_TRY_ASSIGN(const std::string bytes, read_file(files, path));
    Result<AbortedTransactions> entries = parse_transaction_index(bytes, *base, kOffsetMax);
    if (!entries.ok()) {
      continue;
    }
    for (const AbortedTransaction& entry : *entries) {
      if (is_lost(entry) && entry.first_offset < from) {
        by_marker.emplace(entry.last_offset, entry);
      }
    }
    if (std::erase_if(*entries, is_lost) > 0) {
      shortened.emplace(path, *std::move(entries));
    }
  }
  AbortedTransactions moved;
  for (const auto& [marker, entry] : by_marker) {
    moved.push_back(entry);
  }
  if (!moved.empty()) {  // written first, so that a crash loses no entry
    const std::string path = join_path(folder, segment_file_name(from, kTransactionIndexSuffix));
    WEIR_TRY(replace_file(files, path, encode_transaction_index(moved)));
    shortened.erase(path);
  }
  for (const auto& [path, rest] : shortened) {
    WEIR_TRY(rest.empty() ? files.remove_file(path)
                          : replace_file(files, path, encode_transaction_index(rest)));
  }
  return moved;
}

// Takes the epochs from the producer snapshot. Without one, they are 0, which fences no producer.
SharedBytes recreate_abort_marker(ProducerId id,
                                  const Result<std::vector<ProducerEntry>>& snapshot) {
  if (snapshot.ok()) {
    const auto found = std::ranges::find(*snapshot, id, &ProducerEntry::id);
    if (found != snapshot->end()) {
      return build_end_transaction_marker(ControlType::kAbort, id, found->epoch,
                                          std::max(found->coordinator_epoch, 0),
                                          std::max<Timestamp>(found->timestamp, 0));
    }
  }
  return build_end_transaction_marker(ControlType::kAbort, id, ProducerEpoch(0), 0, 0);
}

std::string placeholder_batches(FileSystem& files, const std::string& folder, Offset from,
                                Offset to, const AbortedTransactions& aborted) {
  const Result<std::string> file =
      read_file(files, join_path(folder, segment_file_name(from, kSnapshotSuffix)));
  const auto snapshot = parse_producer_snapshot(file.ok() ? *file : "");
  std::string batches;
  const auto append = [&](BatchHeader header, std::string batch) {
    header.base_offset = from;
    header.leader_epoch = stored_epoch_at(files, folder, from);
    write_batch_header(batch.data(), header);
    stamp_crc(batch.data(), batch.size());
    batches += batch;
    from = header.next_offset();
  };
  const auto fill_up_to = [&](Offset end) {
    if (from < end) {
      BatchHeader header;
      header.batch_length = static_cast<std::int32_t>(kBatchHeaderBytes - kBatchLengthEnd);
      header.last_offset_delta = static_cast<std::int32_t>(end.value() - from.value() - 1);
      header.base_timestamp = kNoTimestamp;
      header.max_timestamp = kNoTimestamp;
      append(header, std::string(kBatchHeaderBytes, '\0'));
    }
  };
  for (const AbortedTransaction& entry : aborted) {
    fill_up_to(entry.last_offset);
    const SharedBytes marker = recreate_abort_marker(entry.producer_id, snapshot);
    append(read_batch_header(marker.view(), SIZE_MAX).value(), std::string(marker.view()));
  }
  fill_up_to(to);
  return batches;
}

using TransactionStarts = std::map<ProducerId, Offset>;

// The transactions that are open at `at`; nullopt if there is no usable snapshot.
std::optional<TransactionStarts> starts_in_snapshot(FileSystem& files, const std::string& folder,
                                                    Offset at) {
  const Result<std::string> file =
      read_file(files, join_path(folder, segment_file_name(at, kSnapshotSuffix)));
  const auto producers = parse_producer_snapshot(file.ok() ? *file : "");
  if (!producers.ok()) {
    return std::nullopt;
  }
  TransactionStarts starts;
  for (const ProducerEntry& producer : *producers) {
    if (producer.transaction_first_offset != kNoOffset) {
      starts.emplace(producer.id, producer.transaction_first_offset);
    }
  }
  return starts;
}

// Applies the batches of one segment to `starts`. Stops at damage, which verification reports.
Status follow_transactions(FileSystem& files, const std::string& path, TransactionStarts& starts) {
  WEIR_TRY_ASSIGN(const std::shared_ptr<File> file, files.open(path, OpenMode::kRead));
  WEIR_TRY_ASSIGN(const std::uint64_t size, file->size());
  BatchScanner scanner(*file, 0, size);
  while (true) {
    const Result<std::optional<BatchHeader>> next = scanner.peek();
    if (!next.ok() || !next->has_value()) {
      return Status();
    }
    const BatchHeader& header = **next;
    if (header.is_control()) {
      starts.erase(header.producer_id);
    } else if (header.is_transactional() && header.records_count > 0) {
      starts.try_emplace(header.producer_id, header.base_offset);
    }
    scanner.skip(header);
  }
}

}  // namespace

Status write_placeholder_segments(FileSystem& files, const std::string& folder, Offset from,
                                  Offset to) {
  WEIR_TRY(create_directories_durably(files, folder));
  while (from < to) {
    const std::string path = join_path(folder, segment_file_name(from, kLogSuffix));
    if (const Result<FileInfo> present = files.info(path); present.ok() && present->size > 0) {
      return Error(
          Errc::kExists,
          fmt::format("{} is not empty; move it away to accept the loss of its offsets", path));
    }
    const Offset end = from.plus(std::min<std::int64_t>(to.value() - from.value(), INT32_MAX));
    WEIR_TRY_ASSIGN(const AbortedTransactions aborted,
                    move_index_entries(files, folder, from, end));
    WEIR_TRY(replace_file(files, path, placeholder_batches(files, folder, from, end, aborted)));
    from = end;
  }
  return {};
}

Result<std::vector<Offset>> transactions_without_outcome(FileSystem& files,
                                                         const std::string& folder, Offset to) {
  WEIR_TRY_ASSIGN(const std::vector<DirectoryEntry> names, files.list(folder));
  std::vector<Offset> bases;
  for (const DirectoryEntry& name : names) {
    const std::optional<Offset> base = parse_segment_file_name(name.name, kLogSuffix);
    if (base && *base < to) {
      bases.push_back(*base);
    }
  }
  std::sort(bases.begin(), bases.end());
  std::optional<TransactionStarts> known;
  std::size_t at = bases.size();
  while (at > 0 && !known) {
    --at;
    known = starts_in_snapshot(files, folder, bases[at]);
  }
  TransactionStarts starts = known.value_or(TransactionStarts());
  for (; at < bases.size(); ++at) {
    const std::string path = join_path(folder, segment_file_name(bases[at], kLogSuffix));
    WEIR_TRY(follow_transactions(files, path, starts));
  }
  const TransactionStarts continued =
      starts_in_snapshot(files, folder, to).value_or(TransactionStarts());
  std::vector<Offset> ended;
  for (const auto& [producer, first] : starts) {
    const auto later = continued.find(producer);
    if (later == continued.end() || later->second != first) {
      ended.push_back(first);
    }
  }
  std::sort(ended.begin(), ended.end());
  return ended;
}

}  // namespace weir::log
