#include "log/storage/partition/log_editor.h"

#include "log/format/record/segment_names.h"
#include "log/storage/partition/segment_swap.h"
#include "log/storage/segment/batch_scanner.h"

#include <weir/runtime/assert.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace weir::log {
namespace {

// Walks the first `bytes` of the segment until it reaches `end`, and steps over damage.
Result<ScanResult> scan_up_to(Segment& segment, std::uint64_t bytes, Offset end) {
  WEIR_TRY_ASSIGN(const std::shared_ptr<File> file, segment.file());
  ScanRange range;
  range.end = bytes;
  range.expected = segment.base_offset();
  range.offset_end = segment_offset_end(segment.base_offset(), kOffsetMax);
  range.durable_to = kOffsetMax;
  range.stop_at = end;
  range.known_damage = std::make_shared<const std::vector<Damage>>(segment.damage());
  SegmentIndexes unused(segment.base_offset());
  return scan_segment(*file, range, unused);
}

// If `end` lies in damaged or lost bytes, it stays the log end, so that they can be repaired.
Result<Truncation> find_cut(Segment& segment, Offset end) {
  Truncation cut{.segment = segment.base_offset(), .end = end};
  const Result<std::optional<std::uint64_t>> located = segment.locate(end);
  if (!located.ok()) {
    if (located.error().code() != Errc::kCorrupt) {
      return located.error();
    }
    WEIR_TRY_ASSIGN(const ScanResult scan, scan_up_to(segment, segment.size_bytes(), end));
    const bool ends_in_damage = !scan.damage.empty() && scan.damage.back().to >= end;
    if (!ends_in_damage && scan.next_offset > end) {
      return located.error();
    }
    cut.segment_bytes = ends_in_damage ? scan.damage.back().position : scan.valid_bytes;
    return cut;
  }
  cut.segment_bytes = located->value_or(segment.size_bytes());
  if (!*located) {
    return cut;
  }
  WEIR_TRY_ASSIGN(const std::shared_ptr<File> file, segment.file());
  const Result<std::optional<BatchHeader>> first =
      BatchScanner(*file, cut.segment_bytes, segment.size_bytes()).peek();
  if (first.ok() && *first) {
    cut.end = std::max(cut.segment, std::min(end, (*first)->base_offset));
  } else if (!first.ok() && first.error().code() != Errc::kCorrupt) {
    return first.error();
  }
  if (segment.sealed()) {  // compaction may have left a gap before the cut
    WEIR_TRY_ASSIGN(const ScanResult scan, scan_up_to(segment, cut.segment_bytes, kOffsetMax));
    cut.end = scan.stop_reason.empty() ? std::min(cut.end, scan.next_offset) : cut.end;
  }
  return cut;
}

Truncation restart_of(Offset start) {
  return {.restarted_at = start, .end = start};
}

}  // namespace

// --- Truncation

Result<bool> LogEditor::truncate_epochs(Offset end) {
  const MutexLock appending(log_.append_mutex_);
  WEIR_TRY(log_.check_open());
  const MutexLock lock(log_.mutex_);
  WEIR_TRY(log_.check_follower());
  if (end < log_.offsets_.end()) {
    return false;
  }
  if (!log_.epochs_.empty() && log_.epochs_.entries().back().start >= end) {
    log_.epochs_.truncate_from_end(end);
    log_.leader_epoch_ = log_.epochs_.latest();
    ++log_.side_changes_;
    log_.unclean_ = true;
  }
  return true;
}

Status LogEditor::truncate_to(Offset end, const ForgetTail& forget_tail) {
  WEIR_TRY_ASSIGN(const Truncation truncation, plan(end));
  return run(truncation, forget_tail);
}

Status LogEditor::restart_at(Offset start, const ForgetTail& forget_tail, std::string producers) {
  first_snapshot_ = std::move(producers);
  return run(restart_of(start), forget_tail);
}

Result<Truncation> LogEditor::plan(Offset end) {
  const Offset start = log_.offsets().log_start;
  const Segments segments = log_.segments();
  const auto above = std::ranges::upper_bound(segments, end, {}, &Segment::base_offset);
  if (end < start || above == segments.begin()) {
    return restart_of(std::min(start, end));
  }
  WEIR_TRY_ASSIGN(const Truncation found, find_cut(**std::prev(above), end));
  WEIR_ASSERT(found.end <= end);
  return found.end < start ? restart_of(start) : found;
}

