#include "log/storage/compaction/log_repair.h"

#include "log/format/record/segment_names.h"
#include "log/storage/compaction/cleaned_writer.h"
#include "log/storage/segment/batch_scanner.h"
#include "log/storage/segment/segment_inspection.h"

#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace weir::log {
namespace {

bool seems_readable(const Segment& segment, Offset offset) {
  return segment.base_offset() <= offset &&
         offset < segment.stored_end().value_or(segment.next_offset()) &&
         std::ranges::none_of(
             segment.damage(),
             [offset](const Damage& damage) {
               return damage.from <= offset && offset < damage.to;
             });
}

Result<UnreadableRange> unreadable_range_at(FileSystem& files, LocalPartition& log, Offset from,
                                            Offset to) {
  for (UnreadableRange& range : find_unreadable(files, log)) {
    if (std::max(range.from, log.offsets().log_start) == from && from < to && to <= range.to) {
      return std::move(range);
    }
  }
  return Error(Errc::kNotFound,
               fmt::format("offsets {} to {} of {} are not the start of a damaged range any more",
                           from.value(), to.value() - 1, log.options().name.to_string()));
}

// The batches that cover `wanted` without gaps. They stay within `range`.
Result<ReplicatedBatches> fit_batches(const LocalPartition& log, const UnreadableRange& range,
                                      const UnreadableRange& wanted,
                                      const ReplicatedBatches& batches) {
  ReplicatedBatches fitted;
  Offset next = wanted.from;
  for (const FetchedBatch& batch : batches) {
    const BatchHeader& header = batch.header;
    if (header.next_offset() <= wanted.from || header.base_offset >= wanted.to) {
      continue;
    }
    if (header.base_offset < range.from || header.next_offset() > range.to) {
      if (header.records_count == 0) {
        continue;
      }
      return Error(Errc::kCorrupt,
                   fmt::format("the batch of offsets {} to {} overlaps intact batches of {}; fetch "
                               "the range from another replica",
                               header.base_offset.value(), header.last_offset().value(),
                               log.options().name.to_string()));
    }
    const LeaderEpoch epoch =
        fitted.empty() ? log.epoch_at(next) : fitted.back().header.leader_epoch;
    WEIR_TRY(fill_gap(next, header.base_offset, epoch, fitted));
    fitted.push_back(batch);
    next = header.next_offset();
  }
  WEIR_TRY(fill_gap(next, wanted.to, log.epoch_at(next), fitted));
  return fitted;
}

Status add_batches(CleanedWriter& writer, const ReplicatedBatches& batches) {
  for (const FetchedBatch& batch : batches) {
    WEIR_TRY(writer.add(batch.header, batch.bytes.bytes));
  }
  return Status();
}

// Copies the intact batches in [position, end) of a segment that was inspected.
Status copy_intact(File& file, std::uint64_t position, std::uint64_t end, CleanedWriter& writer) {
  BatchScanner scanner(file, position, end);
  while (true) {
    const Result<std::optional<BatchHeader>> header = scanner.peek();
    if (!header.ok()) {
      // Bytes after the last offset of the segment.
      return header.error().code() == Errc::kCorrupt ? Status() : header.status();
    }
    if (!*header) {
      return Status();
    }
    WEIR_TRY_ASSIGN(const ByteView batch, scanner.whole(**header));
    WEIR_TRY(writer.add(**header, batch));
    scanner.skip(**header);
  }
}

Status rewrite_segment(const UnreadableRange& range, CleanedWriter& writer,
                       LogEditor::Repaired& repaired) {
  Segment& segment = *range.segment;
  WEIR_TRY_ASSIGN(const std::shared_ptr<File> file, segment.file());
  std::uint64_t position = 0;
  for (Damage& damage : segment.damage()) {
    WEIR_TRY(copy_intact(*file, position, damage.position, writer));
    position = damage.end_position;
    if (damage.from == range.from && damage.to == range.to) {
      WEIR_TRY(add_batches(writer, repaired.batches));
      damage.from = repaired.batches.back().header.next_offset();
    }
    // Damage at the end of the segment becomes a gap before the next one.
    if (damage.from < damage.to && position < segment.size_bytes()) {
      damage.position = writer.size_bytes();
      writer.add_unreadable();
      damage.end_position = writer.size_bytes();
      repaired.damage.push_back(std::move(damage));
    }
  }
  WEIR_TRY(copy_intact(*file, position, segment.size_bytes(), writer));
  // A damaged transaction index is rebuilt after the last repair.
  const Result<AbortedTransactions> aborted = segment.aborted_transactions();
  return writer.finish(aborted.ok() ? *aborted : AbortedTransactions());
}

// A segment's index reaches only so far. The rest is left to the next repair.
void keep_within_reach(ReplicatedBatches& batches) {
  const Offset end = segment_offset_end(batches.front().header.base_offset, kOffsetMax);
  std::erase_if(batches, [end](const FetchedBatch& one) { return one.header.next_offset() > end; });
}

}  // namespace

