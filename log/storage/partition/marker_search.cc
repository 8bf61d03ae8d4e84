#include "log/storage/partition/marker_search.h"

#include "log/format/record/control_record.h"
#include "log/storage/segment/segment_inspection.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <ranges>

namespace weir::log {
namespace {

// Compaction can leave an empty batch without its marker.
bool has_transactional_records(const FetchedBatch& batch) {
  const BatchHeader& header = batch.header;
  return header.is_transactional() && !header.is_control() && header.records_count > 0;
}

// The transactions of one read whose outcome is not known yet.
class UndecidedTransactions {
 public:
  UndecidedTransactions(AbortedTransactions& aborted, MarkerCache& cache, std::uint64_t version)
      : aborted_(aborted), cache_(cache), version_(version) {}

  bool empty() const { return first_offsets_.empty(); }
  Offset first_offset() const { return std::ranges::min(first_offsets_ | std::views::values); }

  void add_records(const FetchedBatch& batch) {
    const auto covers = [&](const AbortedTransaction& one) { return one.covers(batch.header); };
    const BatchHeader& header = batch.header;
    if (!has_transactional_records(batch) || first_offsets_.contains(header.producer_id) ||
        std::ranges::any_of(aborted_, covers)) {
      return;
    }
    if (const std::optional<MarkerCache::Marker> known = cache_.find(header, version_)) {
      decide(header.producer_id, *known);
    } else {
      first_offsets_.emplace(header.producer_id, header.base_offset);
    }
  }

  Status add_marker(const FetchedBatch& batch) {
    const auto ended = first_offsets_.find(batch.header.producer_id);
    if (!batch.header.is_control() || ended == first_offsets_.end()) {
      return {};
    }
    WEIR_TRY(verify_batch(batch.bytes.bytes).status());
    WEIR_TRY_ASSIGN(const std::optional<ControlRecord> record,
                    read_end_transaction_marker(batch.header, batch.bytes.bytes));
    const MarkerCache::Marker marker{ended->second, batch.header.base_offset,
                                     record && record->type == ControlType::kAbort, version_};
    cache_.add(ended->first, marker);
    decide(ended->first, marker);
    first_offsets_.erase(ended);
    return {};
  }

 private:
  void decide(ProducerId producer, const MarkerCache::Marker& marker) {
    if (marker.is_abort) {
      aborted_.insert(
          std::ranges::upper_bound(aborted_, marker.offset, {}, &AbortedTransaction::last_offset),
          {.producer_id = producer,
           .first_offset = marker.first,
           .last_offset = marker.offset,
           .last_stable_offset = marker.first});
    }
  }

  AbortedTransactions& aborted_;
  MarkerCache& cache_;
  const std::uint64_t version_;
  std::map<ProducerId, Offset> first_offsets_;
};

// Reads on from `next` until all are decided or the log ends.
Status search_markers(Offset next, const std::function<Result<FetchResult>(Offset)>& read_from,
                      UndecidedTransactions& undecided) {
  while (!undecided.empty()) {
    WEIR_TRY_ASSIGN(const FetchResult later, read_from(next));
    if (later.batches.empty()) {
      break;  // an accepted loss leaves a committed transaction without its marker
    }
    for (const FetchedBatch& batch : later.batches) {
      WEIR_TRY(undecided.add_marker(batch));
    }
    next = later.next_offset;
  }
  return {};
}

}  // namespace

void MarkerCache::add(ProducerId producer, const Marker& marker) {
  constexpr std::size_t kProducersMax = 1024;
  const MutexLock lock(mutex_);
  if (markers_.size() == kProducersMax) {
    markers_.clear();
  }
  markers_.insert_or_assign(producer, marker);
}

std::optional<MarkerCache::Marker> MarkerCache::find(const BatchHeader& batch,
                                                     std::uint64_t version) const {
  const MutexLock lock(mutex_);
  const auto found = markers_.find(batch.producer_id);
  if (found == markers_.end() || found->second.version != version ||
      batch.base_offset < found->second.first || batch.base_offset > found->second.offset) {
    return std::nullopt;
  }
  return found->second;
}

bool has_transactions(const FetchResult& result) {
  return std::ranges::any_of(result.batches, has_transactional_records);
}

bool may_lack_offsets(FileSystem& files, const std::vector<std::shared_ptr<Segment>>& segments,
                      Offset start, Offset end) {
  Offset stored = start;
  for (const std::shared_ptr<Segment>& segment : segments) {
    if (stored < segment->base_offset() ||
        (start < segment->next_offset() && !has_last_offset(files, *segment))) {
      return true;
    }
    stored = std::max(stored, segment->next_offset());
  }
  return stored < end;
}

Status decide_by_markers(FetchResult& result, MarkerCache& cache, std::uint64_t version,
                         const std::function<Result<FetchResult>(Offset)>& read_from) {
  UndecidedTransactions undecided(result.aborted, cache, version);
  Status searched;
  for (auto batch = result.batches.begin(); batch != result.batches.end() && searched.ok();
       ++batch) {
    undecided.add_records(*batch);
    searched = undecided.add_marker(*batch);
  }
  if (searched.ok()) {
    searched = search_markers(result.next_offset, read_from, undecided);
  }
  if (searched.ok() || searched.error().code() != Errc::kCorrupt) {
    return searched;
  }
  const Offset first = undecided.first_offset();
  std::erase_if(result.batches,
                [first](const FetchedBatch& batch) { return batch.header.base_offset >= first; });
  if (result.batches.empty()) {
    return std::move(searched).error().with_context(
        fmt::format("the outcome of the transaction at offset {} is unknown", first.value()));
  }
  result.next_offset = result.batches.back().header.next_offset();
  return {};
}

}  // namespace weir::log