Status LogEditor::run(Truncation truncation, const ForgetTail& forget_tail) {
  if (truncation.end < Offset(0)) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("{} cannot be truncated to the negative offset {}",
                             log_.options_.name.to_string(), truncation.end.value()));
  }
  const Offset old_end = log_.offsets().log_end;
  Status done = prepare(truncation);
  if (done.ok()) {
    done = forget_tail(truncation.end);
  }
  if (done.ok()) {
    done = cut(truncation);
  }
  {
    const MutexLock lock(log_.mutex_);
    log_.truncating_ = false;
  }
  log_.notify_waiters();
  WEIR_TRY(std::move(done));
  log_.environment_.durability->note_unflushed(log_.shared_from_this());
  WEIR_INFO("replica truncated partition={} old_log_end={} log_start={} log_end={}",
            log_.options_.name.to_string(), old_end.value(), log_.offsets().log_start.value(),
            truncation.end.value());
  return Status();
}

// What is kept must not depend on the write-ahead log, whose entries become void.
Status LogEditor::prepare(const Truncation& truncation) {
  const MutexLock appending(log_.append_mutex_);
  WEIR_TRY(log_.check_open());
  std::optional<ProducersAt> producers;
  {
    const MutexLock lock(log_.mutex_);
    WEIR_TRY(log_.check_follower());
    producers = log_.flushed_producers_;
  }
  WEIR_TRY(log_.sync_all(FlushMode::kByFile));
  // The lower log start is saved before the truncation begins. After a crash in between, the
  // records that were deleted below the present start would count as lost.
  if (const Offset start = log_.offsets().log_start; truncation.end < start) {
    log_.truncation_.restarted_at = start;
    WEIR_TRY(log_.poison_unless_shortage(
        amend_truncation(log_.environment_.files, log_.options_, log_.truncation_)));
  }
  if (producers && (truncation.segment == kNoOffset || producers->offset > truncation.end)) {
    producers.reset();
  }
  const MutexLock lock(log_.mutex_);
  log_.truncating_ = true;
  log_.recovery_point_ = std::min(log_.recovery_point_, truncation.end);
  log_.flushed_producers_ = std::move(producers);
  log_.captured_producers_.reset();
  log_.offsets_.lower_to(truncation.end);
  return Status();
}

Status LogEditor::cut(Truncation truncation) {
  const ReaderGate::Writing no_readers(log_.files_gate_);
  const MutexLock names(log_.names_mutex_);
  const MutexLock appending(log_.append_mutex_);
  const MutexLock checksums(log_.checksum_mutex_);
  WEIR_TRY(log_.check_open());
  FileSystem& files = log_.environment_.files;
  Partition::OpenOptions options = current_options();
  options.recovery_point = truncation.end;
  std::erase_if(options.damage, [&](const SegmentDamage& one) {
    return one.segment > truncation.segment ||
           (one.segment == truncation.segment && one.range.position >= truncation.segment_bytes);
  });
  const bool restarts = truncation.segment == kNoOffset;
  if (restarts) {
    options.log_start = truncation.end;
  } else {
    truncation.restarted_at = log_.truncation_.restarted_at;
  }
  truncation.generation = log_.truncation_.generation + 1;
  if (Status begun = begin_truncation(files, options, truncation); !begun.ok()) {
    return has_pending_truncation(files, options) ? Status(log_.poison(begun.error()))
                                                  : log_.poison_unless_shortage(std::move(begun));
  }
  log_.truncation_ = truncation;
  retire_segments();
  {
    const MutexLock lock(log_.mutex_);
    WEIR_ASSERT(log_.truncating_);
    WEIR_ASSERT(log_.offsets_.high_watermark() <= truncation.end);
    WEIR_ASSERT(log_.generation_ + 1 == truncation.generation);
    log_.generation_ = truncation.generation;
    log_.epochs_.truncate_from_end(restarts ? Offset(0) : truncation.end);
    log_.leader_epoch_ = log_.epochs_.latest();
  }
  Status done = finish_truncation(files, options, truncation);
  if (done.ok()) {
    write_first_snapshot(truncation.end);
    done = reload(options);
  }
  return done.ok() ? Status() : Status(log_.poison(done.error()));
}

// Without it, a retry of a batch below the start would be taken for a new one.
void LogEditor::write_first_snapshot(Offset start) const {
  if (first_snapshot_.empty()) {
    return;
  }
  FileSystem& files = log_.environment_.files;
  const std::string path = snapshot_path(log_.options_.path, start);
  Status written = create_directories_durably(files, log_.options_.path);
  if (written.ok()) {
    written = replace_file(files, path, first_snapshot_);
  }
  if (!written.ok()) {
    WEIR_WARN("producer snapshot not written file={} error=\"{}\"", path,
              written.error().message());
  }
}

// --- Repair