bool may_have_unreadable(const LocalPartition& log) {
  const PartitionOffsets at = log.offsets();
  const auto is_damaged = [&at](const Damage& damage) {
    return std::max(damage.from, at.log_start) < damage.to;
  };
  Offset stored = at.log_start;
  for (const std::shared_ptr<Segment>& segment : log.segments()) {
    const std::optional<Offset> end = segment->stored_end();
    if (!end || stored < segment->base_offset() ||
        std::ranges::any_of(segment->damage(), is_damaged)) {
      return true;
    }
    stored = std::max(at.log_start, *end);
  }
  return stored < at.log_end || log.has_suspects() || log.awaits_rebuild();
}

std::vector<UnreadableRange> find_unreadable(FileSystem& files, LocalPartition& log) {
  const std::vector<Offset> suspects = log.take_suspects();
  // Read before the segments, which get a batch before the log end moves.
  const PartitionOffsets at = log.offsets();
  std::vector<UnreadableRange> ranges;
  Offset stored(0);
  const auto add = [&](Offset from, Offset to, const std::shared_ptr<Segment>& segment) {
    if (std::max(from, at.log_start) < to) {
      ranges.push_back({from, to, segment});
    }
  };
  for (const std::shared_ptr<Segment>& segment : log.segments()) {
    const bool is_suspect = std::ranges::any_of(
        suspects, [&segment](Offset offset) { return seems_readable(*segment, offset); });
    const Status inspected =
        is_suspect ? inspect_segment(*segment) : find_stored_end(files, *segment);
    if (!inspected.ok()) {
      WEIR_WARN("segment not inspected file={} error=\"{}\"", segment->path(kLogSuffix),
                inspected.error().message());
    }
    add(stored, segment->base_offset(), nullptr);
    for (const Damage& damage : segment->damage()) {
      add(damage.from, damage.to, segment);
    }
    stored = segment->stored_end().value_or(segment->next_offset());
  }
  add(stored, at.log_end, nullptr);
  return ranges;
}

Result<LogEditor::Repaired> write_repaired_segment(FileSystem& files, LocalPartition& log,
                                                   Offset from, Offset to,
                                                   const ReplicatedBatches& batches) {
  WEIR_TRY_ASSIGN(UnreadableRange range, unreadable_range_at(files, log, from, to));
  if (range.segment != nullptr) {
    if (!range.segment->sealed()) {
      WEIR_TRY(log.roll_active());
    }
    WEIR_TRY(inspect_segment(*range.segment));  // only verified batches are copied
    WEIR_TRY_ASSIGN(range, unreadable_range_at(files, log, from, to));
  }
  LogEditor::Repaired repaired;
  // Deleted offsets in a damaged segment are covered too, so that no damage is left there.
  const Offset first = range.segment != nullptr ? range.from : from;
  WEIR_TRY_ASSIGN(repaired.batches, fit_batches(log, range, {first, to, nullptr}, batches));
  keep_within_reach(repaired.batches);
  if (repaired.batches.empty()) {
    return Error(Errc::kCorrupt, fmt::format("the batch for offset {} of {} has too many offsets",
                                             from.value(), log.options().name.to_string()));
  }
  repaired.segment = range.segment != nullptr ? range.segment->base_offset()
                                              : repaired.batches.front().header.base_offset;
  repaired.is_last = repaired.batches.back().header.next_offset() == range.to &&
                     find_unreadable(files, log).size() == 1;
  const std::string& folder = log.options().path;
  WEIR_TRY(log.health());  // the replica may have been removed during the inspection
  WEIR_TRY(create_directories_durably(files, folder));
  WEIR_TRY_ASSIGN(CleanedWriter writer,
                  CleanedWriter::create(
                      files, {folder, repaired.segment, log.settings().index_interval_bytes, ""}));
  Status written = range.segment != nullptr ? rewrite_segment(range, writer, repaired)
                                            : add_batches(writer, repaired.batches);
  if (written.ok() && range.segment == nullptr) {
    written = writer.finish({});
  }
  if (!written.ok()) {
    writer.abandon();
    return std::move(written).error();
  }
  return repaired;
}

}  // namespace weir::log
