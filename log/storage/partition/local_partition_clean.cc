#include "log/format/record/segment_names.h"
#include "log/storage/partition/local_partition.h"
#include "log/storage/partition/segment_swap.h"

#include <weir/runtime/assert.h>

#include <fmt/format.h>

#include <algorithm>
#include <utility>

// The part of LocalPartition in which compaction puts one segment in the place of others.

namespace weir::log {

Status LocalPartition::check_replaceable(const Segments& old) const {
  const MutexLock lock(mutex_);
  if (!segments_.can_replace(old)) {
    return Error(Errc::kNotFound,
                 fmt::format("the segments of {} that were compacted are not its segments any more",
                             options_.name.to_string()));
  }
  return Status();
}

Status LocalPartition::commit_cleaned(Offset base) {
  FileSystem& files = environment_.files;
  Status committed = commit_swap(files, options_.path, base);
  if (committed.ok()) {
    return committed;
  }
  drop_cleaned(files, options_.path, base);
  const std::string swap =
      join_path(options_.path, segment_file_name(base, kLogSuffix)) + std::string(kSwapSuffix);
  // It would be in force after the next start, whatever became of the log until then.
  return path_exists(files, swap) ? Status(poison(committed.error())) : std::move(committed);
}

Status LocalPartition::replace_segments(const std::vector<std::shared_ptr<Segment>>& old,
                                        const CleanedSegment& cleaned) {
  const MutexLock names(names_mutex_);
  WEIR_TRY(check_open());
  WEIR_TRY(check_replaceable(old));
  WEIR_ASSERT(cleaned.base == old.front()->base_offset());
  FileSystem& files = environment_.files;
  WEIR_TRY(commit_cleaned(cleaned.base));
  std::vector<Offset> replaced;
  for (const std::shared_ptr<Segment>& segment : old) {
    replaced.push_back(segment->base_offset());
    segment->retire();
    if (const std::string side_car = segment->checksum_path(); !side_car.empty()) {
      files.remove_file(side_car).ignore("a scrub finds out that it is of another segment");
    }
  }
  if (Status finished = finish_swap(files, options_.path, cleaned.base, replaced); !finished.ok()) {
    return poison(finished.error());
  }
  take_place(old, cleaned);
  update_transaction_manifest();
  return Status();
}

void LocalPartition::take_place(const Segments& old, const CleanedSegment& cleaned) {
  auto segment = std::make_shared<Segment>(environment_.files, options_.path, cleaned.base, true,
                                           environment_.resources);
  segment->keep_checksums(options_.checksum_folder);
  segment->adopt_sealed(cleaned.size_bytes, cleaned.end, settings().index_interval_bytes);
  segment->set_aborted(cleaned.aborted, cleaned.aborted.size());
  if (!std::ranges::all_of(old, &Segment::trusts_aborted)) {
    segment->distrust_aborted();
  }
  const MutexLock lock(mutex_);
  segments_.replace(old, std::move(segment));
  // What was removed is not to be read from memory either.
  tail_.drop_below(cleaned.end);
  count_tail();
}

}  // namespace weir::log