Status LogEditor::install(const Repaired& repaired) {
  Status done;
  log_.is_installing_repair_ = true;
  {
    const ReaderGate::Writing no_readers(log_.files_gate_);
    const MutexLock names(log_.names_mutex_);
    const MutexLock appending(log_.append_mutex_);
    done = swap(repaired);
  }
  log_.is_installing_repair_ = false;
  log_.notify_waiters();
  log_.environment_.durability->note_unflushed(log_.shared_from_this());
  return done;
}

Status LogEditor::swap(const Repaired& repaired) {
  WEIR_TRY(log_.check_open());
  WEIR_TRY(log_.sync_all(FlushMode::kByFile));
  const MutexLock checksums(log_.checksum_mutex_);
  FileSystem& files = log_.environment_.files;
  Partition::OpenOptions options = current_options();
  std::erase_if(options.damage,
                [&](const SegmentDamage& one) { return one.segment == repaired.segment; });
  for (const Damage& damage : repaired.damage) {
    options.damage.push_back({repaired.segment, damage});
  }
  // The damage may have hidden batches when the producers were loaded. While some remains, a
  // rebuild would lose what is known about it.
  if (repaired.is_last) {
    options.rebuild_producer_files = true;
    options.producers.reset();
  }
  const bool has_segment = repaired.segment != kNoOffset;
  if (has_segment) {
    WEIR_TRY(log_.commit_cleaned(repaired.segment));
  }
  log_.awaits_rebuild_ = !repaired.is_last;
  options.awaits_rebuild = !repaired.is_last;
  retire_segments();
  if (has_segment && !options.checksum_folder.empty()) {
    files
        .remove_file(join_path(options.checksum_folder,
                               segment_file_name(repaired.segment, kChecksumSuffix)))
        .ignore("a scrub finds out that it is of another segment");
  }
  {
    const MutexLock lock(log_.mutex_);
    for (const FetchedBatch& batch : repaired.batches) {
      log_.epochs_.restore(batch.header.leader_epoch,
                           std::max(batch.header.base_offset, options.log_start));
    }
    log_.leader_epoch_ = std::max(log_.leader_epoch_, log_.epochs_.latest());
  }
  Status done = has_segment ? finish_swap(files, options.path, repaired.segment, {}) : Status();
  if (done.ok()) {
    done = reload(options);
  }
  return done.ok() ? Status() : Status(log_.poison(done.error()));
}

// --- Loading again

Partition::OpenOptions LogEditor::current_options() const {
  Partition::OpenOptions options = log_.options_;
  options.damage = log_.damage();
  options.clean = false;
  options.log_start_known = true;
  options.rebuild_producer_files = false;
  options.awaits_rebuild = log_.awaits_rebuild();
  const MutexLock lock(log_.mutex_);
  options.settings = log_.settings_;
  options.log_start = log_.offsets_.start();
  options.recovery_point = log_.offsets_.end();
  options.high_watermark = log_.offsets_.high_watermark();
  options.producers = log_.flushed_producers_;
  return options;
}

void LogEditor::retire_segments() {
  const MutexLock lock(log_.mutex_);
  log_.segments_.retire_all();
  log_.tail_.clear();
  log_.count_tail();
}

Status LogEditor::reload(const Partition::OpenOptions& options) {
  WEIR_TRY_ASSIGN(LoadedLog loaded, load_partition(log_.environment_, options));
  const Offset end = options.recovery_point;
  if (loaded.log_end != end) {
    return Error(Errc::kCorrupt, fmt::format("the files in {} end at offset {} instead of {}",
                                             options.path, loaded.log_end.value(), end.value()));
  }
  log_.active_ = loaded.segments.empty() ? nullptr : loaded.segments.back();
  log_.folder_exists_ = loaded.folder_exists;
  log_.metadata_exists_ = loaded.metadata_exists;
  log_.unclean_ = true;
  log_.has_snapshots_ = loaded.producers.has_snapshots;
  UnstableTransactions unstable = unstable_transactions(loaded.producers);
  log_.producers_ = std::move(loaded.producers.state);
  std::optional<ProducersAt> producers;
  if (!log_.producers_.empty()) {
    producers = ProducersAt{end, log_.producers_.encode()};
  }
  const MutexLock lock(log_.mutex_);
  WEIR_ASSERT(log_.offsets_.high_watermark() <= end);
  WEIR_ASSERT(log_.tail_.size_bytes() == 0);
  log_.segments_.assign(std::move(loaded.segments));
  log_.offsets_.reset(options.log_start, end, log_.offsets_.high_watermark(), std::move(unstable));
  log_.recovery_point_ = end;
  log_.flush_limit_ = std::min(log_.flush_limit_, end);
  log_.newest_abort_ = loaded.producers.newest_abort;
  log_.captured_producers_.reset();
  log_.flushed_producers_ = std::move(producers);
  ++log_.side_changes_;
  return Status();
}

}  // namespace weir::log
